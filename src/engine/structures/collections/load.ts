import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { RecordMetadata } from "../../storage/keys/record-store.ts";
import { bytesOf, keyLength, keyStart, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import {
  isTree,
  kinds,
  layoutOf,
  mayHaveFieldTtls,
  openTree,
  treeHeadBytes,
  treeShapes,
} from "../../storage/trees/head.ts";
import { Pack } from "../../storage/trees/pack.ts";
import { Tree } from "../../storage/trees/tree.ts";
import { Stream } from "../streams/stream.ts";
import { Elements } from "./elements.ts";

/**
 * Iterates over the leaves of a large collection, as of the iterator's creation. The caller must keep the
 * nodes from being changed or freed meanwhile, as a snapshot does by setting `Keyspace.saver`.
 */
export class TreeWalk {
  readonly db: number;
  readonly key: Buffer;
  readonly #tree = new Tree();

  constructor(db: number, { arena, nodes }: Keyspace, handle: number) {
    const key = keyStart(arena, handle);
    this.db = db;
    this.key = Buffer.from(bytesOf(arena, handle).subarray(key, key + keyLength(arena, handle)));
    openTree(this.#tree, nodes, viewOfPage(arena, handle), valueStart(arena, handle));
    this.#tree.seekRank(0);
  }

  /** The current leaf. */
  get pack(): Pack {
    return this.#tree.leaf;
  }

  /** Moves to the next leaf. Returns false after the last one. */
  next(): boolean {
    const { leaf } = this.#tree;
    leaf.toSlot(leaf.count);
    return this.#tree.settle();
  }
}

/**
 * Restores the record of a large collection from a snapshot, with no elements; `appendElements` adds them.
 * `head` is the part of the header that snapshots store. Returns false if the key already exists.
 */
export function restoreTree(
  keyspace: Keyspace,
  metadata: RecordMetadata,
  key: Buffer,
  head: Buffer,
): boolean {
  const record = Buffer.alloc(key.length + treeHeadBytes(head[0]! & 7));
  key.copy(record);
  head.copy(record, key.length);
  record.fill(0, key.length + 1, key.length + 5);
  return keyspace.restore(metadata, record, 0, key.length, record.length) !== 0;
}

/**
 * Appends elements from a snapshot to the collection of a key, in their order. Returns false if the key holds no large
 * collection, or the elements are damaged.
 */
export function appendElements(keyspace: Keyspace, key: Buffer, bytes: Buffer): boolean {
  const handle = keyspace.locate(key, 0, key.length);
  if (handle === 0 || !isTree(keyspace.arena, handle)) return false;
  const kind = layoutOf(keyspace.arena, handle);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  from.open(bytes, view, 0, bytes.length, 0, treeShapes[kind]!);
  if (!from.countItems()) return false;
  if (kind === kinds.stream) {
    stream.openRecord(keyspace, handle);
    stream.append(from);
    return true;
  }
  const elements = new Elements(kind);
  elements.openRecord(keyspace, handle);
  const isTimed = mayHaveFieldTtls(keyspace.arena, handle);
  if (isTimed) keyspace.expiring.leave(handle);
  elements.append(from);
  if (isTimed) keyspace.expiring.enter(handle);
  return true;
}

const from: Pack = new Pack();
const stream: Stream = new Stream();

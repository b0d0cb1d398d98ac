import { limits } from "../../../base/limits.ts";
import type { Output } from "../../../rdb/output.ts";
import { valueTypes } from "../../../rdb/value.ts";
import { type RdbVersion, redis7Version } from "../../../rdb/version.ts";
import type { ValueWriter } from "../../../rdb/write-value.ts";
import { wallTimeOf } from "../../storage/keys/deadline.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { isTree, kindOf, kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { List } from "../../structures/collections/list.ts";
import { MemberSet } from "../../structures/collections/member-set.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { StringReader } from "../../structures/strings/string-reader.ts";
import { writeChunked } from "./chunked-string.ts";
import { StreamEncoder } from "./stream.ts";

/** A stored value that can be encoded in RDB format, repeatedly and without a size limit. */
export interface RdbValue {
  /** The oldest RDB version that can hold the value. */
  readonly version: RdbVersion;
  /** Yields after each element, or each part of a large string. */
  write(writer: ValueWriter): Iterable<void>;
}

type Collection = List | MemberSet | Hash | SortedSet;

/**
 * Opens the value of a record. A tree stays valid while the caller holds its nodes, and a large string while the
 * caller keeps writes away from its buffer. Any other value must be written immediately.
 */
export function openRdbValue(keyspace: Keyspace, handle: number, wallAheadMs: number): RdbValue {
  const { arena } = keyspace;
  const kind = kindOf(arena, handle);
  if (kind === 0) {
    const bytes = bytesOf(arena, handle);
    const from = valueStart(arena, handle);
    const to = from + valueLength(arena, handle);
    return {
      version: 9,
      write: (writer) => writeString(writer.beginEncoded(valueTypes.string), bytes, from, to),
    };
  }
  if (kind === kinds.chunked) {
    const string = new StringReader().open(keyspace, handle);
    return { version: 9, write: (writer) => writeChunked(writer.beginEncoded(valueTypes.string), string) };
  }
  if (kind === kinds.stream) {
    const stream = new Stream();
    stream.openRecord(keyspace, handle);
    let encoder: StreamEncoder | undefined;
    // Creating the encoder uses scratch objects of the stream commands, one of which may be running now.
    const open = (): StreamEncoder => (encoder ??= new StreamEncoder(stream, wallAheadMs));
    return {
      get version() {
        return open().version;
      },
      write: (writer) => open().write(writer.beginEncoded(open().type)),
    };
  }
  const collection = isTree(arena, handle) ? new classes[kind - 1]!() : sharedCursors[kind - 1]!;
  collection.elements.openRecord(keyspace, handle);
  const hasTtls = kind === kinds.hash && hasFieldTtls(collection.elements);
  return {
    version: hasTtls ? redis7Version : 9,
    write: (writer) => writeElements(writer, collection, hasTtls, wallAheadMs),
  };
}

/** Runs `steps`, which write to `out`, and yields the output in chunks of at most `limits.rdbChunkBytes`. */
export function* chunksOf(steps: Iterable<void>, out: Output): Generator<Buffer, void> {
  for (const _ of steps) if (out.end >= limits.rdbChunkBytes / 2) yield* split(out.take());
  yield* split(out.take());
}

/** Divides a buffer into chunks of at most `limits.rdbChunkBytes`. */
export function* split(bytes: Buffer): Generator<Buffer, void> {
  for (let at = 0; at < bytes.length; at += limits.rdbChunkBytes)
    yield bytes.subarray(at, at + limits.rdbChunkBytes);
}

function* writeString(out: Output, bytes: Buffer, from: number, to: number): Iterable<void> {
  if (to - from <= limits.rdbPackedBytesMax) return out.text(bytes, from, to);
  out.length(to - from);
  for (const part of split(bytes.subarray(from, to))) {
    out.raw(part, 0, part.length);
    yield;
  }
}

/** Includes the hash fields that have expired but are not removed yet. The server that loads them drops them. */
function* writeElements(
  writer: ValueWriter,
  collection: Collection,
  hasTtls: boolean,
  wallAheadMs: number,
): Iterable<void> {
  const { elements } = collection;
  writer.begin(rdbKinds[elements.kind - 1]!, elements.count, hasTtls);
  for (elements.seekRank(0); elements.isAtElement; elements.forward()) {
    elements.pack.readKey(elements.pack.at, span);
    if (collection instanceof Hash) {
      const { deadline } = collection;
      writer.field(span.bytes, span.from, span.to);
      collection.readValue(span);
      writer.value(span.bytes, span.from, span.to, deadline && wallTimeOf(deadline, wallAheadMs));
    } else if (collection instanceof SortedSet) {
      collection.readScore();
      writer.member(span.bytes, span.from, span.to, collection.score);
    } else writer.item(span.bytes, span.from, span.to);
    yield;
  }
  writer.end();
}

function hasFieldTtls(hash: Elements): boolean {
  if (hash.isTree) return hash.members.count > 0;
  for (hash.seekRank(0); hash.isAtElement; hash.forward())
    if (hash.pack.deadlineAt(hash.pack.at) !== 0) return true;
  return false;
}

// `rdbKinds`, `classes` and `sharedCursors` are in the order of `kinds`, which begins at 1.
const rdbKinds = ["list", "set", "hash", "zset"] as const;
const classes: readonly (new () => Collection)[] = [List, MemberSet, Hash, SortedSet];
const sharedCursors: readonly Collection[] = classes.map((Class) => new Class());
const span = new Span();

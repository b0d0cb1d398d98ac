import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { firstByte, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import {
  itemBytesOf,
  kinds,
  openTree,
  treeHeadBytes,
  treeShapes,
  writeChunkedHead,
  writeTrees,
} from "../../storage/trees/head.ts";
import { Item, Span } from "../../storage/trees/item.ts";
import { leafOfNumber, valueOfNumber } from "../../storage/trees/numbered.ts";
import { Tree } from "../../storage/trees/tree.ts";
import type { CommandContext } from "../command-context.ts";
import { chunkBytes, chunkNodeBytes } from "../strings/string-reader.ts";

/** A cursor on the tree of a Bloom filter, whose items are byte strings numbered from 0. Changes need a call of `save`. */
export class Chunks {
  /** The page of the chunk that `seek` has found. */
  view!: DataView;
  /** The offset of that chunk in `view`. */
  at = 0;
  readonly #tree = new Tree();
  #keyspace!: Keyspace;
  #handle = 0;
  #itemBytes = 0;
  /** The number of the chunk that `seek` has found, and its leaf. The number is -1 after a change of the tree. */
  #number = -1;
  #leaf = 0;

  /** Opens the tree of a record, or with handle 0, an empty one that belongs to no key yet. */
  open(keyspace: Keyspace, handle: number): void {
    const { arena, nodes } = keyspace;
    this.#keyspace = keyspace;
    this.#handle = handle;
    this.#number = -1;
    this.#itemBytes = handle === 0 ? 0 : itemBytesOf(arena, handle);
    if (handle === 0) this.#tree.open(nodes, shape, 0, 0, 0);
    else openTree(this.#tree, nodes, viewOfPage(arena, handle), valueStart(arena, handle));
  }

  get count(): number {
    return this.#tree.count;
  }

  /** Sets `view` and `at`. `isWhole` states that the chunk has `chunkBytes`, which saves the cache miss for its length. */
  seek(number: number, isWhole: boolean = false): void {
    if (number === this.#number) return;
    const { nodes } = this.#keyspace;
    this.#number = number;
    this.#leaf = leafOfNumber(nodes, this.#tree, number);
    this.view = nodes.viewOf(this.#leaf);
    this.at = isWhole
      ? firstByte(this.#leaf) + chunkNodeBytes - chunkBytes
      : valueOfNumber(this.view, this.#leaf, number);
  }

  /** Sets 4 bytes of the chunk that `seek` has found. The chunk is copied only if a snapshot or a long read needs it. */
  setWord(offset: number, word: number): void {
    const { nodes } = this.#keyspace;
    const number = this.#number;
    if (nodes.isRead(this.#leaf)) {
      this.edit(number);
      this.seek(number);
    }
    nodes.setWord(this.#leaf, this.at + offset, word);
  }

  /** Returns the stored bytes of a chunk, which are valid until the next change. */
  read(number: number): Buffer {
    this.#find(number);
    return this.#current;
  }

  /** Like `read`, but the caller may change the bytes. */
  edit(number: number): Buffer {
    this.#find(number);
    this.#tree.edit();
    return this.#current;
  }

  /** Replaces a chunk, or appends it if `number` is `count`. */
  put(number: number, bytes: Buffer): void {
    const tree = this.#tree;
    const exists = this.#find(number);
    wanted.value.set(bytes, 0, bytes.length);
    if (exists) {
      this.#itemBytes -= this.#currentItemBytes;
      tree.replace(wanted);
    } else tree.insert(wanted);
    this.#itemBytes += tree.leaf.bytesFor(wanted);
    wanted.value.set(noBytes, 0, 0);
  }

  /** Removes all but the first `count` chunks. */
  truncate(count: number): void {
    while (this.count > count) {
      this.#find(this.count - 1);
      this.#itemBytes -= this.#currentItemBytes;
      this.#tree.remove();
    }
  }

  /** Stores the tree as the next version of its record. A new tree replaces the command's first key, with this deadline. */
  save(x: CommandContext, deadline: number): void {
    const { args, keyspace } = x;
    const handle =
      this.#handle === 0
        ? keyspace.putCollection(args.bytes, args.start[1]!, args.end[1]!, headBytes, headBytes, deadline)
        : keyspace.touchCollection(this.#handle, headBytes, headBytes);
    writeChunkedHead(keyspace.arena, handle, 0, kinds.bloom);
    writeTrees(keyspace.arena, handle, kinds.chunked, this.#tree, this.#tree, this.#itemBytes);
    x.changed = true;
  }

  #find(number: number): boolean {
    this.#number = -1;
    wanted.high = number;
    return this.#tree.seek(wanted);
  }

  get #current(): Buffer {
    const { leaf } = this.#tree;
    leaf.readValue(leaf.at, value);
    return value.bytes.subarray(value.from, value.to);
  }

  get #currentItemBytes(): number {
    const { leaf } = this.#tree;
    return leaf.after(leaf.at) - leaf.at;
  }
}

const shape = treeShapes[kinds.chunked]!;
const headBytes: number = treeHeadBytes(kinds.chunked);
const noBytes: Buffer = Buffer.alloc(0);
const wanted = new Item();
const value = new Span();

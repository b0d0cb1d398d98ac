import { allocatePooled } from "../../../base/memory/allocations.ts";
import { copyBytes } from "../../../base/words.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { bytesOf, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import { isChunked, openTree, stringLength } from "../../storage/trees/head.ts";
import { Item, Span } from "../../storage/trees/item.ts";
import { nodeHeaderBytes } from "../../storage/trees/node.ts";
import { Tree } from "../../storage/trees/tree.ts";

/** The memory of one chunk, which is a leaf of its own. */
export const chunkNodeBytes = 4_096;
/** The bytes of a string in one chunk. Its index and lengths take 8 more. Snapshots depend on this number. */
export const chunkBytes: number = chunkNodeBytes - nodeHeaderBytes - 8;

/**
 * Reads a string of either representation as a sequence of segments. A segment is either contiguous stored bytes or
 * a gap, which stands for zero bytes. The reader is valid until the next write, or for a chunked string, as long as
 * its nodes are held.
 */
export class StringReader {
  length = 0;
  /** The bytes from the offset of the last `seek` to `end`, unless that is a gap. */
  readonly segment: Span = new Span();
  /** The offset in the string at which the current segment ends. */
  end = 0;
  readonly #tree = new Tree();
  #isChunked = false;
  /** The offset of a contiguous string in its page. */
  #start = 0;

  /** Opens the string of a record. Handle 0 stands for an empty string. */
  open({ arena, nodes }: Keyspace, handle: number): this {
    this.length = stringLength(arena, handle);
    if (handle === 0) return this;
    this.#isChunked = isChunked(arena, handle);
    this.#start = valueStart(arena, handle);
    if (this.#isChunked) openTree(this.#tree, nodes, viewOfPage(arena, handle), this.#start);
    else this.segment.set(bytesOf(arena, handle), 0, 0, viewOfPage(arena, handle));
    return this;
  }

  /** Moves to the segment at `offset`, and cuts it off at `to`. Returns false for a gap, as after the string's end. */
  seek(offset: number, to: number = this.length): boolean {
    this.end = to;
    if (offset >= this.length) return false;
    const { segment } = this;
    if (this.#isChunked) {
      const tree = this.#tree;
      const { leaf } = tree;
      wanted.high = Math.floor(offset / chunkBytes);
      if (!tree.seek(wanted)) {
        if (tree.settle()) this.end = Math.min(to, leaf.view.getInt32(leaf.at, true) * chunkBytes);
        return false;
      }
      this.end = Math.min(to, (wanted.high + 1) * chunkBytes);
      segment.set(leaf.bytes, leaf.end - chunkBytes + (offset % chunkBytes), 0, leaf.view);
    } else segment.from = this.#start + offset;
    this.end = Math.min(this.end, this.length);
    segment.to = segment.from + this.end - offset;
    return true;
  }

  /** Copies bytes [from, to) to `target` at offset `at`. Bytes after the string's end are zero. */
  copyTo(target: Buffer, at: number, from: number, to: number): void {
    const { segment } = this;
    for (let offset = from; offset < to; offset = this.end) {
      const start = at + offset - from;
      if (this.seek(offset, to)) copyBytes(segment.bytes, segment.from, segment.to, target, start);
      else target.fill(0, start, at + this.end - from);
    }
  }

  /** Returns bytes [from, to): in place if they are contiguous, otherwise as a copy, whose size the caller must bound. */
  bytes(from: number = 0, to: number = this.length): Buffer {
    const { segment } = this;
    if (this.seek(from, to) && this.end === to) return segment.bytes.subarray(segment.from, segment.to);
    const copy = allocatePooled(to - from);
    this.copyTo(copy, 0, from, to);
    return copy;
  }
}

/** Opens a string with a shared reader, which is valid until the next call. */
export function openString(keyspace: Keyspace, handle: number): StringReader {
  return shared.open(keyspace, handle);
}

const wanted: Item = new Item();
const shared: StringReader = new StringReader();

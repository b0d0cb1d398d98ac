import { StreamId } from "../../../base/stream-id.ts";
import { Block } from "./block.ts";
import type { Stream } from "./stream.ts";

/**
 * Iterates over the entries of a stream in either direction, skipping deleted ones. `block` reads the current
 * entry. It is valid until the next change of any key or the next seek in its stream.
 */
export class EntryWalk {
  readonly block: Block = new Block();
  #stream!: Stream;

  /** The id of the current entry. */
  get id(): StreamId {
    return this.block.id;
  }

  /**
   * Moves to the first entry with an ID of at least `from`. Returns false if there is none.
   *
   * `isResumed` states that the walk's last search was in the same stream and command. The search then continues
   * from that position if it can, since an entry keeps its offset in its block when it or a later one is deleted.
   */
  seek(stream: Stream, from: StreamId, isResumed: boolean = false): boolean {
    this.#stream = stream;
    if (stream.metadata.length === 0 || !(stream.seekBlock(from) || stream.firstBlock())) return false;
    const offset = isResumed && this.id.compare(from) <= 0 ? this.block.at - this.block.from : 0;
    if (offset > 0) resumedBlockId.assign(this.block.firstId);
    this.block.open(stream.tree.leaf);
    if (offset > 0 && resumedBlockId.compare(this.block.firstId) === 0) this.block.moveTo(offset);
    // Consumers that are caught up read the newest entries, so search the last block backwards.
    else if (stream.tree.rank === stream.tree.count - 1 && from.compare(this.block.firstId) > 0) {
      this.block.last();
      while (this.id.compare(from) > 0 && this.block.back());
    } else this.block.first();
    let isFound = !this.block.isDeleted || this.next();
    while (isFound && this.id.compare(from) < 0) isFound = this.next();
    return isFound;
  }

  /** Moves to the last entry with an ID of at most `from`. Returns false if there is none. */
  seekBack(stream: Stream, from: StreamId): boolean {
    this.#stream = stream;
    if (stream.metadata.length === 0 || !stream.seekBlock(from)) return false;
    this.block.open(stream.tree.leaf);
    this.block.last();
    let isFound = !this.block.isDeleted || this.back();
    while (isFound && this.id.compare(from) > 0) isFound = this.back();
    return isFound;
  }

  /** Moves to the entry with this ID. Returns false if there is none. See `seek` for `isResumed`. */
  find(stream: Stream, id: StreamId, isResumed: boolean = false): boolean {
    return this.seek(stream, id, isResumed) && this.id.compare(id) === 0;
  }

  next(): boolean {
    const { block } = this;
    while (block.next()) if (!block.isDeleted) return true;
    const { tree } = this.#stream;
    tree.leaf.forward();
    // Blocks are the last rows of a stream, so any next row is a block, and it has a live entry.
    if (!tree.settle()) return false;
    block.open(tree.leaf);
    block.first();
    return !block.isDeleted || this.next();
  }

  back(): boolean {
    const { block } = this;
    while (block.back()) if (!block.isDeleted) return true;
    if (!this.#stream.backToBlock()) return false;
    block.open(this.#stream.tree.leaf);
    block.last();
    return !block.isDeleted || this.back();
  }
}

const resumedBlockId: StreamId = new StreamId();

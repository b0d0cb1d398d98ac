import { allocateBuffer, noteAllocation, releasableBytesMin } from "../../../base/memory/allocations.ts";
import { comparedBytesMax, compareRanges, copyRange, viewOf } from "../../../base/words.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { stepsPerElement, stepsPerHashedByte } from "../../costs.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import type { Span } from "../../storage/trees/item.ts";
import { type SortKeys, sortByWords } from "../keys/sort-by-words.ts";

/**
 * Members that are copied out of collections for a reply or a new collection. They are packed into a few
 * buffers, so there is no object per member.
 */
export class GatheredMembers {
  count = 0;
  /** The total size of all members in bytes. */
  bytes = 0;
  /** The hash of each member, or 0 if none was passed to `add`. */
  hashes: Int32Array = new Int32Array(64);
  /**
   * The buffers that hold the members' bytes. A member never spans two chunks, so growing never copies a
   * chunk. A member longer than a chunk gets a chunk of its own.
   */
  readonly #chunks: Buffer[] = [];
  readonly #views: DataView[] = [];
  /** Bytes used in the last chunk. */
  #usedBytes = 0;
  /** The chunk of each member, and its start and end offsets there. */
  #chunkOf = new Uint16Array(64);
  #starts = new Uint32Array(64);
  #ends = new Uint32Array(64);

  /** Estimated memory for gathering and sorting the members, and for the collection or reply made of them. */
  get workingBytes(): number {
    return 2 * this.bytes + 56 * this.count;
  }

  /** Removes all members, and releases the memory if it is large. */
  clear(): void {
    this.count = 0;
    this.bytes = 0;
    this.#usedBytes = 0;
    if (this.#chunks.length > 1 || (this.#chunks[0]?.length ?? 0) > retainedBytesMax) {
      this.#chunks.length = 0;
      this.#views.length = 0;
    }
    if (this.#starts.length <= retainedMembersMax) return;
    this.hashes = new Int32Array(64);
    this.#chunkOf = new Uint16Array(64);
    this.#starts = new Uint32Array(64);
    this.#ends = new Uint32Array(64);
  }

  /** Reserves capacity for `count` members in total. */
  reserve(count: number): void {
    if (count <= this.#starts.length) return;
    noteAllocation(32 * count);
    const grown = <T extends Int32Array | Uint32Array | Uint16Array>(into: T, from: T): T => {
      into.set(from);
      return into;
    };
    this.hashes = grown(new Int32Array(count), this.hashes);
    this.#chunkOf = grown(new Uint16Array(count), this.#chunkOf);
    this.#starts = grown(new Uint32Array(count), this.#starts);
    this.#ends = grown(new Uint32Array(count), this.#ends);
  }

  add({ bytes, view, from, to }: Span, hash: number = 0): void {
    const length = to - from;
    let last = this.#chunks.length - 1;
    if (last < 0 || this.#usedBytes + length > this.#chunks[last]!.length) {
      this.#addChunk(length);
      last++;
    }
    const start = this.#usedBytes;
    copyRange(bytes, view, from, to, this.#chunks[last]!, this.#views[last]!, start);
    this.#usedBytes = start + length;
    this.#append(start, start + length, hash);
  }

  /**
   * Adds an argument of the running command without copying it. The object must be discarded when the command
   * returns.
   */
  borrow({ bytes, start, end }: Arguments, index: number): void {
    if (this.#chunks.at(-1) !== bytes) {
      this.#chunks.push(bytes);
      this.#views.push(viewOf(bytes));
      this.#usedBytes = bytes.length;
    }
    this.#append(start[index]!, end[index]!, 0);
  }

  /** Adds the member at [start, end) of the last chunk. */
  #append(start: number, end: number, hash: number): void {
    const { count } = this;
    if (count === this.#starts.length) this.reserve(count * 2);
    this.#chunkOf[count] = this.#chunks.length - 1;
    this.#starts[count] = start;
    this.#ends[count] = end;
    this.hashes[count] = hash;
    this.count++;
    this.bytes += end - start;
  }

  read(index: number, into: Span): Span {
    const chunk = this.#chunkOf[index]!;
    return into.set(this.#chunks[chunk]!, this.#starts[index]!, this.#ends[index]!, this.#views[chunk]!);
  }

  /** Loads the members at `indexes` into the CPU cache. The result is meaningless. */
  prefetch(indexes: Uint32Array): number {
    const { hashes } = this;
    const [chunks, chunkOf, starts, ends] = [this.#chunks, this.#chunkOf, this.#starts, this.#ends];
    let bits = 0;
    for (let i = 0; i < indexes.length; i++) {
      const index = indexes[i]!;
      bits ^= chunkOf[index]! ^ starts[index]! ^ ends[index]! ^ hashes[index]!;
    }
    for (let i = 0; i < indexes.length; i++) {
      const index = indexes[i]!;
      const chunk = chunks[chunkOf[index]!]!;
      if (starts[index]! < ends[index]!) bits ^= chunk[starts[index]!]! ^ chunk[ends[index]! - 1]!;
    }
    return bits;
  }

  /** Whether the member at `index` equals the given bytes. */
  is(index: number, { bytes, view, from, to }: Span): boolean {
    const chunk = this.#chunkOf[index]!;
    const start = this.#starts[index]!;
    const end = this.#ends[index]!;
    if (end - start !== to - from) return false;
    if (to - from <= comparedBytesMax)
      return compareRanges(this.#views[chunk]!, start, end, view, from, to) === 0;
    return this.#chunks[chunk]!.compare(bytes, from, to, start, end) === 0;
  }

  /**
   * Returns the 32-bit word at `position` of a member's radix sort key. It holds up to three bytes of the
   * member, and their count in the lowest byte, so comparing the words orders the members bytewise.
   */
  wordAt(index: number, position: number): number {
    const at = this.#starts[index]! + position * 3;
    const left = this.#ends[index]! - at;
    const view = this.#views[this.#chunkOf[index]!]!;
    if (left > 3) return ((view.getUint32(at) & 0xffffff00) | 3) >>> 0;
    if (left <= 0) return 0;
    let word = left;
    for (let i = 0; i < left; i++) word |= view.getUint8(at + i) << (24 - 8 * i);
    return word >>> 0;
  }

  /** The indexes of all members in the order of their hashes. */
  orderByHash(budget: Budget): Steps<Uint32Array> {
    return sortByWords(this.count, new ByHash(this), budget);
  }

  #addChunk(length: number): void {
    const bytes = Math.min(firstChunkBytes * 4 ** this.#chunks.length, chunkBytesMax);
    const chunk = allocateBuffer(Math.max(length, bytes));
    this.#chunks.push(chunk);
    this.#views.push(viewOf(chunk));
    this.#usedBytes = 0;
  }
}

/**
 * Returns the CPU cost, in the steps of costs.ts, of reading a member, hashing it and copying it into a
 * `GatheredMembers`.
 */
export function stepsToGather({ length }: Span): number {
  return 3 * stepsPerElement + length * (1 + stepsPerHashedByte);
}

/** Orders members by their hashes, and by their bytes where those are equal. */
class ByHash implements SortKeys {
  readonly minWords = 1;
  readonly #members: GatheredMembers;

  constructor(members: GatheredMembers) {
    this.#members = members;
  }

  wordAt(index: number, position: number): number {
    return position === 0 ? this.#members.hashes[index]! >>> 0 : this.#members.wordAt(index, position - 1);
  }
}

const firstChunkBytes = 16_384;
/** The allocator would retain smaller chunks after the command, and a later script could not use their memory. */
const chunkBytesMax = releasableBytesMin;
/** Maximum size in bytes of a chunk that `clear` retains for reuse by the next command. */
const retainedBytesMax = 65_536;
const retainedMembersMax = 4_096;

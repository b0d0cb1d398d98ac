import { Lookahead, lookaheadMax } from "../../../protocol/lookahead.ts";
import type { Arena } from "../memory/arena.ts";
import { firstWord, wordsOf } from "../memory/record.ts";
import type { Index } from "./index.ts";

/** The part of a `KeyFinder` that the prefetcher needs. */
interface KeyHasher {
  hash(bytes: Buffer, start: number, end: number): number;
}

/**
 * Loads the index slots and the records of pipelined commands into the CPU cache before the commands execute.
 * A lookup otherwise waits for two cache misses in a row: the index slot, then the record. Here all slots,
 * and then all records, are loaded in a short loop of independent reads, so the CPU overlaps the misses of
 * all keys.
 *
 * It also remembers where it found each key. These hints may be outdated or belong to other input, so a lookup
 * must verify them, and no result depends on them.
 */
export class Prefetcher {
  /** The hash of the key in the slot that `takeHint` has returned. */
  hintedHash = 0;
  readonly keys: Lookahead = new Lookahead();
  readonly #hashes = new Int32Array(lookaheadMax);
  /** The index slot of each key; -1 for a missing key. */
  readonly #slots = new Int32Array(lookaheadMax);
  /** The first key whose hint has not been taken. */
  #next = 0;
  /** The memory that `#load` reads: an array and an offset for each key. */
  readonly #arrays: Int32Array[] = Array.from({ length: lookaheadMax }, () => noWords);
  readonly #offsets = new Int32Array(lookaheadMax);

  /** Prefetches the keys that `keys` has found in `bytes`. */
  prefetch(hasher: KeyHasher, index: Index, arena: Arena, bytes: Buffer): void {
    const { count, start, end } = this.keys;
    for (let i = 0; i < count; i++) this.#hashes[i] = hasher.hash(bytes, start[i]!, end[i]!);
    this.#loadSlots(index, count);
    this.#loadRecords(index, arena, count);
    this.#next = 0;
  }

  /** Returns the index slot that probably holds the key at offset `start` of the input, or -1. */
  takeHint(start: number): number {
    const { keys } = this;
    while (this.#next < keys.count && keys.start[this.#next]! <= start) {
      const i = this.#next++;
      if (keys.start[i] !== start) continue;
      this.hintedHash = this.#hashes[i]!;
      return this.#slots[i]!;
    }
    return -1;
  }

  #loadSlots(index: Index, count: number): void {
    for (let i = 0; i < count; i++) {
      const hash = this.#hashes[i]!;
      const table = index.tableOf(hash);
      const home = table.home(hash);
      this.#arrays[i] = table.segmentOf(home) ?? noWords;
      this.#offsets[i] = table.offsetOf(home);
    }
    this.#load(count, slotWords);
  }

  #loadRecords(index: Index, arena: Arena, count: number): void {
    let found = 0;
    for (let i = 0; i < count; i++) {
      const hash = this.#hashes[i]!;
      const table = index.tableOf(hash);
      const slot = table.seek(table.home(hash), hash);
      this.#slots[i] = slot;
      if (slot < 0) continue;
      const handle = table.handleAt(slot);
      this.#arrays[found] = wordsOf(arena, handle);
      this.#offsets[found++] = firstWord(handle);
    }
    this.#load(found, recordWords);
  }

  /** Reads the cache lines of `words` words (at most 32) at each of the first `count` offsets. */
  #load(count: number, words: number): void {
    const arrays = this.#arrays;
    const offsets = this.#offsets;
    let loaded = 0;
    for (let i = 0; i < count; i++) {
      const array = arrays[i]!;
      const at = offsets[i]!;
      if (at + words <= array.length)
        loaded ^= array[at]! ^ array[at + (words >> 1)]! ^ array[at + words - 1]!;
    }
    // Store the result, or the compiler would remove the reads.
    offsets[0] = loaded;
    // Do not keep freed pages in memory.
    for (let i = 0; i < count; i++) arrays[i] = noWords;
  }
}

/** The words of the five slots from a key's home slot on, which hold most keys. */
const slotWords = 10;
/** The words at the start of a record that are prefetched: the header, the key and a short value. */
const recordWords = 26;
const noWords = new Int32Array(0);

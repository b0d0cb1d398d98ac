import { limits } from "../../base/limits.ts";
import { pooledBytes } from "../../base/memory/allocations.ts";
import type { Entry } from "../../raft/types.ts";
import { recordBytes } from "./record.ts";

/**
 * In-memory cache of the newest log entries: all unwritten entries, plus as many older ones as fit within the
 * size limit.
 *
 *     entries  [ -  -  c  d  e  f ]
 *                     ^head, firstIndex
 */
export class EntryCache {
  /** Log index of the first cached entry, or the log's last index + 1 if the cache is empty. */
  firstIndex: number;
  #bytes = 0;
  #entries: (Entry | undefined)[] = [];
  #head = 0;

  constructor(firstIndex: number) {
    this.firstIndex = firstIndex;
  }

  /** The memory that the entries can take. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Adds an entry, replacing any cached entries with the same or a higher index. */
  push(entry: Entry): void {
    if (entry.index < this.firstIndex) this.clear(entry.index);
    const keep = this.#head + entry.index - this.firstIndex;
    while (this.#entries.length > keep) this.#bytes -= costOf(this.#entries.pop()!);
    this.#entries.push(entry);
    this.#bytes += costOf(entry);
  }

  /** Removes all entries. The next entry will have index `nextIndex`. */
  clear(nextIndex: number): void {
    this.#entries = [];
    this.#head = 0;
    this.#bytes = 0;
    this.firstIndex = nextIndex;
  }

  /**
   * Evicts the oldest entries, up to `lastIndex` at most, until the cache holds no more than `bytesMax`
   * bytes.
   */
  shrink(lastIndex: number, bytesMax: number = limits.logCacheBytesMax): void {
    while (this.#bytes > bytesMax && this.firstIndex <= lastIndex) {
      this.#bytes -= costOf(this.#entries[this.#head]!);
      this.#entries[this.#head++] = undefined;
      this.firstIndex++;
    }
    if (this.#head * 2 < this.#entries.length) return;
    this.#entries.splice(0, this.#head);
    this.#head = 0;
  }

  /**
   * Returns entries from index `from`, which must be cached, up to a total on-disk size of `bytesMax`. Always
   * returns at least one.
   */
  read(from: number, bytesMax: number): Entry[] {
    const found: Entry[] = [];
    let bytes = 0;
    for (let at = this.#head + from - this.firstIndex; at < this.#entries.length; at++) {
      const entry = this.#entries[at]!;
      bytes += recordBytes(entry.payload.length);
      if (found.length > 0 && bytes > bytesMax) break;
      found.push(entry);
    }
    return found;
  }
}

/** Returns the memory that an entry can take. A short payload is pooled. */
function costOf(entry: Entry): number {
  return Math.max(recordBytes(entry.payload.length), pooledBytes);
}

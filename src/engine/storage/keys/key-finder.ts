import { halfSipHash } from "../../../base/hash/half-sip-hash.ts";
import { limits } from "../../../base/limits.ts";
import { viewOf } from "../../../base/words.ts";
import type { Arena } from "../memory/arena.ts";
import {
  bytesOf,
  compareKeys,
  firstByte,
  firstWord,
  headerBytes,
  keyLength,
  keyLengthAt,
  keyStart,
  modifiedOf,
  viewOfPage,
  wordsOf,
} from "../memory/record.ts";
import { Index } from "./index.ts";
import type { SegmentPool } from "./index-table.ts";
import { Prefetcher } from "./prefetcher.ts";

/** Looks up the record of a key: finds its keyed hash in the index, then compares the key bytes. */
export class KeyFinder {
  readonly index: Index;
  /** The hash of the key of the last `find`. */
  foundHash = 0;
  readonly #arena: Arena;
  #key0: number;
  #key1: number;

  constructor(arena: Arena, segments: SegmentPool, [key0, key1]: readonly [number, number]) {
    this.#arena = arena;
    this.index = new Index(segments, limits.migratedPerWrite, (a, b) => compareKeys(arena, a, b) < 0);
    this.#key0 = key0;
    this.#key1 = key1;
  }

  /** The secret key of the hash function. Clients do not know it, so they cannot craft collisions. */
  get hashKey(): readonly [number, number] {
    return [this.#key0, this.#key1];
  }

  set hashKey([key0, key1]: readonly [number, number]) {
    this.#key0 = key0;
    this.#key1 = key1;
  }

  hash(bytes: Buffer, start: number, end: number): number {
    return halfSipHash(this.#key0, this.#key1, viewOf(bytes), start, end);
  }

  hashOf(handle: number): number {
    const start = keyStart(this.#arena, handle);
    const page = viewOfPage(this.#arena, handle);
    return halfSipHash(this.#key0, this.#key1, page, start, start + keyLength(this.#arena, handle));
  }

  /** Like `hashOf`, for a record in the index. It need not hash the key of the last `find` again. */
  hashOfIndexed(handle: number): number {
    const hash = this.foundHash;
    const table = this.index.tableOf(hash);
    const slot = table.seek(table.home(hash), hash);
    return slot >= 0 && table.handleAt(slot) === handle ? hash : this.hashOf(handle);
  }

  /**
   * Prefetches the keys of the first pipelined commands in bytes [from, to). Returns the offset at which to call it
   * again. `gapBytes` is the number of other bytes between two commands.
   */
  prefetch(bytes: Buffer, from: number, to: number, gapBytes: number = 0): number {
    if (this.index.size < prefetchedKeysMin) return to;
    const next = prefetcher.keys.scan(bytes, from, to, gapBytes);
    prefetcher.prefetch(this, this.index, this.#arena, bytes);
    return next;
  }

  /** The record of a key, even if it has expired; 0 if there is none. Sets `foundHash`. */
  find(bytes: Buffer, start: number, end: number): number {
    const slot = prefetcher.takeHint(start);
    if (slot >= 0) {
      const hash = prefetcher.hintedHash;
      const table = this.index.tableOf(hash);
      const handle = table.handleAt(slot);
      // Compare the hash too: during a resize, the old table has stale copies of the entries with lower hashes.
      if (handle !== 0 && table.hashAt(slot) === hash && this.#keyIs(handle, bytes, start, end)) {
        this.foundHash = hash;
        return handle;
      }
    }
    this.foundHash = this.hash(bytes, start, end);
    return this.locate(this.foundHash, bytes, start, end);
  }

  /** The record of a key with this hash, even if it has expired; 0 if there is none. */
  locate(hash: number, bytes: Buffer, start: number, end: number): number {
    const table = this.index.tableOf(hash);
    let slot = table.seek(table.home(hash), hash);
    while (slot >= 0) {
      const handle = table.handleAt(slot);
      if (this.#keyIs(handle, bytes, start, end)) return handle;
      slot = table.seek(slot + 1, hash);
    }
    return 0;
  }

  /** Returns a record with this hash that was last modified at `revision`, or 0 if there is none. */
  writtenAt(hash: number, revision: number): number {
    const table = this.index.tableOf(hash);
    for (let slot = table.seek(table.home(hash), hash); slot >= 0; slot = table.seek(slot + 1, hash)) {
      const handle = table.handleAt(slot);
      if (modifiedOf(this.#arena, handle) === revision) return handle;
    }
    return 0;
  }

  #keyIs(handle: number, bytes: Buffer, start: number, end: number): boolean {
    const words = wordsOf(this.#arena, handle);
    const at = firstWord(handle);
    if (keyLengthAt(words, at) !== end - start) return false;
    const first = firstByte(handle) + headerBytes(words[at]!);
    if (end - start > loopBytesMax) {
      return bytesOf(this.#arena, handle).compare(bytes, start, end, first, first + end - start) === 0;
    }
    // The stored key is 4-byte aligned. The requested key may not be, so read it through a DataView.
    const view = viewOf(bytes);
    let word = first >> 2;
    let i = start;
    for (const whole = end - 3; i < whole; i += 4) if (words[word++] !== view.getInt32(i, true)) return false;
    const stored = bytesOf(this.#arena, handle);
    for (let p = word << 2; i < end; i++) if (stored[p++] !== bytes[i]) return false;
    return true;
  }
}

/** Maximum key length in bytes for which a loop compares faster than a native call. */
const loopBytesMax = 40;
/** With fewer keys, the index and the records are usually in the CPU cache already. */
const prefetchedKeysMin = 4_096;
/** One prefetcher serves all keyspaces, since only one pipeline or log entry is executed at a time. */
const prefetcher = new Prefetcher();

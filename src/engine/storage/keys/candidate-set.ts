import { limits } from "../../../base/limits.ts";
import { Index } from "./index.ts";
import { SegmentPool } from "./index-table.ts";
import type { Keyspace } from "./keyspace.ts";

/**
 * The hashes of the evictable keys in a database where most keys are protected, so that random samples would miss the others.
 * One incremental scan fills the set, and every write adds its key. Hashes without an evictable key are removed when a sample
 * finds them. The set is local to this member and not part of the replicated state.
 */
export class CandidateSet {
  /** Identifies the conditions under which keys were evictable during the scan. Other conditions need a new set. */
  readonly rule: string;
  readonly #keyspace: Keyspace;
  readonly #isEvictable: (handle: number) => boolean;
  readonly #hashes = new Index(new SegmentPool(), movedPerChange, () => false);
  /** The hash at which the scan continues; -1 after the last key. */
  #cursor = 0;

  constructor(keyspace: Keyspace, rule: string, isEvictable: (handle: number) => boolean) {
    this.#keyspace = keyspace;
    this.rule = rule;
    this.#isEvictable = isEvictable;
  }

  get size(): number {
    return this.#hashes.size;
  }

  /** Whether the set contains every evictable key. */
  get isComplete(): boolean {
    return this.#cursor < 0;
  }

  /** Adds a key that may be evictable. A set that grows to a quarter of the database discards itself: samples work again. */
  add(hash: number): void {
    let isKnown = false;
    this.#hashes.scan(hash, 1, (_, found) => {
      isKnown ||= found === hash;
    });
    if (!isKnown) this.#hashes.insert(hash, handleOf(hash));
    if (this.size > Math.max(limits.evictionCandidatesMax, this.#keyspace.records / 4))
      this.#keyspace.candidates = undefined;
  }

  /** Continues the scan for about a millisecond at most. */
  scan(): void {
    if (this.isComplete) return;
    this.#cursor = this.#keyspace.walk(this.#cursor, limits.evictionCandidatesMax, (handle, hash) => {
      if (this.#isEvictable(handle)) this.add(hash);
    });
  }

  /** Visits the evictable keys of about `count` hashes, from a random position on. */
  sample(random: number, count: number, visit: (handle: number, hash: number) => void): void {
    const hashes: number[] = [];
    const take = (_: number, hash: number): void => {
      if (!hashes.includes(hash)) hashes.push(hash);
    };
    if (this.#hashes.scan(random, count, take) < 0) this.#hashes.scan(0, count, take);
    for (const hash of hashes) {
      let isStale = true;
      this.#keyspace.walk(hash, 1, (handle, found) => {
        if (found !== hash || !this.#isEvictable(handle)) return;
        isStale = false;
        visit(handle, hash);
      });
      if (isStale) this.#hashes.remove(hash, handleOf(hash));
    }
  }
}

/** An index tells its entries apart by a handle other than 0. Records move, so the set cannot use theirs. */
function handleOf(hash: number): number {
  return hash || 0x7fffffff;
}

const movedPerChange = 8;

import { limits } from "../../../base/limits.ts";
import { Index } from "./index.ts";
import { SegmentPool } from "./index-table.ts";
import type { Keyspace } from "./keyspace.ts";

/**
 * The hashes of the evictable keys of a database. It is used when most keys are exempt from eviction, so that
 * random sampling would rarely find a candidate. One incremental scan fills the set, and every write adds its
 * key. Sampling removes stale hashes. The set is local to this member and is not replicated.
 */
export class CandidateSet {
  /** Identifies the eviction criteria that the set was built for. If they change, a new set is needed. */
  readonly rule: string;
  readonly #keyspace: Keyspace;
  readonly #isEvictable: (handle: number) => boolean;
  readonly #hashes = new Index(new SegmentPool(), movedPerChange, () => false);
  /** The hash at which the scan of the keyspace continues; -1 once the scan is complete. */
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

  /**
   * Adds a key that may be evictable. The set is discarded once it exceeds a quarter of the database, because
   * random sampling then works again.
   */
  add(hash: number): void {
    let isKnown = false;
    this.#hashes.scan(hash, 1, (_, found) => {
      isKnown ||= found === hash;
    });
    if (!isKnown) this.#hashes.insert(hash, handleOf(hash));
    if (this.size > Math.max(limits.evictionCandidatesMax, this.#keyspace.records / 4))
      this.#keyspace.candidates = undefined;
  }

  /** Continues the keyspace scan that fills the set, for at most about 1 ms. */
  scan(): void {
    if (this.isComplete) return;
    this.#cursor = this.#keyspace.walk(this.#cursor, limits.evictionCandidatesMax, (handle, hash) => {
      if (this.#isEvictable(handle)) this.add(hash);
    });
  }

  /** Visits the evictable keys of about `count` hashes, starting at the hash `random`. */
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

/** Returns a dummy handle, since `Index` requires a nonzero one. Real handles change when records move. */
function handleOf(hash: number): number {
  return hash || 0x7fffffff;
}

const movedPerChange = 8;

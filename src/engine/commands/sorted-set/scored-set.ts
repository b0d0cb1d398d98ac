import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { kindOf, kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { PackIndex } from "../../storage/trees/pack-index.ts";
import { MemberSet } from "../../structures/collections/member-set.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";

/** Reads a sorted set, or a set as a sorted set whose scores are all 1. */
export class ScoredSet {
  readonly #zset = new SortedSet();
  readonly #set = new MemberSet();
  readonly #member = new Span();
  #isSorted = true;

  get count(): number {
    return this.#isSorted ? this.#zset.count : this.#set.count;
  }

  /**
   * Opens the set in record `handle`, which is 0 for a missing key. Returns false if the record holds another
   * type.
   */
  open(keyspace: Keyspace, handle: number): boolean {
    this.#isSorted = handle === 0 || kindOf(keyspace.arena, handle) !== kinds.set;
    return (this.#isSorted ? this.#zset : this.#set).elements.openRecord(keyspace, handle);
  }

  /** Visits the members with ranks in [from, to). Stops and returns false if `visit` returns false. */
  forEach(from: number, to: number, visit: (member: Span, score: number) => boolean): boolean {
    if (this.#isSorted) return this.#zset.forEach(from, to, false, visit);
    const { elements } = this.#set;
    elements.seekRank(from);
    for (let left = to - from; left > 0 && elements.isAtElement; left--) {
      this.#set.read(this.#member);
      if (!visit(this.#member, 1)) return false;
      elements.forward();
    }
    return true;
  }

  /** Returns the score of `member`, or undefined if it is not in the set. */
  scoreOf(member: Span, index: PackIndex | undefined): number | undefined {
    if (!this.#isSorted) return this.#set.has(member, index) ? 1 : undefined;
    return this.#zset.find(member, index) ? this.#zset.score : undefined;
  }
}

import type { Budget, Steps } from "../../executor/long/budget.ts";
import type { Span } from "../../storage/trees/item.ts";
import { type SortKeys, sortByWords } from "../keys/sort-by-words.ts";
import { MemberTable } from "../set/member-table.ts";

/** A temporary collection of members with their scores, from which a reply or a new sorted set is built. */
export class ScoredMembers extends MemberTable {
  scores: Float64Array = new Float64Array(64);

  /** A sorted set stores each member in two trees. */
  override get workingBytes(): number {
    return 1.75 * super.workingBytes;
  }

  override clear(): void {
    super.clear();
    if (this.scores.length > retainedScoresMax) this.scores = new Float64Array(64);
  }

  /**
   * Adds a member that is not present yet. Always returns true, so that a visitor callback can return the
   * result to continue iterating.
   */
  addScored(member: Span, score: number, hash: number = 0): true {
    this.#ensureCapacity();
    this.scores[this.count] = score;
    this.add(member, hash);
    return true;
  }

  /**
   * Adds a member with a score. If the member is present, combines its old and new scores with `aggregate`.
   */
  merge(member: Span, hash: number, score: number, aggregate: (old: number, other: number) => number): void {
    this.#ensureCapacity();
    const before = this.count;
    const index = this.addNew(member, hash);
    this.scores[index] = index < before ? aggregate(this.scores[index]!, score) : score;
  }

  /** Returns the indexes of all members, sorted by score and then by member. */
  order(budget: Budget): Steps<Uint32Array> {
    return sortByWords(this.count, new ByScore(this), budget);
  }

  override prefetch(indexes: Uint32Array): number {
    let sum = 0;
    for (let i = 0; i < indexes.length; i++) sum += this.scores[indexes[i]!]!;
    return sum ^ super.prefetch(indexes);
  }

  override reserve(count: number): void {
    super.reserve(count);
    if (count <= this.scores.length) return;
    const grown = new Float64Array(count);
    grown.set(this.scores);
    this.scores = grown;
  }

  #ensureCapacity(): void {
    if (this.count === this.scores.length) this.reserve(this.count * 2);
  }
}

/** Orders members by scores, and by their bytes where scores are equal. */
class ByScore implements SortKeys {
  readonly minWords = 2;
  readonly #members: ScoredMembers;
  /**
   * The scores viewed as pairs of 32-bit words. The low word comes first, since Node.js is assumed to run
   * little-endian.
   */
  readonly #halves: Uint32Array;

  constructor(members: ScoredMembers) {
    this.#members = members;
    this.#halves = new Uint32Array(members.scores.buffer);
  }

  wordAt(index: number, position: number): number {
    if (position > 1) return this.#members.wordAt(index, position - 2);
    return orderedHalf(this.#halves[index * 2 + 1]!, this.#halves[index * 2]!, position);
  }
}

/**
 * Returns the high (`position` 0) or low (`position` 1) 32-bit word of a double, transformed so that
 * comparing the words as unsigned integers orders the doubles.
 */
export function orderedHalf(high: number, low: number, position: number): number {
  const isNegative = high >= signBit && !(high === signBit && low === 0);
  if (position === 1) return (isNegative ? ~low : low) >>> 0;
  return (isNegative ? ~high : high | signBit) >>> 0;
}

const signBit = 0x80000000;

/** Maximum length of a `scores` array that `clear` retains for reuse by the next command. */
const retainedScoresMax = 16_384;

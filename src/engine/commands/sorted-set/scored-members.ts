import type { Budget, Steps } from "../../executor/long/budget.ts";
import type { Span } from "../../storage/trees/item.ts";
import { sortByWords, type Worded } from "../keys/sort-by-words.ts";
import { MemberTable } from "../set/member-table.ts";

/** Gathered members with their scores, for a reply or a new sorted set. */
export class ScoredMembers extends MemberTable {
  scores: Float64Array = new Float64Array(64);

  override clear(): void {
    super.clear();
    if (this.scores.length > scoresKept) this.scores = new Float64Array(64);
  }

  /**
   * Adds a member that is not present yet. Returns true, so that a visitor can return its result to continue.
   */
  addScored(member: Span, score: number, hash: number = 0): true {
    this.#makeRoom();
    this.scores[this.count] = score;
    this.add(member, hash);
    return true;
  }

  /**
   * Adds a member with a score. If the member is present, combines its old and new scores with `aggregate`.
   */
  merge(member: Span, hash: number, score: number, aggregate: (old: number, other: number) => number): void {
    this.#makeRoom();
    const before = this.count;
    const index = this.addNew(member, hash);
    this.scores[index] = index < before ? aggregate(this.scores[index]!, score) : score;
  }

  /** The indexes of all members in the order of a sorted set. */
  order(budget: Budget): Steps<Uint32Array> {
    return sortByWords(this.count, new ByScore(this), budget);
  }

  #makeRoom(): void {
    if (this.count < this.scores.length) return;
    const grown = new Float64Array(this.count * 2);
    grown.set(this.scores);
    this.scores = grown;
  }
}

/** Orders members by scores, and by their bytes where scores are equal. */
class ByScore implements Worded {
  readonly leastWords = 2;
  readonly #members: ScoredMembers;
  /** The halves of the scores: the lower one first, since all platforms of Node.js are little-endian. */
  readonly #halves: Uint32Array;

  constructor(members: ScoredMembers) {
    this.#members = members;
    this.#halves = new Uint32Array(members.scores.buffer);
  }

  wordAt(index: number, place: number): number {
    if (place > 1) return this.#members.wordAt(index, place - 2);
    return orderedHalf(this.#halves[index * 2 + 1]!, this.#halves[index * 2]!, place);
  }
}

/**
 * One half of a double (`place` 0 is the upper one), transformed so that the halves sort like the doubles.
 */
export function orderedHalf(high: number, low: number, place: number): number {
  const isNegative = high >= signBit && !(high === signBit && low === 0);
  if (place === 1) return (isNegative ? ~low : low) >>> 0;
  return (isNegative ? ~high : high | signBit) >>> 0;
}

const signBit = 0x80000000;

/** More scores than this are not kept for the next command. */
const scoresKept = 16_384;

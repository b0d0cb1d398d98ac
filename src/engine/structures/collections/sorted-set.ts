import { kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { PackIndex } from "../../storage/trees/pack-index.ts";
import { scoreOf, setScore } from "../../storage/trees/scores.ts";
import type { CommandContext } from "../command-context.ts";
import { Elements } from "./elements.ts";

/** Up to these limits Redis uses the listpack encoding. */
const listpackMembersMax = 128;
const listpackBytesMax = 64;

/** A cursor over a Redis sorted set. Members are ordered by score, then bytewise. */
export class SortedSet {
  readonly elements: Elements = new Elements(kinds.zset);
  /** The score of the member that `find` has found. */
  score = 0;
  #isFound = false;
  #high = 0;
  #low = 0;

  /** Opens the sorted set named by the argument at index `key`. Returns false if the key has another type. */
  open(x: CommandContext, key: number): boolean {
    return this.elements.open(x, key);
  }

  get count(): number {
    return this.elements.count;
  }

  /**
   * Looks up a member and sets `score`. Returns whether it exists. In a large set this does not move the
   * cursor; `rankOf` does.
   */
  find(member: Span, index?: PackIndex): boolean {
    this.#isFound = this.#find(member, index);
    return this.#isFound;
  }

  #find(member: Span, index: PackIndex | undefined): boolean {
    const { elements } = this;
    if (elements.count === 0) return false;
    if (elements.isTree) {
      if (!elements.findMember(member)) return false;
      this.readScoreOfMember();
      return true;
    }
    if (!elements.searchSmall(member, index)) return false;
    this.readScore();
    return true;
  }

  /** Reads the score of the current element into `score`. */
  readScore(): void {
    const { view, at } = this.elements.pack;
    this.#read(view.getInt32(at, true), view.getInt32(at + 4, true));
  }

  /** Reads the score at the cursor of `elements.members`, a large set's hash-ordered tree, into `score`. */
  readScoreOfMember(): void {
    const { leaf } = this.elements.members;
    leaf.readValue(leaf.at, value);
    const { view, from } = value;
    this.#read(view.getInt32(from, true), view.getInt32(from + 4, true));
  }

  /** Reads the member of the current element. */
  readMember(into: Span): void {
    const { pack } = this.elements;
    pack.readKey(pack.at, into);
  }

  #read(high: number, low: number): void {
    this.#high = high;
    this.#low = low;
    this.score = scoreOf(high, low);
  }

  /**
   * Reserves capacity for the members in every `step`-th argument from `first` on, which are about to be
   * added.
   */
  expect({ args }: CommandContext, first: number, step: number): void {
    let bytes = 0;
    for (let i = first; i < args.count; i += step) bytes += 9 + args.lengthOf(i);
    this.elements.expect(bytes);
  }

  /** Gives a member a score. Returns whether the member is new. */
  set(member: Span, score: number): boolean {
    const isNew = !this.find(member);
    if (isNew || this.score !== score) this.put(member, score);
    return isNew;
  }

  /**
   * Sets the score of the member that `find` was just called for. If the member exists, the score must differ
   * from its old one.
   */
  put(member: Span, score: number): void {
    const { elements } = this;
    const { item } = elements;
    const isNew = !this.#isFound;
    const isLarge = elements.encoding === 1 || (isNew && this.#makesLarge(member));
    if (!isNew && elements.isTree) this.#seekMember(member);
    item.key.assign(member);
    // Redis preserves negative zero only in the skiplist encoding. Adding 0 turns -0 into 0.
    setScore(item, isLarge ? score : score + 0);
    if (!isNew) {
      elements.move();
      return;
    }
    elements.find();
    elements.insert();
    if (isLarge) elements.raiseEncoding(1);
  }

  /** Appends a member that sorts after all others. For building the result set of a command. */
  append(member: Span, score: number): void {
    const { elements } = this;
    elements.seekRank(elements.count);
    if (elements.isTree) elements.findMember(member);
    const isLarge = elements.encoding === 1 || this.#makesLarge(member);
    elements.item.key.assign(member);
    setScore(elements.item, isLarge ? score : score + 0);
    elements.insert();
    if (isLarge) elements.raiseEncoding(1);
  }

  /** Whether a new member makes the set too large for Redis' listpack encoding. */
  #makesLarge(member: Span): boolean {
    return this.count >= listpackMembersMax || member.length > listpackBytesMax;
  }

  /** Removes a member. Returns false if there is none. */
  remove(member: Span): boolean {
    if (!this.find(member)) return false;
    const { elements } = this;
    if (elements.isTree) {
      this.#seekMember(member);
      elements.removeMember();
    }
    elements.remove();
    return true;
  }

  /**
   * Visits the elements with ranks in [from, to), until `visit` returns false. Nothing may change meanwhile.
   */
  forEach(
    from: number,
    to: number,
    isReversed: boolean,
    visit: (member: Span, score: number) => boolean,
  ): boolean {
    if (from >= to) return true;
    const { elements } = this;
    elements.seekRank(isReversed ? to - 1 : from);
    for (let left = to - from; left > 0 && elements.isAtElement; left--) {
      this.readMember(visited);
      this.readScore();
      if (!visit(visited, this.score)) return false;
      if (!isReversed) elements.forward();
      else if (left > 1) elements.back();
    }
    return true;
  }

  /** Removes `count` elements, starting at `rank`. */
  removeRange(rank: number, count: number): void {
    const { elements } = this;
    for (let left = count; left > 0;) {
      elements.seekRank(rank);
      left -= elements.remove(elements.isTree ? this.#removeMembers(left) : left);
    }
  }

  /**
   * Removes up to `limit` members from the hash-ordered tree, starting at the cursor and staying within its
   * leaf. Returns their number.
   */
  #removeMembers(limit: number): number {
    const { elements } = this;
    const { pack } = elements;
    const { slot, at } = pack;
    let removed = 0;
    for (; removed < limit && pack.slot < pack.count; removed++, pack.forward()) {
      pack.readKey(pack.at, value);
      elements.findMember(value);
      elements.removeMember();
    }
    pack.slot = slot;
    pack.at = at;
    return removed;
  }

  /** The number of elements before a member that `find` has found. */
  rankOf(member: Span): number {
    if (this.elements.isTree) this.#seekMember(member);
    return this.elements.rank;
  }

  #seekMember(member: Span): void {
    const { item } = this.elements;
    item.high = this.#high;
    item.low = this.#low;
    item.key.assign(member);
    this.elements.find();
  }

  /** Counts the elements with a score below `score`, or at most `score` if `isAbove`. */
  rankOfScore(score: number, isAbove: boolean): number {
    const { elements } = this;
    if (elements.count === 0) return 0;
    const { item } = elements;
    setScore(item, score + 0);
    // Advance to the next representable score by incrementing its 64-bit encoding.
    if (isAbove) {
      item.low = (item.low + 1) | 0;
      if (item.low === 0) item.high++;
    }
    item.key.to = item.key.from;
    elements.find();
    return elements.rank;
  }

  /**
   * Counts the members that sort bytewise before `member`, or with `isAbove` before or equal to it. If scores
   * differ, members may not be in byte order. As in Redis, the result is then the rank of the first member
   * past that bound. For the start of a range (`isStart`), it is the set's size if the last member is not
   * past the bound.
   */
  rankOfMember(member: Span, isAbove: boolean, isStart: boolean): number {
    const { elements } = this;
    if (elements.count === 0) return 0;
    const last = this.#scoreAt(elements.count - 1);
    if (!Object.is(this.#scoreAt(0), last)) {
      if (isStart && !this.#isLater(elements.count - 1, member, isAbove)) return elements.count;
      return this.#rankAmongScores(member, isAbove);
    }
    this.#seekMember(member);
    const { rank } = elements;
    if (!isAbove || !elements.isAtElement) return rank;
    const { pack, item } = elements;
    return pack.compare(pack.at, item) === 0 ? rank + 1 : rank;
  }

  #scoreAt(rank: number): number {
    this.elements.seekRank(rank);
    this.readScore();
    return this.score;
  }

  /**
   * Returns the first rank for which `#isLater` holds. Searches a small set linearly, and a large one by
   * bisection as if its members were in byte order.
   */
  #rankAmongScores(member: Span, isAbove: boolean): number {
    const { count, isTree } = this.elements;
    if (!isTree) {
      let rank = 0;
      while (rank < count && !this.#isLater(rank, member, isAbove)) rank++;
      return rank;
    }
    let [from, to] = [0, count];
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (this.#isLater(middle, member, isAbove)) to = middle;
      else from = middle + 1;
    }
    return from;
  }

  /** Whether the member at `rank` sorts after the given one or, without `isAbove`, equals it. */
  #isLater(rank: number, { bytes, from, to }: Span, isAbove: boolean): boolean {
    this.elements.seekRank(rank);
    this.readMember(visited);
    const order = visited.bytes.compare(bytes, from, to, visited.from, visited.to);
    return isAbove ? order > 0 : order >= 0;
  }
}

const visited: Span = new Span();
/** Scratch span for a stored score, or for a member that is being removed. */
const value: Span = new Span();

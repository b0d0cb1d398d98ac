import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { optionsOfRange, optionsOfScores } from "../options/operation-options.ts";
import { appendOptions, scoreWords } from "../options/set-options.ts";
import { Collection, type Form, type FormOptions, pairs, type Stored } from "./collection.ts";
import { type Key, list, type Value, whole } from "./commands.ts";
import { Pages, pageSize } from "./pages.ts";
import { prefixed } from "./prefix.ts";
import type { OperationOptions, ReadOptions } from "./runner.ts";

/** Conditions that are checked for each member before its score is set. */
export interface ScoreConditions {
  /** Only add new members; do not update existing ones (NX). */
  readonly ifAbsent?: boolean;
  /** Only update existing members; do not add new ones (XX). */
  readonly ifPresent?: boolean;
  /**
   * Update a member only if the new score is greater than its current one (GT). New members are still added.
   */
  readonly ifGreater?: boolean;
  /** Update a member only if the new score is less than its current one (LT). New members are still added. */
  readonly ifLess?: boolean;
}

/** A range within a sorted set. `min` and `max` are inclusive. */
export interface RangeOptions<Bound> {
  readonly min?: Bound;
  readonly max?: Bound;
  /** Iterates from highest to lowest. */
  readonly reverse?: boolean;
  /** The number of members to skip. */
  readonly offset?: number;
  /** The maximum number of members to return. */
  readonly limit?: number;
}

/** A score bound. A leading parenthesis, as in `"(5"`, makes it exclusive. */
export type ScoreBound = number | `(${number}`;

export type Scored<T, A extends Form> = [member: Stored<T, A>, score: number];

/** The sorted set stored at a key: unique members ordered by score, and bytewise for equal scores. */
export class SortedSet<T extends Value> extends Collection {
  /**
   * Sets the scores of members: `add({ Ada: 90 })`. Resolves with the number of members that were added or
   * changed.
   */
  add(
    scores: { readonly [M in Extract<T, string>]?: number } | Iterable<readonly [member: T, score: number]>,
    options: OperationOptions & ScoreConditions = {},
  ): Promise<number> {
    const entries = this.entriesFor("ZADD", scores);
    if (entries.length === 0) return Promise.resolve(0);
    const words: RequestArgument[] = [];
    appendOptions(words, options, scoreWords);
    words.push("CH");
    for (const [member, score] of entries) words.push(score!, member!);
    return this.run("write", "ZADD", words, whole, options, optionsOfScores);
  }

  /** Adds `by` to a member's score, treating a missing member as 0. Resolves with the new score. */
  increment(member: T, by: number = 1, options?: OperationOptions): Promise<number> {
    return this.run("write", "ZINCRBY", [by, member], scoreIn, options);
  }

  /** Removes one or more members. Resolves with the number of members removed. */
  delete(members: T | readonly T[], options?: OperationOptions): Promise<number> {
    return this.writeEach("ZREM", members, options);
  }

  /** Resolves with a member's score, or null if the member does not exist. */
  score(member: T, options?: OperationOptions): Promise<number | null> {
    return this.run("read", "ZSCORE", [member], scoreIn, options);
  }

  /**
   * Resolves with a member's rank, or null if it does not exist. Rank 0 is the lowest score, or the highest
   * with `reverse`.
   */
  rank(
    member: T,
    options: OperationOptions & Pick<RangeOptions<never>, "reverse"> = {},
  ): Promise<number | null> {
    const name = options.reverse ? "ZREVRANK" : "ZRANK";
    return this.run("read", name, [member], (reply) => reply && whole(reply), options, optionsOfRange);
  }

  /** The number of members. */
  size(options?: OperationOptions): Promise<number> {
    return this.run("read", "ZCARD", [], whole, options);
  }

  /** Removes and returns the member with the lowest score. Resolves with null if the set is empty. */
  popMin<A extends Form = "text">(options?: FormOptions<A>): Promise<Scored<T, A> | null> {
    return this.run("write", "ZPOPMIN", [], (reply) => scored(reply)[0] ?? null, options);
  }

  /** Removes and returns the member with the highest score. Resolves with null if the set is empty. */
  popMax<A extends Form = "text">(options?: FormOptions<A>): Promise<Scored<T, A> | null> {
    return this.run("write", "ZPOPMAX", [], (reply) => scored(reply)[0] ?? null, options);
  }

  /**
   * Iterates over members and their scores in ascending order, or descending with `reverse`. It is safe to
   * remove members while iterating. A member whose score changes may be repeated or skipped.
   *
   *     for await (const [name, score] of client.sortedSet("scores").range({ reverse: true, limit: 10 })) …
   */
  range<A extends Form = "text">(
    options: FormOptions<A> & RangeOptions<ScoreBound> = {},
  ): Pages<Scored<T, A>> {
    return new Pages(() => this.#byScore(options));
  }

  /**
   * Iterates over members in bytewise order, for sets in which all scores are equal. The bounds are members,
   * as in `{ min: "a", max: "b" }`.
   */
  rangeByMember<A extends Form = "text">(
    options: FormOptions<A> & RangeOptions<Key> = {},
  ): Pages<Stored<T, A>> {
    return new Pages(() => this.#byMember(options));
  }

  [Symbol.asyncIterator](): AsyncGenerator<Scored<T, "text">, void, undefined> {
    return this.range()[Symbol.asyncIterator]();
  }

  /**
   * Pages through a score range. Each request overlaps the previous page by one member, to detect removals
   * that shift the offsets.
   */
  async *#byScore<A extends Form>(
    options: FormOptions<A> & RangeOptions<ScoreBound>,
  ): AsyncGenerator<Scored<T, A>[], void, undefined> {
    const { min = Number.NEGATIVE_INFINITY, max = Number.POSITIVE_INFINITY, reverse = false } = options;
    const isAfter = ([member, score]: ScoredMember, [other, otherScore]: ScoredMember): boolean =>
      (score - otherScore || Buffer.compare(member, other)) * (reverse ? -1 : 1) > 0;
    let from = reverse ? max : min;
    let { offset = 0, limit: left = Number.POSITIVE_INFINITY } = options;
    let last: ScoredMember | undefined;
    for (;;) {
      const count = Math.min(left, pageSize) + (last === undefined ? 0 : 1);
      const words = [from, reverse ? min : max, "BYSCORE", "WITHSCORES", "LIMIT", offset, count];
      const found: readonly ScoredMember[] = await this.#range(words, scored, options);
      const isTooFar = found.length === 0 || (last !== undefined && isAfter(found[0]!, last));
      if (last !== undefined && isTooFar && offset > 0) {
        // Earlier members were removed, so this offset skips unread members. Step back and retry.
        offset = Math.max(0, offset - pageSize);
        continue;
      }
      const page = found.filter((entry) => last === undefined || isAfter(entry, last));
      // If the overlapping member was removed, the page has one extra member. Trim it to the limit.
      if (left >= 0) page.splice(left);
      yield page.map(([member, score]) => [inForm(member, options), score]);
      left -= page.length;
      // As in Redis, a negative limit means no limit. The first page then contains everything.
      if (found.length < count || left <= 0) return;
      last = page.at(-1) ?? last;
      const score = found.at(-1)![1];
      const first = found.findIndex((entry) => entry[1] === score);
      // Resume from the last score. Among members with equal scores, only the offset can advance.
      if (first > 0) from = score;
      offset = found.length - 1 - first + (first > 0 ? 0 : offset);
    }
  }

  async *#byMember<A extends Form>(
    options: FormOptions<A> & RangeOptions<Key>,
  ): AsyncGenerator<Stored<T, A>[], void, undefined> {
    const min = options.min === undefined ? "-" : prefixed("[", options.min);
    const max = options.max === undefined ? "+" : prefixed("[", options.max);
    const { reverse = false } = options;
    let from = reverse ? max : min;
    let { offset = 0, limit: left = Number.POSITIVE_INFINITY } = options;
    for (;;) {
      const count = Math.min(left, pageSize);
      const words = [from, reverse ? min : max, "BYLEX", "LIMIT", offset, count];
      const page: readonly Buffer[] = await this.#range(words, list, options);
      yield page.map((member) => inForm(member, options));
      left -= page.length;
      if (page.length < count || left <= 0) return;
      from = prefixed("(", page.at(-1)!);
      offset = 0;
    }
  }

  /**
   * Sends ZRANGE and reads members as bytes, because a member that is not valid UTF-8 could not serve as a
   * cursor after decoding.
   */
  #range<P>(
    words: readonly RequestArgument[],
    convert: (reply: Reply) => unknown,
    options: ReadOptions & RangeOptions<unknown>,
  ): Promise<readonly P[]> {
    const all = options.reverse ? [...words, "REV"] : words;
    return this.run("read", "ZRANGE", all, convert, { ...options, as: "bytes" }, optionsOfRange);
  }
}

type ScoredMember = readonly [member: Buffer, score: number];

function inForm<V, A extends Form>(member: Buffer, { as }: FormOptions<A>): Stored<V, A> {
  return (as === "bytes" ? member : member.toString()) as Stored<V, A>;
}

/** Parses a score reply, which is a string in RESP2. */
function scoreIn(reply: Reply): number | null {
  if (reply === null || typeof reply === "number") return reply;
  return Number(String(reply).replace("inf", "Infinity"));
}

function scored(reply: Reply): readonly (readonly [Reply, number | null])[] {
  return pairs(reply).map(([member, score]) => [member!, scoreIn(score!)]);
}

import type { Int64 } from "../../../base/int64.ts";
import { refusesMemory } from "../../executor/command-work.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { isLargeRange, runJob, runsRangeInSlices } from "../../executor/long/runner.ts";
import type { Span } from "../../storage/trees/item.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { stepsToGather } from "../set/gathered-members.ts";
import { readInteger } from "../shared/arguments.ts";
import { reject, rejectSyntax, wrongType } from "../shared/errors.ts";
import { countBetweenRanks } from "../shared/listing.ts";
import { openToRead, openToWrite } from "../shared/lookup.ts";
import { removeAllPopped } from "../shared/popped-elements.ts";
import { storeSortedSet } from "../shared/stored-members.ts";
import { type Bounds, type Part, readMembers, readRanks, readScores } from "./bounds.ts";
import { MemberReply, replyMembersInSlices } from "./member-reply.ts";
import { removeMembers } from "./range-removal.ts";
import { ScoredMembers } from "./scored-members.ts";

const reads = { since: 4, allocates: "none", event: "none" } as const;

/** Commands on a range of a sorted set, given by rank, by score or lexicographically. */
export const sortedSetRangeCommands: EngineCommands = {
  zrange: { run: (x) => range(x, undefined, false), ...reads, isLong: countBetweenRanks },
  zrevrange: { run: (x) => range(x, "rank", true), ...reads, isLong: countBetweenRanks },
  zrangebyscore: { run: (x) => range(x, "score", false), ...reads },
  zrevrangebyscore: { run: (x) => range(x, "score", true), ...reads },
  zrangebylex: { run: (x) => range(x, "member", false), ...reads },
  zrevrangebylex: { run: (x) => range(x, "member", true), ...reads },
  zrangestore: { run: zrangestore, since: 4, allocates: "result", event: ["zset", "zrangestore"] },
  zcount: { run: (x) => count(x, readScores(x, 2, 3)), ...reads },
  zlexcount: { run: (x) => count(x, readMembers(x, 2, 3)), ...reads },
  zremrangebyrank: {
    run: (x) => remove(x, readRanks(x, 2, false), /^0 -1$/),
    since: 4,
    allocates: "result",
    event: ["zset", "zremrangebyrank"],
  },
  zremrangebyscore: {
    run: (x) => remove(x, readScores(x, 2, 3), /^-inf(inity)? \+?inf(inity)?$/i),
    since: 4,
    allocates: "result",
    event: ["zset", "zremrangebyscore"],
  },
  zremrangebylex: {
    run: (x) => remove(x, readMembers(x, 2, 3), /^- \+$/),
    since: 4,
    allocates: "result",
    event: ["zset", "zremrangebylex"],
  },
};

const zset = new SortedSet();
const reply = new MemberReply();

function count(x: Execution, bounds: Bounds | undefined): void {
  if (bounds === undefined || !openToRead(x, zset)) return;
  const { from, to } = bounds(zset);
  x.out.integer(to - from);
}

/** `everything` matches the two bounds if they include every possible member. */
function remove(x: Execution, bounds: Bounds | undefined, everything: RegExp): void {
  if (bounds === undefined || !openToWrite(x, zset)) return;
  if (x.state.returns.isTracking && everything.test(`${x.args.text(2)} ${x.args.text(3)}`))
    removeAllPopped(x);
  const { from, to } = bounds(zset);
  const elements = to - from === zset.count ? 0 : to - from;
  runJob(x, {
    isolation: "write",
    collection: zset,
    elements,
    from,
    steps: (own, _, opened) => removeBetween(own, opened, from, to),
  });
}

function* removeBetween(x: Execution, opened: SortedSet, from: number, to: number): Steps {
  yield* removeMembers(x, opened, from, to - from);
  x.out.integer(to - from);
}

function range(x: Execution, order: Order | undefined, isReversed: boolean): void {
  const request = readRange(x, 1, order, isReversed, false);
  if (request === undefined || !openToRead(x, zset)) return;
  const { from, to } = partOf(request);
  if (runsRangeInSlices(x, zset.elements, from, to - from)) {
    replyMembersInSlices(x, zset.elements, { from, to }, request.isReversed, request.hasScores);
    return;
  }
  reply.begin(x, to - from, request.hasScores);
  zset.forEach(from, to, request.isReversed, (member, score) => reply.write(member, score));
}

/** Returns the ranks that a range request selects, after applying LIMIT. */
function partOf({ bounds, isReversed, offset, limit }: Range): Part {
  const { from, to } = bounds(zset);
  const length = to - from;
  const skipped = offset < 0 ? length : Math.min(offset, length);
  const taken = limit < 0 ? length - skipped : Math.min(limit, length - skipped);
  const first = isReversed ? to - skipped - taken : from + skipped;
  return { from: first, to: first + taken };
}

function zrangestore(x: Execution): void {
  const request = readRange(x, 2, undefined, false, true);
  if (request === undefined) return;
  if (!zset.open(x, 2)) {
    wrongType(x);
    return;
  }
  if (zset.count === 0) x.out.misses++;
  else x.out.hits++;
  const part = partOf(request);
  const { from, to } = part;
  const source = new SortedSet();
  source.open(x, 2);
  runJob(x, {
    isolation: "write",
    elements: isLargeRange(source.elements, from, to - from) ? Number.POSITIVE_INFINITY : to - from,
    lookups: to - from,
    steps: (own, budget) => storeRange(own, budget, source, part),
  });
}

function* storeRange(x: Execution, budget: Budget, source: SortedSet, { from, to }: Part): Steps {
  const { keyspace } = x;
  const result = new ScoredMembers();
  const copy = (member: Span, score: number): boolean => {
    result.addScored(member, score, keyspace.hashElement(member.bytes, member.from, member.to));
    return !budget.spend(stepsToGather(member));
  };
  while (!source.forEach(from + result.count, to, false, copy)) {
    if (refusesMemory(x, result.workingBytes)) return;
    yield;
  }
  yield* storeSortedSet(x, 1, result, budget);
  x.out.integer(result.count);
}

/** How the bounds of a range are given: by rank, BYSCORE, or BYLEX ("member"). */
type Order = "rank" | "score" | "member";

/** The parsed arguments of ZRANGE and related commands. */
interface Range {
  readonly bounds: Bounds;
  readonly isReversed: boolean;
  readonly hasScores: boolean;
  /**
   * The offset and count of LIMIT. A negative offset selects nothing, and a negative count means no limit.
   */
  readonly offset: number;
  readonly limit: number;
}

/**
 * Reads `key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]`, starting at argument
 * `key`. Older commands such as ZREVRANGEBYSCORE imply the order and direction, and pass them as `named` and
 * `isNamedReversed`. Replies with an error and returns undefined if the arguments are invalid.
 */
function readRange(
  x: Execution,
  key: number,
  named: Order | undefined,
  isNamedReversed: boolean,
  isStored: boolean,
): Range | undefined {
  const { args } = x;
  let order = named;
  let isReversed = isNamedReversed;
  let hasScores = false;
  let offset: Int64 | undefined = 0;
  let limit: Int64 | undefined = -1;
  for (let i = key + 3; i < args.count; i++) {
    if (!isStored && args.is(i, "withscores")) hasScores = true;
    else if (args.is(i, "limit") && i + 2 < args.count) {
      offset = readInteger(x, ++i);
      if (offset === undefined) return undefined;
      limit = readInteger(x, ++i);
      if (limit === undefined) return undefined;
    } else if (named === undefined && !isReversed && args.is(i, "rev")) isReversed = true;
    else if (order === undefined && args.is(i, "bylex")) order = "member";
    else if (order === undefined && args.is(i, "byscore")) order = "score";
    else return rejectSyntax(x);
  }
  order ??= "rank";
  if (limit !== -1 && order === "rank") return reject(x, limitOfRanks);
  if (hasScores && order === "member") return reject(x, scoresByMember);
  // LIMIT with a count of -1 is accepted for ranks, and ignored.
  if (order === "rank") offset = 0;
  const bounds = readBounds(x, key + 1, order, isReversed);
  return bounds && { bounds, isReversed, hasScores, offset: Number(offset), limit: Number(limit) };
}

const limitOfRanks = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
const scoresByMember = "ERR syntax error, WITHSCORES not supported in combination with BYLEX";

function readBounds(x: Execution, first: number, order: Order, isReversed: boolean): Bounds | undefined {
  if (order === "rank") return readRanks(x, first, isReversed);
  // A reversed range begins with its higher end.
  const [low, high] = isReversed ? [first + 1, first] : [first, first + 1];
  return order === "score" ? readScores(x, low, high) : readMembers(x, low, high);
}

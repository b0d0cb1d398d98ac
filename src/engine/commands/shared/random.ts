import { int64Max } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import { stepsPerDraw, stepsPerShortElement } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { readInteger } from "./arguments.ts";
import { bulkBytes, refuseLength } from "./element-reply.ts";
import { syntaxError } from "./errors.ts";

/**
 * Returns a pseudo-random 32-bit number. It is derived from the cluster time (the timestamp of the log entry
 * or read) and the counter `x.draws`, so that a transaction gets the same numbers on every cluster member.
 */
export function draw(x: Execution): number {
  x.draws = (x.draws + 1) | 0;
  return mix(x.draws ^ (x.now | 0));
}

/**
 * Seeds the random number generator of a write command from the revision, so that every cluster member
 * generates the same numbers even outside a transaction. Call this before generating the first number.
 */
export function seedWrite(x: Execution): void {
  if (x.maySlice) x.draws = Math.imul(x.state.revision, 0x9e3779b1);
}

/** Returns a random integer in [0, end). */
export function drawBelow(x: Execution, end: number): number {
  x.draws = (x.draws + 1) | 0;
  x.work += stepsPerDraw;
  // Hash the counter first. Otherwise changes of the counter and of the time could cancel out and repeat an
  // earlier number.
  return Math.floor((mix(mix(x.draws) + (x.now | 0)) / 2 ** 32) * end);
}

/**
 * Returns `count` distinct random integers below `end` in ascending order. Every subset is equally likely
 * (Floyd's algorithm).
 */
export function* drawDistinct(x: Execution, budget: Budget, count: number, end: number): Steps<Float64Array> {
  if (count > limits.elementsPerSlice) return yield* drawMany(x, budget, count, end);
  const drawn = new Set<number>();
  for (let last = end - count; last < end; last++) {
    const number = drawBelow(x, last + 1);
    drawn.add(drawn.has(number) ? last : number);
  }
  return Float64Array.from(drawn).sort();
}

/**
 * Generates the same numbers as `drawDistinct`, but collects them in a bitmap, because growing or sorting a
 * large Set would block the event loop.
 */
function* drawMany(x: Execution, budget: Budget, count: number, end: number): Steps<Float64Array> {
  const bits = new Int32Array(Math.ceil(end / 32));
  for (let last = end - count; last < end; last++) {
    if (budget.isSpent()) yield;
    const number = drawBelow(x, last + 1);
    const chosen = (bits[number >>> 5]! & (1 << number)) === 0 ? number : last;
    bits[chosen >>> 5]! |= 1 << chosen;
  }
  const drawn = new Float64Array(count);
  for (let word = 0, found = 0; found < count; word++) {
    if (budget.spendUncounted(stepsPerShortElement)) yield;
    for (let rest = bits[word]!; rest !== 0; rest &= rest - 1)
      drawn[found++] = word * 32 + 31 - Math.clz32(rest & -rest);
  }
  return drawn;
}

/**
 * Parses `count [option]` of HRANDFIELD and ZRANDMEMBER, starting at argument 2. Returns the count, which is
 * negative if elements may repeat. Replies with an error and returns undefined if the arguments are invalid.
 */
export function readDraws(x: Execution, option: "withvalues" | "withscores"): number | undefined {
  const { args } = x;
  const count = readInteger(x, 2);
  if (count === undefined) return undefined;
  const hasOption = args.count === 4 && args.is(3, option);
  if (count < -int64Max) {
    x.out.error(`ERR value is out of range, value must between ${-int64Max} and ${int64Max}`);
  } else if (args.count > 3 && !hasOption) {
    x.out.error(syntaxError);
  } else if (hasOption && (count < -int64Max / 2n || count > int64Max / 2n)) {
    x.out.error("ERR value is out of range");
  } else {
    return Number(count);
  }
  return undefined;
}

/**
 * Replies with an error, and returns true, if picking `count` random elements exceeds a limit. `noun` is what
 * the error calls them.
 */
export function refusesDraws(x: Execution, count: number, noun: "members" | "fields"): boolean {
  const { drawsMax } = x.state.limits;
  if (count > drawsMax)
    x.out.error(
      `TOO_LARGE ${x.command.name.toUpperCase()} draws ${drawsMax} ${noun} at a time, use several calls`,
    );
  else if (count * bulkBytes > x.state.limits.listingBytesMax) refuseLength(x, "use a smaller count");
  else return false;
  return true;
}

/** The MurmurHash3 finalizer (Appleby): every bit of the result depends on every bit of the seed. */
export function mix(seed: number): number {
  let hash = seed;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

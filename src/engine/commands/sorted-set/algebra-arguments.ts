import type { Arguments } from "../../../protocol/arguments.ts";
import type { Execution } from "../../executor/execution.ts";
import { readInteger } from "../shared/arguments.ts";
import { refusesCombinedKeys } from "../shared/combined-keys.ts";
import { reject, rejectSyntax, wrongType } from "../shared/errors.ts";
import { readKey } from "../shared/lookup.ts";
import { ScoredSet } from "./scored-set.ts";
import { readDouble } from "./sorted-sets.ts";

/**
 * An input set: its key, its record handle (0 if the key does not exist), its size, and its WEIGHTS factor.
 */
export interface Source {
  /** The argument index of the key. */
  readonly key: number;
  handle: number;
  readonly count: number;
  weight: number;
  /** Set for AGGREGATE COUNT, which takes every score as 1. */
  ignoresScores: boolean;
}

/** Returns what a member with this score in `source` contributes to the result. */
export function weighted({ weight, ignoresScores }: Source, score: number): number {
  return ignoresScores ? weight : score * weight;
}

/** Whether a union or intersection has the option AGGREGATE COUNT of Redis 8.8. */
export function aggregatesCount(args: Arguments): boolean {
  for (let i = 3; i + 1 < args.count; i++)
    if (args.is(i, "aggregate") && args.is(i + 1, "count")) return true;
  return false;
}

/** Combines two scores. The order of the operands matches Redis. */
export type Aggregate = (score: number, other: number) => number;

/** The AGGREGATE functions. MIN and MAX ignore NaN, which results from infinity times zero. */
const aggregates: ReadonlyMap<string, Aggregate> = new Map([
  ["sum", (score, other) => orZero(score + other)],
  ["min", (score, other) => (score <= other || Number.isNaN(other) ? score : other)],
  ["max", (score, other) => (score >= other || Number.isNaN(other) ? score : other)],
]);

export interface Options {
  readonly aggregate: Aggregate;
  readonly hasScores: boolean;
  /** Writes the reply of a command that does not return the members, such as ZINTERCARD. */
  readonly ending?: (x: Execution) => void;
}

/**
 * Reads `[WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]` from argument `first` on.
 * Replies with an error and returns undefined on invalid input.
 */
export function readOptions(
  x: Execution,
  first: number,
  sources: readonly Source[],
  isWeighed: boolean,
): Options | undefined {
  const { args } = x;
  let aggregate = aggregates.get("sum");
  let hasScores = false;
  let ignoresScores = false;
  for (let i = first; i < args.count; i++) {
    const left = args.count - i;
    if (isWeighed && left > sources.length && args.is(i, "weights")) {
      for (const source of sources) {
        const weight = readDouble(x, ++i, "ERR weight value is not a float");
        if (weight === undefined) return undefined;
        source.weight = weight;
      }
    } else if (isWeighed && left > 1 && args.is(i, "aggregate")) {
      const counts = args.is(++i, "count") && x.state.rules.redis8Arguments;
      aggregate = aggregates.get(counts ? "sum" : args.text(i).toLowerCase());
      ignoresScores = counts;
    } else if (!x.command.isWrite && args.is(i, "withscores")) hasScores = true;
    else aggregate = undefined;
    if (aggregate === undefined) return rejectSyntax(x);
  }
  for (const source of sources) source.ignoresScores = ignoresScores;
  return aggregate && { aggregate, hasScores };
}

/**
 * Reads numkeys at argument `at`, and looks up the keys that follow. Replies with an error and returns
 * undefined on invalid input.
 */
export function readSources(x: Execution, at: number): Source[] | undefined {
  const { args, command } = x;
  const count = readInteger(x, at);
  if (count === undefined) return undefined;
  if (count < 1) return reject(x, `ERR at least 1 input key is needed for '${command.fullName}' command`);
  if (at + Number(count) >= args.count) return rejectSyntax(x);
  if (refusesCombinedKeys(x, Number(count))) return undefined;
  const sources: Source[] = [];
  for (let i = at + 1; i <= at + Number(count); i++) {
    const handle = readKey(x, i);
    if (!opened.open(x.keyspace, handle)) {
      wrongType(x);
      return undefined;
    }
    sources.push({ key: i, handle, count: opened.count, weight: 1, ignoresScores: false });
  }
  return sources;
}

/** Replaces NaN with 0. As in Redis, the sum of opposite infinities and infinity times zero are both 0. */
export function orZero(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}

const opened = new ScoredSet();

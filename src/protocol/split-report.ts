import { KvorumError } from "../base/errors.ts";

/** The reply to SHARD SPLIT DRYRUN. */
export type SplitReport = {
  /** The shard to split, the slots that would move, and the machines of the new shard. */
  readonly shard: number;
  readonly first: number;
  readonly last: number;
  readonly machines: readonly string[];
  /** Why the split would be refused, each with its remedy. */
  readonly problems: readonly string[];
  /** The expected memory, and what could not be checked. */
  readonly notes: readonly string[];
  /** 0 if FORCE does not override one of the problems, otherwise 1. */
  readonly forcible: number;
};

/** Returns the error for an operation whose checks have found problems. It is a single line, as RESP requires. */
export function refusalOf(
  kind: "split" | "merge" | "rebalance",
  problems: readonly string[],
  isForcible: boolean = true,
): KvorumError {
  const override = isForcible ? ` (kvorum shard ${kind} --force overrides this)` : "";
  const list = problems.map((problem, at) => `[${at + 1}] ${problem}.`).join(" ");
  return new KvorumError("ERR", `the ${kind} is refused${override}: ${list}`);
}

/** Puts each problem in the message of `refusalOf` on a line of its own. */
export function refusalLines(message: string): string {
  return message.replace(/ \[\d+\] /g, "\n  - ");
}

import { ControlRun } from "../shards/control/run.ts";
import { ShardRun } from "../shards/run.ts";
import { isSharded, type RunOptions } from "./options.ts";
import type { Progress } from "./progress.ts";
import { SimRun } from "./run.ts";

/** What all kinds of runs have in common. */
export type Run = Pick<SimRun, "world" | "description" | "size" | "run">;

/** Returns the kind of run that the options select. */
export function runOf(seed: number, options: RunOptions, progress?: Progress): Run {
  if (options.operations) return new ControlRun(seed, options, progress);
  return isSharded(options) || options.stalls || options.failovers || options.commands
    ? new ShardRun(seed, options, progress)
    : new SimRun(seed, options, progress);
}

import { join } from "node:path";
import type { Sharded } from "../peers/sharded.ts";
import { sharedCores } from "../programs.ts";
import type { Measured } from "./redis-benchmark.ts";
import { run } from "./run.ts";

/** The SET commands that each shard receives. */
export interface ShardLoad {
  /** The number of commands that are sent together. */
  readonly batch: number;
  /** The interval between batches, or 0 to send them as fast as the shard replies. */
  readonly everyMs: number;
  readonly seconds: number;
  /** Whether each shard's commands go to the next shard, which has to forward them. */
  readonly isMisdirected?: boolean;
}

export type ShardMeasured = Pick<
  Measured,
  "opsPerSecond" | "cpuMicrosPerOp" | "serverBusy" | "generatorBusy"
>;

const program = join(import.meta.dirname, "programs/shard-load.js");

/** Puts the same load on every shard of a cluster. */
export async function shardLoad(cluster: Sharded, load: ShardLoad): Promise<ShardMeasured> {
  const own = await cluster.ranges();
  const ranges = load.isMisdirected
    ? own.map((range, i) => ({ ...range, port: own[(i + 1) % own.length]!.port }))
    : own;
  const plan = JSON.stringify({ ...load, ranges, pids: cluster.pids });
  return JSON.parse(await run([process.execPath, program, "--plan", plan], sharedCores));
}

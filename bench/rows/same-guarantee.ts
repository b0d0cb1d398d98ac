import { closedLoad, closedLoadCommand } from "../load/closed-load.ts";
import { type Measured, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import type { Cluster } from "../peers/cluster.ts";
import { durableRedis } from "../peers/redis-replicas.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { leaderOf, startBaseline, startCluster, startVoters } from "./cluster-peers.ts";
import { type Case, findingsOf, sharedCoresRemark } from "./measured.ts";

interface Level {
  readonly connections: number;
  /** Requests per run on a new cluster and on a warm one. */
  readonly cold: number;
  readonly warm: number;
}

const levels: readonly Level[] = [
  { connections: 50, cold: 16_000, warm: 32_000 },
  { connections: 1, cold: 800, warm: 2_000 },
];
const keys = 100_000;
const quickDivisor = 20;

export const sameGuarantee: Row = {
  name: "same-guarantee",
  work: `SET of ${valueBytes} B over 100 k random keys, each write synced on two of three nodes before the client continues; 50 connections and 1 (c) to the leader, just after startup (cold) and after a warm-up (warm)`,
  peer: "Redis with two replicas and appendfsync always; WAITAOF 1 1 follows each write",
  writesData: true,
  isCluster: true,
  supportsBaseline: true,
  supportsBare: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using redis = bench.baseline === undefined ? await startCluster(bench, durableRedis) : undefined;
  // Redis compiles nothing at run time, so one cluster serves both phases. Its runs are short because it can stall.
  const onRedis = (level: Level) => redis && (() => write(bench, redis, level, level.cold, "redis-waitaof"));
  await onRedis(levels[0]!)?.();
  const cases: Case[] = [];
  for (const level of levels) {
    const label = `cold c${level.connections}`;
    const onNew = (start: (bench: Bench) => Promise<Cluster | undefined>) => async () => {
      await using cluster = (await start(bench))!;
      return await write(bench, cluster, level, level.cold);
    };
    cases.push({
      label,
      runs: await bench.inPairs(label, onNew(startVoters), onRedis(level) ?? onNew(startBaseline)),
    });
  }
  await using ours = await startVoters(bench);
  await using baseline = await startBaseline(bench);
  for (const level of levels) {
    const label = `warm c${level.connections}`;
    const on = (cluster: Cluster) => () => write(bench, cluster, level, level.warm);
    cases.push({ label, runs: await bench.inWarmPairs(label, on(ours), onRedis(level) ?? on(baseline!)) });
  }
  return findingsOf(cases, [sharedCoresRemark(cases, bench.peerName)]);
}

async function write(
  bench: Bench,
  cluster: Cluster,
  { connections }: Level,
  count: number,
  protocol: "redis" | "redis-waitaof" = "redis",
): Promise<Measured> {
  const size = { connections, keys, requests: bench.isQuick ? count / quickDivisor : count };
  const leader = await leaderOf(cluster);
  // redis-benchmark takes less CPU time from the servers, but cannot send the WAITAOF that Redis needs.
  if (bench.baseline !== undefined) {
    const load = { ...size, command: "set", pipeline: 1, valueBytes } as const;
    bench.started(shown(pinned(sharedCores, redisBenchmarkCommand("PORT", load))));
    return redisBenchmark(leader, load, sharedCores);
  }
  const load = { ...size, protocol, command: "put" } as const;
  bench.started(shown(pinned(sharedCores, closedLoadCommand("PORT", load))));
  return closedLoad({ ports: [leader.port], pids: leader.pids }, load);
}

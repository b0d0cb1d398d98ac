import { redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { ask, infoNumber } from "../peers/ask.ts";
import type { Cluster } from "../peers/cluster.ts";
import { kvorumVoters, withOptions } from "../peers/kvorum-cluster.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { leaderOf, startCluster } from "./cluster-peers.ts";
import { type Case, findingsOf } from "./measured.ts";

const sizes = { full: { megabytes: 100, requests: 100_000 }, quick: { megabytes: 10, requests: 10_000 } };
const valueBytes = 500;

export const sharedCache: Row = {
  name: "shared-cache",
  work: `SET of new keys with ${valueBytes} B in a full cache of 100 MB that has an entry in maxmemory-databases, three durable nodes; 50 connections with 16 requests each`,
  peer: "kvorum with only maxmemory and maxmemory-policy",
  writesData: true,
  isCluster: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const { megabytes, requests } = sizes[bench.isQuick ? "quick" : "full"];
  const load = { command: "set", pipeline: 16, connections: 50, keys: 1e9, valueBytes, requests } as const;
  bench.started(shown(pinned(sharedCores, redisBenchmarkCommand("PORT", load))));
  const run = async (cluster: Cluster) => redisBenchmark(await leaderOf(cluster), load, sharedCores);
  const startFull = async (...settings: string[]): Promise<Cluster> => {
    const cluster = await startCluster(bench, withOptions(kvorumVoters, ["--maxmemory-scope", "data"]));
    const { port } = await cluster.leader();
    await ask(port, "CONFIG", "SET", ...settings);
    while ((await infoNumber(port, "evicted_keys")) === 0) await run(cluster);
    return cluster;
  };
  const limit = `${megabytes}mb`;
  const others = "1 512mb noeviction 2 256mb noeviction";
  await using peer = await startFull("maxmemory", limit, "maxmemory-policy", "allkeys-lru");
  const cases: Case[] = [];
  for (const [label, maxmemory, ownLimit] of [
    ["at maxmemory", limit, "0"],
    ["at its own limit", "2gb", limit],
  ] as const) {
    const databases = `0 ${ownLimit} allkeys-lru ${others}`;
    await using ours = await startFull("maxmemory", maxmemory, "maxmemory-databases", databases);
    const runs = await bench.inWarmPairs(
      label,
      () => run(ours),
      () => run(peer),
    );
    cases.push({ label, runs });
  }
  return findingsOf(cases, []);
}

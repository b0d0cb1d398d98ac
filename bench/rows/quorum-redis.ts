import type { Load } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import { durableRedis } from "../peers/redis-replicas.ts";
import type { Row } from "../row.ts";
import { leaderOf, startBaseline, startCluster, startVoters } from "./cluster-peers.ts";
import { measureSets } from "./cluster-sets.ts";

export const quorumP16: Row = quorumRow(
  "quorum-p16",
  `SET of ${valueBytes} B over 100 k random keys, three nodes, each write synced on a majority before the reply; 50 and 200 connections (c) to the leader, pipelines of 16 (P)`,
  [50, 200].map((connections) => {
    return { command: "set", keys: 100_000, valueBytes, connections, pipeline: 16, requests: 400_000 };
  }),
);

export const quorum100kb: Row = quorumRow(
  "quorum-100kb",
  "SET of 100 KB over 400 random keys, three nodes, each write synced on a majority before the reply; 10 connections (c) to the leader, pipelines of 4 (P)",
  [{ command: "set", keys: 400, valueBytes: 100_000, connections: 10, pipeline: 4, requests: 2_000 }],
);

/** Defines a row that compares SET on three durable members with one durable Redis. */
function quorumRow(name: string, work: string, loads: readonly Load[]): Row {
  return {
    name,
    work,
    peer: "Redis with appendfsync always, one node",
    writesData: true,
    isCluster: true,
    supportsBaseline: true,
    supportsBare: true,
    run: async (bench) => {
      await using ours = await startVoters(bench);
      await using peer = (await startBaseline(bench)) ?? (await startCluster(bench, durableRedis, 1));
      const sides = { ours: () => leaderOf(ours), peer: () => leaderOf(peer) };
      return await measureSets(bench, sides, loads);
    },
  };
}

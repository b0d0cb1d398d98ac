import { type ClosedLoad, closedLoad, closedLoadCommand } from "../load/closed-load.ts";
import { valueBytes } from "../load/set-batch.ts";
import { Cluster } from "../peers/cluster.ts";
import { durableRedis } from "../peers/redis-replicas.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { leaderOf, startVoters } from "./cluster-peers.ts";
import { type Case, findingsOf, sharedCoresRemark } from "./measured.ts";

interface Level {
  readonly connections: number;
  readonly requests: number;
  /** V8 optimizes the code that runs once per log entry only after some 100,000 writes of 50 connections. */
  readonly warmUpRuns: number;
}

const levels: readonly Level[] = [
  { connections: 50, requests: 16_000, warmUpRuns: 6 },
  { connections: 1, requests: 800, warmUpRuns: 1 },
];
const keys = 100_000;
const quickDivisor = 4;

export const sameGuarantee: Row = {
  name: "same-guarantee",
  work: `SET of ${valueBytes} B over 100 k random keys, each write synced on two of three nodes before the client continues; 50 connections and 1 (c) to the leader`,
  peer: "Redis with two replicas and appendfsync always; WAITAOF 1 1 follows each write",
  writesData: true,
  isCluster: true,
  supportsBare: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using ours = await startVoters(bench);
  await using peer = await Cluster.start(durableRedis, ours.specs.length, bench.dataFolder);
  for (const command of peer.commands) bench.started(command);
  const cases: Case[] = [];
  for (const { connections, requests: full, warmUpRuns } of levels) {
    const label = `c${connections}`;
    const requests = bench.isQuick ? full / quickDivisor : full;
    const on = (cluster: Cluster, protocol: ClosedLoad["protocol"]) => {
      const load: ClosedLoad = { protocol, command: "put", connections, keys, requests };
      bench.started(shown(pinned(sharedCores, closedLoadCommand("PORT", load))));
      return async () => closedLoad({ ports: [(await leaderOf(cluster)).port], pids: cluster.pids }, load);
    };
    const [runOurs, runPeer] = [on(ours, "redis"), on(peer, "redis-waitaof")];
    bench.note(`${label}, warming up`);
    for (let i = 0; i < warmUpRuns; i++) for (const run of [runOurs, runPeer]) await run();
    cases.push({ label, runs: await bench.inPairs(label, runOurs, runPeer) });
  }
  return findingsOf(cases, [sharedCoresRemark(cases, "Redis")]);
}

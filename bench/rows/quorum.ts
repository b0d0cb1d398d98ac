import { closedLoad, closedLoadCommand } from "../load/closed-load.ts";
import { redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import type { Cluster } from "../peers/cluster.ts";
import { onSlowDisk, type SlowDisk, slowDiskInWords, slowDisksMs } from "../peers/slow-disk/slow-disk.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { etcdLeaderOf, leaderOf, missingRemarks, startEtcd, startVoters } from "./cluster-peers.ts";
import { type Case, findingsOf, sharedCoresRemark } from "./measured.ts";

const keys = 100_000;

interface Level {
  readonly connections: number;
  /** Requests per run, chosen so that each side takes a few seconds. */
  readonly requests: { readonly ours: number; readonly peer: number };
}

const levels: readonly Level[] = [
  { connections: 50, requests: { ours: 50_000, peer: 10_000 } },
  { connections: 200, requests: { ours: 70_000, peer: 10_000 } },
  { connections: 1_000, requests: { ours: 70_000, peer: 15_000 } },
];
const slowDiskLevel: Level = { connections: 50, requests: { ours: 15_000, peer: 6_000 } };
/** A quick run divides the number of requests by this factor. */
const quickDivisor = 4;

const work = `SET of ${valueBytes} B over 100 k random keys, three nodes, each write synced on a majority before the reply`;

const quorum: Row = {
  name: "quorum",
  work: `${work}; 50, 200 and 1000 connections (c) to the leader, no pipelining`,
  peer: "etcd, three nodes",
  writesData: true,
  isCluster: true,
  supportsBare: true,
  run: (bench) => measure(bench, levels),
};

export const quorumRows: readonly Row[] = [
  quorum,
  ...slowDisksMs.map(
    (diskMs): Row => ({
      ...quorum,
      name: `quorum-${diskMs}ms`,
      work: `${work}; 50 connections (c) to the leader; ${slowDiskInWords(diskMs)}`,
      run: (bench) => onSlowDisk(bench, diskMs, (disk) => measure(bench, [slowDiskLevel], disk)),
    }),
  ),
];

async function measure(bench: Bench, loads: readonly Level[], disk?: SlowDisk): Promise<Findings> {
  await using ours = await startVoters(bench, disk);
  await using peer = await startEtcd(bench, disk);
  const cases: Case[] = [];
  for (const level of loads) cases.push(await caseOf(bench, level, ours, peer));
  return findingsOf(cases, [sharedCoresRemark(cases, "etcd"), ...missingRemarks(peer)]);
}

async function caseOf(
  bench: Bench,
  { connections, requests }: Level,
  ours: Cluster,
  peer: Cluster | undefined,
): Promise<Case> {
  const sized = (count: number): number => (bench.isQuick ? count / quickDivisor : count);
  const load = {
    ...({ command: "set", pipeline: 1, connections, keys, valueBytes } as const),
    requests: sized(requests.ours),
  };
  const etcd = {
    protocol: "etcd",
    command: "put",
    connections,
    keys,
    requests: sized(requests.peer),
  } as const;
  const runOurs = async () => redisBenchmark(await leaderOf(ours), load, sharedCores);
  const runPeer = peer && (async () => closedLoad(await etcdLeaderOf(peer), etcd));
  bench.started(shown(pinned(sharedCores, redisBenchmarkCommand("PORT", load))));
  if (peer !== undefined) bench.started(shown(pinned(sharedCores, closedLoadCommand("PORT", etcd))));
  const label = `c${connections}`;
  const runs = await bench.inWarmPairs(label, runOurs, runPeer);
  return { label, runs };
}

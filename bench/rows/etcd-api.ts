import { type ClientLoad, clientLoad, clientLoadCommand } from "../load/client-load.ts";
import type { ClientKind } from "../load/clients.ts";
import { type ClosedTarget, closedLoad, closedLoadCommand } from "../load/closed-load.ts";
import type { EtcdCommand } from "../load/etcd-requests.ts";
import { type Measured, measured } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import { type Pairs, pick } from "../pairs.ts";
import type { Cluster } from "../peers/cluster.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { missingRemarks, startEtcd, startVotersForEtcd } from "./cluster-peers.ts";
import { type Case, findingsOf, sharedCoresRemark } from "./measured.ts";

const keys = 10_000;
const connections = 51;
const callers = 100;

/** The operations, with the number of requests per run. A run takes a few seconds. */
const calls: readonly { readonly command: EtcdCommand; readonly label: string; readonly requests: number }[] =
  [
    { command: "put", label: "put", requests: 12_000 },
    { command: "get", label: "range", requests: 16_000 },
    { command: "txn", label: "transaction", requests: 12_000 },
  ];
const clientRequests = 6_000;
/** A quick run divides the number of requests by this factor. */
const quickDivisor = 4;

export const etcdApi: Row = {
  name: "etcd-api",
  work: `etcd's API by gRPC: put, range and transaction of ${valueBytes} B over 10 k random keys, three nodes, ${connections} connections, a third of them to each; then SET, GET, ranges of ten keys and the same transaction by KvClient, ${callers} callers in one process`,
  peer: "etcd, three nodes, by gRPC; then by the npm package etcd3",
  writesData: true,
  isCluster: true,
  supportsBare: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using ours = await startVotersForEtcd(bench);
  await using peer = await startEtcd(bench);
  const sized = (count: number): number => (bench.isQuick ? count / quickDivisor : count);
  const target = { pids: ours.pids, ports: ours.specs.map(({ etcdPort }) => etcdPort) };
  const etcd = peer && { pids: peer.pids, ports: portsOf(peer) };
  for (const each of [target, etcd]) if (each !== undefined) await fill(each);

  const cases: Case[] = [];
  for (const { command, label, requests } of calls) {
    if (bench.bare !== undefined && command !== "put") continue;
    const load = { protocol: "etcd", command, connections, keys, requests: sized(requests) } as const;
    bench.started(shown(pinned(sharedCores, closedLoadCommand("PORT,PORT,PORT", load))));
    const runPeer = etcd && (() => closedLoad(etcd, load));
    const runs = await bench.inWarmPairs(label, () => closedLoad(target, load), runPeer);
    cases.push({ label, runs });
  }

  const findings = findingsOf(cases, [sharedCoresRemark(cases, "etcd"), ...missingRemarks(peer)]);
  if (bench.bare !== undefined) return findings;

  const figures: Figure[] = [];
  for (const command of ["set", "get", "range", "transaction"] as const) {
    const load = { command, callers, keys, requests: sized(clientRequests) } as const;
    const by = (client: ClientKind, cluster: Cluster) => {
      const full: ClientLoad = { ...load, client };
      bench.started(shown(pinned(sharedCores, clientLoadCommand("PORT,PORT,PORT", full))));
      return () =>
        measured(cluster.pids, full.requests, () => clientLoad(portsOf(cluster), full, sharedCores));
    };
    const label = `KvClient ${command.toUpperCase()}`;
    figures.push(
      ...figuresOf(label, await bench.inWarmPairs(label, by("kvorum", ours), peer && by("etcd3", peer))),
    );
  }
  return { ...findings, figures: [...findings.figures, ...figures] };
}

function portsOf({ specs }: Cluster): number[] {
  return specs.map(({ port }) => port);
}

/** Puts every key once. */
async function fill(target: ClosedTarget): Promise<void> {
  const load = { protocol: "etcd", command: "put", connections, keys, requests: keys } as const;
  await closedLoad(target, { ...load, inSequence: true });
}

function figuresOf(label: string, runs: Pairs<Measured>): Figure[] {
  return [
    {
      ...({ name: `${label} throughput`, unit: "op/s", better: "higher" } as const),
      ...pick(runs, (run) => run.opsPerSecond),
    },
    {
      ...({ name: `${label} p99`, unit: "ms", better: "lower" } as const),
      ...pick(runs, (run) => run.latencyMs.p99),
    },
  ];
}

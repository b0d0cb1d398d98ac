import { closedLoad } from "../load/closed-load.ts";
import { type WatchLoad, watchLoad, watchLoadCommand } from "../load/watch-load.ts";
import type { Cluster } from "../peers/cluster.ts";
import { kvorumForEtcd } from "../peers/kvorum-cluster.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { missingRemarks, startBaseline, startEtcd, startVotersForEtcd } from "./cluster-peers.ts";
import { type Case, findingsOf, sharedCoresRemark } from "./measured.ts";

/** The number of watchers and of changes per run. A run takes a few seconds. */
const levels: readonly WatchLoad[] = [
  { watchers: 1, changes: 300 },
  { watchers: 100, changes: 300 },
  { watchers: 5_000, changes: 20 },
  { watchers: 100, changes: 300, client: "kvorum" },
  { watchers: 5_000, changes: 20, client: "kvorum" },
];
const quickDivisor = 10;
/** Puts that warm up the write path first, which the few changes of a run would take minutes to do. */
const warmUp = { protocol: "etcd", command: "put", connections: 51, keys: 10_000, requests: 60_000 } as const;

export const etcdWatch: Row = {
  name: "etcd-watch",
  work: "a put by etcd's API until each of 1, 100 and 5,000 watches has delivered it; three nodes, a third of the watches at each, up to a hundred on a connection; then by KvClient",
  peer: "etcd, three nodes; then by the npm package etcd3",
  writesData: true,
  isCluster: true,
  supportsBaseline: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using ours = await startVotersForEtcd(bench);
  await using peer = (await startBaseline(bench, kvorumForEtcd)) ?? (await startEtcd(bench));
  const hasBaseline = bench.baseline !== undefined;
  const requests = Math.ceil(warmUp.requests / (bench.isQuick ? quickDivisor : 1));
  for (const { pids, specs } of hasBaseline ? [ours, peer!] : [ours])
    await closedLoad({ pids, ports: specs.map(({ etcdPort }) => etcdPort) }, { ...warmUp, requests });
  const cases: Case[] = [];
  for (const level of levels) {
    const load = { ...level, changes: Math.ceil(level.changes / (bench.isQuick ? quickDivisor : 1)) };
    bench.started(shown(pinned(sharedCores, watchLoadCommand("PORT,PORT,PORT", load))));
    const isByClient = load.client !== undefined;
    const port = isByClient ? "port" : "etcdPort";
    const runOurs = runner(ours, port, load);
    const runPeer = hasBaseline
      ? runner(peer!, port, load)
      : peer && runner(peer, "port", isByClient ? { ...load, client: "etcd3" } : load);
    const label = `${isByClient ? "KvClient " : ""}to ${load.watchers}`;
    const runs = await bench.inWarmPairs(label, runOurs, runPeer);
    cases.push({ label, runs });
  }
  return findingsOf(cases, [
    sharedCoresRemark(cases, hasBaseline ? bench.peerName : "etcd"),
    ...missingRemarks(peer),
  ]);
}

function runner(
  cluster: Cluster,
  port: "port" | "etcdPort",
  load: WatchLoad,
): () => ReturnType<typeof watchLoad> {
  return async () => {
    // The change is made at the leader, so that neither side forwards it.
    const leader = await cluster.leader();
    const specs = [leader, ...cluster.specs.filter((spec) => spec !== leader)];
    return watchLoad({ pids: cluster.pids, ports: specs.map((spec) => spec[port]) }, load);
  };
}

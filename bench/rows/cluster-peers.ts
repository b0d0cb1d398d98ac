import type { ClosedTarget } from "../load/closed-load.ts";
import type { Target } from "../load/redis-benchmark.ts";
import { bareMembers } from "../peers/bare-servers.ts";
import { Cluster, type ClusterKind } from "../peers/cluster.ts";
import { etcdVoters } from "../peers/etcd-cluster.ts";
import { kvorumForEtcd, kvorumLearners, kvorumVoters, withProgram } from "../peers/kvorum-cluster.ts";
import { redisReplicas } from "../peers/redis-replicas.ts";
import type { SlowDisk } from "../peers/slow-disk/slow-disk.ts";
import { isInstalled } from "../programs.ts";
import type { Bench } from "../row.ts";

/** The number of members in each cluster. */
const members = 3;

/** Starts three voters from this checkout. */
export async function startVoters(bench: Bench, disk?: SlowDisk): Promise<Cluster> {
  const kind = unlessBare(bench, kvorumVoters);
  return startCluster(bench, disk?.under(kind) ?? kind);
}

/** Starts three kvorum voters that also serve etcd clients. */
export async function startVotersForEtcd(bench: Bench): Promise<Cluster> {
  return startCluster(bench, unlessBare(bench, kvorumForEtcd));
}

/** Starts one voter and two learners from this checkout, the counterpart of Redis with two replicas. */
export async function startLearners(bench: Bench): Promise<Cluster> {
  return startCluster(bench, kvorumLearners);
}

/** Starts three members from the checkout that --baseline names. Returns undefined without that option. */
export async function startBaseline(
  bench: Bench,
  kind: ClusterKind = kvorumVoters,
): Promise<Cluster | undefined> {
  return bench.baseline === undefined ? undefined : startCluster(bench, withProgram(kind, bench.baseline));
}

export async function startReplicas(bench: Bench): Promise<Cluster> {
  return startCluster(bench, redisReplicas);
}

/**
 * Starts three etcd members. Returns undefined if etcd is not installed, in which case only kvorum is
 * measured.
 */
export async function startEtcd(bench: Bench, disk?: SlowDisk): Promise<Cluster | undefined> {
  if (!isInstalled("etcd")) {
    bench.note(etcdMissing);
    return undefined;
  }
  return startCluster(bench, disk?.under(etcdVoters) ?? etcdVoters);
}

const etcdMissing = "etcd is not installed (Debian: apt-get install etcd-server): kvorum was measured alone.";

/** Returns the report's remark about a missing peer, if any. */
export function missingRemarks(peer: Cluster | undefined): string[] {
  return peer === undefined ? [etcdMissing] : [];
}

/** Returns a target that sends load to the current leader and measures the CPU time of all members. */
export async function leaderOf(cluster: Cluster): Promise<Target> {
  return { port: (await cluster.leader()).port, pids: cluster.pids };
}

export async function etcdLeaderOf(cluster: Cluster): Promise<ClosedTarget> {
  return { ports: [(await cluster.leader()).port], pids: cluster.pids };
}

/** Returns `kind`, unless the run measures bare servers. */
function unlessBare({ bare }: Bench, kind: ClusterKind): ClusterKind {
  return bare === undefined ? kind : bareMembers(bare);
}

/** Starts a cluster and records its commands for the report. */
export async function startCluster(
  bench: Bench,
  kind: ClusterKind,
  size: number = members,
): Promise<Cluster> {
  const cluster = await Cluster.start(kind, size, bench.dataFolder);
  for (const command of cluster.commands) bench.started(command);
  return cluster;
}

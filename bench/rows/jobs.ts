import { jobsOf, type QueueLoad, queueLoad } from "../load/queue-load.ts";
import { pick } from "../pairs.ts";
import type { Cluster } from "../peers/cluster.ts";
import { durableRedis } from "../peers/redis-replicas.ts";
import { pinned, shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { leaderOf, startBaseline, startCluster, startVoters } from "./cluster-peers.ts";
import { type Case, findingsOf, sharedCoresRemark } from "./measured.ts";

/** Jobs per run. A run takes a few seconds. */
const jobCount = 5_000;
const quickDivisor = 10;

/** BullMQ on a durable cluster, and the same jobs through `KvClient.consume`. */
export const jobs: Row = {
  name: "jobs",
  work: "jobs that 50 callers add and one worker processes, 50 at a time, with BullMQ and with consume; three nodes, each write synced on a majority before the reply",
  peer: "Redis with appendfsync always, one node; for consume, BullMQ on the same cluster",
  writesData: true,
  isCluster: true,
  supportsBaseline: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using ours = await startVoters(bench);
  await using peer = (await startBaseline(bench)) ?? (await startCluster(bench, durableRedis, 1));
  const load = jobsOf("bullmq", bench.isQuick ? jobCount / quickDivisor : jobCount);
  bench.started(shown(pinned(load.cores, load.command("PORT"))));
  const runs = await bench.inWarmPairs(
    "jobs",
    async () => queueLoad(await leaderOf(ours), load),
    async () => queueLoad(await leaderOf(peer), load),
    { isSlow: true },
  );
  // A follower confirms its blocked worker before each wakeup.
  const onFollower = (cluster: Cluster) => async () => {
    const leader = await leaderOf(cluster);
    const follower = cluster.specs.find(({ port }) => port !== leader.port);
    return queueLoad(leader, jobsOf("bullmq", load.elements, follower?.port));
  };
  const atFollower = await bench.inWarmPairs("worker at a follower", onFollower(ours), onFollower(peer));
  const cases: Case[] = [
    { label: "jobs", runs },
    { label: "worker at a follower", runs: atFollower },
  ];
  const findings = findingsOf(cases, [sharedCoresRemark(cases, bench.peerName)]);
  const ofConsume = await compareLibraries(bench, ours, load.elements);
  return { ...findings, figures: [...findings.figures, ...ofConsume] };
}

/** Alternates between `consume` and BullMQ on the same cluster. Here the peer is BullMQ, not Redis. */
async function compareLibraries(bench: Bench, cluster: Cluster, count: number): Promise<Figure[]> {
  const [consume, bullMq] = [jobsOf("consume", count), jobsOf("bullmq", count)];
  const run = (load: QueueLoad) => async () => queueLoad(await leaderOf(cluster), load);
  bench.started(shown(pinned(consume.cores, consume.command("PORT"))));
  const label = "consume, BullMQ";
  const runs = await bench.inWarmPairs(label, run(consume), run(bullMq));
  return [
    {
      name: `${label} throughput`,
      unit: "op/s",
      better: "higher",
      ...pick(runs, (each) => each.opsPerSecond),
    },
  ];
}

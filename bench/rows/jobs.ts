import { jobsOf, type QueueLoad, queueLoad } from "../load/queue-load.ts";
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
  bench.note("warming up");
  await queueLoad(await leaderOf(ours), load);
  await queueLoad(await leaderOf(peer), load);
  const runs = await bench.inPairs(
    "jobs",
    async () => queueLoad(await leaderOf(ours), load),
    async () => queueLoad(await leaderOf(peer), load),
  );
  // A follower confirms its blocked worker before each wakeup.
  const onFollower = (cluster: Cluster) => async () => {
    const leader = await leaderOf(cluster);
    const follower = cluster.specs.find(({ port }) => port !== leader.port);
    return queueLoad(leader, jobsOf("bullmq", load.elements, follower?.port));
  };
  const atFollower = await bench.inPairs("worker at a follower", onFollower(ours), onFollower(peer));
  const cases: Case[] = [
    { label: "jobs", runs },
    { label: "worker at a follower", runs: atFollower },
  ];
  const findings = findingsOf(cases, [sharedCoresRemark(cases, bench.peerName)]);
  const memberCpu: Figure = {
    name: "jobs CPU of one node",
    unit: "µs/op",
    better: "lower",
    ours: runs.ours.map((run) => run.cpuMicrosPerOp / ours.specs.length),
    peer: runs.peer.map((run) => run.cpuMicrosPerOp / peer.specs.length),
  };
  const ofConsume = await compareLibraries(bench, ours, load.elements);
  return { ...findings, figures: [...findings.figures, memberCpu, ...ofConsume] };
}

/** Alternates between `consume` and BullMQ on the same cluster. Here the peer is BullMQ, not Redis. */
async function compareLibraries(bench: Bench, cluster: Cluster, count: number): Promise<Figure[]> {
  const [consume, bullMq] = [jobsOf("consume", count), jobsOf("bullmq", count)];
  const run = async (load: QueueLoad): Promise<number> =>
    (await queueLoad(await leaderOf(cluster), load)).opsPerSecond;
  bench.started(shown(pinned(consume.cores, consume.command("PORT"))));
  await run(consume);
  const { ours, peer } = await bench.inPairs(
    "consume against BullMQ",
    () => run(consume),
    () => run(bullMq),
  );
  return [{ name: "consume, BullMQ throughput", unit: "op/s", better: "higher", ours, peer }];
}

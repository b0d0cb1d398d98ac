import { format } from "../format.ts";
import { type BulkOperation, bulkOperations, timeBulkOperation } from "../load/bulk-operations.ts";
import { pick } from "../pairs.ts";
import { ask, termAt, textOf } from "../peers/ask.ts";
import { Cluster } from "../peers/cluster.ts";
import { durableRedis } from "../peers/redis-replicas.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { startVoters } from "./cluster-peers.ts";

const size = 200_000;
const quickSize = 20_000;
const work = `Single commands, transactions and scripts on ${format.count(size)} keys or elements, as application frameworks send them`;

export const bulk: Row = {
  name: "bulk",
  work: `${work}; one node in memory on one core`,
  peer: "Redis without persistence",
  async run(bench) {
    await using ours = await bench.startKvorum();
    await using peer = await bench.startPeer();
    return await compare(bench, ours.port, peer.port);
  },
};

export const bulkQuorum: Row = {
  name: "bulk-quorum",
  work: `${work}; three nodes, each write synced on a majority before the reply`,
  peer: "Redis with appendfsync always, one node",
  writesData: true,
  isCluster: true,
  async run(bench) {
    await using ours = await startVoters(bench);
    await using peer = await Cluster.start(durableRedis, 1, bench.dataFolder);
    for (const command of peer.commands) bench.started(command);
    const { port } = await ours.leader();
    const termBefore = await termAt(port);
    const findings = await compare(bench, port, (await peer.leader()).port);
    const elections: Figure = {
      name: "elections",
      unit: "elections",
      better: "lower",
      ours: [(await termAt(port)) - termBefore],
      peer: [],
    };
    return { ...findings, figures: [...findings.figures, elections] };
  },
};

async function compare(bench: Bench, ourPort: number, peerPort: number): Promise<Findings> {
  const operations = bulkOperations(bench.isQuick ? quickSize : size);
  const runOurs = () => timeAll(ourPort, operations);
  const runPeer = () => timeAll(peerPort, operations);
  bench.note("warming up");
  await runOurs();
  await runPeer();
  const runs = await bench.inPairs("operations", runOurs, runPeer);
  const figures = operations.map(({ name }, i): Figure => {
    const durations = pick(runs, (run) => run[i]!);
    return { name, unit: "ms", better: "lower", ...durations };
  });
  const version = textOf(String(await ask(peerPort, "INFO", "server")), "redis_version");
  return { figures, charts: [], remarks: [`The peer reports redis_version ${version}.`] };
}

async function timeAll(port: number, operations: readonly BulkOperation[]): Promise<number[]> {
  await ask(port, "FLUSHALL");
  const durationsMs: number[] = [];
  for (const operation of operations) durationsMs.push(await timeBulkOperation(port, operation));
  return durationsMs;
}

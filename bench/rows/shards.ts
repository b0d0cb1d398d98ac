import { keyInSlot } from "../../src/client/cluster/slots.ts";
import { redisBenchmark } from "../load/redis-benchmark.ts";
import { valueBytes } from "../load/set-batch.ts";
import { type ShardLoad, type ShardMeasured, shardLoad } from "../load/shard-load.ts";
import { type Pairs, pick } from "../pairs.ts";
import { versionOf } from "../peers/releases.ts";
import { type Sharded, startShards, startValkeyCluster } from "../peers/sharded.ts";
import { sharedCores } from "../programs.ts";
import type { Chart, Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { median } from "../statistics.ts";
import { callerCount, measureChange, shardKeys } from "./shard-change.ts";

type Load = Omit<ShardLoad, "seconds">;
type Runs = Pairs<Scaled>;

/** Rates that eight shards sustain on two cores: 10,000 writes per second and shard, and 1,000 if durable. */
const steady: Load = { batch: 20, everyMs: 2 };
const steadyDurable: Load = { batch: 20, everyMs: 20 };
const saturating: Load = { batch: 10_000, everyMs: 0 };

export const shards: Row = {
  name: "shards",
  work: `SET on 1 to 8 shards with the same load on each: 10,000 per second in memory, and 1,000 per second on three durable members. Then as many as one and two shards accept, and a split of ${shardKeys / 1_000} k keys under ${callerCount} callers`,
  peer: "Valkey Cluster in memory, without replicas",
  writesData: true,
  isCluster: true,
  run: measure,
};

export const shardMerge: Row = {
  name: "shard-merge",
  work: `A merge of two shards with ${shardKeys / 1_000} k keys and three durable members each, under ${callerCount} callers`,
  peer: "none",
  writesData: true,
  isCluster: true,
  run: async (bench) => ({ figures: await measureChange(bench, "merge"), charts: [], remarks: [] }),
};

export const forwarded: Row = {
  name: "forwarded",
  work: "SET at a member that forwards it to another in-memory shard, relative to SET at the key's own shard: 50 connections, the same in pipelines of 16, and batches of 10,000",
  peer: "none",
  isCluster: true,
  run: measureForwarded,
};

/** A run, and the run of the same load on one shard directly before or after it. */
interface Scaled extends ShardMeasured {
  readonly base: ShardMeasured;
}

/** A cluster, and the one with a single shard to which it is compared. */
type Clusters = readonly [cluster: Sharded, base: Sharded];

/** The results of the in-memory clusters. */
interface InMemory {
  /** By number of shards. */
  readonly steady: Map<number, Runs>;
  /** Two shards at full load. */
  saturated: Runs;
}

async function measure(bench: Bench): Promise<Findings> {
  const counts = bench.isQuick ? [2] : [2, 4, 8];
  const hasPeer = versionOf("Valkey") !== undefined;
  const memory: InMemory = { steady: new Map(), saturated: { ours: [], peer: [] } };
  for (const count of counts) await measureInMemory(bench, count, hasPeer, memory);
  const durable = new Map<number, Runs>();
  for (const count of counts) {
    await using base = await startShards(1, bench.dataFolder());
    await using ours = await startShards(count, bench.dataFolder());
    durable.set(count, await compare(bench, `durable, ${shardsIn(count)}`, steadyDurable, [ours, base]));
  }
  const split = await measureChange(bench, "split");
  return {
    figures: [
      ...costFigures("in memory", memory.steady),
      ...costFigures("durable", durable),
      ...scalingFigures(memory),
      ...split,
    ],
    charts: [costChart("in memory", memory.steady), costChart("durable", durable)],
    remarks: [
      coresRemark("1 shard at full load", basesOf(memory.saturated)),
      coresRemark("2 shards at full load", memory.saturated),
      coresRemark(
        `${shardsIn(counts.at(-1)!)} in memory at the fixed rate`,
        memory.steady.get(counts.at(-1)!)!,
      ),
      coresRemark(`${shardsIn(counts.at(-1)!)}, durable, at the fixed rate`, durable.get(counts.at(-1)!)!),
      "Two cores cannot show the throughput of more than two shards. With more processes than cores, the CPU time per operation also reflects shared caches, and batches that grow while a process waits for a core.",
      ...(hasPeer ? [] : ["Valkey is not installed: kvorum was measured alone."]),
    ],
  };
}

async function measureInMemory(bench: Bench, count: number, hasPeer: boolean, into: InMemory): Promise<void> {
  await using base = await startShards(1);
  await using cluster = await startShards(count);
  await using peerBase = hasPeer ? await startValkeyCluster(1, bench.dataFolder()) : undefined;
  await using peerCluster = hasPeer ? await startValkeyCluster(count, bench.dataFolder()) : undefined;
  const ours: Clusters = [cluster, base];
  const peer: Clusters | undefined = peerCluster && [peerCluster, peerBase!];
  into.steady.set(count, await compare(bench, `in memory, ${shardsIn(count)}`, steady, ours, peer));
  if (count !== 2) return;
  into.saturated = await compare(bench, "full load", saturating, ours, peer);
}

async function measureForwarded(bench: Bench): Promise<Findings> {
  await using cluster = await startShards(2);
  bench.started(cluster.command);
  const ranges = await cluster.ranges();
  const scale = bench.isQuick ? 0.1 : 1;
  const fromClients =
    (pipeline: number, requests: number) =>
    (isForwarded: boolean): Promise<ShardMeasured> => {
      // The key of slot 0 is empty, and would be no hash tag.
      const key = `{${keyInSlot(ranges[Number(isForwarded)]!.last)}}:__rand_int__`;
      const command = ["SET", key, "x".repeat(valueBytes)];
      const load = {
        command,
        connections: 50,
        pipeline,
        keys: 100_000,
        valueBytes,
        requests: requests * scale,
      };
      return redisBenchmark({ port: ranges[0]!.port, pids: cluster.pids }, load, sharedCores);
    };
  const loads = {
    "50 connections": fromClients(1, 50_000),
    "pipelines of 16": fromClients(16, 400_000),
    "batches of 10,000": (isMisdirected: boolean) =>
      shardLoad(cluster, { ...saturating, seconds: 0.7 * scale, isMisdirected }),
  };
  const figures: Figure[] = [];
  for (const [name, run] of Object.entries(loads)) {
    const runBoth = async (pair: number): Promise<Scaled> =>
      pair % 2 === 0
        ? { base: await run(false), ...(await run(true)) }
        : { ...(await run(true)), base: await run(false) };
    // The first pair warms up.
    await runBoth(0);
    const runs = await bench.inPairs(name, runBoth, undefined);
    figures.push(
      { name: `${name}: throughput`, unit: "op/s", better: "higher", ...pick(runs, rateOf) },
      { name: `${name}: rate relative to direct`, unit: "x", better: "higher", ...relative(runs, rateOf) },
      { name: `${name}: CPU relative to direct`, unit: "x", better: "lower", ...relative(runs, cpuOf) },
    );
  }
  return { figures, charts: [], remarks: [] };
}

/** Alternates between a cluster and its base, because the speed of a virtual machine drifts within minutes. */
async function compare(
  bench: Bench,
  what: string,
  load: Load,
  ours: Clusters,
  peer?: Clusters,
): Promise<Runs> {
  const seconds = bench.isQuick ? 0.3 : 2;
  for (const { command } of [...ours, ...(peer ?? [])]) bench.started(command);
  for (const cluster of ours) {
    // Every process must compile its hot paths, so the warm-up begins at full speed and grows with the shards.
    const { length } = await cluster.ranges();
    await shardLoad(cluster, { ...load, everyMs: 0, seconds: seconds * (1 + length / 2) });
    await shardLoad(cluster, { ...load, seconds: 2 * seconds });
  }
  for (const cluster of peer ?? []) await shardLoad(cluster, { ...load, seconds: seconds / 2 });
  const runOn = (cluster: Sharded): Promise<ShardMeasured> => shardLoad(cluster, { ...load, seconds });
  const scaled =
    ([cluster, base]: Clusters) =>
    async (pair: number): Promise<Scaled> =>
      pair % 2 === 0
        ? { base: await runOn(base), ...(await runOn(cluster)) }
        : { ...(await runOn(cluster)), base: await runOn(base) };
  return bench.inPairs(what, scaled(ours), peer && scaled(peer));
}

const cpuOf = (run: ShardMeasured): number => run.cpuMicrosPerOp;
const rateOf = (run: ShardMeasured): number => run.opsPerSecond;

function relative(runs: Runs, of: (run: ShardMeasured) => number): Pairs<number> {
  return pick(runs, (run) => of(run) / of(run.base));
}

/** Returns the runs on one shard that belong to these runs. */
function basesOf(...all: readonly Runs[]): Pairs<ShardMeasured> {
  const of = (side: keyof Runs): ShardMeasured[] => all.flatMap((runs) => runs[side].map(({ base }) => base));
  return { ours: of("ours"), peer: of("peer") };
}

function costFigures(kind: string, byCount: ReadonlyMap<number, Runs>): Figure[] {
  const costOf = (count: number, runs: Pairs<ShardMeasured>): Figure => ({
    ...({ name: `${kind}, ${shardsIn(count)}: CPU`, unit: "µs/op", better: "lower" } as const),
    ...pick(runs, cpuOf),
  });
  const scaled = [...byCount].flatMap(([count, runs]): Figure[] => {
    const cost = costOf(count, runs);
    return [cost, { ...cost, name: `${cost.name} relative to 1 shard`, unit: "x", ...relative(runs, cpuOf) }];
  });
  return [costOf(1, basesOf(...byCount.values())), ...scaled];
}

function scalingFigures({ saturated: two }: InMemory): Figure[] {
  return [
    { name: "full load, 1 shard: throughput", unit: "op/s", better: "higher", ...pick(basesOf(two), rateOf) },
    { name: "full load, 2 shards: throughput", unit: "op/s", better: "higher", ...pick(two, rateOf) },
    {
      ...({ name: "full load, 2 shards: relative to 1 shard", unit: "x", better: "higher" } as const),
      ...relative(two, rateOf),
    },
  ];
}

function costChart(kind: string, byCount: ReadonlyMap<number, Runs>): Chart {
  const all = [[1, basesOf(...byCount.values())] as const, ...byCount];
  const groups = all.map(([count, runs]) => ({ label: shardsIn(count), ...pick(runs, cpuOf) }));
  return { kind: "bars", title: `CPU per operation, ${kind}`, unit: "µs/op", groups };
}

function coresRemark(what: string, { ours, peer }: Pairs<ShardMeasured>): string {
  const usage = (name: string, runs: readonly ShardMeasured[]): string => {
    const cores = (field: "serverBusy" | "generatorBusy"): string =>
      median(runs.map((run) => run[field])).toFixed(2);
    return `${name} used ${cores("serverBusy")} cores and its load generator ${cores("generatorBusy")}`;
  };
  return `${what}: ${usage("kvorum", ours)}${peer.length > 0 ? `; ${usage("Valkey", peer)}` : ""}.`;
}

function shardsIn(count: number): string {
  return count === 1 ? "1 shard" : `${count} shards`;
}

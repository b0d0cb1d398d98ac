import { type ShardLoad, type ShardMeasured, shardLoad } from "../load/shard-load.ts";
import { type Pairs, pick } from "../pairs.ts";
import { versionOf } from "../peers/releases.ts";
import { type Sharded, startShards, startValkeyCluster } from "../peers/sharded.ts";
import type { Chart, Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { median, ratios } from "../statistics.ts";
import { type SplitSeen, splitCallers, splitKeys, splitUnderLoad } from "./shard-split.ts";

type Load = Omit<ShardLoad, "seconds">;
type Runs = Pairs<ShardMeasured>;

/** Rates that eight shards sustain on two cores: 10,000 writes per second and shard, and 1,000 if durable. */
const steady: Load = { batch: 20, everyMs: 2 };
const steadyDurable: Load = { batch: 20, everyMs: 20 };
const saturating: Load = { batch: 500, everyMs: 0 };

export const shards: Row = {
  name: "shards",
  work: `SET on 1 to 8 shards with the same load on each: 10,000 per second in memory, and 1,000 per second on three durable members. Then as many as one and two shards accept, the same through forwarding, and a split of ${splitKeys / 1_000} k keys under ${splitCallers} callers`,
  peer: "Valkey Cluster in memory, without replicas",
  writesData: true,
  isCluster: true,
  run: measure,
};

/** The results of the in-memory clusters. `steady` and `saturated` are by number of shards. */
interface InMemory {
  readonly steady: Map<number, Runs>;
  readonly saturated: Map<number, Runs>;
  /** Saturated runs on two shards in which every command is forwarded. */
  forwarded: readonly ShardMeasured[];
}

async function measure(bench: Bench): Promise<Findings> {
  const counts = bench.isQuick ? [1, 2] : [1, 2, 4, 8];
  const hasPeer = versionOf("Valkey") !== undefined;
  const memory: InMemory = { steady: new Map(), saturated: new Map(), forwarded: [] };
  for (const count of counts) await measureInMemory(bench, count, hasPeer, memory);
  const durable = new Map<number, Runs>();
  for (const count of counts) {
    await using ours = await startShards(count, bench.dataFolder());
    durable.set(count, await compare(bench, `durable, ${shardsIn(count)}`, steadyDurable, ours));
  }
  const splits = await bench.inPairs(
    "split",
    () => splitUnderLoad(bench),
    undefined,
    bench.isQuick ? 1 : bench.pairs,
  );
  return {
    figures: [
      ...costFigures("in memory", memory.steady),
      ...costFigures("durable", durable),
      ...scalingFigures(memory),
      ...splitFigures(splits.ours),
    ],
    charts: [costChart("in memory", memory.steady), costChart("durable", durable)],
    remarks: [
      ...[...memory.saturated].map(([count, runs]) => coresRemark(`${shardsIn(count)} at full load`, runs)),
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
  await using ours = await startShards(count);
  await using peer = hasPeer ? await startValkeyCluster(count, bench.dataFolder()) : undefined;
  into.steady.set(count, await compare(bench, `in memory, ${shardsIn(count)}`, steady, ours, peer));
  if (count > 2) return;
  into.saturated.set(count, await compare(bench, `full load, ${shardsIn(count)}`, saturating, ours, peer));
  if (count === 2)
    into.forwarded = (await compare(bench, "forwarded", { ...saturating, isMisdirected: true }, ours)).ours;
}

async function compare(bench: Bench, what: string, load: Load, ours: Sharded, peer?: Sharded): Promise<Runs> {
  const seconds = bench.isQuick ? 0.3 : 1;
  bench.started(ours.command);
  if (peer !== undefined) bench.started(peer.command);
  // Every process must compile its hot paths, so the warm-up is not throttled and grows with the shards.
  const { length } = await ours.ranges();
  await shardLoad(ours, { ...load, everyMs: 0, seconds: seconds * (1 + length / 2) });
  if (peer !== undefined) await shardLoad(peer, { ...load, seconds: seconds / 2 });
  const runOn = (cluster: Sharded) => () => shardLoad(cluster, { ...load, seconds });
  return bench.inPairs(what, runOn(ours), peer && runOn(peer));
}

const cpuOf = (run: ShardMeasured): number => run.cpuMicrosPerOp;
const rateOf = (run: ShardMeasured): number => run.opsPerSecond;

/** Divides the values of each side, run by run. */
function relative(runs: Runs, base: Runs, of: (run: ShardMeasured) => number): Pairs<number> {
  const [values, bases] = [pick(runs, of), pick(base, of)];
  return { ours: ratios(values.ours, bases.ours), peer: ratios(values.peer, bases.peer) };
}

function costFigures(kind: string, byCount: ReadonlyMap<number, Runs>): Figure[] {
  return [...byCount].flatMap(([count, runs]): Figure[] => {
    const name = `${kind}, ${shardsIn(count)}: CPU`;
    const cost: Figure = { name, unit: "µs/op", better: "lower", ...pick(runs, cpuOf) };
    if (count === 1) return [cost];
    const growth = relative(runs, byCount.get(1)!, cpuOf);
    const goal = { on: "value", limit: 1.2 } as const;
    return [cost, { name: `${name} relative to 1 shard`, unit: "x", better: "lower", ...growth, goal }];
  });
}

function scalingFigures({ saturated, forwarded }: InMemory): Figure[] {
  const [one, two] = [saturated.get(1)!, saturated.get(2)!];
  const forwarding = (of: (run: ShardMeasured) => number): Pairs<number> =>
    relative({ ours: forwarded, peer: [] }, { ours: two.ours, peer: [] }, of);
  return [
    { name: "full load, 1 shard: throughput", unit: "op/s", better: "higher", ...pick(one, rateOf) },
    { name: "full load, 2 shards: throughput", unit: "op/s", better: "higher", ...pick(two, rateOf) },
    {
      ...({ name: "full load, 2 shards: relative to 1 shard", unit: "x", better: "higher" } as const),
      ...relative(two, one, rateOf),
      goal: { on: "value", limit: 1.6 },
    },
    { name: "forwarded: CPU relative to direct", unit: "x", better: "lower", ...forwarding(cpuOf) },
    { name: "forwarded: rate relative to direct", unit: "x", better: "higher", ...forwarding(rateOf) },
  ];
}

function splitFigures(splits: readonly SplitSeen[]): Figure[] {
  const figure = (name: string, unit: Figure["unit"], ours: number[], limit?: number): Figure => {
    const goal = limit === undefined ? undefined : ({ on: "value", limit } as const);
    return { name: `split: ${name}`, unit, better: "lower", ours, peer: [], goal };
  };
  const all = (field: keyof SplitSeen): number[] => splits.map((seen) => seen[field]);
  return [
    figure("longest pause of moved slots", "ms", all("pauseMs"), 200),
    figure("longest pause of other slots", "ms", all("otherPauseMs")),
    figure("duration", "ms", all("splitMs")),
    // The sum, because a median would hide a loss in one split.
    figure("acknowledged writes lost", "writes", [all("lost").reduce((sum, lost) => sum + lost)], 0),
  ];
}

function costChart(kind: string, byCount: ReadonlyMap<number, Runs>): Chart {
  const groups = [...byCount].map(([count, runs]) => ({ label: shardsIn(count), ...pick(runs, cpuOf) }));
  return { kind: "bars", title: `CPU per operation, ${kind}`, unit: "µs/op", groups };
}

function coresRemark(what: string, { ours, peer }: Runs): string {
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

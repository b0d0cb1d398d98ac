import { format } from "../format.ts";
import { fill } from "../load/fill.ts";
import { type OpenLoad, openLoop, openLoopCommand } from "../load/open-loop.ts";
import { type Load, redisBenchmark } from "../load/redis-benchmark.ts";
import { pick } from "../pairs.ts";
import { ask } from "../peers/ask.ts";
import type { Server } from "../peers/server.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { connections, type OpenRun, openLoopAndDelay, requestsPerSecond } from "./open-load.ts";

/**
 * What happens to a large sorted set and a large hash during the load. "resting" shows the baseline delays of
 * machine and runtime.
 */
const phases = ["growing", "resting", "saving", "deleting"] as const;
type Phase = (typeof phases)[number];
type Runs = Readonly<Record<Phase, OpenRun<"load">>>;

/** A pair takes almost two minutes. */
const pairs = 1;
const full = { elements: 1_000_000, seconds: 3 };
const quick = { elements: 100_000, seconds: 2 };

/**
 * Measures the longest pause while collections of a million elements grow, are written to a snapshot, and are
 * deleted.
 */
export const pauseCollections: Row = {
  name: "pause-collections",
  work: `Open-loop load of ${format.count(requestsPerSecond)} requests/s on a durable node, while a sorted set and a hash grow to a million elements each, while a snapshot saves them, and while they are deleted`,
  peer: "Redis with appendfsync always",
  writesData: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const { elements, seconds } = bench.isQuick ? quick : full;
  const storage = () => ({ folder: bench.dataFolder(), fsync: "always", cutsLog: false }) as const;
  await using ours = await bench.startKvorum(storage());
  await using peer = await bench.startPeer(storage());
  const load: OpenLoad = { requestsPerSecond, connections, keys: 10_000, seconds };
  bench.started(shown(pinned(loadCore, openLoopCommand("PORT", load))));
  for (const server of [ours, peer]) {
    await fill(server, { from: 0, to: load.keys });
    await openLoop(server, { ...load, seconds: 2 });
  }
  const runs = await bench.inPairs(
    "collections",
    () => runPhases(ours, load, elements),
    () => runPhases(peer, load, elements),
    pairs,
  );
  const figures = phases.flatMap((phase): Figure[] => [
    {
      ...{ name: `longest request, ${phase}`, unit: "ms", better: "lower" },
      ...pick(runs, (run) => run[phase].results.load.latencyMs.max),
    },
    {
      ...{ name: `longest event-loop delay, ${phase}`, unit: "ms", better: "lower" },
      ...{ ours: runs.ours.flatMap((run) => run[phase].eventLoopDelayMs ?? []), peer: [] },
    },
  ]);
  return { figures, charts: [], remarks: [] };
}

async function runPhases(server: Server, load: OpenLoad, elements: number): Promise<Runs> {
  const beside = async (
    action: () => Promise<unknown>,
    how: Partial<OpenLoad> = {},
  ): Promise<OpenRun<"load">> => {
    const [{ result, eventLoopDelayMs }] = await Promise.all([
      openLoopAndDelay(server, { ...load, ...how }),
      action(),
    ]);
    return { results: { load: result }, eventLoopDelayMs };
  };
  const growing = await beside(() => grow(server, elements));
  const resting = await beside(async () => {});
  const saving = await beside(async () => {}, { seconds: 0, takesSnapshot: true });
  const deleting = await beside(() => ask(server.port, "DEL", "million:zset", "million:hash"));
  return { resting, growing, saving, deleting };
}

async function grow(server: Server, elements: number): Promise<void> {
  const random = "__rand_int__";
  // With a range this large, few numbers are drawn twice.
  const keys = elements * 20;
  const many: Omit<Load, "command"> = {
    ...{ connections: 4, pipeline: 16, keys, valueBytes: 16, requests: elements },
  };
  await redisBenchmark(server, { ...many, command: ["zadd", "million:zset", random, `member:${random}`] });
  await redisBenchmark(server, { ...many, command: ["hset", "million:hash", `field:${random}`, "value"] });
}

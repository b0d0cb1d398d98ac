import { setTimeout as pause } from "node:timers/promises";
import { keyInSlot } from "../../src/client/cluster/slots.ts";
import { KvClient } from "../../src/client/index.ts";
import { slotCount } from "../../src/protocol/key-slot.ts";
import { fill } from "../load/fill.ts";
import { run } from "../load/run.ts";
import { kvorumProgram } from "../peers/kvorum.ts";
import { startShards } from "../peers/sharded.ts";
import { sharedCores } from "../programs.ts";
import type { Figure } from "../results.ts";
import type { Bench } from "../row.ts";

type Change = "split" | "merge";

/** What the clients saw of one split or merge. */
interface ChangeSeen {
  /** The longest interval between two acknowledgements of a caller whose slot has moved. */
  readonly pauseMs: number;
  /** The same for the callers whose slot has stayed. It shows what the load on the machine contributes. */
  readonly otherPauseMs: number;
  readonly durationMs: number;
  /** Acknowledged writes that are missing afterwards. */
  readonly lost: number;
}

export const shardKeys = 300_000;
const quickKeys = 20_000;
export const callerCount = 16;
const callerPauseMs = 5;
/** The load runs this long before and after the change. After a split, both shards delete the other's keys meanwhile. */
const marginMs = 2_000;

export async function measureChange(bench: Bench, change: Change): Promise<Figure[]> {
  const runs = await bench.inPairs(
    change,
    () => changeUnderLoad(bench, change),
    undefined,
    bench.isQuick ? 1 : bench.pairs,
  );
  const figure = (name: string, unit: Figure["unit"], ours: number[]): Figure => {
    return { name: `${change}: ${name}`, unit, better: "lower", ours, peer: [] };
  };
  const all = (field: keyof ChangeSeen): number[] => runs.ours.map((seen) => seen[field]);
  return [
    figure("longest pause of moved slots", "ms", all("pauseMs")),
    figure("longest pause of other slots", "ms", all("otherPauseMs")),
    figure("duration", "ms", all("durationMs")),
    // The sum, because a median would hide a loss in one run.
    figure("acknowledged writes lost", "writes", [all("lost").reduce((sum, lost) => sum + lost)]),
  ];
}

/** Splits or merges a new durable cluster while callers in evenly spaced slots write new keys, one at a time. */
async function changeUnderLoad(bench: Bench, change: Change): Promise<ChangeSeen> {
  const shards = change === "split" ? 1 : 2;
  await using cluster = await startShards(shards, bench.dataFolder());
  bench.started(cluster.command);
  const before = await cluster.ranges();
  // Only the client port forwards keys to the other shard.
  await fill(shards === 1 ? before[0]! : cluster, {
    from: 0,
    to: shards * (bench.isQuick ? quickKeys : shardKeys),
  });
  // Each caller has its own client, because a delayed write also delays the later replies on its connection.
  const callers = Array.from({ length: callerCount }, (_, i) => {
    const slot = Math.floor(((i + 0.5) * slotCount) / callerCount);
    return {
      client: new KvClient(`127.0.0.1:${cluster.port}`),
      slot,
      tag: keyInSlot(slot),
      keys: [] as string[],
      longestMs: 0,
    };
  });
  using _clients = {
    [Symbol.dispose](): void {
      for (const { client } of callers) client.destroy();
    },
  };
  await Promise.all(callers.map(({ client }) => client.connect()));
  let isRunning = true;
  const write = async (caller: (typeof callers)[number]): Promise<void> => {
    for (let lastMs = performance.now(); isRunning; await pause(callerPauseMs)) {
      const key = `{${caller.tag}}${caller.keys.length}`;
      await caller.client.set(key, "written");
      caller.keys.push(key);
      caller.longestMs = Math.max(caller.longestMs, performance.now() - lastMs);
      lastMs = performance.now();
    }
  };
  const execute = async (): Promise<number> => {
    await pause(marginMs);
    for (const caller of callers) caller.longestMs = 0;
    const startMs = performance.now();
    await run([process.execPath, kvorumProgram, "shard", change, "-p", String(cluster.port)], sharedCores);
    const durationMs = performance.now() - startMs;
    await pause(marginMs);
    return durationMs;
  };
  const stop = (): void => {
    isRunning = false;
  };
  const [durationMs] = await Promise.all([execute().finally(stop), ...callers.map(write)]);
  const values = await Promise.all(callers.map(({ client, keys }) => client.getMany(keys)));
  const boundary = (before[1] ?? (await cluster.ranges())[1]!).first;
  const longest = (isMoved: boolean): number =>
    Math.max(...callers.filter(({ slot }) => slot >= boundary === isMoved).map(({ longestMs }) => longestMs));
  const lost = values.flat().filter((value) => value === null).length;
  return { pauseMs: longest(true), otherPauseMs: longest(false), durationMs, lost };
}

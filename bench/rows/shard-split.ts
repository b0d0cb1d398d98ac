import { setTimeout as pause } from "node:timers/promises";
import { keyInSlot } from "../../src/client/cluster/slots.ts";
import { KvClient } from "../../src/client/index.ts";
import { slotCount } from "../../src/protocol/key-slot.ts";
import { fill } from "../load/fill.ts";
import { run } from "../load/run.ts";
import { kvorumProgram } from "../peers/kvorum.ts";
import { startShards } from "../peers/sharded.ts";
import { sharedCores } from "../programs.ts";
import type { Bench } from "../row.ts";

/** What the clients saw of one split. */
export interface SplitSeen {
  /** The longest interval between two acknowledgements of a caller whose slot has moved. */
  readonly pauseMs: number;
  /** The same for the callers whose slot has stayed. It shows what the load on the machine contributes. */
  readonly otherPauseMs: number;
  readonly splitMs: number;
  /** Acknowledged writes that are missing afterwards. */
  readonly lost: number;
}

export const splitKeys = 300_000;
const quickKeys = 20_000;
export const splitCallers = 16;
const callerPauseMs = 5;
/** The load runs this long before the split, and after it while both shards delete the other's keys. */
const marginMs = 1_000;

/** Splits a new durable cluster while callers in evenly spaced slots write new keys, one at a time. */
export async function splitUnderLoad(bench: Bench): Promise<SplitSeen> {
  await using cluster = await startShards(1, bench.dataFolder());
  bench.started(cluster.command);
  await fill((await cluster.ranges())[0]!, { from: 0, to: bench.isQuick ? quickKeys : splitKeys });
  // Each caller has its own client, because a delayed write also delays the later replies on its connection.
  const callers = Array.from({ length: splitCallers }, (_, i) => {
    const slot = Math.floor(((i + 0.5) * slotCount) / splitCallers);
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
  const split = async (): Promise<number> => {
    await pause(marginMs);
    for (const caller of callers) caller.longestMs = 0;
    const startMs = performance.now();
    await run([process.execPath, kvorumProgram, "shard", "split", "-p", String(cluster.port)], sharedCores);
    const splitMs = performance.now() - startMs;
    await pause(marginMs);
    return splitMs;
  };
  const stop = (): void => {
    isRunning = false;
  };
  const [splitMs] = await Promise.all([split().finally(stop), ...callers.map(write)]);
  const values = await Promise.all(callers.map(({ client, keys }) => client.getMany(keys)));
  const boundary = (await cluster.ranges())[1]!.first;
  const longest = (isMoved: boolean): number =>
    Math.max(...callers.filter(({ slot }) => slot >= boundary === isMoved).map(({ longestMs }) => longestMs));
  const lost = values.flat().filter((value) => value === null).length;
  return { pauseMs: longest(true), otherPauseMs: longest(false), splitMs, lost };
}

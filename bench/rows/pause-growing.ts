import { format } from "../format.ts";
import { fill } from "../load/fill.ts";
import { type OpenLoad, openLoop, openLoopCommand } from "../load/open-loop.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Start } from "../row.ts";
import {
  chartsOf,
  connections,
  figuresOf,
  latenessRemark,
  type OpenLoads,
  type OpenRun,
  openLoopAndDelay,
  requestsPerSecond,
} from "./open-load.ts";

/**
 * The same open-loop load runs alone, during overwrites of existing keys, and during writes that grow the
 * table.
 */
type Phase = "quiet" | "overwriting" | "growing";

interface Sizes {
  readonly keysFrom: number;
  readonly keysTo: number;
  readonly quietSeconds: number;
}

const full: Sizes = { keysFrom: 1_000_000, keysTo: 4_500_000, quietSeconds: 3 };
const quick: Sizes = { keysFrom: 1_000_000, keysTo: 3_000_000, quietSeconds: 3 };
const warmUpSeconds = 2;
/** A pair takes almost a minute. */
const pairsMax = 2;
/** A moderate rate, like that of the measured load. */
const fillKeysPerSecond = 250_000;

/** Measures the latency of in-memory nodes while a filler grows their tables. */
export async function pauseGrowing(bench: Bench): Promise<Required<Findings>> {
  const sizes = bench.isQuick ? quick : full;
  bench.started(shown(pinned(loadCore, openLoopCommand("PORT", loadsOf(sizes).growing))));
  const runs = await bench.inPairs(
    "growing",
    () => runPhases(bench.startKvorum, sizes),
    () => runPhases(bench.startPeer, sizes),
    Math.min(bench.pairs, pairsMax),
  );
  const loads: OpenLoads<Phase> = {
    phases: ["quiet", "overwriting", "growing"],
    topic: "while the table grows",
    peerName: bench.peerName,
    runs,
  };
  return {
    figures: figuresOf(loads),
    charts: chartsOf(loads),
    remarks: [
      `A filler grows the table from ${format.count(sizes.keysFrom)} to ${format.count(sizes.keysTo)} keys, ${format.count(fillKeysPerSecond)} a second. Overwriting writes existing keys at the same rate, which separates the cost of growth from the cost of the writes.`,
      latenessRemark(loads),
    ],
  };
}

function loadsOf({ keysFrom, keysTo, quietSeconds }: Sizes): Readonly<Record<Phase, OpenLoad>> {
  const quiet = { requestsPerSecond, connections, keys: keysFrom, seconds: quietSeconds };
  const filling = (from: number, to: number): OpenLoad => {
    return { ...quiet, seconds: 0, filler: { from, to, keysPerSecond: fillKeysPerSecond } };
  };
  return { quiet, overwriting: filling(0, keysFrom), growing: filling(keysFrom, keysTo) };
}

async function runPhases(start: Start, sizes: Sizes): Promise<OpenRun<Phase>> {
  await using server = await start();
  const loads = loadsOf(sizes);
  await fill(server, { from: 0, to: sizes.keysFrom });
  await openLoop(server, { ...loads.quiet, seconds: warmUpSeconds });
  const quiet = await openLoop(server, loads.quiet);
  const overwriting = await openLoop(server, loads.overwriting);
  const { result: growing, eventLoopDelayMs } = await openLoopAndDelay(server, loads.growing);
  return { results: { quiet, overwriting, growing }, eventLoopDelayMs };
}

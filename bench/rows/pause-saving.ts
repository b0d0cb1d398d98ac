import { format } from "../format.ts";
import { fill } from "../load/fill.ts";
import { type OpenLoad, openLoop, openLoopCommand } from "../load/open-loop.ts";
import type { Server } from "../peers/server.ts";
import { snapshotCleanupMs } from "../peers/snapshots.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench } from "../row.ts";
import { median } from "../statistics.ts";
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

/** The same open-loop load runs alone, and then for the duration of a snapshot. */
type Phase = "quiet, durable" | "saving";

interface Sizes {
  readonly keys: number;
  readonly quietSeconds: number;
}

const full: Sizes = { keys: 2_000_000, quietSeconds: 3 };
const quick: Sizes = { keys: 500_000, quietSeconds: 3 };
const warmUpSeconds = 2;

/** Measures latency during a snapshot, on nodes that sync every write before replying. */
export async function pauseSaving(bench: Bench): Promise<Required<Findings>> {
  const { keys, quietSeconds } = bench.isQuick ? quick : full;
  const storage = () => ({ folder: bench.dataFolder(), fsync: "always", cutsLog: false }) as const;
  await using ours = await bench.startKvorum(storage());
  await using peer = await bench.startPeer(storage());
  const quiet: OpenLoad = { requestsPerSecond, connections, keys, seconds: quietSeconds };
  const saving: OpenLoad = { ...quiet, seconds: 0, takesSnapshot: true };
  bench.started(shown(pinned(loadCore, openLoopCommand("PORT", saving))));
  bench.note(`filling durable nodes with ${format.count(keys)} keys`);
  for (const server of [ours, peer]) {
    await fill(server, { from: 0, to: keys });
    await openLoop(server, { ...quiet, seconds: warmUpSeconds });
  }
  const runPhases = async (server: Server): Promise<OpenRun<Phase>> => {
    const alone = await openLoop(server, quiet);
    const { result, eventLoopDelayMs } = await openLoopAndDelay(server, saving);
    return { results: { "quiet, durable": alone, saving: result }, eventLoopDelayMs };
  };
  const runs = await bench.inPairs(
    "saving",
    () => runPhases(ours),
    () => runPhases(peer),
  );
  const loads: OpenLoads<Phase> = {
    phases: ["quiet, durable", "saving"],
    topic: "while a snapshot is taken",
    peerName: bench.peerName,
    runs,
  };
  return {
    figures: figuresOf(loads),
    charts: chartsOf(loads),
    remarks: [lengthRemark(loads, keys), latenessRemark(loads)],
  };
}

function lengthRemark({ runs, peerName }: OpenLoads<Phase>, keys: number): string {
  const seconds = (side: "ours" | "peer"): string =>
    median(runs[side].map((run) => run.results.saving.seconds - snapshotCleanupMs / 1000)).toFixed(1);
  return `A snapshot of ${format.count(keys)} keys took kvorum ${seconds("ours")} s and ${peerName} ${seconds("peer")} s, each on one core, a child process of the server included. The latencies include the following second, in which the previous snapshot is freed.`;
}

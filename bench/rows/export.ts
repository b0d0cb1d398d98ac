import { join } from "node:path";
import { format } from "../format.ts";
import { fill } from "../load/fill.ts";
import { type OpenLoad, type OpenLoopResult, openLoop } from "../load/open-loop.ts";
import { run } from "../load/run.ts";
import { pick } from "../pairs.ts";
import { ask } from "../peers/ask.ts";
import { kvorumProgram } from "../peers/kvorum.ts";
import type { Server } from "../peers/server.ts";
import { takeSnapshot } from "../peers/snapshots.ts";
import { type Cores, loadCore, pinned, serverCore, shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { connections, requestsPerSecond } from "./open-load.ts";

const fullKeys = 1_800_000;
const quickKeys = 200_000;

export const rdbExport: Row = {
  name: "export",
  work: `kvorum export of ${format.count(fullKeys)} keys, from the start of the program to its exit; then the latency of ${format.count(requestsPerSecond)} requests a second beside exports that share the server's core`,
  peer: "Redis with SAVE, and with BGSAVE for the latency",
  writesData: true,
  supportsBaseline: false,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const keys = bench.isQuick ? quickKeys : fullKeys;
  const storage = () => ({ folder: bench.dataFolder(), fsync: "interval", cutsLog: false }) as const;
  await using ours = await bench.startKvorum(storage());
  await using peer = await bench.startPeer(storage());
  const load: OpenLoad = { requestsPerSecond, connections, keys, seconds: bench.isQuick ? 1 : 5 };
  bench.note(`filling both with ${format.count(keys)} keys`);
  for (const server of [ours, peer]) {
    await fill(server, { from: 0, to: keys });
    await openLoop(server, load);
  }
  const file = join(bench.dataFolder(), "export.rdb");
  bench.started(shown(pinned(loadCore, exportCommand("FILE", "PORT"))));
  const exportOn = async (cores: Cores): Promise<void> => {
    const exported = JSON.parse(await run(exportCommand(file, String(ours.port)), cores)).keys;
    if (exported !== keys) throw new Error(`the export has ${exported} keys instead of ${keys}`);
  };
  const times = await bench.inPairs(
    "time",
    () => elapsedMs(() => exportOn(loadCore)),
    () => elapsedMs(() => ask(peer.port, "SAVE")),
  );
  const latencies = await bench.inPairs(
    "latency",
    () => loadBeside(ours, load, () => exportOn(serverCore)),
    () => loadBeside(peer, load, () => takeSnapshot(peer.port)),
  );
  const latency = (name: string, of: keyof OpenLoopResult["latencyMs"]): Figure => {
    return { name, unit: "ms", better: "lower", ...pick(latencies, (result) => result.latencyMs[of]) };
  };
  return {
    figures: [
      { name: "until the file is written", unit: "ms", better: "lower", ...times },
      latency("p50 meanwhile", "p50"),
      latency("p99 meanwhile", "p99"),
      latency("longest request meanwhile", "max"),
    ],
    charts: [
      {
        kind: "bars",
        title: "Time to write an RDB file",
        unit: "ms",
        groups: [{ label: `${format.count(keys)} keys`, ...times }],
      },
    ],
  };
}

function exportCommand(file: string, port: string): string[] {
  return [process.execPath, kvorumProgram, "export", file, "--force", "--json", "-c", `127.0.0.1:${port}`];
}

async function elapsedMs(task: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await task();
  return performance.now() - startMs;
}

/** Runs a load, and repeats `task` until the load has ended. */
async function loadBeside(
  server: Server,
  load: OpenLoad,
  task: () => Promise<void>,
): Promise<OpenLoopResult> {
  let isRunning = true;
  const repeat = async (): Promise<void> => {
    while (isRunning) await task();
  };
  const measured = openLoop(server, load).finally(() => {
    isRunning = false;
  });
  return (await Promise.all([measured, repeat()]))[0];
}

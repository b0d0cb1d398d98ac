import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { DataFolders } from "./data-folders.ts";
import { fill } from "./load/fill.ts";
import { redisBenchmark } from "./load/redis-benchmark.ts";
import { valueBytes } from "./load/set-batch.ts";
import { cpuMicros } from "./measure/cpu.ts";
import { memoryOf } from "./measure/memory.ts";
import { ask, infoNumber } from "./peers/ask.ts";
import { Cluster } from "./peers/cluster.ts";
import { kvorumVoters, withOptions } from "./peers/kvorum-cluster.ts";
import { whyImpossible } from "./programs.ts";

/**
 * Prints the sizing table of docs/operations/production.md. The arguments are the numbers of keys. It reports
 * CPU time instead of elapsed time, which depends far more on the disk and on other processes.
 */
const defaultSizes = [100_000, 1_000_000, 10_000_000];
const titles = [
  "Keys",
  "Dataset",
  "Peak memory",
  "Peak disk",
  "CPU per SET",
  "CPU per GET",
  "CPU to restart",
];
const size = 3;
const passes = 3;
const requests = 200_000;
const diskSampleMs = 200;

/** The retained log depends on the write rate and the free disk space, not on the dataset. */
const members = withOptions(kvorumVoters, ["--log-retention", "0"]);

async function measure(keys: number): Promise<string[]> {
  using folders = new DataFolders();
  await using cluster = await Cluster.start(members, size, () => folders.make());
  let diskBytes = 0;
  using _sampler = setInterval(() => {
    diskBytes = Math.max(diskBytes, ...cluster.specs.map(({ folder }) => allocatedBytes(folder)));
  }, diskSampleMs);
  // The later passes overwrite the keys while snapshots of the full dataset are written.
  for (let pass = 0; pass < passes; pass++) {
    const leader = await cluster.leader();
    await fill(leader, { from: 0, to: keys });
    const pid = cluster.pidOf(leader);
    const dataset = (await infoNumber(leader.port, "used_memory_dataset"))!;
    console.error(
      `pass ${pass + 1} of ${passes}: dataset ${mebibytes(dataset)}, memory ${mebibytes(memoryOf(pid).peakBytes)}, disk ${mebibytes(diskBytes)}, CPU ${cpuMicros([pid]) / 1e6} s`,
    );
  }
  const costs = [await commandCost(cluster, "set", keys), await commandCost(cluster, "get", keys)];
  const member = await cluster.leader();
  const datasetBytes = (await infoNumber(member.port, "used_memory_dataset"))!;
  const peaks = cluster.pids.map((pid) => memoryOf(pid).peakBytes);
  await cluster.kill(member);
  cluster.start(member);
  await cluster.serves(member);
  const restartMicros = cpuMicros([cluster.pidOf(member)]);
  const memoryBytes = Math.max(...peaks, memoryOf(cluster.pidOf(member)).peakBytes);
  const stored = Number(await ask(member.port, "DBSIZE"));
  if (stored !== keys) throw new Error(`the cluster has ${stored} keys instead of ${keys}`);
  return [
    keys.toLocaleString("en-US"),
    ...[datasetBytes, memoryBytes, diskBytes].map(mebibytes),
    ...costs.map((micros) => `${Math.round(micros)} µs`),
    `${(restartMicros / 1e6).toFixed(1)} s`,
  ];
}

/** Returns the leader's CPU time per command in microseconds, without pipelining. */
async function commandCost(cluster: Cluster, command: "set" | "get", keys: number): Promise<number> {
  const leader = await cluster.leader();
  const target = { port: leader.port, pids: [cluster.pidOf(leader)] };
  const load = { command, connections: 50, pipeline: 1, keys, valueBytes, requests };
  await redisBenchmark(target, { ...load, requests: requests / 4 });
  return (await redisBenchmark(target, load)).cpuMicrosPerOp;
}

function allocatedBytes(path: string): number {
  try {
    const stats = statSync(path);
    if (!stats.isDirectory()) return 512 * stats.blocks;
    return readdirSync(path).reduce((sum, name) => sum + allocatedBytes(join(path, name)), 0);
  } catch (error) {
    // The member deletes files and directories concurrently.
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return 0;
    throw error;
  }
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20).toLocaleString("en-US")} MiB`;
}

function printRow(cells: readonly string[]): void {
  console.log(`| ${cells.join(" | ")} |`);
}

const given = process.argv.slice(2);
const sizes = given.length > 0 ? given.map(Number) : defaultSizes;
const problem = sizes.every((keys) => Number.isSafeInteger(keys) && keys > 0)
  ? whyImpossible()
  : "expected numbers of keys, as in: npm run bench:sizing -- 100000 2000000";
if (problem !== undefined) {
  console.error(problem);
  process.exit(2);
}
// The exit handlers stop the members and remove their data.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
printRow(titles);
printRow(titles.map(() => "---:"));
for (const keys of sizes) printRow(await measure(keys));

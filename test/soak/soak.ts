import { readdirSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { DataFolders } from "../../bench/data-folders.ts";
import { memoryOf } from "../../bench/measure/memory.ts";
import { Cluster, type ClusterKind, type MemberSpec } from "../../bench/peers/cluster.ts";
import { kvorumForEtcd } from "../../bench/peers/kvorum-cluster.ts";
import { median } from "../../bench/statistics.ts";
import { MixedLoad } from "./mixed-load.ts";

export interface SoakOptions {
  readonly seconds: number;
  /** Commands per second, over all clients. */
  readonly rate: number;
  /** The second and the third node are killed and started again, in turn. The first one runs from the beginning to the end. */
  readonly restartSeconds: number;
  readonly print: (line: string) => void;
}

/** The resource usage of the first node's process at one time. */
interface Sample {
  readonly memoryBytes: number;
  readonly openFiles: number;
}

/**
 * The key history reaches this limit within the first third of a run. With the default it would grow for most
 * of the run.
 */
const members: ClusterKind = {
  ...kvorumForEtcd,
  command: (spec, specs) => [...kvorumForEtcd.command(spec, specs), "--history-size", "32mb"],
};

const samples = 60;
const mebibyte = 2 ** 20;
/** How much more the last third may use than the middle one, because V8's heap size fluctuates. */
const tolerated = { memory: 1.1, openFiles: 8 } as const;

/**
 * Runs a cluster under load. Returns one line for each resource that has grown, and none if the run passed.
 */
export async function soak({ seconds, rate, restartSeconds, print }: SoakOptions): Promise<string[]> {
  using folders = new DataFolders();
  await using cluster = await Cluster.start(members, 3, () => folders.make());
  await using load = new MixedLoad(
    cluster.specs.map(({ port }) => port),
    cluster.specs[0]!.etcdPort,
    rate,
  );
  const [first] = cluster.pids;
  const taken: Sample[] = [];
  let restarts = 0;
  const beginMs = performance.now();
  const pauseUntil = (second: number): Promise<void> =>
    pause(Math.max(0, beginMs + second * 1_000 - performance.now()));
  for (let i = 1; i <= samples; i++) {
    const sampleSeconds = (i * seconds) / samples;
    while ((restarts + 1) * restartSeconds < sampleSeconds) {
      await pauseUntil((restarts + 1) * restartSeconds);
      await restart(cluster, cluster.specs[1 + (restarts++ % 2)]!);
    }
    await pauseUntil(sampleSeconds);
    const sample = sampleOf(first!);
    taken.push(sample);
    const minutes = ((performance.now() - beginMs) / 60_000).toFixed(1);
    const memory = (sample.memoryBytes / mebibyte).toFixed(0);
    print(
      `${minutes} min  ${memory} MiB  ${sample.openFiles} open files  ${load.summary}  ${restarts} restarts`,
    );
  }
  return [...growthOf(taken), ...load.complaints];
}

async function restart(cluster: Cluster, spec: MemberSpec): Promise<void> {
  await cluster.kill(spec);
  cluster.start(spec);
  await cluster.serves(spec);
}

function sampleOf(pid: number): Sample {
  return { memoryBytes: memoryOf(pid).residentBytes, openFiles: readdirSync(`/proc/${pid}/fd`).length };
}

/** Compares the last third of the samples with the middle one. The first one is left out: caches fill then. */
export function growthOf(taken: readonly Sample[]): string[] {
  const third = Math.floor(taken.length / 3);
  const of = (from: number, field: keyof Sample): number =>
    median(taken.slice(from, from + third).map((sample) => sample[field]));
  const [memory, lastMemory] = [of(third, "memoryBytes"), of(2 * third, "memoryBytes")];
  const [files, lastFiles] = [of(third, "openFiles"), of(2 * third, "openFiles")];
  const growth: string[] = [];
  if (lastMemory > memory * tolerated.memory) {
    const [from, to] = [memory, lastMemory].map((bytes) => (bytes / mebibyte).toFixed(0));
    growth.push(`memory grew from ${from} to ${to} MiB`);
  }
  if (lastFiles > files + tolerated.openFiles) growth.push(`open files grew from ${files} to ${lastFiles}`);
  return growth;
}

import { setTimeout } from "node:timers/promises";
import { preciseCpuMicros } from "../measure/cpu.ts";
import { memoryOf } from "../measure/memory.ts";
import { pick } from "../pairs.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { missingRemarks, startBaseline, startEtcd, startVoters } from "./cluster-peers.ts";

/** The time in which Node.js compiles the periodic tasks, and releases the memory that it needed to start. */
const settleMs = { full: 300_000, quick: 7_500 } as const;
const sampleMs = 5_000;
const samplesMax = 3;
const quickDivisor = 4;

/** The average use of one member. */
interface Usage {
  readonly cpuPercent: number;
  readonly residentMiB: number;
}

export const idle: Row = {
  name: "idle",
  work: "Three nodes after five minutes without clients: the CPU use, as a share of one core, and the resident memory of an average node",
  peer: "etcd, three nodes",
  writesData: true,
  isCluster: true,
  supportsBaseline: true,
  supportsBare: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using ours = await startVoters(bench);
  await using peer = (await startBaseline(bench)) ?? (await startEtcd(bench));
  const divisor = bench.isQuick ? quickDivisor : 1;
  await setTimeout(settleMs[bench.isQuick ? "quick" : "full"]);
  const on = (cluster: Cluster) => () => usageOf(cluster, sampleMs / divisor);
  const runs = await bench.inPairs("idle", on(ours), peer && on(peer), Math.min(bench.pairs, samplesMax));
  const cpu = pick(runs, (usage) => usage.cpuPercent);
  const memory = pick(runs, (usage) => usage.residentMiB);
  const figures: Figure[] = [
    { name: "CPU", unit: "%", better: "lower", ...cpu },
    { name: "memory", unit: "MiB", better: "lower", ...memory },
  ];
  return {
    figures,
    charts: figures.map(({ name, unit, ours, peer }) => {
      return { kind: "bars", title: `Idle ${name}`, unit, groups: [{ label: "one node", ours, peer }] };
    }),
    remarks: missingRemarks(peer),
  };
}

async function usageOf({ pids }: Cluster, ms: number): Promise<Usage> {
  const startMs = performance.now();
  const startMicros = preciseCpuMicros(pids);
  await setTimeout(ms);
  const cores = (preciseCpuMicros(pids) - startMicros) / 1_000 / (performance.now() - startMs);
  const residentBytes = pids.reduce((sum, pid) => sum + memoryOf(pid).residentBytes, 0);
  return { cpuPercent: (100 * cores) / pids.length, residentMiB: residentBytes / 2 ** 20 / pids.length };
}

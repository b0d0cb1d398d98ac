import type { Measured } from "../load/redis-benchmark.ts";
import { type Pairs, pick } from "../pairs.ts";
import type { BarGroup, Chart, Figure, Findings } from "../results.ts";
import { median } from "../statistics.ts";

/** One load, measured alternately on both sides. */
export interface Case {
  /** "SET" */
  readonly label: string;
  readonly runs: Pairs<Measured>;
}

export function findingsOf(cases: readonly Case[], remarks: readonly string[]): Findings {
  return { figures: figuresOf(cases), charts: chartsOf(cases), remarks };
}

function figuresOf(cases: readonly Case[]): Figure[] {
  return cases.flatMap(({ label, runs }) => {
    const of = (get: (run: Measured) => number): Pairs<number> => pick(runs, get);
    return [
      {
        name: `${label} throughput`,
        unit: "op/s",
        better: "higher",
        ...of((run) => run.opsPerSecond),
      },
      ...cpuFiguresOf({ label, runs }),
      {
        name: `${label} p50`,
        unit: "ms",
        better: "lower",
        ...of((run) => run.latencyMs.p50),
      },
      {
        name: `${label} p99`,
        unit: "ms",
        better: "lower",
        ...of((run) => run.latencyMs.p99),
      },
    ] satisfies Figure[];
  });
}

/** Returns the CPU time of all servers and, for a cluster, of the busiest member, which would limit it on separate machines. */
export function cpuFiguresOf({ label, runs }: Case): Figure[] {
  const figure = (name: string, of: (run: Measured) => number): Figure => {
    return { name: `${label} ${name}`, unit: "µs/op", better: "lower", ...pick(runs, of) };
  };
  const total = figure("CPU", (run) => run.cpuMicrosPerOp);
  if (!runs.ours.some((run) => run.memberMicrosPerOp.length > 1)) return [total];
  return [total, figure("CPU of the busiest member", (run) => Math.max(...run.memberMicrosPerOp))];
}

function chartsOf(cases: readonly Case[]): Chart[] {
  const groups = (of: (run: Measured) => number): BarGroup[] =>
    cases.map(({ label, runs }) => ({ label, ...pick(runs, of) }));
  return [
    { kind: "bars", title: "Throughput", unit: "op/s", groups: groups((run) => run.opsPerSecond) },
    { kind: "bars", title: "CPU per operation", unit: "µs/op", groups: groups((run) => run.cpuMicrosPerOp) },
    { kind: "bars", title: "Latency", unit: "ms", groups: cases.flatMap(latencyGroups) },
  ];
}

function latencyGroups({ label, runs }: Case): BarGroup[] {
  return [
    { label: `${label} p50`, ...pick(runs, (run) => run.latencyMs.p50) },
    { label: `${label} p99`, ...pick(runs, (run) => run.latencyMs.p99) },
  ];
}

/**
 * Describes the bottleneck. If it was the generator, equal throughput means little and CPU per operation is
 * more informative.
 */
export function busyRemark(cases: readonly Case[], peerName: string): string {
  const percent = (side: readonly Measured[], of: (run: Measured) => number): string =>
    `${Math.round(median(side.map(of)) * 100)} %`;
  const sentence = (name: string, side: readonly Measured[]): string =>
    `${name} kept its core ${percent(side, (run) => run.serverBusy)} busy and the load generator its own ${percent(side, (run) => run.generatorBusy)}`;
  const [ours, peer] = (["ours", "peer"] as const).map((side) => cases.flatMap(({ runs }) => runs[side]));
  return `${sentence("kvorum", ours!)}; ${sentence(peerName, peer!)}.`;
}

/** Describes CPU usage for a cluster whose servers share their cores with the load generator. */
export function sharedCoresRemark(cases: readonly Case[], peerName: string): string {
  const cores = (side: readonly Measured[], of: (run: Measured) => number): string =>
    median(side.map(of)).toFixed(2);
  const sides = (["ours", "peer"] as const).flatMap((side) => {
    const runs = cases.flatMap((each) => each.runs[side]);
    if (runs.length === 0) return [];
    const name = side === "ours" ? "kvorum" : peerName;
    return `${name} used ${cores(runs, (run) => run.serverBusy)} cores and its load generator ${cores(runs, (run) => run.generatorBusy)}`;
  });
  return `All servers of a side and its load generator share both cores: ${sides.join("; ")}.`;
}

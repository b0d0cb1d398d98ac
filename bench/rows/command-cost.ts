import { commandWorkloads, dataSize } from "../load/costed-commands.ts";
import { scriptWorkloads } from "../load/costed-scripts.ts";
import { type Timing, WorkTimer } from "../measure/counted-work.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";

/** The factor by which counted time may differ from real time. */
const tolerance = 2;

export const commandCost: Row = {
  name: "command-cost",
  work: `Transactions of every command family on ${dataSize.toLocaleString("en")} keys or elements, and Lua scripts, executed by the engine in this process: counted time relative to real time`,
  peer: "none",
  supportsBaseline: false,
  run: measure,
};

/** A workload, and the function that times it. */
interface Workload {
  readonly group: string;
  readonly name: string;
  readonly time: (timer: WorkTimer) => Timing[];
}

const workloads: readonly Workload[] = [
  ...Object.entries(commandWorkloads).flatMap(([group, list]) =>
    list.map((each): Workload => ({ group, name: each[0], time: (timer) => timer.timeCommands(each) })),
  ),
  ...Object.entries(scriptWorkloads).flatMap(([group, list]) =>
    list.map((each): Workload => ({ group, name: each[0], time: (timer) => timer.timeScript(each) })),
  ),
];

async function measure(bench: Bench): Promise<Findings> {
  const timer = new WorkTimer();
  const chosen = bench.isQuick ? workloads.filter(isFirstOfGroup) : workloads;
  const results = chosen.map((workload) => {
    if (isFirstOfGroup(workload)) bench.note(workload.group);
    return { ...workload, ratio: ratioOf(workload.time(timer)) };
  });
  const figures = [...new Set(results.map(({ group }) => group))].map((name): Figure => {
    const ours = results.filter(({ group }) => group === name).map(({ ratio }) => ratio);
    return { name, unit: "x", better: "higher", ours, peer: [] };
  });
  const tooLow = results.filter(({ ratio }) => ratio < 1 / tolerance);
  const tooHigh = results.filter(({ ratio }) => ratio > tolerance);
  const share = (name: string, { length }: readonly unknown[]): Figure => {
    const ours = [(100 * length) / results.length];
    return { name, unit: "%", better: "lower", ours, peer: [] };
  };
  const list = (outliers: typeof results): string =>
    outliers.map(({ name, ratio }) => `${name.slice(0, 80)} (${ratio.toFixed(2)})`).join("; ") || "none";
  return {
    figures: [...figures, share("counted below half", tooLow), share("counted above twice", tooHigh)],
    charts: [],
    remarks: [
      `Each group shows the median and the range of its workloads, ${results.length} in all. Below 1, a transaction or script blocks a member for longer than its time limit.`,
      `Counted below half of real time, ${tooLow.length}: ${list(tooLow)}.`,
      `Counted above twice real time, ${tooHigh.length}: ${list(tooHigh)}.`,
    ],
  };
}

function isFirstOfGroup(workload: Workload): boolean {
  return workloads.find(({ group }) => group === workload.group) === workload;
}

/** Counted time divided by real time, in the run that other processes disturbed least. */
function ratioOf(timings: readonly Timing[]): number {
  return Math.max(...timings.map(({ countedMs, realMs }) => countedMs / realMs));
}

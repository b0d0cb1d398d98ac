import { format } from "../format.ts";
import { disturbedCores } from "../measure/disturbance.ts";
import type { Machine } from "../measure/machine.ts";
import type { RowResult } from "../results.ts";
import type { Verdict } from "../verdict.ts";

export const marks: Readonly<Record<Verdict["outcome"], string>> = {
  reached: "reached",
  moonshot: "moonshot",
  missed: "missed",
  "no goal": "",
};

export const quickSentence: string =
  "A quick run with few pairs and small sizes: it is a smoke test, and its measurements are rough.";

export function summarySentence(verdicts: readonly Verdict[]): string {
  const judged = verdicts.filter(({ outcome }) => outcome !== "no goal");
  const reached = judged.filter(({ outcome }) => outcome !== "missed");
  return `${reached.length} of ${judged.length} goals reached`;
}

/** "memory-p1 SET throughput: 0.91x (0.88–0.93), goal ≥ 0.95x: 4.2 % short" */
export function missedSentence({ row, figure, ours, ratio, shortBy }: Verdict): string {
  const goal = figure.goal!;
  const found = goal.on === "ratio" ? format.ratioSpread(ratio!) : format.value(ours.median, figure.unit);
  if (goal.limit === 0) return `${row} ${figure.name}: ${found}, and there must be none`;
  const distance = `${format.percent(shortBy)} ${figure.better === "higher" ? "short" : "over"}`;
  return `${row} ${figure.name}: ${found}, goal ${format.goal(goal, figure)}: ${distance}`;
}

/** Describes the machine in one sentence. */
export function machineSentence({
  cores,
  memoryGiB,
  processor,
  isVirtual,
  kernel,
  versions,
}: Machine): string {
  const kind = isVirtual ? "virtual machine" : "machine";
  const programs = Object.entries(versions).map(([name, version]) => `${name} ${version}`);
  return `A ${kind} with ${cores} cores (${processor}) and ${memoryGiB} GiB of memory, ${kernel}; ${programs.join(", ")}`;
}

/** Describes interference from other processes during a row, or returns undefined if it was negligible. */
export function disturbanceSentence({ disturbance }: RowResult): string | undefined {
  const { othersCores, stolenCores } = disturbance;
  if (othersCores + stolenCores < disturbedCores) return undefined;
  return `Disturbed: meanwhile other programs used ${othersCores.toFixed(2)} cores, and the host took ${stolenCores.toFixed(2)}. Measure again on an idle machine.`;
}

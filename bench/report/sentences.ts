import { disturbedCores } from "../measure/disturbance.ts";
import type { Machine } from "../measure/machine.ts";
import type { RowResult } from "../results.ts";

export const quickSentence: string =
  "A quick run with few pairs and small sizes: it is a smoke test, and its measurements are rough.";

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

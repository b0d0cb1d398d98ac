import type { Knobs } from "../../world/knobs.ts";

/**
 * Whether no clock drifts or jumps, and no node takes its time from a wall clock that differs from the
 * others'.
 */
export function areClocksRight({ voters, driftMax, skewMsMax, faults }: Knobs): boolean {
  const isAlone = voters === 1 || faults.includes("members");
  const isSet = faults.some((fault) => fault === "clock jump" || fault === "clock rate");
  return driftMax === 0 && !isSet && (skewMsMax === 0 || !isAlone);
}

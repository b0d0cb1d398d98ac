import { introducedIn } from "../version.ts";
import type { CommandContext } from "./command-context.ts";

/**
 * Whether the engine version (the cluster-wide version of the rules for applying log entries) is at least 8,
 * which added limits and CPU cost accounting.
 */
export function isContained({ state }: Pick<CommandContext, "state">): boolean {
  return state.version >= introducedIn.containment;
}

/** Charges `steps` (deterministic units of CPU cost) for work that engine versions before 8 did not count. */
export function addWork(x: Pick<CommandContext, "state" | "work">, steps: number): void {
  if (isContained(x)) x.work += steps;
}

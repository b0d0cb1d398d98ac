import type { CommandContext } from "./command-context.ts";

/** Charges `steps` (deterministic units of CPU cost) for work that engine versions before 8 did not count. */
export function addWork(x: Pick<CommandContext, "state" | "work">, steps: number): void {
  if (x.state.rules.completeCommandCosts) x.work += steps;
}

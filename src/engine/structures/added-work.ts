import { limits } from "../../base/limits.ts";
import { broughtBy } from "../version.ts";
import type { CommandContext } from "./command-context.ts";

/** Whether the command is subject to the limits and the work accounting of engine version 8. */
export function isContained({ state }: Pick<CommandContext, "state">): boolean {
  return state.version >= broughtBy.containment;
}

/**
 * Charges work steps that engine versions before 8 did not count. One call charges at most a quarter of a
 * transaction's work limit, so a transaction can still contain such a command at any data size, but cannot
 * repeat it without bound.
 */
export function addWork(x: Pick<CommandContext, "state" | "work">, steps: number): void {
  if (isContained(x)) x.work += Math.min(steps, limits.transactionWorkMax / 4);
}

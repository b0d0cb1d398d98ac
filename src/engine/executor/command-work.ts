import { limits } from "../../base/limits.ts";
import type { Execution } from "./execution.ts";
import { abortIfOutOfWork, isOutOfWork } from "./work.ts";

/**
 * Returns the maximum steps (units of CPU cost, see costs.ts) that one command may use. Outside a transaction
 * there is no rollback, so a handler applies this limit before its first change, or stops at a point from
 * which the client can continue.
 */
export function workMaxOf(x: Execution, isSliced: boolean = false): number {
  // Engine versions before 8 had no such limit. Writes and transactions must give the same result on every
  // member, so they stay unlimited under those versions.
  if (!x.state.rules.generalLimits && (x.command.isWrite || !x.maySlice)) return Number.POSITIVE_INFINITY;
  if (isSliced) return limits.slicedWorkMax;
  // A transaction or script may have been given more time.
  const isBudgeted = !x.maySlice && Number.isFinite(x.workLeft);
  return isBudgeted ? Math.max(x.workLeft, limits.atOnceWorkMax) : limits.atOnceWorkMax;
}

/**
 * If `steps` more would exceed `workMaxOf`, replaces the reply from offset `start` with an error and returns
 * true. An enclosing transaction or script is then rolled back.
 */
export function refusesWork(
  x: Execution,
  steps: number,
  isSliced: boolean = false,
  start: number = x.out.length,
): boolean {
  const workMax = workMaxOf(x, isSliced);
  if (x.work + steps <= workMax) return false;
  x.work += steps;
  if (abortIfOutOfWork(x, start)) return true;
  x.out.truncate(start);
  x.out.error(`TOO_LARGE ${wouldTakeLonger(x, workMax)}`);
  return true;
}

/** The text of the error for a command that needs more than `workMax` steps. */
function wouldTakeLonger({ command }: Execution, workMax: number): string {
  const name = command.fullName.replace("|", " ").toUpperCase();
  return `${name} would take longer than ${workMax / 1e9} s: split its work into several commands`;
}

/**
 * Whether a command that returns its result in batches, such as XREADGROUP, must end this batch because it
 * has reached its work limit or its reply of `bytes` bytes is full.
 */
export function isBatchFull(x: Execution, bytes: number): boolean {
  if (isOutOfWork(x)) return true;
  return (
    x.state.rules.generalLimits && (bytes >= x.state.limits.listingBytesMax / 2 || x.work > workMaxOf(x))
  );
}

/**
 * Replies with an error and returns true if a command needs more than the memory budget, or than its transaction
 * has left of it. Call it before the command's first change or reply.
 */
export function refusesMemory({ state, command, out, maySlice }: Execution, bytes: number): boolean {
  const isNested = !maySlice && state.isInTransaction;
  const bytesMax = Math.min(state.limits.workingBytesMax, isNested ? state.budget.bytesLeft : bytes);
  if (bytes <= bytesMax) return false;
  out.error(
    `TOO_LARGE ${command.name.toUpperCase()} needs more than the ${Math.floor(bytesMax / 2 ** 20)} MiB that the memory of the smallest member allows: split its work, or give the members more memory`,
  );
  return true;
}

import type { Execution } from "../../executor/execution.ts";

/**
 * Whether a command has counted more work than its transaction or its script has left. That one is undone or stopped then, so the
 * command may end halfway: nobody gets its reply.
 */
export function isOutOfWork(x: Execution): boolean {
  return x.work > x.workLeft && !x.maySlice;
}

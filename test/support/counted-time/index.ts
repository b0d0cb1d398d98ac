import assert from "node:assert/strict";
import { executedSteps } from "./register.ts";

/** A function call or loop iteration counts as 5 ns. */
const stepsPerMs = 200_000;

/**
 * Returns a time in ms that advances only with the function calls, loop iterations and copied bytes of `src`, so it is
 * the same on every machine. Other native work, such as a regular expression, is not counted.
 *
 * Only modules that load after this one are counted, so a test must load them with `await import`, in a slow file.
 */
export function countedMs(): number {
  return executedSteps[0]! / stepsPerMs;
}

/** Returns by how much `work` advances `countedMs`. */
export function countedMsOf(work: () => void): number {
  const startMs = countedMs();
  work();
  assert.ok(countedMs() > startMs, "no work was counted");
  return countedMs() - startMs;
}

/** Runs `work`, and returns the most that one event loop iteration advances `countedMs`. */
export async function longestTurnMs(work: () => Promise<unknown>): Promise<number> {
  let longestMs = 0;
  let startMs = countedMs();
  let next = setImmediate(function measure() {
    longestMs = Math.max(longestMs, countedMs() - startMs);
    startMs = countedMs();
    next = setImmediate(measure);
  });
  await work().finally(() => clearImmediate(next));
  return Math.max(longestMs, countedMs() - startMs);
}

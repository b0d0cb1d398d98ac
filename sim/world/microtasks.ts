import { setFlagsFromString } from "node:v8";
import { assert } from "../../src/base/assert.ts";

/**
 * Synchronously runs all pending microtasks, including those that they schedule. It must not be called from a
 * microtask, where V8 ignores it.
 *
 * An event loop iteration would do the same at a hundred times the cost, and one is needed for every
 * simulated event. V8 provides this intrinsic for its own tests, under a flag. The flag stays on, because V8
 * discards the bytecode of an unused function and compiles it again on the next call.
 */
export const drainMicrotasks: () => void = makeDrain();

function makeDrain(): () => void {
  setFlagsFromString("--allow-natives-syntax");
  return new Function("%PerformMicrotaskCheckpoint()") as () => void;
}

/** Calls `task` in its own event loop iteration, outside any microtask, so that microtasks can be drained. */
export function inOwnTurn<T>(task: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    setImmediate(() => {
      try {
        assertDrains();
        resolve(task());
      } catch (error) {
        reject(error);
      }
    });
  });
}

function assertDrains(): void {
  let hasRun = false;
  queueMicrotask(() => {
    hasRun = true;
  });
  drainMicrotasks();
  assert(hasRun, "promises can be drained here");
}

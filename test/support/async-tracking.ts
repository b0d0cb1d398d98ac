import { type AsyncHook, createHook } from "node:async_hooks";
import { before } from "node:test";

/**
 * Keeps node:test from tracking which test created each promise. On a simulated disk, that takes more time than the
 * code under test. Call it before the first test of a slow file that does not use `describe`.
 *
 * An uncaught error then ends the process and fails the whole file, so this is not for tests that start processes.
 */
export function disableAsyncTracking(): void {
  const prototype: AsyncHook = Object.getPrototypeOf(createHook({}));
  const { enable } = prototype;
  // node:test has no option for this. It enables its async hook when it is first used.
  prototype.enable = function () {
    return this;
  };
  before(() => {});
  prototype.enable = enable;
  process.removeAllListeners("uncaughtException").removeAllListeners("unhandledRejection");
}

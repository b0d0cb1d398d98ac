import { after, describe } from "node:test";
import { pathToFileURL } from "node:url";
import { limits } from "../src/base/limits.ts";

/**
 * Runs several test files sequentially in this process, each as a suite named after the file's path.
 * Top-level hooks therefore apply only to their own file, and limits that a file changes are restored before
 * the next one.
 */
export function runTogether(files: readonly string[]): void {
  const defaults = { ...limits };
  let last = Promise.resolve();
  for (const file of files) {
    const before = last;
    let end = (): void => {};
    last = new Promise((resolve) => {
      end = resolve;
    });
    describe(file, async () => {
      // node:test assigns a test to its suite by async context, so each suite must await a promise that it
      // created itself.
      await new Promise<void>((resume) => void before.then(resume));
      after(() => {
        Object.assign(limits, defaults);
        end();
      });
      await import(pathToFileURL(file).href);
    });
  }
}

import { createRequire } from "node:module";
import { describe, test } from "node:test";
import { limits } from "../src/base/limits.ts";

/** The name of the test that separates two files. It is not reported. */
export const endOfFile = "end of file";

/**
 * Runs several test files sequentially in this process, each as a suite named after the file's path.
 * Top-level hooks therefore apply only to their own file, and limits that a file changes are restored before
 * the next one.
 */
export async function runTogether(files: readonly string[]): Promise<void> {
  const defaults = { ...limits };
  const require = createRequire(import.meta.url);
  for (const file of files) {
    // Unlike `import`, `require` declares the file's tests while the suite's function is running.
    describe(file, () => void require(file));
    // A suite cannot be awaited, but the test after it can.
    await test(endOfFile, () => void Object.assign(limits, defaults));
  }
}

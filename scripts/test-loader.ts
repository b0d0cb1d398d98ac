import { channel } from "node:diagnostics_channel";
import { createRequire } from "node:module";
import { beforeEach, describe, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { setFlagsFromString } from "node:v8";
import { limits } from "../src/base/limits.ts";

/**
 * The entry point of a test process. If it gets several files, each becomes a suite named after its path. Top-level
 * hooks therefore apply only to their own file, and limits that a file changes are restored before the next one.
 */
const files = process.argv.splice(2);
const defaults = { ...limits };

// Processes that a test forks must not inherit the reporter.
process.execArgv.length = 0;
// Without this pause, consecutive synchronous tests would keep the reporter from sending their progress.
beforeEach(() => setImmediate());

if (files.length === 1) await import(pathToFileURL(files[0]!).href);
else {
  // Most of these tests end before aggressive optimization pays off, and later files need the same functions again.
  setFlagsFromString("--no-turbo-inlining --no-flush-bytecode");
  for (const file of files) {
    // test/mutation/switch.ts subscribes, to record which file executes a mutant.
    channel("kvorum:test-file").publish(file);
    // Unlike `import`, `require` declares the file's tests while the suite's function is running.
    describe(file, () => void createRequire(file)(file));
    // A suite cannot be awaited, but the test after it can.
    await test("restore the limits", () => void Object.assign(limits, defaults));
  }
}

import { parentPort, workerData } from "node:worker_threads";
import { observeViolations, type Violation } from "../checkers/checker.ts";
import { enableBug } from "../mutants/switch.ts";
import type { RunOptions } from "./options.ts";
import { Progress } from "./progress.ts";
import type { RunResult } from "./run.ts";
import { type Run, runOf } from "./run-of.ts";

/** A seed for this worker thread to run. The thread runs one at a time. */
export interface SeedTask {
  readonly seed: number;
  readonly options: RunOptions;
}

/** Unhandled rejections, which Node.js reports once the run is over. */
let unhandled: string[] = [];
process.on("unhandledRejection", (error) => {
  unhandled.push(error instanceof Error ? `${error.stack}` : String(error));
});

parentPort?.on("message", async ({ seed, options }: SeedTask) => {
  parentPort!.postMessage("started");
  parentPort!.postMessage(await resultOf(seed, options));
});

async function resultOf(seed: number, options: RunOptions): Promise<RunResult> {
  unhandled = [];
  using _ = enableBug(options.bug);
  const progress = new Progress(workerData);
  let first: Violation | undefined;
  observeViolations((violation) => {
    if (!options.failsFast) return;
    first ??= violation;
    progress.stop();
  });
  const run = runOf(seed, options, progress);
  showTrace(run);
  const result = await run.run();
  await new Promise((resolve) => setImmediate(resolve));
  // The final checks of a stopped run also report its unfinished work.
  if (first !== undefined) return { ...result, violations: [first] };
  const more = unhandled.map((text) => ({ checker: "crash", text: `A node has failed: ${text}` }));
  return { ...result, violations: [...result.violations, ...more] };
}

/** Exposes the trace as a global, so that where.ts can read it from a stuck thread. */
function showTrace({ world }: Run): void {
  Object.assign(globalThis, {
    seedWorker: {
      get traceLines() {
        return world.trace.lines;
      },
    },
  });
}

import { Worker } from "node:worker_threads";
import { simLimits } from "../limits.ts";
import type { RunOptions } from "./options.ts";
import type { PoolOptions } from "./pool.ts";
import { sharedProgress } from "./progress.ts";
import type { RunResult } from "./run.ts";
import { runOf } from "./run-of.ts";
import type { SeedTask } from "./seed-worker.ts";
import { whereIs } from "./where.ts";

/** The trace hash of a run that exceeded its real-time limit or whose thread died. */
export const unfinished = "unfinished";

/** Why a seed has no result, and the end of its trace if that is available. */
interface Loss {
  readonly text: string;
  readonly traceLines: readonly string[];
}

/** A worker thread that runs one seed at a time, and reports a failure if the thread hangs or dies. */
export class SeedThread {
  /** Whether the thread has been terminated while running a seed. */
  isLost = false;
  readonly #timeoutMs: number;
  readonly #worker: Worker;
  readonly #progress = sharedProgress();

  constructor({ timeoutMs, script }: Required<PoolOptions>) {
    this.#timeoutMs = timeoutMs;
    this.#worker = new Worker(script, {
      workerData: this.#progress,
      resourceLimits: { maxOldGenerationSizeMb: simLimits.threadMemoryMb },
    });
  }

  /**
   * Runs a seed. Never rejects: a thread that hangs, runs out of memory or exits counts as a failure of the
   * seed.
   */
  async run(seed: number, options: RunOptions): Promise<RunResult> {
    const ended = await this.#outcome({ seed, options });
    if (!("text" in ended)) return ended;
    this.isLost = true;
    await this.close();
    return this.#lost(seed, options, ended);
  }

  async close(): Promise<void> {
    this.#progress[2] = 1;
    await this.#worker.terminate();
  }

  async #outcome(task: SeedTask): Promise<RunResult | Loss> {
    const worker = this.#worker;
    let timer: NodeJS.Timeout | undefined;
    const first = await new Promise<RunResult | Loss | undefined>((resolve) => {
      const ended = (text: string): void => resolve({ text, traceLines: [] });
      worker.on("message", (message: RunResult | "started") => {
        // The time that a new thread takes to load its modules does not count.
        if (message === "started") timer = setTimeout(resolve, this.#timeoutMs, undefined);
        else resolve(message);
      });
      worker.once("error", (error: Error) => ended(`The thread has failed: ${error.stack ?? error}`));
      worker.once("exit", (code) => ended(`The thread has ended with ${code}.`));
      worker.postMessage(task);
    });
    clearTimeout(timer);
    for (const event of ["message", "error", "exit"]) worker.removeAllListeners(event);
    return first ?? this.#describeStall();
  }

  async #describeStall(): Promise<Loss> {
    const [ms = 0, events = 0] = this.#progress;
    const there = await whereIs(this.#worker, "seedWorker.traceLines");
    const text = [
      `Stands still: no end after ${this.#timeoutMs / 1000} s (--patience). It has come to ${ms.toFixed(3)} ms of simulated time, ${events} events;`,
      ...(there === undefined
        ? ["it does not even hear a debugger: perhaps it is in a circle of promises."]
        : ["it is in", ...there.calls]),
    ].join("\n");
    return { text, traceLines: (there?.value as string[] | undefined) ?? [] };
  }

  #lost(seed: number, options: RunOptions, { text, traceLines }: Loss): RunResult {
    const [simulatedMs = 0, events = 0] = this.#progress;
    return {
      ...{ seed, simulatedMs, events, traceLines, traceHash: unfinished },
      violations: [{ checker: "crash", text }],
      description: runOf(seed, options).description,
      operations: { known: 0, unknown: 0, failed: 0 },
      undecided: 0,
      faults: [],
      reached: [],
    };
  }
}

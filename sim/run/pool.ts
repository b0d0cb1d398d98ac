import { join } from "node:path";
import { simLimits } from "../limits.ts";
import type { RunOptions } from "./options.ts";
import type { RunResult } from "./run.ts";
import { SeedThread } from "./seed-thread.ts";

export interface PoolOptions {
  /** The real time after which a seed without a result counts as stuck. */
  readonly timeoutMs?: number;
  /** The worker script, to run another build. */
  readonly script?: string;
}

/** A pool of worker threads that run seeds. */
export class SeedPool {
  readonly #options: Required<PoolOptions>;
  readonly #threads: Set<SeedThread> = new Set();
  readonly #idle: SeedThread[] = [];
  readonly #waiting: ((thread: SeedThread) => void)[] = [];

  constructor(
    size: number,
    {
      timeoutMs = simLimits.seedMsMax,
      script = join(import.meta.dirname, "seed-worker.js"),
    }: PoolOptions = {},
  ) {
    this.#options = { timeoutMs, script };
    for (let i = 0; i < size; i++) this.#idle.push(this.#start());
  }

  /** Runs a seed. It always resolves with a result, even if the thread dies. */
  async run(seed: number, options: RunOptions): Promise<RunResult> {
    const thread =
      this.#idle.pop() ?? (await new Promise<SeedThread>((resolve) => this.#waiting.push(resolve)));
    const result = await thread.run(seed, options);
    this.#release(thread.isLost ? this.#replace(thread) : thread);
    return result;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#threads].map((thread) => thread.close()));
  }

  #release(thread: SeedThread): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#idle.push(thread);
    else next(thread);
  }

  #replace(lost: SeedThread): SeedThread {
    this.#threads.delete(lost);
    return this.#start();
  }

  #start(): SeedThread {
    const thread = new SeedThread(this.#options);
    this.#threads.add(thread);
    return thread;
  }
}

import { join } from "node:path";
import { Worker, type WorkerOptions } from "node:worker_threads";

/** Runs liveness-worker.ts in a new thread. In the library, scripts/inline-assets.ts replaces this module. */
export function startWorker(options: WorkerOptions): Worker {
  return new Worker(join(import.meta.dirname, "liveness-worker.js"), options);
}

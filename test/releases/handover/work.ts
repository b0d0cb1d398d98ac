import type { KvClient } from "../../../src/client/index.ts";

/** The delay of jobs and retries that cannot end before the handover, but has ended after it. */
export const hourMs = 3_600_000;
/** The time that passes during the handover. */
export const downtimeMs: number = 2 * hourMs;
/** A delay or TTL that outlasts the test. */
export const dayMs: number = 24 * hourMs;

/** One kind of an application's work, with a model of what the store must show. */
export interface Work {
  /** Makes a random change. It may leave a worker, a consumer or a lock active. */
  step(client: KvClient): Promise<void>;
  /** Updates the model for the handover, which kills all clients and takes `downtimeMs`. */
  handOver?(): void;
  /** Compares the model with everything that this client can read. */
  observe(client: KvClient): Promise<void>;
  /** Completes all outstanding work. */
  finish(client: KvClient): Promise<void>;
}

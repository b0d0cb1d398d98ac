import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";

/**
 * Runs slow jobs one at a time, round-robin across hosts, so that a host with many jobs delays another by
 * only one job.
 */
export class FairQueue {
  /** The queued jobs of each host. The first job of the first host is running. */
  readonly #queues = new Map<string, (() => void)[]>();
  #waiting = 0;

  /**
   * Resolves with the result of `job`. Rejects with BUSY if too many jobs are queued, for this host or in
   * total.
   */
  async run<Result>(host: string, job: () => Promise<Result>): Promise<Result> {
    const queue = this.#queues.get(host) ?? [];
    if (queue.length >= limits.hashesOfHostMax || this.#waiting >= limits.hashesWaitingMax)
      throw new KvorumError("BUSY", "too many clients log in at the same time: try again");
    this.#queues.set(host, queue);
    await new Promise<void>((begin) => {
      queue.push(begin);
      if (this.#waiting++ === 0) begin();
    });
    try {
      return await job();
    } finally {
      this.#waiting--;
      queue.shift();
      this.#queues.delete(host);
      if (queue.length > 0) this.#queues.set(host, queue);
      const [next] = this.#queues.values();
      next?.[0]?.();
    }
  }
}

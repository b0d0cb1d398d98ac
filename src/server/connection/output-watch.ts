import type { OutputLimit } from "../../settings/output-limits.ts";

/**
 * Implements client-output-buffer-limit. A client is over the limit as soon as it exceeds the hard limit, or
 * once it has exceeded the soft limit for too long.
 */
export class OutputWatch {
  /** The monotonic time at which the client exceeded the soft limit, in ms. */
  #overSinceMs: number | undefined;

  /** Whether the client is above the soft limit, and will be disconnected unless it catches up in time. */
  get isRunning(): boolean {
    return this.#overSinceMs !== undefined;
  }

  isOver(waitingBytes: number, { hardBytes, softBytes, softMs }: OutputLimit, nowMs: number): boolean {
    if (hardBytes > 0 && waitingBytes > hardBytes) return true;
    if (softBytes === 0 || waitingBytes <= softBytes) {
      this.#overSinceMs = undefined;
      return false;
    }
    this.#overSinceMs ??= nowMs;
    return nowMs - this.#overSinceMs > softMs;
  }
}

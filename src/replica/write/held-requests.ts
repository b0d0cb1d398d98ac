import type { Clock } from "../../platform/clock.ts";
import { type CallTarget, catchUp } from "../caller.ts";
import type { HeldClient, PauseStats, Request } from "../contract.ts";
import type { WriteQueue } from "./write-queue.ts";

export interface HeldRequestsParts {
  readonly clock: Clock;
  readonly queue: WriteQueue;
  readonly pauses: Pick<PauseStats, "extend">;
  /** Returns the age at which a request times out. */
  readonly timeoutMs: () => number;
}

interface Held {
  /** When the client was first and last held, in monotonic ms. */
  readonly sinceMs: number;
  lastMs: number;
  /** The state of the read that tests whether this client's reads can succeed. */
  probe?: "pending" | "passed" | "failed";
}

/** The interval at which held clients submit their request again, to get its error once it has timed out. */
const retryMs = 100;
/** A client that submits nothing for this long has no further request waiting. */
const forgetMs = 3 * retryMs;

/**
 * Applies the write timeout to requests that have not been accepted yet. Backpressure lasts as long as this member
 * completes writes. A client stays timed out for the rest of its pipeline, which has waited just as long.
 */
export class HeldRequests {
  readonly #parts: HeldRequestsParts;
  readonly #clients = new Map<HeldClient, Held>();
  #retriedMs = 0;

  constructor(parts: HeldRequestsParts) {
    this.#parts = parts;
  }

  has(client: HeldClient): boolean {
    return this.#clients.size > 0 && this.#clients.has(client);
  }

  /** Records that a client's request has to wait. Returns false if it has timed out. */
  hold(client: HeldClient): boolean {
    const { clock, queue, timeoutMs } = this.#parts;
    const nowMs = clock.monotonicMs();
    const held = this.#clients.get(client) ?? { sinceMs: nowMs, lastMs: nowMs };
    held.lastMs = nowMs;
    this.#clients.set(client, held);
    if (this.followsFailure(client)) return false;
    if (nowMs - Math.max(held.sinceMs, queue.writtenMs) < timeoutMs()) return true;
    queue.failedMs = nowMs;
    return false;
  }

  /** Whether the requests that a held client waited for have failed. Accepting its own would start a second timeout. */
  followsFailure(client: HeldClient): boolean {
    const { queue } = this.#parts;
    return queue.isFailing && this.#clients.get(client)!.sinceMs < queue.failedMs;
  }

  /**
   * Whether a client that `followsFailure` may read again. Reads can work while writes do not, so this starts a
   * read with the same consistency, for which the client does not wait.
   */
  mayRead({ origin, readMode, readQuorum, readLagMs }: Request, target: CallTarget): boolean {
    const held = this.#clients.get(origin)!;
    if (held.probe === undefined || held.probe === "failed") {
      held.probe = "pending";
      void catchUp(target, { readMode, readQuorum, readLagMs }).then((error) => {
        held.probe = error === "" ? "passed" : "failed";
      });
    }
    return held.probe === "passed";
  }

  /** Called when a held client's request is accepted. Until a write completes, its pipeline keeps its deadline. */
  accepted(client: HeldClient): void {
    const { queue } = this.#parts;
    const held = this.#clients.get(client);
    if (held === undefined || this.followsFailure(client)) return;
    if (queue.writtenMs >= held.sinceMs || !queue.hasWrites) this.#clients.delete(client);
    else queue.open.sinceMs = Math.min(queue.open.sinceMs, held.sinceMs);
  }

  tick(): void {
    if (this.#clients.size === 0) return;
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#retriedMs < retryMs) return;
    this.#retriedMs = nowMs;
    const forgetBeforeMs = nowMs - this.#parts.pauses.extend(forgetMs);
    for (const [client, { lastMs }] of [...this.#clients]) {
      if (client.isGone || (lastMs < forgetBeforeMs && !client.isWaiting)) this.#clients.delete(client);
      else client.drain();
    }
  }
}

import type { Clock } from "../../platform/clock.ts";
import type { Origin, Replica, Request } from "../contract.ts";
import { notStarted } from "../errors.ts";
import type { Hold } from "../hold.ts";
import type { Timeouts } from "../timeouts.ts";
import type { WriteQueue } from "./write-queue.ts";

export interface HeldRequestsParts {
  readonly clock: Clock;
  readonly queue: WriteQueue;
  readonly reads: { backdate(origin: Origin, sinceMs: number): void };
  readonly timeouts: Pick<Timeouts, "ms">;
}

/** The barrier that tests whether the reads of a client that has been held since `sinceMs` can succeed. */
interface Probe {
  readonly sinceMs: number;
  state: "pending" | "passed" | "failed";
}

/**
 * Applies the write timeout to requests that have not been accepted yet. Backpressure lasts as long as this member
 * completes writes. `sinceMs` is the monotonic time at which a client's pipeline was first held.
 */
export class HeldRequests {
  readonly #parts: HeldRequestsParts;
  readonly #probes = new WeakMap<Hold, Probe>();

  constructor(parts: HeldRequestsParts) {
    this.#parts = parts;
  }

  /** See `HoldTimeout`. */
  timeout(sinceMs: number): string | undefined {
    const { clock, queue, timeouts } = this.#parts;
    if (this.followsFailure(sinceMs)) return notStarted;
    const nowMs = clock.monotonicMs();
    if (nowMs - Math.max(sinceMs, queue.writtenMs) < timeouts.ms) return undefined;
    queue.failedMs = nowMs;
    return notStarted;
  }

  /** Whether the requests that a held client waited for have failed. Accepting its own would start a second timeout. */
  followsFailure(sinceMs: number): boolean {
    const { queue } = this.#parts;
    return queue.isFailing && sinceMs < queue.failedMs;
  }

  /**
   * Whether a client that `followsFailure` may read again. Reads can work while writes do not, so this starts a
   * barrier with the same consistency, for which the client does not wait.
   */
  mayRead(request: Request, reads: Required<Pick<Replica, "barrier">>): boolean {
    const { hold } = request.origin;
    const last = this.#probes.get(hold);
    if (last?.sinceMs === hold.sinceMs && last.state !== "failed") return last.state === "passed";
    const probe: Probe = { sinceMs: hold.sinceMs, state: "pending" };
    this.#probes.set(hold, probe);
    reads.barrier(request, (error) => {
      probe.state = error === "" ? "passed" : "failed";
    });
    return false;
  }

  /** Called when a held client's request is accepted. Until a write completes, its pipeline keeps its deadline. */
  accepted(origin: Origin): void {
    const { queue, reads } = this.#parts;
    const { hold } = origin;
    if (this.followsFailure(hold.sinceMs)) return;
    if (queue.writtenMs >= hold.sinceMs || !queue.hasWrites) hold.restartTimeout();
    else if (queue.lastBatchOf(origin) === queue.open)
      queue.open.sinceMs = Math.min(queue.open.sinceMs, hold.sinceMs);
    else reads.backdate(origin, hold.sinceMs);
  }
}

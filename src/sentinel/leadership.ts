import type { Address } from "../base/address.ts";
import type { Timer } from "../platform/clock.ts";
import { catchUp } from "../replica/caller.ts";
import { type MemberInfo, topologyOf } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";

/** A leader whose client address is known. */
export type Leader = MemberInfo & { readonly client: Address };

/**
 * Determines the current leader. A partitioned member may have a stale view, so each result is confirmed by a
 * recent linearizable read. Concurrent requests share one read.
 */
export class Leadership {
  readonly #server: ServerContext;
  readonly #waiting = new Set<(leader: Leader | undefined) => void>();
  /** Whether a linearizable read is in flight. */
  #isReadInFlight = false;
  /** The monotonic time of the last successful read, in ms. */
  #confirmedMs = Number.NEGATIVE_INFINITY;

  constructor(server: ServerContext) {
    this.#server = server;
  }

  /** Resolves with the leader, or with undefined if none can be found in time. */
  find(): Promise<Leader | undefined> {
    const { clock, replica } = this.#server;
    const startMs = clock.monotonicMs();
    if (startMs - this.#confirmedMs < freshMs && this.#known !== undefined)
      return Promise.resolve(this.#known);
    return new Promise((resolve) => {
      // A leader that is busy with a long command is worth waiting for.
      const expire = (): void => {
        const leftMs = startMs + (replica.pauses?.extend(timeoutMs) ?? timeoutMs) - clock.monotonicMs();
        if (leftMs > 0) timer = clock.after(leftMs, expire);
        else settle(undefined);
      };
      let timer: Timer = clock.after(timeoutMs, expire);
      const settle = (leader: Leader | undefined): void => {
        timer.cancel();
        this.#waiting.delete(settle);
        resolve(leader);
      };
      this.#waiting.add(settle);
      void this.#confirmLeader();
    });
  }

  get #known(): Leader | undefined {
    const leader = topologyOf(this.#server)?.leader;
    return leader?.client === undefined ? undefined : (leader as Leader);
  }

  /** Issues a linearizable read unless one is in flight, and repeats it until it succeeds or no request is waiting. */
  async #confirmLeader(): Promise<void> {
    if (this.#isReadInFlight || this.#waiting.size === 0) return;
    const { replica, clock } = this.#server;
    this.#isReadInFlight = true;
    const error = await catchUp(replica);
    this.#isReadInFlight = false;
    const leader = this.#known;
    if (error === "" && leader !== undefined) {
      this.#confirmedMs = clock.monotonicMs();
      for (const settle of [...this.#waiting]) settle(leader);
    } else clock.after(retryMs, () => void this.#confirmLeader());
  }
}

/** How long a confirmed leader is reported without another read. */
const freshMs = 50;
/** How long a request waits for a leader. Longer than a typical election. */
const timeoutMs = 800;
const retryMs = 20;

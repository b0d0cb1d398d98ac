import { limits } from "../base/limits.ts";
import { type Clock, sleep } from "../platform/clock.ts";
import type { Replica } from "../replica/contract.ts";

interface ShutdownParts {
  readonly clock: Clock;
  readonly settings: { readonly writeTimeoutMs: number };
  readonly replica: Pick<Replica, "oldestWriteMs">;
  /** Whether a client awaits a reply from another shard. */
  isForwarding(): boolean;
}

const pollMs = 20;
/** The time for the last reply to be sent. It also lets a write that has just timed out get its error. */
const replyMs = 100;

/** The shutdown of a node, as its health checks and ports see it. */
export class Shutdown {
  readonly #server: ShutdownParts;
  #startMs = Number.POSITIVE_INFINITY;

  constructor(server: ShutdownParts) {
    this.#server = server;
  }

  get hasBegun(): boolean {
    return this.#startMs !== Number.POSITIVE_INFINITY;
  }

  begin(): void {
    this.#startMs = this.#server.clock.monotonicMs();
  }

  /**
   * Extends the wait of a port that began to close at `sinceMs`, while it has clients and writes are pending. Resolves
   * after the write timeout at the latest, or when the shutdown abandons its work.
   */
  async awaitWrites(sinceMs: number, hasClients: () => boolean): Promise<void> {
    const { clock, settings } = this.#server;
    const endMs = Math.min(sinceMs + settings.writeTimeoutMs, this.#startMs + limits.stopWorkMsMax);
    const isNeeded = (): boolean => hasClients() && this.#hasPendingWrites;
    if (!isNeeded()) return;
    while (clock.monotonicMs() < endMs && isNeeded()) await sleep(clock, pollMs);
    if (hasClients()) await sleep(clock, replyMs);
  }

  get #hasPendingWrites(): boolean {
    return Number.isFinite(this.#server.replica.oldestWriteMs) || this.#server.isForwarding();
  }
}

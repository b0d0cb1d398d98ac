import { limits } from "../../base/limits.ts";
import type { Connection } from "./connection.ts";

/**
 * Enforces client-output-buffer-limit for one client. It is disconnected as soon as it exceeds the hard limit, or
 * once it has exceeded the soft limit for too long.
 */
export class OutputLimiter {
  readonly #connection: Connection;
  /** The monotonic time at which the client exceeded the soft limit, in ms; undefined while it is below. */
  #overSinceMs: number | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Checks the number of bytes that the client has not read yet. Returns false if it was disconnected. */
  allows(waitingBytes: number): boolean {
    const connection = this.#connection;
    const { server, out, state } = connection;
    if (waitingBytes === 0 && !out.overflowed && this.#overSinceMs === undefined) return true;
    const { normal, pubsub } = server.settings.outputLimits;
    const { hardBytes, softBytes, softMs } = state.isSubscribed || state.isMonitor ? pubsub : normal;
    const softExcessMs = this.#trackSoftLimit(softBytes > 0 && waitingBytes > softBytes);
    const bytesMax = Math.min(hardBytes || limits.outputBytesMax, limits.outputBytesMax);
    if (waitingBytes <= bytesMax && softExcessMs <= softMs && !out.overflowed) return true;
    server.stats.overflowedClients++;
    connection.destroy(
      out.overflowed
        ? "its replies exceed maxmemory-clients or the maximum output buffer: request less data at a time"
        : "it reads its replies or messages too slowly: see client-output-buffer-limit",
    );
    return false;
  }

  /** Keeps the client in `server.slowClients` while it is above the soft limit. Returns for how long it has been. */
  #trackSoftLimit(isOver: boolean): number {
    const { slowClients, coarseMs } = this.#connection.server;
    if (isOver && this.#overSinceMs === undefined) {
      this.#overSinceMs = coarseMs;
      slowClients.add(this.#connection);
    } else if (!isOver && this.#overSinceMs !== undefined) {
      this.#overSinceMs = undefined;
      slowClients.delete(this.#connection);
    }
    return coarseMs - (this.#overSinceMs ?? coarseMs);
  }
}

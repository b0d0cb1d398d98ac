import type { Stream } from "../../platform/net/net.ts";
import type { ServerContext } from "../context.ts";
import { ConnectionLimits, type LimitedClient } from "./connection-limits.ts";
import { ConnectionRoom } from "./connection-room.ts";

interface GuardedClient extends LimitedClient {
  readonly isUnauthenticated: () => boolean;
}

/**
 * Applies the Redis port's connection limits to another port: `maxclients`, `clients-per-address` and
 * `login-timeout`.
 */
export class PortGuard {
  readonly #server: ServerContext;
  readonly #limits: ConnectionLimits<GuardedClient>;
  readonly #room: ConnectionRoom;
  readonly #clients = new Map<Stream, GuardedClient>();

  constructor(server: ServerContext) {
    this.#server = server;
    this.#room = new ConnectionRoom(server);
    this.#limits = new ConnectionLimits(server.settings, server.stats);
  }

  /**
   * Counts a new connection and returns "", or returns the error for an exceeded limit. `isUnauthenticated`
   * returns whether it still has to log in.
   */
  enter(stream: Stream, isUnauthenticated: () => boolean, isLoginDelayed?: () => boolean): string {
    const { settings, clock, stats } = this.#server;
    const { remoteAddress } = stream;
    const isWithinLimit = this.#limits.allows(remoteAddress);
    if (!isWithinLimit || !this.#room.admits(this.#clients.size, settings.maxclients)) {
      stats.rejectedClients++;
      return `ERR max number of clients${isWithinLimit ? "" : " from your address"} reached`;
    }
    const state = { remoteAddress, connectedMs: clock.monotonicMs() };
    const client = { state, isUnauthenticated, isLoginDelayed, close: () => stream.destroy() };
    this.#clients.set(stream, client);
    this.#limits.add(client);
    return "";
  }

  leave(stream: Stream): void {
    const client = this.#clients.get(stream);
    if (client !== undefined) this.#limits.remove(client);
    this.#clients.delete(stream);
  }

  /** Disconnects clients that have taken too long to log in. */
  enforce(): void {
    this.#limits.enforce(this.#server.clock.monotonicMs(), (connection) => connection.isUnauthenticated());
  }
}

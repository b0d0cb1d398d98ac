import type { Stream } from "../../platform/net/net.ts";
import type { ServerContext } from "../context.ts";
import { type Newcomer, Newcomers } from "./newcomers.ts";

interface Guest extends Newcomer {
  readonly isStranger: () => boolean;
}

/**
 * Applies the Redis port's connection limits to another port: `maxclients`, `clients-per-address` and
 * `login-timeout`.
 */
export class PortGuard {
  readonly #server: ServerContext;
  readonly #newcomers: Newcomers<Guest>;
  readonly #guests = new Map<Stream, Guest>();

  constructor(server: ServerContext) {
    this.#server = server;
    this.#newcomers = new Newcomers(server.settings, server.stats);
  }

  /**
   * Counts a new connection and returns "", or returns the error for an exceeded limit. `isUnauthenticated`
   * returns whether it still has to log in.
   */
  enter(stream: Stream, isStranger: () => boolean): string {
    const { settings, clock, stats } = this.#server;
    const { remoteAddress } = stream;
    const hasRoom = this.#newcomers.hasRoomFor(remoteAddress);
    if (!hasRoom || this.#guests.size >= settings.maxclients) {
      stats.rejectedClients++;
      return `ERR max number of clients${hasRoom ? "" : " from your address"} reached`;
    }
    const state = { remoteAddress, connectedMs: clock.monotonicMs() };
    const guest = { state, isStranger, timeOut: () => stream.destroy() };
    this.#guests.set(stream, guest);
    this.#newcomers.add(guest);
    return "";
  }

  leave(stream: Stream): void {
    const guest = this.#guests.get(stream);
    if (guest !== undefined) this.#newcomers.remove(guest);
    this.#guests.delete(stream);
  }

  /** Disconnects clients that have taken too long to log in. */
  enforce(): void {
    this.#newcomers.enforce(this.#server.clock.monotonicMs(), (guest) => guest.isStranger());
  }
}

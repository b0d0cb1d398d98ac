import { limits } from "../../base/limits.ts";

/**
 * Maximum number of accepted connections for a given open files limit. Some descriptors are reserved, because
 * the log cannot accept writes if it cannot open its next segment.
 */
export function acceptedMax(openFilesMax: number): number {
  return openFilesMax - Math.min(limits.filesKept, Math.ceil(openFilesMax / 2));
}

interface Closable {
  destroy(): void;
}

/** Tracks the accepted connections on all ports of this process, to enforce the file descriptor limit. */
export class AcceptedConnections {
  /** Maps each connection to its owner, if it has one. */
  readonly #open = new Map<Closable, object | undefined>();
  /** Connections that have sent all their replies and are waiting to close, oldest first. */
  readonly #finished = new Set<Closable>();

  /**
   * Returns whether another connection fits within `max`. At the limit, it closes the oldest finished
   * connection, if any, since that one is only waiting for the client to close its side.
   */
  tryFreeSlot(max: number): boolean {
    if (this.#open.size < max) return true;
    const [oldest] = this.#finished;
    if (oldest === undefined) return false;
    this.remove(oldest);
    oldest.destroy();
    return true;
  }

  add(connection: Closable, owner?: object): void {
    this.#open.set(connection, owner);
  }

  /** Closes the connections that were added with this owner. */
  destroyAllOf(owner: object): void {
    for (const [connection, itsOwner] of this.#open) if (itsOwner === owner) connection.destroy();
  }

  /** Marks a connection as finished, once all its output has been passed to the kernel. */
  end(connection: Closable): void {
    if (this.#open.has(connection)) this.#finished.add(connection);
  }

  remove(connection: Closable): void {
    this.#open.delete(connection);
    this.#finished.delete(connection);
  }
}

import { limits } from "../../base/limits.ts";
import type { Idleness } from "./net.ts";

/** Some descriptors are reserved, because the log cannot accept writes if it cannot open its next segment. */
function reservedFiles(openFilesMax: number): number {
  return Math.min(limits.filesKept, Math.ceil(openFilesMax / 2));
}

/** Maximum number of accepted connections for a given open files limit. */
export function acceptedMax(openFilesMax: number): number {
  return openFilesMax - reservedFiles(openFilesMax);
}

/** The number of connections that members may open beyond `acceptedMax`, so that clients cannot lock them out. */
export function acceptedSpare(openFilesMax: number): number {
  return Math.floor(reservedFiles(openFilesMax) / 4);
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
  /** The connections of HTTP ports, oldest first. */
  readonly #http = new Map<Closable, () => Idleness>();

  get size(): number {
    return this.#open.size;
  }

  /**
   * Returns whether another connection fits within `max`. At the limit, it closes connections that lose nothing: those
   * that only wait for the client to close its side, then unused HTTP connections. For a port with another protocol, it
   * also closes HTTP connections between two requests.
   */
  tryFreeSlot(max: number, isForHttp: boolean = false): boolean {
    while (this.#open.size >= max) {
      const [finished] = this.#finished;
      const victim =
        finished ?? this.#oldest("unused") ?? (isForHttp ? undefined : this.#oldest("keepAlive"));
      if (victim === undefined) return false;
      this.remove(victim);
      victim.destroy();
    }
    return true;
  }

  /** `idleness` is given for a connection to an HTTP port. */
  add(connection: Closable, owner?: object, idleness?: () => Idleness): void {
    this.#open.set(connection, owner);
    if (idleness !== undefined) this.#http.set(connection, idleness);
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
    this.#http.delete(connection);
  }

  #oldest(wanted: Idleness): Closable | undefined {
    for (const [connection, idleness] of this.#http) if (idleness() === wanted) return connection;
    return undefined;
  }
}

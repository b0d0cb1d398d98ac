import { type Address, isSocketPath } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { Dialer, TlsOptions } from "../../platform/net/net-connect.ts";
import { MigrationError, TargetConnection } from "./target-connection.ts";

export interface MigrationTarget extends Address {
  /** The arguments of AUTH; empty if there are none. */
  readonly credentials: readonly Buffer[];
}

/**
 * The connections of MIGRATE. They are reused, because a loop over many keys would run out of local ports. A
 * command only gets a connection that was opened with the same credentials.
 */
export class TargetPool {
  readonly #clock: Clock;
  readonly #dialer: Dialer;
  readonly #tls: () => TlsOptions | undefined;
  /** Each connection, with the name of its target. */
  readonly #names = new Map<TargetConnection, string>();
  readonly #idle = new Map<TargetConnection, Timer>();

  /** `tls` returns this node's certificates if connections must use TLS. */
  constructor(clock: Clock, dialer: Dialer, tls: () => TlsOptions | undefined) {
    this.#clock = clock;
    this.#dialer = dialer;
    this.#tls = tls;
  }

  get size(): number {
    return this.#names.size;
  }

  /** Returns a connection for one command, which must `release` or `discard` it. */
  acquire({ host, port, credentials }: MigrationTarget): TargetConnection {
    if (!/^[!-~]{1,255}$/.test(host) || isSocketPath(host) || !(port > 0 && port < 65_536))
      throw new MigrationError("IOERR error or timeout connecting to the client");
    const certificates = this.#tls();
    const name = [
      host,
      port,
      certificates !== undefined,
      ...credentials.map((each) => each.toString("hex")),
    ].join(" ");
    for (const [connection, timer] of this.#idle) {
      if (this.#names.get(connection) !== name || !connection.isReusable) continue;
      timer.cancel();
      this.#idle.delete(connection);
      return connection;
    }
    // As in Redis and between members, the certificate is checked against the CA but not against the address.
    const tls = certificates && { ...certificates, checkServerIdentity: () => undefined };
    const connection = new TargetConnection(this.#clock, (handler) =>
      this.#dialer.connect({ host, port, tls, keepAliveMs: 0, handler }),
    );
    this.#names.set(connection, name);
    return connection;
  }

  /** Keeps a connection whose replies have all been read. */
  release(connection: TargetConnection): void {
    if (!connection.isReusable || this.#idle.size >= limits.migrateIdleConnectionsMax)
      this.discard(connection);
    else
      this.#idle.set(
        connection,
        this.#clock.after(limits.migrateIdleMs, () => this.discard(connection)),
      );
  }

  discard(connection: TargetConnection): void {
    this.#idle.get(connection)?.cancel();
    this.#idle.delete(connection);
    this.#names.delete(connection);
    connection.close();
  }

  close(): void {
    for (const connection of this.#names.keys()) this.discard(connection);
  }
}

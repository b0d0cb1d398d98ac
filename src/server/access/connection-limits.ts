import { assert } from "../../base/assert.ts";
import type { Settings } from "../../settings/settings.ts";
import type { Stats } from "../stats/stats.ts";
import { hostOf } from "./host.ts";

export interface LimitedClient {
  readonly state: { readonly remoteAddress: string; readonly connectedMs: number };
  /** Whether the node is delaying the client's login. `login-timeout` applies again afterwards. */
  readonly isLoginDelayed?: (() => boolean) | undefined;
  close(mode: "timeout"): void;
}

/** Enforces `clients-per-address` and `login-timeout` on one port. */
export class ConnectionLimits<Client extends LimitedClient> {
  readonly #settings: Settings;
  readonly #stats: Stats;
  readonly #counted = new Set<Client>();
  readonly #byHost = new Map<string, number>();
  /** Clients that may still have to authenticate. */
  readonly #unauthenticated = new Set<Client>();
  readonly #timedOut = new WeakSet<Client>();

  constructor(settings: Settings, stats: Stats) {
    this.#stats = stats;
    this.#settings = settings;
  }

  /** Whether another connection from this address's host is allowed. Counts the rejection if not. */
  allows(address: string): boolean {
    const { maxclientsPerAddress: limit } = this.#settings;
    if (limit === 0 || (this.#byHost.get(hostOf(address)) ?? 0) < limit) return true;
    this.#stats.rejectedForAddress++;
    return false;
  }

  add(connection: Client): void {
    const host = hostOf(connection.state.remoteAddress);
    this.#byHost.set(host, (this.#byHost.get(host) ?? 0) + 1);
    this.#counted.add(connection);
    this.#unauthenticated.add(connection);
  }

  /** Removes a disconnected client, if it came through this port. */
  remove(connection: Client): void {
    if (!this.#counted.delete(connection)) return;
    const host = hostOf(connection.state.remoteAddress);
    const left = (this.#byHost.get(host) ?? 0) - 1;
    assert(left >= 0, "every counted client is counted for its host");
    if (left > 0) this.#byHost.set(host, left);
    else this.#byHost.delete(host);
    this.#unauthenticated.delete(connection);
  }

  /** Disconnects clients that have not authenticated within `login-timeout`. */
  enforce(nowMs: number, isUnauthenticated: (connection: Client) => boolean): void {
    const { loginMsMax } = this.#settings;
    for (const connection of this.#unauthenticated) {
      if (!isUnauthenticated(connection)) this.#unauthenticated.delete(connection);
      else if (loginMsMax > 0 && nowMs - connection.state.connectedMs > loginMsMax) this.#timeOut(connection);
    }
  }

  #timeOut(connection: Client): void {
    if (connection.isLoginDelayed?.()) return;
    if (!this.#timedOut.has(connection)) this.#stats.loginTimeouts++;
    this.#timedOut.add(connection);
    connection.close("timeout");
  }
}

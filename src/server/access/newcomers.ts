import { assert } from "../../base/assert.ts";
import type { Settings } from "../settings.ts";
import type { Stats } from "../stats/stats.ts";
import { hostOf } from "./host.ts";

export interface Newcomer {
  readonly state: { readonly remoteAddress: string; readonly connectedMs: number };
  timeOut(): void;
}

/** Bounds what a port gives to those who may be anybody: connections from one address, and time before the login. */
export class Newcomers<Client extends Newcomer> {
  readonly #settings: Settings;
  readonly #stats: Stats;
  readonly #counted = new Set<Client>();
  readonly #byHost = new Map<string, number>();
  /** Clients that have to log in. */
  readonly #strangers = new Set<Client>();
  readonly #timedOut = new WeakSet<Client>();

  constructor(settings: Settings, stats: Stats) {
    this.#stats = stats;
    this.#settings = settings;
  }

  /** Whether one more connection may come from the host of this address. Counts the refusal if not. */
  hasRoomFor(address: string): boolean {
    const { maxclientsPerAddress: most } = this.#settings;
    if (most === 0 || (this.#byHost.get(hostOf(address)) ?? 0) < most) return true;
    this.#stats.rejectedForAddress++;
    return false;
  }

  add(connection: Client): void {
    const host = hostOf(connection.state.remoteAddress);
    this.#byHost.set(host, (this.#byHost.get(host) ?? 0) + 1);
    this.#counted.add(connection);
    this.#strangers.add(connection);
  }

  /** Forgets a client that has left, if it came by this port. */
  remove(connection: Client): void {
    if (!this.#counted.delete(connection)) return;
    const host = hostOf(connection.state.remoteAddress);
    const left = (this.#byHost.get(host) ?? 0) - 1;
    assert(left >= 0, "every counted client is counted for its host");
    if (left > 0) this.#byHost.set(host, left);
    else this.#byHost.delete(host);
    this.#strangers.delete(connection);
  }

  /** Disconnects who has taken too long to log in. `isStranger` tells who still has to. */
  enforce(nowMs: number, isStranger: (connection: Client) => boolean): void {
    const { loginMsMax } = this.#settings;
    for (const connection of this.#strangers) {
      if (!isStranger(connection)) this.#strangers.delete(connection);
      else if (loginMsMax > 0 && nowMs - connection.state.connectedMs > loginMsMax) this.#timeOut(connection);
    }
  }

  #timeOut(connection: Client): void {
    if (!this.#timedOut.has(connection)) this.#stats.loginTimeouts++;
    this.#timedOut.add(connection);
    connection.timeOut();
  }
}

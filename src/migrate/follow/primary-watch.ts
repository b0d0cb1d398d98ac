import { sleep, systemClock, type Timer } from "../../platform/clock.ts";
import { visible } from "../../remote/escape.ts";
import type { Login } from "../redis/redis-nodes.ts";
import { ReplicationGroup } from "./replication-group.ts";

const refreshMs = 1_000;
const confirmMs = 50;

/**
 * Tracks the Redis primaries at one end of an import. It has its own timer and connections, because the copy may
 * be waiting for a primary that hangs.
 */
export class PrimaryWatch {
  readonly #login: Login;
  readonly #onFailover: (reason: string, former: string) => void;
  readonly #timer: Timer;
  #groups: readonly ReplicationGroup[] = [];
  #refresh: Promise<unknown> | undefined;

  constructor(login: Login, onFailover: (reason: string, former: string) => void) {
    this.#login = login;
    this.#onFailover = onFailover;
    // An error here also rejects the next call of `refresh`.
    this.#timer = systemClock.every(refreshMs, () => void this.#startRefresh().catch(() => {}));
  }

  get primaries(): string[] {
    return this.#groups.map(({ primary }) => primary);
  }

  /** Why one of the primaries may have been replaced, or "". */
  get doubt(): string {
    return visible(this.#groups.map(({ doubt }) => doubt).find(Boolean) ?? "");
  }

  get warnings(): string[] {
    const unknown = this.#groups
      .flatMap(({ unknownReplicas }) => unknownReplicas)
      .map(({ address, problem }) => `a failover to the replica ${address} cannot be followed: ${problem}`);
    return [...unknown, ...this.#groups.map(({ refusal }) => refusal).filter(Boolean)];
  }

  /** Sets the nodes to watch, one per shard. */
  track(addresses: readonly string[]): void {
    const earlier = this.#groups;
    this.#groups = addresses.map(
      (address) =>
        earlier.find(({ primary }) => primary === address) ?? new ReplicationGroup(address, this.#login),
    );
    for (const group of earlier) if (!this.#groups.includes(group)) group.close();
  }

  /** Reads the state of the nodes as of this call or later. */
  async refresh(): Promise<void> {
    await this.#refresh;
    await this.#startRefresh();
  }

  /** Waits until all primaries are current, or `givesUp` returns true. Resolves with the remaining doubt, or "". */
  confirm(givesUp: () => boolean): Promise<string> {
    return this.#waitWhile(() => this.doubt, givesUp);
  }

  /** Like `confirm`, and also waits until the connected replicas have all writes so far. */
  async confirmReplicated(givesUp: () => boolean): Promise<string> {
    let offsets: readonly number[] | undefined;
    return this.#waitWhile(() => {
      if (this.doubt !== "") return this.doubt;
      offsets ??= this.#groups.map(({ offset }) => offset);
      const replica = this.#groups.map((group, i) => group.replicaBefore(offsets![i]!)).find(Boolean);
      return replica === undefined ? "" : `the replica ${visible(replica)} lacks the latest writes`;
    }, givesUp);
  }

  close(): void {
    this.#timer.cancel();
    this.track([]);
  }

  async #waitWhile(problemNow: () => string, givesUp: () => boolean): Promise<string> {
    for (;;) {
      await this.refresh();
      const problem = problemNow();
      if (problem === "" || givesUp()) return problem;
      await sleep(systemClock, confirmMs);
    }
  }

  #startRefresh(): Promise<unknown> {
    const refresh = async (group: ReplicationGroup): Promise<void> => {
      const former = group.primary;
      if (!(await group.refresh())) return;
      const event =
        group.primary === former ? "has restarted or moved" : `has failed over to ${group.primary}`;
      this.#onFailover(visible(`${former} ${event}`), former);
    };
    this.#refresh ??= Promise.all(this.#groups.map(refresh)).finally(() => (this.#refresh = undefined));
    return this.#refresh;
  }
}

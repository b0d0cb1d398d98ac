import type { Replica, Store } from "./contract.ts";
import { indexing, loading } from "./errors.ts";

/** The facts from which a member's availability follows. */
export interface AvailabilitySource extends Pick<Replica, "unavailability"> {
  /** For how long no leader has been known, not counting recovery; undefined if one is known. */
  readonly leaderlessMs?: number | undefined;
  /** For how long the member has lacked a leader or its data, not counting recovery. */
  readonly cutOffMs?: number;
  readonly isIndexing?: boolean;
}

/**
 * The status of this member for code outside the replication layer: what it can serve, whether it has a leader, and
 * whether it has caught up. Readiness and the gates of each port compare it with their own thresholds.
 */
export class Availability {
  readonly #source: AvailabilitySource;
  readonly #store: Store;
  readonly #listeners: (() => void)[] = [];
  /** The number of snapshot loads before the last consistent read that has succeeded. */
  #caughtUpAtLoad: number | undefined;

  constructor(source: AvailabilitySource, store: Store) {
    this.#source = source;
    this.#store = store;
  }

  /** Whether the data in memory is complete. It is not during a load, or after a failure that has interrupted a change. */
  get hasData(): boolean {
    return this.readError === undefined;
  }

  /** Whether the member is loading its data from disk or from the leader, for a reason other than corruption. */
  get isLoading(): boolean {
    return this.#source.unavailability === loading;
  }

  /**
   * Whether the member has loaded its data, and is building its search indexes. It rejects the commands of clients as during
   * the load, but executes its own and those of other members.
   */
  get isIndexing(): boolean {
    return this.#source.isIndexing === true;
  }

  /** The error with which any commands of clients are rejected; undefined if none are. */
  get clientError(): string | undefined {
    return this.growthError ?? (this.isIndexing ? indexing : undefined);
  }

  /** The error with which reads are rejected, if they are. */
  get readError(): string | undefined {
    return this.#source.unavailability?.everything;
  }

  /** The error with which all writes are rejected, if they are. */
  get writeError(): string | undefined {
    return this.readError ?? this.#source.unavailability?.everyWrite;
  }

  /** The error with which writes that add data are rejected. */
  get growthError(): string | undefined {
    return this.writeError ?? this.#source.unavailability?.growth;
  }

  /** Whether this member is the leader or knows one. */
  get hasLeader(): boolean {
    return this.#source.leaderlessMs === undefined;
  }

  /** For how long `hasLeader` has been false, or 0. The time restarts when recovery ends. */
  get leaderlessMs(): number {
    return this.#source.leaderlessMs ?? 0;
  }

  /** Whether new log entries reach the data in memory, which takes both a leader and complete data. */
  get receivesChanges(): boolean {
    return this.hasData && this.hasLeader;
  }

  /** For how long `receivesChanges` has been false, or 0. The time restarts when recovery ends. */
  get cutOffMs(): number {
    return this.#source.cutOffMs ?? 0;
  }

  /**
   * Whether a consistent read has succeeded since the data was last loaded. Until then, stored settings and users may
   * be arbitrarily stale. Always false without a log.
   */
  get isCaughtUp(): boolean {
    return this.#caughtUpAtLoad === this.#store.settings.snapshotLoads;
  }

  /** Registers a listener for a consistent read that succeeds while `isCaughtUp` is false. It runs before the read's caller. */
  onCaughtUp(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Records the result of a consistent read that has just begun: "" or its error. */
  async observe(read: Promise<string>): Promise<void> {
    const { snapshotLoads } = this.#store.settings;
    if ((await read) !== "" || this.isCaughtUp) return;
    this.#caughtUpAtLoad = snapshotLoads;
    for (const listener of this.#listeners) listener();
  }
}

import { limits } from "../base/limits.ts";
import { sleep } from "../platform/clock.ts";
import { catchUp } from "../replica/caller.ts";
import { notStarted } from "../replica/errors.ts";
import { type HeldClient, type HOLD, WaitList } from "../replica/hold.ts";
import type { ServerContext } from "./context.ts";

const pollIntervalMs = 10;

type GateParts = Pick<ServerContext, "replica" | "clock" | "settings"> & {
  readonly access: { readonly early: { readonly lacksUsers: boolean } };
};
type Task = (hasTimedOut: boolean) => void;

/**
 * Delays the requests of a port until a starting member has loaded its data and caught up with the leader. etcd and
 * REST clients need this, because they do not retry after an error such as LOADING. A task times out after the write timeout.
 *
 * A member that finds no leader opens the gate after `limits.startLeaderWaitMs`, to serve status calls and
 * serializable reads. The gate closes again whenever the member loads a snapshot from the leader.
 */
export class StartupGate {
  readonly #server: GateParts;
  readonly #onOpen: () => void;
  /** The delayed tasks, oldest first, and since when each has waited, in monotonic ms. */
  readonly #waiting = new Map<Task, number>();
  /** The requests on connections that were accepted before the gate closed. */
  readonly #held: WaitList;
  readonly #needsIndexes: () => boolean;
  #hasStarted: boolean;
  /** Whether the gate has opened because the member found no leader. */
  #lackedLeader = false;
  #isStopped = false;

  /** `onOpen` is called before the first delayed task runs. `needsIndexes` tells whether the load includes the search indexes. */
  constructor(server: GateParts, onOpen: () => void = () => {}, needsIndexes: () => boolean = () => true) {
    this.#needsIndexes = needsIndexes;
    this.#server = server;
    this.#onOpen = onOpen;
    const { clock, settings, replica } = server;
    this.#held = new WaitList(clock, "etcdStartup", (sinceMs) =>
      clock.monotonicMs() - sinceMs < settings.writeTimeoutMs ? replica.stallTimeout?.(sinceMs) : notStarted,
    );
    this.#hasStarted = replica.persistence === undefined;
    if (!this.#hasStarted) void this.#awaitStart();
  }

  get isOpen(): boolean {
    const { access } = this.#server;
    return this.#isStopped || (this.#hasStarted && !this.#isLoading() && !access.early.lacksUsers);
  }

  /** If the gate has opened without a leader and there is one now, closes it until the member has caught up. */
  closeForLateLeader(): void {
    if (!this.#lackedLeader || !this.#server.replica.availability.hasLeader) return;
    this.#lackedLeader = this.#hasStarted = false;
    void this.#awaitStart();
  }

  /** Runs `task` once the gate is open, which may be immediately, or when it has timed out. */
  whenOpen(task: Task): void {
    if (this.isOpen) task(false);
    else if (!this.#waiting.has(task)) this.#waiting.set(task, this.#server.clock.monotonicMs());
  }

  /** Resolves once the gate is open, `isWanted` returns false, or `catchUpMsMax` have passed since the data was loaded. */
  async outlastLoading(catchUpMsMax: number, isWanted: () => boolean): Promise<void> {
    const { clock } = this.#server;
    for (let sinceMs = clock.monotonicMs(); !this.isOpen && isWanted();) {
      if (this.#isLoading()) sinceMs = clock.monotonicMs();
      else if (clock.monotonicMs() - sinceMs >= catchUpMsMax) return;
      await new Promise((resolve) => this.whenOpen(resolve));
    }
  }

  /** Holds a request until the gate is open, or returns its error after a timeout. */
  hold(client: HeldClient): typeof HOLD | string {
    return this.#held.hold(client);
  }

  /** Drops a delayed task, because its client has disconnected. */
  cancel(task: Task): void {
    this.#waiting.delete(task);
  }

  /** Runs the delayed tasks if the gate has opened, or they have timed out. Must be called periodically. */
  poll(): void {
    const { clock, settings } = this.#server;
    if (this.isOpen) this.#held.release();
    for (const [task, sinceMs] of this.#waiting) {
      if (!this.isOpen && clock.monotonicMs() - sinceMs < settings.writeTimeoutMs) return;
      this.#waiting.delete(task);
      task(!this.isOpen);
    }
  }

  /** Opens the gate permanently at shutdown, so that the delayed calls get a response. */
  stop(): void {
    this.#isStopped = true;
    this.poll();
  }

  #isLoading(): boolean {
    const { isLoading, isIndexing } = this.#server.replica.availability;
    return isLoading || (isIndexing && this.#needsIndexes());
  }

  async #awaitStart(): Promise<void> {
    const { replica, clock } = this.#server;
    const { availability } = replica;
    while (!this.#isStopped) {
      const { isLoading, growthError, leaderlessMs, receivesChanges } = availability;
      this.#lackedLeader = !isLoading && leaderlessMs >= limits.startLeaderWaitMs;
      // A member with a failed or full disk may never catch up, and operators need its status.
      if (this.#lackedLeader || (!isLoading && growthError !== undefined)) break;
      if (receivesChanges && (await catchUp(replica)) === "") break;
      await sleep(clock, pollIntervalMs);
    }
    this.#hasStarted = true;
    this.#onOpen();
    this.poll();
  }
}

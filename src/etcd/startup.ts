import { limits } from "../base/limits.ts";
import { pause } from "../platform/clock.ts";
import { catchUp } from "../replica/caller.ts";
import { loading } from "../replica/errors.ts";
import type { ServerContext } from "../server/context.ts";

const pollIntervalMs = 10;

/**
 * Delays new gRPC connections and gateway calls until a starting member has loaded its data and caught up with
 * the leader. etcd clients do not retry writes, so they must never get a LOADING error. A gRPC client that has
 * received no HTTP/2 settings on a connection sends its calls to other members.
 *
 * A member that finds no leader opens the gate after `limits.etcdLeaderWaitMs`, to serve status calls and
 * serializable reads. The gate closes again whenever the member loads a snapshot from the leader.
 */
export class StartupGate {
  readonly #server: Pick<ServerContext, "replica" | "clock">;
  readonly #onOpen: () => void;
  readonly #waiting = new Set<() => void>();
  #hasStarted: boolean;
  #isStopped = false;

  /** `onOpen` is called before the first delayed task runs. */
  constructor(server: Pick<ServerContext, "replica" | "clock">, onOpen: () => void) {
    this.#server = server;
    this.#onOpen = onOpen;
    this.#hasStarted = server.replica.persistence === undefined;
    if (!this.#hasStarted) void this.#awaitStart();
  }

  get isOpen(): boolean {
    return this.#isStopped || (this.#hasStarted && this.#server.replica.trouble !== loading);
  }

  /** Runs `task` once the gate is open, which may be immediately. */
  whenOpen(task: () => void): void {
    if (this.isOpen) task();
    else this.#waiting.add(task);
  }

  /** Drops a delayed task, because its client has disconnected. */
  cancel(task: () => void): void {
    this.#waiting.delete(task);
  }

  /** Runs the delayed tasks if the gate has opened. Must be called periodically. */
  poll(): void {
    for (const task of this.#waiting) {
      if (!this.isOpen) return;
      this.#waiting.delete(task);
      task();
    }
  }

  /** Opens the gate permanently at shutdown, so that the delayed calls get a response. */
  stop(): void {
    this.#isStopped = true;
    this.poll();
  }

  async #awaitStart(): Promise<void> {
    const { replica, clock } = this.#server;
    let leaderlessSinceMs = clock.monotonicMs();
    while (!this.#isStopped && clock.monotonicMs() - leaderlessSinceMs < limits.etcdLeaderWaitMs) {
      const isLoading = replica.trouble === loading;
      // A member with a failed or full disk may never catch up, and operators need its status.
      if (!isLoading && replica.trouble !== undefined) break;
      const hasLeader = !isLoading && replica.status?.leaderId !== undefined;
      if (hasLeader && (await catchUp(replica)) === "") break;
      await pause(clock, pollIntervalMs);
      if (isLoading || hasLeader) leaderlessSinceMs = clock.monotonicMs();
    }
    this.#hasStarted = true;
    this.#onOpen();
    this.poll();
  }
}

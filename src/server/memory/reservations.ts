import type { Growth } from "../../engine/executor/growth.ts";
import { requestGrowth } from "../../engine/executor/write-memory.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Replica, Request } from "../../replica/contract.ts";
import { type HeldClient, type HOLD, WaitList } from "../../replica/hold.ts";
import type { Settings } from "../../settings/settings.ts";
import { isFull } from "./assess.ts";
import type { Budget } from "./budget.ts";
import type { Evictor } from "./evictor.ts";
import { pendingBytesMax } from "./margins.ts";

const keptBySnapshot =
  "OOM command not allowed when used memory > 'maxmemory'. A running snapshot still needs the deleted data: try again later";

export interface ReservationsParts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly settings: Pick<Settings, "writeTimeoutMs">;
}

/**
 * Makes a limit cover pending writes, which are submitted but not applied yet. Each reserves the memory that it
 * may allocate. When the reservations exceed this member's share of the free memory, further writes wait until the
 * pending ones are applied, and are then checked against the real memory use. An estimate never causes OOM.
 */
export class Reservations {
  readonly growth: Growth;
  /**
   * The clients whose writes wait for the pending writes. If those fail, these fail too, or each would add a write
   * timeout to the wait of the next.
   */
  readonly #held: WaitList;
  /** The clients whose writes wait for the reason that `needsSnapshotMemory` gives. */
  readonly heldForSnapshot: WaitList;
  readonly #parts: ReservationsParts;
  readonly #budget: Budget;
  readonly #evictor: Evictor;
  /** The reservations since the last time at which no write was pending. */
  #reservedBytes = 0;
  /** The cached limit for `#reservedBytes`; 0 if it has to be recomputed. */
  #shareBytes = 0;
  /** The free memory at a revision. Summing it for each script of a pipeline would be slow. */
  #counted: { readonly revision: number; readonly bytes: number } | undefined;
  #members = 1;
  #isWaiting = false;
  #awaitsSnapshot = false;

  constructor(parts: ReservationsParts, budget: Budget, evictor: Evictor) {
    this.#parts = parts;
    this.#budget = budget;
    this.#evictor = evictor;
    this.growth = parts.replica.store.createGrowth();
    this.#held = new WaitList(parts.clock, "pendingWrites");
    this.heldForSnapshot = new WaitList(parts.clock, "snapshotMemory", (sinceMs) =>
      parts.clock.monotonicMs() - sinceMs < parts.settings.writeTimeoutMs ? undefined : keptBySnapshot,
    );
  }

  /** Reserves memory for a write that the replica has accepted and answers later, and `extraBytes` beyond its estimate. */
  add({ command, args, db }: Request, extraBytes: number = 0): void {
    this.#reservedBytes += this.growth.add(command, args, db) + extraBytes;
    // The evictor has its own limit on the size of pending requests.
    if (!this.#evictor.isOn) this.#reservedBytes += requestGrowth(args);
  }

  /** Holds a write after `areExhausted`, unless the pending writes have failed. Admission control then returns that error. */
  hold(origin: HeldClient): typeof HOLD | "" {
    return origin.hold.errorOf("pendingWrites") === undefined ? this.#held.add(origin) : "";
  }

  /** Returns `Fill.availableBytes`, computed once for each revision and event loop iteration. */
  availableBytes(): number {
    const { revision } = this.#parts.replica.store;
    if (this.#counted?.revision !== revision)
      this.#counted = { revision, bytes: this.#budget.assess().availableBytes };
    return this.#counted.bytes;
  }

  /** Whether a write that may allocate memory has to wait for the pending ones. A full store admits one that `mayDrain`. */
  areExhausted(mayDrain: boolean = false): boolean {
    return this.#reservedBytes > this.#shareBytes && this.#check(mayDrain);
  }

  /**
   * Whether a write has to wait for the running snapshot, which is then written at full speed. That is the case if the
   * store has room, but the memory of deleted data cannot be released until the snapshot ends.
   */
  needsSnapshotMemory(): boolean {
    const budget = this.#budget;
    const { persistence } = this.#parts.replica;
    if (budget.limitBytes === 0 || persistence?.isSaving !== true || this.#evictor.isOn) return false;
    const { level, countedBytes } = budget.reclaim();
    if (!isFull(level) || countedBytes > budget.limitBytes) return false;
    if (this.#awaitsSnapshot) return true;
    this.#awaitsSnapshot = true;
    const release = (): void => {
      this.#awaitsSnapshot = false;
      this.heldForSnapshot.release();
    };
    persistence.save(true).then(release, release);
    return true;
  }

  /** Called at the end of an event loop iteration, since the memory in use may have changed. */
  forget(): void {
    this.#counted = undefined;
    this.#shareBytes = 0;
  }

  tick(): void {
    if (this.#budget.limitBytes > 0)
      this.#members = this.#parts.replica.status?.configuration.members.length || 1;
  }

  #check(mayDrain: boolean): boolean {
    const [budget, evictor] = [this.#budget, this.#evictor];
    const { replica } = this.#parts;
    if (this.#isWaiting) return true;
    if (budget.limitBytes > 0) {
      const { level, availableBytes } = budget.reclaim();
      const evicts = evictor.isOn || evictor.awaitsLeader;
      // The write gets OOM, so it need not wait. A script can still add data, which a container must survive.
      const isRefused = isFull(level) && !evicts && !mayDrain;
      if (isRefused && (!budget.isContainerDefault || budget.reclaim().level === "exhausted")) return false;
      this.#shareBytes = pendingBytesMax(budget.limitBytes, availableBytes, evicts) / this.#members;
      if (this.#reservedBytes <= this.#shareBytes) return false;
      this.#isWaiting = replica.afterPendingWrites?.((areApplied) => this.#release(areApplied)) === true;
    }
    if (!this.#isWaiting) this.#reset();
    return this.#isWaiting;
  }

  #release(areApplied: boolean): void {
    this.#isWaiting = false;
    if (!areApplied) {
      this.#held.fail(earlierWritesFailed);
      return;
    }
    this.#reset();
    this.#held.release();
  }

  #reset(): void {
    this.#reservedBytes = 0;
    this.#shareBytes = 0;
    this.growth.reset();
  }
}

const earlierWritesFailed =
  "CLUSTERDOWN earlier writes could not be committed: this was not applied, try again";

import { limits } from "../../base/limits.ts";
import { requestGrowth } from "../../engine/executor/write-memory.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Replica, Request, ScriptMemory } from "../../replica/contract.ts";
import { WaitList } from "../../replica/hold.ts";
import type { Settings } from "../../settings/settings.ts";
import { isFull } from "./assess.ts";
import type { MemoryBudget } from "./budget.ts";
import type { Evictor } from "./evictor.ts";
import { cacheScriptMarginBytes, pendingBytesMax } from "./margins.ts";

const keptBySnapshot =
  "OOM command not allowed when used memory > 'maxmemory'. A running snapshot still needs the deleted data: try again later";

interface Parts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly settings: Pick<
    Settings,
    "maxmemoryBytes" | "maxmemoryPolicy" | "hasDefaultLimit" | "writeTimeoutMs"
  >;
  readonly budget: Pick<MemoryBudget, "assess" | "reclaim" | "drainMarginBytes">;
  readonly evictor: Pick<Evictor, "isOn" | "awaitsLeader">;
}

/**
 * Makes maxmemory cover pending writes, which are submitted but not applied yet. Each reserves the memory that it
 * may allocate. When the reservations exceed this member's share of the free memory, further writes wait until the
 * pending ones are applied, and are then checked against the real memory use. An estimate never causes OOM.
 */
export class Reservations implements ScriptMemory {
  /**
   * The clients whose writes wait for the pending writes. If those fail, these fail too, or each would add a write
   * timeout to the wait of the next.
   */
  readonly held: WaitList;
  /** The clients whose writes wait for the reason that `needsSnapshotMemory` gives. */
  readonly heldForSnapshot: WaitList;
  readonly #parts: Parts;
  /** The reservations since the last time at which no write was pending. */
  #reservedBytes = 0;
  /** The cached limit for `#reservedBytes`; 0 if it has to be recomputed. */
  #shareBytes = 0;
  /** The free memory at a revision. Summing it for each script of a pipeline would be slow. */
  #counted: { readonly revision: number; readonly bytes: number } | undefined;
  #cacheRoom: { readonly revision: number; readonly bytes: number } | undefined;
  #members = 1;
  #isWaiting = false;
  #awaitsSnapshot = false;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.held = new WaitList(parts.clock, "pendingWrites");
    this.heldForSnapshot = new WaitList(parts.clock, "snapshotMemory", (sinceMs) =>
      parts.clock.monotonicMs() - sinceMs < parts.settings.writeTimeoutMs ? undefined : keptBySnapshot,
    );
  }

  /** Reserves memory for a write that the replica has accepted and answers later. */
  add({ command, args, db }: Request): void {
    const { replica, evictor } = this.#parts;
    this.#reservedBytes += replica.store.growth.add(command, args, db);
    // The evictor has its own limit on the size of pending requests.
    if (!evictor.isOn) this.#reservedBytes += requestGrowth(args);
  }

  get isLimited(): boolean {
    return this.#parts.settings.maxmemoryBytes > 0;
  }

  get limitsDeliveries(): boolean {
    return this.#parts.settings.hasDefaultLimit;
  }

  /** Returns `Assessment.availableBytes`, computed once for each revision and event loop iteration. */
  availableBytes(): number {
    const { budget, replica } = this.#parts;
    const { revision } = replica.store;
    if (this.#counted?.revision !== revision)
      this.#counted = { revision, bytes: budget.assess().availableBytes };
    return this.#counted.bytes;
  }

  allowance(): readonly [softBytes: number, hardBytes: number] {
    const { settings, evictor } = this.#parts;
    const { maxmemoryBytes, hasDefaultLimit } = settings;
    const unlimited = Number.POSITIVE_INFINITY;
    if (maxmemoryBytes === 0) return [unlimited, unlimited];
    const freeBytes = this.availableBytes();
    // A cache is always full, and evicts keys after the scripts have run.
    if (evictor.isOn || evictor.awaitsLeader)
      return [unlimited, Math.max(freeBytes, 0) + cacheScriptMarginBytes(maxmemoryBytes)];
    const softBytes = Math.max(freeBytes, 0) + maxmemoryBytes * limits.pendingWritesShare;
    return [softBytes, hasDefaultLimit ? freeBytes + this.#parts.budget.drainMarginBytes : unlimited];
  }

  cacheRoomBytes(): number | undefined {
    const { budget, evictor, replica, settings } = this.#parts;
    if (settings.maxmemoryBytes === 0 || !(evictor.isOn || evictor.awaitsLeader)) return undefined;
    const { store } = replica;
    if (this.#cacheRoom?.revision === store.revision) return this.#cacheRoom.bytes;
    const { availableBytes, countedBytes, programBytes } = budget.assess();
    const share = settings.maxmemoryPolicy.startsWith("volatile") ? shareWithTtl(store) : 1;
    // Evicting more would empty the cache, and finally evict the new value itself.
    const bytes = Math.max(availableBytes, 0) + (share * (countedBytes - programBytes)) / 2;
    this.#cacheRoom = { revision: store.revision, bytes };
    return bytes;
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
    const { replica, settings, budget, evictor } = this.#parts;
    const { persistence } = replica;
    if (!this.isLimited || persistence?.isSaving !== true || evictor.isOn) return false;
    const { level, countedBytes } = budget.reclaim();
    if (!isFull(level) || countedBytes > settings.maxmemoryBytes) return false;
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
  forgetShare(): void {
    this.#counted = undefined;
    this.#cacheRoom = undefined;
    this.#shareBytes = 0;
  }

  tick(): void {
    this.forgetShare();
    if (this.#parts.settings.maxmemoryBytes > 0)
      this.#members = this.#parts.replica.status?.configuration.members.length || 1;
  }

  #check(mayDrain: boolean): boolean {
    const { settings, budget, evictor, replica } = this.#parts;
    if (this.#isWaiting) return true;
    if (settings.maxmemoryBytes > 0) {
      const { level, availableBytes } = budget.reclaim();
      const evicts = evictor.isOn || evictor.awaitsLeader;
      // The write gets OOM, so it need not wait. A script can still add data, which a container must survive.
      const isRefused = isFull(level) && !evicts && !mayDrain;
      if (isRefused && (!settings.hasDefaultLimit || budget.reclaim().level === "exhausted")) return false;
      this.#shareBytes = pendingBytesMax(settings.maxmemoryBytes, availableBytes, evicts) / this.#members;
      if (this.#reservedBytes <= this.#shareBytes) return false;
      this.#isWaiting = replica.afterPendingWrites?.((areApplied) => this.#release(areApplied)) === true;
    }
    if (!this.#isWaiting) this.#reset();
    return this.#isWaiting;
  }

  #release(areApplied: boolean): void {
    this.#isWaiting = false;
    if (!areApplied) {
      this.held.fail(earlierWritesFailed);
      return;
    }
    this.#reset();
    this.held.release();
  }

  #reset(): void {
    this.#reservedBytes = 0;
    this.#shareBytes = 0;
    this.#parts.replica.store.growth.reset();
  }
}

function shareWithTtl(store: Replica["store"]): number {
  let [allKeys, keysWithTtl] = [0, 0];
  for (let db = 0; db < store.settings.databases; db++) {
    const { keys, expires } = store.keyspace(db);
    allKeys += keys;
    keysWithTtl += expires;
  }
  return allKeys === 0 ? 0 : Math.min(1, keysWithTtl / allKeys);
}

const earlierWritesFailed =
  "CLUSTERDOWN earlier writes could not be committed: this was not applied, try again";

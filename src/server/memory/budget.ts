import { limits } from "../../base/limits.ts";
import type { Replica } from "../../replica/contract.ts";
import type { Settings } from "../../settings/settings.ts";
import { type Compaction, overdueChanges, RecentRevisions } from "../../watches/history-limit.ts";
import type { Stats } from "../stats/stats.ts";
import { countedBaseline, smallestCacheBytes } from "./baseline.ts";
import { DrainMargin } from "./drain-margin.ts";
import { SplitSurplus } from "./split-surplus.ts";

/**
 * Determines what counts towards maxmemory, and how much memory the change history (earlier values of keys, kept
 * for watches) may use in addition. Client buffers and a database that is reserved for etcd clients have separate limits.
 * The default maxmemory of a container covers that database too, because it has to protect the whole process.
 */
export class MemoryBudget {
  /** `isExhausted` at the server's last tick, for code that cannot afford to compute it. */
  wasExhausted = false;
  readonly recentRevisions: RecentRevisions = new RecentRevisions();
  readonly #replica: Replica;
  readonly #settings: Settings;
  readonly #stats: Stats;
  readonly #surplus: SplitSurplus;
  readonly #drainMargin = new DrainMargin();

  constructor(replica: Replica, settings: Settings, stats: Stats) {
    this.#replica = replica;
    this.#settings = settings;
    this.#stats = stats;
    this.#surplus = new SplitSurplus(replica);
  }

  tick(): void {
    if (this.#settings.hasDefaultLimit) this.#surplus.tick();
    this.updatePressure();
    const { hasDefaultLimit, maxmemoryBytes } = this.#settings;
    const isLoading = !this.#replica.availability.hasData || this.#replica.isCatchingUp === true;
    if (hasDefaultLimit) this.#drainMargin.update(maxmemoryBytes, -this.availableBytes, isLoading);
    this.wasExhausted = this.isExhausted;
  }

  /** See `DrainMargin`. */
  get drainMarginBytes(): number {
    return this.#drainMargin.bytesAbove(this.#settings.maxmemoryBytes);
  }

  /** Makes the engine release the memory of deleted data sooner, from when the store is nearly full until it is half empty. */
  updatePressure(): void {
    const { eviction } = this.#replica.store;
    const { maxmemoryBytes } = this.#settings;
    const share = maxmemoryBytes === 0 ? 0 : this.#residentBytes / maxmemoryBytes;
    eviction.isTight = share > (eviction.isTight ? relaxedShare : tightShare);
    if (share > 1 + limits.cacheWritesShare) eviction.dropSpares();
  }

  /** See `SplitSurplus`. A split does not change an explicit maxmemory. */
  get #surplusBytes(): number {
    return this.#settings.hasDefaultLimit ? this.#surplus.bytes : 0;
  }

  /** The process' baseline memory that counts toward maxmemory. The default limit of a container always includes it. */
  get programBytes(): number {
    const bytes = this.#baselineBytes;
    return this.#settings.hasDefaultLimit ? bytes : countedBaseline(this.#settings, bytes);
  }

  /** The baseline and all data, whether or not they count toward maxmemory. Pooled memory is released on demand. */
  get processBytes(): number {
    const { residentBytes, eviction } = this.#replica.store;
    return this.#baselineBytes + residentBytes - eviction.spareBytes;
  }

  get #baselineBytes(): number {
    return Math.min(this.#stats.emptyProcessBytes, limits.programBytesMax);
  }

  /** The memory that counts toward maxmemory. That of deleted data does not, even before it is released. */
  get countedBytes(): number {
    const surplusBytes = this.#surplusBytes;
    return this.#residentBytes - Math.max(0, this.#replica.store.eviction.looseBytes - surplusBytes);
  }

  /** The memory of the current data, whether or not it counts toward maxmemory. Without maxmemory, it includes the history. */
  get dataBytes(): number {
    const { residentBytes, eviction } = this.#replica.store;
    return residentBytes - eviction.looseBytes - this.uncountedHistoryBytes;
  }

  /**
   * The memory of the histories that give way to current data at maxmemory, so that deleting a key makes room although
   * its value is kept. That of a reserved etcd database does not, as in etcd.
   */
  get uncountedHistoryBytes(): number {
    if (this.#settings.maxmemoryBytes === 0) return 0;
    const { history, etcdDatabase } = this.#replica.store;
    return history.bytes - (etcdDatabase === 0 ? 0 : history.bytesOf(etcdDatabase));
  }

  /** `countedBytes`, and the memory of deleted data that only waits to be released. */
  get #residentBytes(): number {
    const uncountedBytes =
      this.etcdBytes + this.uncountedHistoryBytes + this.#excessBytes + this.#surplusBytes;
    return this.programBytes + this.#replica.store.residentBytes - uncountedBytes;
  }

  /** The bytes that can be added before the memory of deleted data has to be released, to protect the container or machine. */
  get headroomBytes(): number {
    const { maxmemoryBytes, memoryBytes } = this.#settings;
    return (
      maxmemoryBytes + unreleasedBytesMax(memoryBytes) - this.#residentBytes - this.uncountedHistoryBytes
    );
  }

  /** Like `freeBytes`, but releases no memory, so it is allowed during a command. */
  get availableBytes(): number {
    // A write does not wait for the log entry that trims a history of ordinary size.
    const trimmedBytes = Math.min(this.overdueBytes, this.#historyBytesMax);
    return Math.min(this.#settings.maxmemoryBytes - this.countedBytes, this.headroomBytes + trimmedBytes);
  }

  /** Whether leases have used up their share of maxmemory. */
  get hasTooManyLeases(): boolean {
    return this.#settings.maxmemoryBytes > 0 && this.#replica.store.leaseBytes >= this.#unevictableBytesMax;
  }

  /**
   * The memory of sessions and cached scripts above their share of a configured maxmemory. They have limits of
   * their own and grow even in a full store, so counting it would only displace the keys of other clients. The same
   * goes for leases, whose share a single script or transaction can exceed.
   */
  get #excessBytes(): number {
    const { sessionAndScriptBytes: bytes, leaseBytes } = this.#replica.store;
    if (
      bytes + leaseBytes <= smallestCacheBytes ||
      this.#settings.hasDefaultLimit ||
      this.#settings.maxmemoryBytes === 0
    )
      return 0;
    const bytesMax = this.#unevictableBytesMax;
    return Math.max(0, bytes - bytesMax) + Math.max(0, leaseBytes - bytesMax);
  }

  get #unevictableBytesMax(): number {
    return Math.max(
      smallestCacheBytes,
      Math.floor((this.#settings.maxmemoryBytes - this.programBytes) * unevictableShare),
    );
  }

  /**
   * The memory of a database reserved for etcd clients and of its history, which does not count toward
   * maxmemory. Keys in excess of `etcd-quota` are left out, because Redis commands can write them without a
   * quota check. So are leases, which both APIs grant. Both therefore count toward maxmemory.
   */
  get etcdBytes(): number {
    const { store } = this.#replica;
    if (store.etcdDatabase === 0 || this.#settings.hasDefaultLimit) return 0;
    const { keyBytes, gapBytes, historyBytes } = store.etcdMemory;
    return Math.min(keyBytes, this.#etcdQuotaBytes + gapBytes) + historyBytes;
  }

  /** Whether the database that is reserved for etcd clients has reached `etcd-quota`, or has filled the container. */
  get isOverEtcdQuota(): boolean {
    return this.etcdSize.usedBytes >= this.#etcdQuotaBytes || this.isContainerFull;
  }

  /** Whether the data exceeds the default maxmemory by more than the margin for a reserved etcd database. */
  get isContainerFull(): boolean {
    const { hasDefaultLimit, maxmemoryBytes } = this.#settings;
    return hasDefaultLimit && this.freeBytes() < -maxmemoryBytes * etcdMarginShare;
  }

  /** Whether the data is so far above the default maxmemory that no command or script may add to it. */
  get isExhausted(): boolean {
    return this.#settings.hasDefaultLimit && this.freeBytes() < -this.drainMarginBytes;
  }

  /**
   * What etcd calls the size of the database, in total and in use. If etcd and Redis clients share database 0
   * (`etcd-database` is 0), it covers all data.
   */
  get etcdSize(): Readonly<Record<"bytes" | "usedBytes", number>> {
    const { store } = this.#replica;
    if (store.etcdDatabase === 0)
      return { bytes: store.residentBytes, usedBytes: store.residentBytes - store.gapBytes };
    const { keyBytes, gapBytes } = store.etcdMemory;
    const bytes = keyBytes + store.leaseBytes;
    return { bytes, usedBytes: bytes - gapBytes };
  }

  /**
   * The limit on `etcdSize`: `etcd-quota`, or maxmemory if `etcd-database` is 0. A result of 0 means no
   * limit.
   */
  get etcdLimitBytes(): number {
    const { maxmemoryBytes, etcdQuotaBytes } = this.#settings;
    return this.#replica.store.etcdDatabase === 0 ? maxmemoryBytes : etcdQuotaBytes;
  }

  get #etcdQuotaBytes(): number {
    return this.#settings.etcdQuotaBytes || Number.POSITIVE_INFINITY;
  }

  /**
   * Returns the bytes that writes may add, negative if the store is full. In that case, it first releases the memory of
   * deleted data, for a limited time. Must not be called during a command.
   */
  freeBytes(): number {
    const freeBytes = this.availableBytes;
    if (freeBytes >= 0) return freeBytes;
    if (this.#releaseWhile(() => this.availableBytes < 0)) return this.availableBytes;
    // A write that has done its share of the defragmentation does not wait for the rest.
    return Math.min(0, this.#settings.maxmemoryBytes - this.countedBytes);
  }

  /** Releases the memory of deleted data while `headroomBytes` is negative, for a limited time. Must not be called during a command. */
  restoreHeadroom(): void {
    this.#releaseWhile(() => this.headroomBytes < 0);
  }

  /** Returns false if it has run out of time. */
  #releaseWhile(isNeeded: () => boolean): boolean {
    const { store, availability } = this.#replica;
    const { eviction } = store;
    const stepsMax = releaseStepsMin + Math.max(0, -this.headroomBytes) / bytesPerReleaseStep;
    for (let steps = 0; steps < stepsMax; steps++) {
      if (!isNeeded() || !availability.hasData) return true;
      eviction.isTight = true;
      if (eviction.spareBytes > 0) eviction.dropSpares();
      else if (!eviction.collectGarbage() && !eviction.compact()) return true;
    }
    return false;
  }

  /** Frees deleted collections, for a limited time, so that `dataBytes` no longer includes them. */
  collectGarbage(): void {
    const { store, availability } = this.#replica;
    for (let steps = 0; steps < garbageStepsMax && availability.hasData; steps++)
      if (!store.eviction.collectGarbage()) return;
  }

  /** The bytes by which `uncountedHistoryBytes` exceeds its limit. They are about to be trimmed. */
  get overdueBytes(): number {
    const bytes = this.uncountedHistoryBytes;
    return bytes === 0 ? 0 : Math.max(0, bytes - Math.min(this.#historyBytesMax, this.#historyRoomBytes));
  }

  /** Returns, for each database whose history exceeds its size or age limit, the revision to trim it to. */
  overdueChanges(): Compaction[] {
    const { historyBytesMax, historyMsMax: msMax, hasDefaultLimit } = this.#settings;
    const roomBytes = this.#historyRoomBytes;
    const isShortOfMemory = this.uncountedHistoryBytes > roomBytes;
    const bounds = {
      bytesMax: hasDefaultLimit ? this.#historyBytesMax : historyBytesMax,
      countedBytesMax: isShortOfMemory ? Math.min(this.#historyBytesMax, roomBytes) : this.#historyBytesMax,
      isShortOfMemory,
      msMax,
      revisionsMax: this.#settings.historyRevisionsMax,
      recentAfter: this.recentRevisions.after,
    };
    return overdueChanges(this.#replica.store.history, bounds);
  }

  /**
   * The memory that current data leaves for `uncountedHistoryBytes`. A full store leaves half of the margin for deleted
   * data, so that its watches continue. The smallest member decides, because all keep the same history.
   */
  get #historyRoomBytes(): number {
    const { maxmemoryBytes, memoryBytes } = this.#settings;
    const smallestBytes = Math.min(memoryBytes, this.#replica.store.settings.smallest.processBytes);
    return Math.max(0, maxmemoryBytes - this.countedBytes) + unreleasedBytesMax(smallestBytes) / 2;
  }

  /** The limit for the histories that maxmemory restricts. */
  get #historyBytesMax(): number {
    const { historyBytesMax, maxmemoryBytes } = this.#settings;
    if (maxmemoryBytes === 0) return historyBytesMax;
    return Math.min(historyBytesMax, Math.max(0, maxmemoryBytes - this.programBytes) * historyShare);
  }
}

/** The bytes by which the memory of deleted data may exceed maxmemory in a container or machine of `memoryBytes`. */
function unreleasedBytesMax(memoryBytes: number): number {
  return Math.max(memoryBytes, limits.containerBytesSafe) / 32;
}

/**
 * The steps of 5 to 30 µs for which one write may wait until deleted data is released, and the excess that allows one more.
 * A step visits only a few keys, so large writes would otherwise outrun defragmentation.
 */
const releaseStepsMin = 1_000;
const bytesPerReleaseStep = 128;
/** The most steps for which INFO waits until deleted collections are freed. They free 400 MB in about 20 ms. */
const garbageStepsMax = 100;
/** The fractions of maxmemory above which memory becomes tight, and below which that ends. */
const tightShare = 0.9;
const relaxedShare = 0.5;
/** Maximum size of the history, as a fraction of the memory available for data. */
const historyShare = 0.1;
/** The fraction of the memory for data that is for leases, and again for sessions and cached scripts together. Eviction cannot free any of them. */
const unevictableShare = 0.25;
/**
 * The fraction by which a reserved etcd database may exceed the default maxmemory, so that etcd clients can
 * still write when Redis clients have reached it.
 */
const etcdMarginShare = 0.05;

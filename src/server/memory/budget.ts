import { limits } from "../../base/limits.ts";
import type { Replica } from "../../replica/contract.ts";
import type { Settings } from "../../settings/settings.ts";
import { type Compaction, overdueChanges, RecentRevisions } from "../../watches/history-limit.ts";
import type { Stats } from "../stats/stats.ts";
import { countedBaseline, smallestCacheBytes } from "./baseline.ts";
import { SplitSurplus } from "./split-surplus.ts";

/**
 * Determines what counts towards maxmemory, and how much of it the change history (earlier values of keys,
 * kept for watches) may use. Client buffers and a database that is reserved for etcd clients have separate limits.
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

  constructor(replica: Replica, settings: Settings, stats: Stats) {
    this.#replica = replica;
    this.#settings = settings;
    this.#stats = stats;
    this.#surplus = new SplitSurplus(replica);
  }

  tick(): void {
    if (this.#settings.hasDefaultLimit) this.#surplus.tick();
    this.wasExhausted = this.isExhausted;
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

  get countedBytes(): number {
    return (
      this.programBytes +
      this.#replica.store.residentBytes -
      this.etcdBytes -
      this.#excessBytes -
      this.#surplusBytes
    );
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
    const { hasDefaultLimit, maxmemoryBytes } = this.#settings;
    return hasDefaultLimit && this.freeBytes() < -maxmemoryBytes * drainMarginShare;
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
   * Returns the free bytes below maxmemory, negative if it is exceeded. In that case, spare empty pages are
   * released first.
   */
  freeBytes(): number {
    const freeBytes = this.#settings.maxmemoryBytes - this.countedBytes;
    if (freeBytes >= 0) return freeBytes;
    this.#replica.store.eviction.dropSpares();
    return this.#settings.maxmemoryBytes - this.countedBytes;
  }

  /**
   * The bytes by which the history exceeds its limit. They are about to be trimmed, so no key has to be
   * evicted for them.
   */
  get overdueBytes(): number {
    const { history, etcdDatabase } = this.#replica.store;
    const countedBytes = history.bytes - (etcdDatabase === 0 ? 0 : history.bytesOf(etcdDatabase));
    return Math.max(0, countedBytes - this.#historyBytesMax);
  }

  /** Returns, for each database whose history exceeds its size or age limit, the revision to trim it to. */
  overdueChanges(): Compaction[] {
    const { historyBytesMax, historyMsMax: msMax, hasDefaultLimit } = this.#settings;
    const bounds = {
      bytesMax: hasDefaultLimit ? this.#historyBytesMax : historyBytesMax,
      countedBytesMax: this.#historyBytesMax,
      msMax,
      revisionsMax: this.#settings.historyRevisionsMax,
      recentAfter: this.recentRevisions.after,
    };
    return overdueChanges(this.#replica.store.history, bounds);
  }

  /** The limit for the histories that count toward maxmemory. */
  get #historyBytesMax(): number {
    const { historyBytesMax, maxmemoryBytes } = this.#settings;
    if (maxmemoryBytes === 0) return historyBytesMax;
    return Math.min(historyBytesMax, Math.max(0, maxmemoryBytes - this.programBytes) * historyShare);
  }
}

/** Maximum fraction of the memory available for data that the history may use. */
const historyShare = 0.1;
/** The same for leases, and again for sessions and cached scripts together. Eviction cannot free any of them. */
const unevictableShare = 0.25;
/**
 * The fraction by which a reserved etcd database may exceed the default maxmemory, so that etcd clients can
 * still write when Redis clients have reached it.
 */
const etcdMarginShare = 0.05;
/** The fraction by which the consumers of a queue or stream may exceed the default maxmemory, to drain it. */
export const drainMarginShare = 0.125;

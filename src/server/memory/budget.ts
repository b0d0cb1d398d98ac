import { limits } from "../../base/limits.ts";
import { noEviction } from "../../engine/state/eviction/policy.ts";
import type { Replica } from "../../replica/contract.ts";
import type { Settings } from "../../settings/settings.ts";
import { type Compaction, overdueChanges, RecentRevisions } from "../../watches/history-limit.ts";
import type { Stats } from "../stats/stats.ts";
import {
  type Assessment,
  assess,
  assessDatabase,
  type Fill,
  nearlyFullShare,
  type Usage,
  unevictableBytesMax,
} from "./assess.ts";
import { InheritedExcess } from "./inherited-excess.ts";
import { drainMarginBytes } from "./margins.ts";
import { SplitSurplus } from "./split-surplus.ts";

/** Measures memory against one limit: maxmemory, or that of a database. */
export interface Budget {
  /** The database that is limited; undefined for maxmemory. */
  readonly db: number | undefined;
  /** 0 if there is no limit. */
  readonly limitBytes: number;
  /** Whether the limit is derived from the memory of a container, which it must protect. */
  readonly isContainerDefault: boolean;
  /** Returns how full memory is. It frees nothing, so it is allowed during a command. */
  assess(): Fill;
  /**
   * Like `assess`, but first releases the memory of deleted data while `needed` is negative, for a limited time.
   * The result includes what the last writes add to search indexes. Must not be called during a command.
   */
  reclaim(needed?: "availableBytes" | "headroomBytes"): Fill;
}

/** The memory of one database, as operators see it. */
export interface DatabaseMemory {
  readonly db: number;
  readonly usedBytes: number;
  /** The limit of the database, or `etcd-quota` if that is lower in a reserved etcd database; 0 if it has none. */
  readonly limitBytes: number;
  readonly policy: string;
  readonly evictedKeys: number;
  /** Whether the keys that cannot be evicted take more than 90 % of its limit. */
  readonly isNearlyFull: boolean;
}

/** Measures a member's store for `assess`, and frees memory for writes that would not fit otherwise. */
export class MemoryBudget implements Budget {
  readonly db = undefined;
  /** Whether the level was `exhausted` at the server's last tick, for code that cannot afford to assess it. */
  wasExhausted = false;
  readonly recentRevisions: RecentRevisions = new RecentRevisions();
  readonly #replica: Replica;
  readonly #settings: Settings;
  readonly #stats: Stats;
  readonly #surplus: SplitSurplus;
  readonly #inherited = new InheritedExcess();

  constructor(replica: Replica, settings: Settings, stats: Stats) {
    this.#replica = replica;
    this.#settings = settings;
    this.#stats = stats;
    this.#surplus = new SplitSurplus(replica);
  }

  get limitBytes(): number {
    return this.#settings.maxmemoryBytes;
  }

  get isContainerDefault(): boolean {
    return this.#settings.hasDefaultLimit;
  }

  tick(): void {
    const { hasDefaultLimit, maxmemoryBytes } = this.#settings;
    const { availability, isCatchingUp } = this.#replica;
    if (hasDefaultLimit) this.#surplus.tick();
    this.updatePressure();
    const isLoading = !availability.hasData || isCatchingUp === true;
    if (hasDefaultLimit) this.#inherited.update(maxmemoryBytes, -this.assess().availableBytes, isLoading);
    this.wasExhausted = hasDefaultLimit && this.reclaim().level === "exhausted";
  }

  /** Makes the engine release the memory of deleted data sooner, from when the store is nearly full until it is half empty. */
  updatePressure(): void {
    const { eviction } = this.#replica.store;
    const share = this.limitBytes === 0 ? 0 : this.assess().residentBytes / this.limitBytes;
    eviction.isTight = share > (eviction.isTight ? relaxedShare : nearlyFullShare);
    if (share > 1 + limits.cacheWritesShare) eviction.dropSpares();
  }

  /** See `Usage.hasDefragmented`. */
  assess(hasDefragmented: boolean = false): Assessment {
    return assess(this.measure(hasDefragmented), this.#settings);
  }

  reclaim(needed: "availableBytes" | "headroomBytes" = "availableBytes"): Assessment {
    const { store, availability } = this.#replica;
    const { eviction } = store;
    if (store.indexes.hasMarks && availability.hasData) eviction.tidy();
    let assessment = this.assess();
    const stepsMax = releaseStepsMin + Math.max(0, -assessment.headroomBytes) / bytesPerReleaseStep;
    for (let steps = 0; steps < stepsMax; steps++) {
      if (assessment[needed] >= 0 || !availability.hasData) return assessment;
      eviction.isTight = true;
      if (eviction.spareBytes > 0) eviction.dropSpares();
      else if (!eviction.collectGarbage() && !eviction.compact()) return this.assess();
      assessment = this.assess();
    }
    return this.assess(true);
  }

  measure(hasDefragmented: boolean = false): Usage {
    const { store } = this.#replica;
    const { history, etcdDatabase } = store;
    return {
      baselineBytes: this.#baselineBytes(),
      storeBytes: store.residentBytes,
      looseBytes: store.eviction.looseBytes,
      historyBytes: history.bytes - (etcdDatabase === 0 ? 0 : history.bytesOf(etcdDatabase)),
      etcd: etcdDatabase === 0 ? undefined : store.etcdMemory,
      sessionAndScriptBytes: store.sessionAndScriptBytes,
      leaseBytes: store.leaseBytes,
      // A split does not change an explicit maxmemory.
      surplusBytes: this.#settings.hasDefaultLimit ? this.#surplus.measure() : 0,
      inheritedBytes: this.#inherited.bytes,
      smallestMemoryBytes: store.settings.smallest.processBytes,
      hasDefragmented,
    };
  }

  /** Returns the memory of the keys that count toward maxmemory, how much of it the policies may evict, and how much is in databases that never evict. */
  measureKeys(): Readonly<Record<"keyBytes" | "evictableBytes" | "protectedBytes", number>> {
    const { store } = this.#replica;
    const sizes = { keyBytes: 0, evictableBytes: 0, protectedBytes: 0 };
    for (let db = 0; db < store.settings.databases; db++) {
      if (db !== 0 && db === store.etcdDatabase) continue;
      const bytes = store.bytesOf(db);
      sizes.keyBytes += bytes;
      sizes.evictableBytes += bytes * store.eviction.evictableShareOf(db);
      if (store.eviction.policyOf(db) === undefined) sizes.protectedBytes += bytes;
    }
    return sizes;
  }

  /** Describes each database that has data, has lost keys to eviction, is listed in `maxmemory-databases`, or `isWanted`. */
  databases(isWanted?: (db: number) => boolean): DatabaseMemory[] {
    const { store } = this.#replica;
    const { eviction, etcdDatabase } = store;
    const databases: DatabaseMemory[] = [];
    for (let db = 0; db < store.settings.databases; db++) {
      const own = this.#settings.maxmemoryDatabases.find((one) => one.db === db);
      const evictedKeys = eviction.evictedKeys[db]!;
      const isUnused = own === undefined && evictedKeys === 0 && eviction.keyspaceOf(db)!.records === 0;
      if (isUnused && !isWanted?.(db)) continue;
      const quotaBytes = db !== 0 && db === etcdDatabase ? this.#settings.etcdQuotaBytes : 0;
      const limitBytes = Math.min(own?.limitBytes || quotaBytes, quotaBytes || Number.POSITIVE_INFINITY);
      const usedBytes = store.bytesOf(db);
      const { isNearlyFull } = assessDatabase(usedBytes * (1 - eviction.evictableShareOf(db)), limitBytes);
      const policy = eviction.policyOf(db)?.name ?? noEviction;
      databases.push({ db, usedBytes, limitBytes, policy, evictedKeys, isNearlyFull });
    }
    return databases;
  }

  #baselineBytes(): number {
    return Math.min(this.#stats.emptyProcessBytes, limits.programBytesMax);
  }

  /** The baseline and all data, whether or not they count toward maxmemory. Pooled memory is released on demand. */
  get processBytes(): number {
    const { residentBytes, eviction } = this.#replica.store;
    return this.#baselineBytes() + residentBytes - eviction.spareBytes;
  }

  /** The bytes above a container's default maxmemory at which the level becomes `exhausted`. */
  get drainMarginBytes(): number {
    return drainMarginBytes(this.#settings.maxmemoryBytes, this.#inherited.bytes);
  }

  /** Whether leases have used up their share of maxmemory. */
  get hasTooManyLeases(): boolean {
    return (
      this.#settings.maxmemoryBytes > 0 &&
      this.#replica.store.leaseBytes >= unevictableBytesMax(this.#settings, this.#baselineBytes())
    );
  }

  get hasReachedEtcdQuota(): boolean {
    const { etcdQuotaBytes } = this.#settings;
    return etcdQuotaBytes > 0 && this.etcdSize.usedBytes >= etcdQuotaBytes;
  }

  /** Whether the database that is reserved for etcd clients has reached `etcd-quota`, or fills the container even after `reclaim`. */
  refusesEtcdPuts(): boolean {
    return this.hasReachedEtcdQuota || (this.isContainerDefault && this.reclaim().isContainerFull);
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

  /** Returns, for each database whose history exceeds its size or age limit, the revision to trim it to. */
  overdueChanges(): Compaction[] {
    const settings = this.#settings;
    const { uncountedHistoryBytes, historyBytesMax, historyRoomBytes } = this.assess();
    const isShortOfMemory = uncountedHistoryBytes > historyRoomBytes;
    return overdueChanges(this.#replica.store.history, {
      bytesMax: settings.hasDefaultLimit ? historyBytesMax : settings.historyBytesMax,
      countedBytesMax: isShortOfMemory ? Math.min(historyBytesMax, historyRoomBytes) : historyBytesMax,
      isShortOfMemory,
      msMax: settings.historyMsMax,
      revisionsMax: settings.historyRevisionsMax,
      recentAfter: this.recentRevisions.after,
    });
  }
}

/**
 * The steps of 5 to 30 µs for which one write may wait until deleted data is released, and the excess that allows one more.
 * A step visits only a few keys, so large writes would otherwise outrun defragmentation.
 */
const releaseStepsMin = 1_000;
const bytesPerReleaseStep = 128;
const relaxedShare = 0.5;

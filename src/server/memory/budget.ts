import { noEviction } from "../../engine/state/eviction/policy.ts";
import type { Replica } from "../../replica/contract.ts";
import type { Settings } from "../../settings/settings.ts";
import { type Compaction, overdueChanges } from "../../watches/history-limit.ts";
import type { Stats } from "../stats/stats.ts";

/**
 * Determines what counts towards maxmemory, and how much of it the change history may use. Client buffers
 * have a separate limit.
 */
export class MemoryBudget {
  /** The node was started with --cache, whose size limits only the data. */
  isCache = false;
  readonly #replica: Replica;
  readonly #settings: Settings;
  readonly #stats: Stats;

  constructor(replica: Replica, settings: Settings, stats: Stats) {
    this.#replica = replica;
    this.#settings = settings;
    this.#stats = stats;
  }

  /**
   * The memory of the process itself that counts towards the limit. A cache whose limit is smaller than that,
   * such as the 64mb common with Redis, would have to evict every key, so its limit applies only to the data.
   */
  get programBytes(): number {
    const { maxmemoryBytes, maxmemoryPolicy } = this.#settings;
    const { emptyProcessBytes } = this.#stats;
    const isSmall = maxmemoryBytes >= smallestCacheBytes && maxmemoryBytes <= emptyProcessBytes;
    return this.isCache || (isSmall && maxmemoryPolicy !== noEviction) ? 0 : emptyProcessBytes;
  }

  get countedBytes(): number {
    return this.programBytes + this.#replica.store.residentBytes;
  }

  /**
   * The free bytes below maxmemory. Spare empty pages are released before they would cause a write to be
   * refused.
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
    return Math.max(0, this.#replica.store.history.bytes - this.#historyBytesMax);
  }

  /** The revisions up to which the history has to be trimmed. */
  overdueChanges(): Compaction[] {
    const bounds = { bytesMax: this.#historyBytesMax, msMax: this.#settings.historyMsMax };
    return overdueChanges(this.#replica.store.history, bounds);
  }

  get #historyBytesMax(): number {
    const { historyBytesMax, maxmemoryBytes } = this.#settings;
    if (maxmemoryBytes === 0) return historyBytesMax;
    return Math.min(historyBytesMax, Math.max(0, maxmemoryBytes - this.programBytes) * historyShare);
  }
}

/**
 * Below this limit, Redis has no space for data either. Its users set `maxmemory 1` to refuse every write.
 */
const smallestCacheBytes = 1_048_576;
/** The fraction of the data's memory that the history may use. */
const historyShare = 0.1;

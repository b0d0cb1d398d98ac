import { noEviction } from "../../engine/state/eviction/policy.ts";
import type { Replica } from "../../replica/contract.ts";
import { type Forgetting, overdueChanges } from "../../watches/history-limit.ts";
import type { Settings } from "../settings.ts";
import type { Stats } from "../stats/stats.ts";

/** Says what counts towards maxmemory, and how much of that the history of keys may take. Clients have a limit of their own. */
export class MemoryBudget {
  /** The node was started with --cache, whose size is that of the data. */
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
   * Bytes of the program itself that count. A cache whose limit has no room for the program, such as the usual 64mb of Redis, would
   * have to evict every key. Its limit is therefore that of the data alone.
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

  /** Bytes that are left below maxmemory. Empty pages that are kept for reuse are given back before a write is refused for them. */
  roomBytes(): number {
    const roomBytes = this.#settings.maxmemoryBytes - this.countedBytes;
    if (roomBytes >= 0) return roomBytes;
    this.#replica.store.eviction.dropSpares();
    return this.#settings.maxmemoryBytes - this.countedBytes;
  }

  /** Bytes by which the history is over its bound. They are about to be forgotten, so no key has to be evicted for them. */
  get overdueBytes(): number {
    return Math.max(0, this.#replica.store.history.bytes - this.#historyBytesMax);
  }

  /** What the history has to forget. */
  overdueChanges(): Forgetting[] {
    const bounds = { bytesMax: this.#historyBytesMax, msMax: this.#settings.historyMsMax };
    return overdueChanges(this.#replica.store.history, bounds);
  }

  get #historyBytesMax(): number {
    const { historyBytesMax, maxmemoryBytes } = this.#settings;
    if (maxmemoryBytes === 0) return historyBytesMax;
    return Math.min(historyBytesMax, Math.max(0, maxmemoryBytes - this.programBytes) * historyShare);
  }
}

/** Below this Redis has no room for data either. Its users set `maxmemory 1` to have every write refused. */
const smallestCacheBytes = 1_048_576;
/** The part of the data's memory that the history may take. */
const historyShare = 0.1;

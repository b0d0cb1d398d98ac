import type { Settings } from "../../settings/settings.ts";
import { drainMarginShare, type MemoryBudget } from "./budget.ts";

interface Parts {
  readonly settings: Pick<Settings, "maxmemoryBytes">;
  readonly budget: Pick<MemoryBudget, "freeBytes" | "isExhausted">;
}

/**
 * Limits the data that transactions add to a full store while they finish jobs (`Transaction.mayDrain`). The limit is
 * relative to the lowest memory use since the store became full, because one large write or a lower maxmemory can
 * put a store any distance above maxmemory, and its workers must still be able to drain it.
 */
export class DrainAllowance {
  readonly #parts: Parts;
  /** The maxmemory to which `#lowestBytes` refers. */
  #limitBytes = 0;
  /** The least number of bytes by which the store was found above maxmemory. */
  #lowestBytes: number = Number.POSITIVE_INFINITY;
  /**
   * The estimated growth from the transactions that were admitted since then. Small ones have an allowance of their own,
   * so that workers that store large results do not stop those that only count their jobs.
   */
  #addedBytes = { small: 0, large: 0 };

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Whether a transaction that adds about `bytes` may be executed in a full store. If so, counts it. */
  admits(bytes: number): boolean {
    const { settings, budget } = this.#parts;
    if (budget.isExhausted) return false;
    const excessBytes = -budget.freeBytes();
    if (excessBytes <= this.#lowestBytes || settings.maxmemoryBytes !== this.#limitBytes) {
      this.#limitBytes = settings.maxmemoryBytes;
      this.#lowestBytes = excessBytes;
      this.#addedBytes = { small: 0, large: 0 };
    }
    const size = bytes <= smallBytesMax ? "small" : "large";
    // The estimate includes overwritten data, and the measurement includes other writes, such as dead letters.
    const grownBytes = Math.min(this.#addedBytes[size], excessBytes - this.#lowestBytes);
    if (grownBytes > Math.max(this.#limitBytes * allowanceShare, allowanceBytesMin)) return false;
    this.#addedBytes[size] += bytes;
    return true;
  }

  /** Must be called when such a transaction finds that the store is not full. */
  reset(): void {
    this.#lowestBytes = Number.POSITIVE_INFINITY;
  }
}

/** Each allowance as a fraction of maxmemory. The rest of a container's margin remains for deliveries and retries. */
const allowanceShare = drainMarginShare / 4;
/** Lets a small store allocate a few pages. */
const allowanceBytesMin = 512 * 1024;
const smallBytesMax = 512;

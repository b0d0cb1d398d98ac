import { Arguments } from "../../protocol/arguments.ts";
import type { BulkList } from "../../protocol/bulk-list.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import type { Replica } from "../../replica/contract.ts";
import type { Settings } from "../../settings/settings.ts";
import type { MemoryBudget } from "./budget.ts";
import { jobMarginBytes } from "./margins.ts";

/** The queued commands of a transaction, and the bytes that they add according to their requests. */
interface Transaction {
  readonly queued: BulkList;
  readonly growthBytes: number;
}

interface Parts {
  readonly replica: Pick<Replica, "store">;
  readonly settings: Pick<Settings, "maxmemoryBytes" | "hasDefaultLimit">;
  readonly budget: Pick<MemoryBudget, "reclaim">;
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
  /** The largest value and the largest request so far of the first keys that those transactions wrote. */
  readonly #written = new Map<string, { valueBytes: number; requestBytes: number }>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Whether a transaction may be executed in a full store. If so, counts it. */
  admits(transaction: Transaction): boolean {
    const { settings, budget } = this.#parts;
    if (settings.hasDefaultLimit && budget.reclaim().level === "exhausted") return false;
    const excessBytes = -budget.reclaim().availableBytes;
    if (excessBytes <= this.#lowestBytes || settings.maxmemoryBytes !== this.#limitBytes) {
      this.#limitBytes = settings.maxmemoryBytes;
      this.#lowestBytes = excessBytes;
      this.#addedBytes = { small: 0, large: 0 };
      this.#written.clear();
    }
    const size = transaction.growthBytes <= smallBytesMax ? "small" : "large";
    // The estimate can include overwritten data, and the measurement includes other writes, such as dead letters.
    const grownBytes = Math.min(this.#addedBytes[size], excessBytes - this.#lowestBytes);
    if (grownBytes > jobMarginBytes(this.#limitBytes)) return false;
    this.#addedBytes[size] += this.#growthOf(transaction);
    return true;
  }

  /** Estimates the growth from a transaction. A key that was written before counts with its measured growth since then. */
  #growthOf({ queued, growthBytes }: Transaction): number {
    if (growthBytes === Number.POSITIVE_INFINITY) return growthBytes;
    const args = new Arguments();
    let growth = growthBytes;
    let db = 0;
    queued.scan((bytes, from, to, index) => {
      // Databases and commands alternate.
      if (index % 2 === 0) db = Number(bytes.toString("latin1", from, to));
      else {
        readWholeCommand(bytes, from, args);
        growth += this.#correctionFor(db, args);
      }
      return true;
    });
    return growth;
  }

  /** Returns the difference between the growth that is counted for a command and the size of its request. */
  #correctionFor(db: number, args: Arguments): number {
    const command = commandOf(args);
    const { denyOom, firstKey, lastKey } = command;
    if (!denyOom || firstKey === 0 || firstKey !== lastKey || args.lengthOf(firstKey) > keyBytesMax) return 0;
    const name = `${db} ${args.text(firstKey)}`;
    const valueBytes = this.#parts.replica.store.bytesOfTargets(db, command, args);
    if (valueBytes === 0) return 0;
    const requestBytes = args.to - args.from;
    const most = this.#written.get(name);
    if (most === undefined) {
      if (this.#written.size < keysMax) this.#written.set(name, { valueBytes, requestBytes });
      return 0;
    }
    const before = most.valueBytes + most.requestBytes;
    most.valueBytes = Math.max(most.valueBytes, valueBytes);
    most.requestBytes = Math.max(most.requestBytes, requestBytes);
    return most.valueBytes + most.requestBytes - before - requestBytes;
  }

  /** Must be called when such a transaction finds that the store is not full. */
  reset(): void {
    this.#lowestBytes = Number.POSITIVE_INFINITY;
  }
}

const smallBytesMax = 512;
/** How many keys are tracked, and their maximum length. Each write to another key counts as growth. */
const keysMax = 1_024;
const keyBytesMax = 256;

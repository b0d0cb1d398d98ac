import { scanQueued } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { BulkList } from "../../protocol/bulk-list.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { Replica } from "../../replica/contract.ts";
import type { Budget } from "./budget.ts";
import { jobMarginBytes } from "./margins.ts";

/** The queued commands of a transaction, and the bytes that they add according to their requests. */
export interface DrainingTransaction {
  readonly queued: BulkList;
  readonly growthBytes: number;
}

/**
 * Limits the data that transactions add to a full store while they finish jobs (`Transaction.mayDrain`). The limit is
 * relative to the lowest memory use since the store became full, because one large write or a lower maxmemory can
 * put a store any distance above maxmemory, and its workers must still be able to drain it.
 */
export class DrainAllowance {
  readonly #replica: Pick<Replica, "store">;
  readonly #budget: Budget;
  /** The limit to which `#lowestBytes` refers. */
  #limitBytes = 0;
  /** The least number of bytes by which the store was found above that limit. */
  #lowestBytes: number = Number.POSITIVE_INFINITY;
  /**
   * The estimated growth from the transactions that were admitted since then. Small ones have an allowance of their own,
   * so that workers that store large results do not stop those that only count their jobs.
   */
  #addedBytes = { small: 0, large: 0 };
  /** The largest value and the largest request so far of the first keys that those transactions wrote. */
  readonly #written = new Map<string, { valueBytes: number; requestBytes: number }>();

  constructor(replica: Pick<Replica, "store">, budget: Budget) {
    this.#replica = replica;
    this.#budget = budget;
  }

  /** Whether a transaction may be executed in a full store. If so, counts it. */
  admits(transaction: DrainingTransaction): boolean {
    const budget = this.#budget;
    if (budget.isContainerDefault && budget.reclaim().level === "exhausted") return false;
    const excessBytes = -budget.reclaim().availableBytes;
    if (excessBytes <= this.#lowestBytes || budget.limitBytes !== this.#limitBytes) {
      this.#limitBytes = budget.limitBytes;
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
  #growthOf({ queued, growthBytes }: DrainingTransaction): number {
    if (growthBytes === Number.POSITIVE_INFINITY) return growthBytes;
    let growth = growthBytes;
    scanQueued(queued, (command, args, db) => {
      growth += this.#correctionFor(db, command, args);
    });
    return growth;
  }

  /** Returns the difference between the growth that is counted for a command and the size of its request. */
  #correctionFor(db: number, command: Command, args: Arguments): number {
    const { denyOom, firstKey, lastKey } = command;
    if (!denyOom || firstKey === 0 || firstKey !== lastKey || args.lengthOf(firstKey) > keyBytesMax) return 0;
    const name = `${db} ${args.text(firstKey)}`;
    const valueBytes = this.#replica.store.bytesOfTargets(db, command, args);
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

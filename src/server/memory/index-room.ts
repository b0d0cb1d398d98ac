import type { Room } from "../../engine/indexes/indexes.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Replica } from "../../replica/contract.ts";
import type { MemoryLimit } from "./limit.ts";
import type { MemoryLimits } from "./limits.ts";
import { indexMarginShare } from "./margins.ts";

interface Parts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly memory: Pick<MemoryLimits, "total" | "of">;
  readonly settings: { readonly memoryBytes: number };
}

/** Tells search indexes how much they may grow. It frees nothing itself, so it can be asked during a command. */
export class IndexRoom implements Room {
  readonly #parts: Parts;
  /** Whether the last attempt to release the memory of deleted data has found too little. */
  #isStuck = false;
  #isScheduled = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  freeBytes(): number {
    const { memory } = this.#parts;
    return Math.min(freeBytesIn(memory.total), freeBytesIn(memory.of(0)));
  }

  /** A document may take the free memory, because it has to fit again after a restart, and a little of the rest. */
  documentBytesMax(): number {
    const { memoryBytes } = this.#parts.settings;
    const bytes = Math.max(0, this.freeBytes()) + memoryBytes * documentExcessShare;
    return Math.min(bytes, memoryBytes * documentShareMax);
  }

  awaitsRelease(isAwaited: boolean): boolean {
    const { memory, clock, replica } = this.#parts;
    const { total } = memory;
    if (total.evictor.evictsForBuild(isAwaited) || memory.of(0)?.evictor.evictsForBuild(isAwaited))
      return true;
    const { budget } = total;
    if (
      freeBytesIn(total) >= 0 ||
      budget.assess().countedBytes > budget.limitBytes * (1 + indexMarginShare)
    ) {
      this.#isStuck = false;
      return false;
    }
    if (!this.#isScheduled) clock.nextTurn(() => this.#reclaim());
    this.#isScheduled = true;
    return !this.#isStuck || replica.persistence?.isSaving === true;
  }

  #reclaim(): void {
    const { budget } = this.#parts.memory.total;
    this.#isScheduled = false;
    this.#isStuck = budget.reclaim("headroomBytes").availableBytes < -budget.limitBytes * indexMarginShare;
  }
}

function freeBytesIn(limit: MemoryLimit | undefined): number {
  if (limit === undefined || limit.budget.limitBytes === 0) return Number.POSITIVE_INFINITY;
  return limit.budget.assess().availableBytes + limit.budget.limitBytes * indexMarginShare;
}

/** The fractions of a member's memory by which one document may exceed `freeBytes`, and that it may take at most. */
const documentExcessShare = 1 / 16;
const documentShareMax = 1 / 8;

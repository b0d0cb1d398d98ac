import type { Room } from "../../engine/state/indexes/indexes.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Replica } from "../../replica/contract.ts";
import type { Settings } from "../../settings/settings.ts";
import type { MemoryBudget } from "./budget.ts";
import type { Evictor } from "./evictor.ts";
import { indexMarginShare } from "./margins.ts";

interface Parts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly settings: Pick<Settings, "maxmemoryBytes">;
  readonly budget: Pick<MemoryBudget, "assess" | "reclaim">;
  readonly evictor: Pick<Evictor, "evictsForBuild">;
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
    const { settings, budget } = this.#parts;
    if (settings.maxmemoryBytes === 0) return Number.POSITIVE_INFINITY;
    return budget.assess().availableBytes + this.#marginBytes;
  }

  awaitsRelease(isForQuery: boolean): boolean {
    const { settings, budget, evictor, clock, replica } = this.#parts;
    if (evictor.evictsForBuild(isForQuery)) return true;
    if (this.freeBytes() >= 0 || budget.assess().countedBytes > settings.maxmemoryBytes + this.#marginBytes) {
      this.#isStuck = false;
      return false;
    }
    if (!this.#isScheduled) clock.nextTurn(() => this.#reclaim());
    this.#isScheduled = true;
    return !this.#isStuck || replica.persistence?.isSaving === true;
  }

  get #marginBytes(): number {
    return this.#parts.settings.maxmemoryBytes * indexMarginShare;
  }

  #reclaim(): void {
    this.#isScheduled = false;
    this.#isStuck = this.#parts.budget.reclaim("headroomBytes").availableBytes < -this.#marginBytes;
  }
}

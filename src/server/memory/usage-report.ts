import { usageStepShare } from "../../base/limits/budgets.ts";
import { limits } from "../../base/limits.ts";
import { allocations } from "../../base/memory/allocations.ts";
import { type MemoryUsage, usageRow } from "../../engine/state/stored-settings.ts";
import { call } from "../../replica/caller.ts";
import type { Replica } from "../../replica/contract.ts";

/**
 * Stores the memory in use in the log, so that all members derive the same budgets from it. Their measurements
 * differ, and the highest must win. A member therefore raises the stored value whenever it uses more, but lowers it only
 * when its own usage has fallen.
 */
export class UsageReport {
  readonly #replica: Replica;
  readonly #measure: () => number;
  /** This member's highest usage since it last lowered the stored value. */
  #peak: MemoryUsage | undefined;
  #inFlight: MemoryUsage | undefined;
  /** The value of `allocations.bytes` at which the last measurement is outdated. */
  #outdatedAtBytes = 0;
  /** The value of `Eviction.freedBytes` at the last measurement. */
  #freedBytes = 0;

  constructor(replica: Replica, measure: () => number) {
    this.#replica = replica;
    this.#measure = measure;
  }

  /** Makes the next `submit` measure again, since memory may have been freed. */
  invalidate(): void {
    this.#outdatedAtBytes = 0;
  }

  /** Submits the usage if it has changed noticeably for the smallest member, whose limit is `containerBytes`. */
  submit(containerBytes: number): void {
    const { freedBytes } = this.#replica.store.eviction;
    if (allocations.bytes + Math.abs(freedBytes - this.#freedBytes) < this.#outdatedAtBytes) return;
    const stepBytes = containerBytes * usageStepShare;
    this.#outdatedAtBytes = allocations.bytes + stepBytes;
    this.#freedBytes = freedBytes;
    const { store, availability } = this.#replica;
    if (!availability.hasData) return;
    const { settings } = store;
    // The budgets of a full store shrink no further.
    const levelOf = (usage: MemoryUsage | undefined): number =>
      Math.min(settings.usedBytesSince(usage), containerBytes * limits.containerDataShare);
    const usage = settings.usageOf(this.#measure());
    const level = levelOf(usage);
    const stored = levelOf(this.#inFlight ?? settings.usage);
    if (level > levelOf(this.#peak)) this.#peak = usage;
    if (level > stored + stepBytes) void this.#write(usage, "ALWAYS", 0);
    else if (this.#inFlight === undefined && level < Math.min(stored, levelOf(this.#peak)) - stepBytes)
      // IFNEWER keeps a lower value from replacing a report that this member has not applied yet.
      void this.#write(usage, "IFNEWER", (settings.get(usageRow)?.changedAtMs ?? -1) + 1);
  }

  async #write(usage: MemoryUsage, condition: string, time: number): Promise<void> {
    this.#inFlight = usage;
    this.#peak = usage;
    const reply = await call(this.#replica, [
      "KVORUM",
      "SETTINGS",
      condition,
      time,
      usageRow,
      usage.join(" "),
    ]);
    if (reply !== "OK") this.#peak = undefined;
    if (this.#inFlight === usage) this.#inFlight = undefined;
  }
}

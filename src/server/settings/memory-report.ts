import {
  fixedLimitsWithin,
  heapLimitOf,
  limitsWithin,
  type MemberMemory,
  type ReplicatedLimits,
} from "../../engine/replicated-limits.ts";
import { encodeMemberMemory, memoryRowPrefix } from "../../engine/state/stored-settings.ts";
import type { Reply } from "../../protocol/reply.ts";
import { call } from "../../replica/caller.ts";
import type { Replica } from "../../replica/contract.ts";
import { UsageReport } from "../memory/usage-report.ts";
import type { WatchMemory } from "../memory/watch-memory.ts";

/** The precision with which the reported heap follows the memory of watches. */
const watchStepBytes = 16_777_216; // 16 MiB

/** Stores this member's memory limits and usage in the log, so that all members apply the budgets of the smallest. */
export class MemoryReport {
  /** The limits that follow from this member's own memory. They are updated in place. */
  readonly ownLimits: ReplicatedLimits;
  /** The memory in use from which `ownLimits` follow. */
  #usedBytes = Number.POSITIVE_INFINITY;
  readonly usage: UsageReport;
  readonly #replica: Replica;
  readonly #nodeId: string;
  /** Undefined if this member has no limit. */
  #own: MemberMemory | undefined;
  readonly #watches: Pick<WatchMemory, "bytes">;
  /** The memory of watches for which all budgets leave room. */
  #spareWatchBytes = 0;
  /** The members whose rows are being written. */
  readonly #inFlight = new Set<string>();

  constructor(
    replica: Replica,
    nodeId: string,
    own: MemberMemory,
    usedBytes: () => number,
    watches: Pick<WatchMemory, "bytes">,
  ) {
    this.#watches = watches;
    this.usage = new UsageReport(replica, usedBytes);
    this.#replica = replica;
    this.#nodeId = nodeId;
    this.ownLimits = limitsWithin(own, this.#usedBytes);
    this.resize(own);
  }

  resize(own: MemberMemory): void {
    Object.assign(this.ownLimits, limitsWithin(own, this.#usedBytes));
    this.#spareWatchBytes = fixedLimitsWithin(own).watchesBytesMax;
    this.#own = Number.isFinite(Math.min(own.processBytes, own.heapBytes)) ? own : undefined;
  }

  /**
   * Submits this member's row unless it is stored. Admission control calls this before a command, so that the
   * row precedes even the first script after startup in the log.
   */
  submit(): void {
    const { store, unavailability } = this.#replica;
    const stored = store.settings.memberMemory.get(this.#nodeId);
    const own = this.#own && this.#withoutWatches(this.#own);
    // A larger member reports too, because the smallest may be down, and replay these entries later.
    const containerBytes = Math.min(
      store.settings.smallest.processBytes,
      own?.processBytes ?? Number.POSITIVE_INFINITY,
    );
    if (containerBytes < Number.POSITIVE_INFINITY) this.usage.submit(containerBytes);
    if (stored?.processBytes === own?.processBytes && stored?.heapBytes === own?.heapBytes) return;
    if (unavailability?.everything === undefined && this.#isMember(this.#nodeId))
      void this.#write(this.#nodeId, own);
  }

  /** Retries `submit`. The leader also clears the rows of members that have left. */
  tick(): void {
    const { store, leads } = this.#replica;
    this.usage.invalidate();
    if (store.settings.isSupported) this.submit();
    if (this.#own !== undefined && this.#usedBytes !== store.settings.usedBytes) {
      this.#usedBytes = store.settings.usedBytes;
      this.resize(this.#own);
    }
    if (!leads) return;
    for (const id of store.settings.memberMemory.keys())
      if (!this.#isMember(id)) void this.#write(id, undefined);
  }

  /** Subtracts the memory of watches from the heap once it exceeds their reserve, so that the budgets of scripts shrink while they exist. */
  #withoutWatches(memory: MemberMemory): MemberMemory {
    const { bytes } = this.#watches;
    if (bytes <= this.#spareWatchBytes) return memory;
    return { ...memory, heapBytes: heapLimitOf(memory) - Math.ceil(bytes / watchStepBytes) * watchStepBytes };
  }

  #isMember(id: string): boolean {
    return (
      this.#replica.status?.configuration.members.some((member) => member.id === id) ?? id === this.#nodeId
    );
  }

  async #write(id: string, memory: MemberMemory | undefined): Promise<void> {
    if (this.#inFlight.has(id)) return;
    this.#inFlight.add(id);
    await storeMemberMemory(this.#replica, id, memory);
    this.#inFlight.delete(id);
  }
}

/** Writes the row of a member, or clears it if `memory` is undefined. */
export function storeMemberMemory(
  replica: Replica,
  id: string,
  memory: MemberMemory | undefined,
): Promise<Reply> {
  return call(replica, [
    "KVORUM",
    "SETTINGS",
    "ALWAYS",
    0,
    memoryRowPrefix + id,
    memory ? encodeMemberMemory(memory) : "",
  ]);
}

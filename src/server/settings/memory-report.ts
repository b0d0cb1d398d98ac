import {
  fixedLimitsWithin,
  heapLimitOf,
  limitsWithin,
  type MemberMemory,
  type ReplicatedLimits,
} from "../../engine/replicated-limits.ts";
import { encodeMemberMemory, memoryRowPrefix } from "../../engine/state/stored-settings.ts";
import type { Reply } from "../../protocol/reply.ts";
import { type CallArgument, call } from "../../replica/caller.ts";
import type { Replica } from "../../replica/contract.ts";
import { UsageReport } from "../memory/usage-report.ts";
import type { WatchMemory } from "../memory/watch-memory.ts";
import { isMember, SettingReconciler } from "./setting-reconciler.ts";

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
  /** Its keys are member IDs. */
  readonly #reconciler: SettingReconciler<string>;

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
    this.#reconciler = new SettingReconciler(replica, {
      command: (id) => (id === nodeId ? this.#ownRowCommand() : rowCommand(id, undefined)),
    });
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
    const { store } = this.#replica;
    // A larger member reports too, because the smallest may be down, and replay these entries later.
    const containerBytes = Math.min(
      store.settings.smallest.processBytes,
      this.#own?.processBytes ?? Number.POSITIVE_INFINITY,
    );
    if (containerBytes < Number.POSITIVE_INFINITY) this.usage.submit(containerBytes);
    this.#reconciler.reconcile(this.#nodeId);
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
      if (!isMember(this.#replica, this.#nodeId, id)) this.#reconciler.reconcile(id);
  }

  /** Subtracts the memory of watches from the heap once it exceeds their reserve, so that the budgets of scripts shrink while they exist. */
  #withoutWatches(memory: MemberMemory): MemberMemory {
    const { bytes } = this.#watches;
    if (bytes <= this.#spareWatchBytes) return memory;
    return { ...memory, heapBytes: heapLimitOf(memory) - Math.ceil(bytes / watchStepBytes) * watchStepBytes };
  }

  #ownRowCommand(): CallArgument[] | undefined {
    const { store, availability } = this.#replica;
    const stored = store.settings.memberMemory.get(this.#nodeId);
    const own = this.#own && this.#withoutWatches(this.#own);
    if (stored?.processBytes === own?.processBytes && stored?.heapBytes === own?.heapBytes) return undefined;
    return availability.hasData && isMember(this.#replica, this.#nodeId)
      ? rowCommand(this.#nodeId, own)
      : undefined;
  }
}

/** Writes the row of a member, or clears it if `memory` is undefined. */
export function storeMemberMemory(
  replica: Replica,
  id: string,
  memory: MemberMemory | undefined,
): Promise<Reply> {
  return call(replica, rowCommand(id, memory));
}

function rowCommand(id: string, memory: MemberMemory | undefined): CallArgument[] {
  return ["KVORUM", "SETTINGS", "ALWAYS", 0, memoryRowPrefix + id, memory ? encodeMemberMemory(memory) : ""];
}

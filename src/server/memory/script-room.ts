import { limits } from "../../base/limits.ts";
import { isMeasuredInDatabases } from "../../engine/executor/database-limits.ts";
import type { Growth } from "../../engine/executor/growth.ts";
import type { DatabaseRoom } from "../../engine/state/scripts/database-growth.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { Replica, Request, ScriptMemory } from "../../replica/contract.ts";
import type { MemoryBudget } from "./budget.ts";
import type { MemoryLimits } from "./limits.ts";
import { cacheScriptMarginBytes } from "./margins.ts";

interface Parts {
  readonly replica: Replica;
  readonly budget: MemoryBudget;
  readonly memory: MemoryLimits;
}

/** Tells the proposer of a script or copy how much it may add. The engine enforces that when the log entry is applied. */
export class ScriptRoom implements ScriptMemory {
  readonly #parts: Parts;
  #growth: Growth | undefined;
  #cacheRoom: { readonly revision: number; readonly bytes: number } | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get isLimited(): boolean {
    return this.#parts.budget.limitBytes > 0;
  }

  get limitsDeliveries(): boolean {
    return this.#parts.budget.isContainerDefault;
  }

  allowance(): readonly [softBytes: number, hardBytes: number] {
    const { budget, memory } = this.#parts;
    const { limitBytes, isContainerDefault } = budget;
    if (limitBytes === 0) return [unlimited, unlimited];
    const freeBytes = memory.total.reservations.availableBytes();
    // A cache is always full, and evicts keys after the scripts have run.
    if (this.#evicts()) return [unlimited, Math.max(freeBytes, 0) + cacheScriptMarginBytes(limitBytes)];
    const softBytes = Math.max(freeBytes, 0) + limitBytes * limits.pendingWritesShare;
    return [softBytes, isContainerDefault ? freeBytes + budget.drainMarginBytes : unlimited];
  }

  cacheRoomBytes(): number | undefined {
    const { budget, replica } = this.#parts;
    if (!this.isLimited || !this.#evicts()) return undefined;
    const { revision } = replica.store;
    if (this.#cacheRoom?.revision === revision) return this.#cacheRoom.bytes;
    const { availableBytes, countedBytes, programBytes } = budget.assess();
    const { evictableBytes, keyBytes } = budget.measureKeys();
    const share = keyBytes === 0 ? 1 : evictableBytes / keyBytes;
    // Evicting more would empty the cache, and finally evict the new value itself.
    const bytes = Math.max(availableBytes, 0) + (share * (countedBytes - programBytes)) / 2;
    this.#cacheRoom = { revision, bytes };
    return bytes;
  }

  databaseRooms({ command, args, db }: Pick<Request, "command" | "args" | "db">): DatabaseRoom[] | undefined {
    const { memory, replica } = this.#parts;
    if (memory.databases.length === 0) return undefined;
    if (!isMeasuredInDatabases(command)) {
      const room = memory.of(db)?.measureRoom();
      const isAtRisk =
        room !== undefined && room.usedBytes + this.#estimate(command, args, db) > room.hardBytes;
      return isAtRisk ? [{ ...room, needsRollback: true }] : undefined;
    }
    const { store } = replica;
    const rooms = memory.databases.map((limit) => limit.measureRoom());
    // SWAPDB can give the keys of any database to one with a limit.
    for (let other = 0; other < store.settings.databases; other++) {
      const isUsed = store.eviction.keyspaceOf(other)!.records > 0 || store.growthOf(other) !== 0;
      if (isUsed && memory.of(other) === undefined)
        rooms.push({ db: other, usedBytes: store.bytesOf(other), ...noLimit });
    }
    return rooms;
  }

  /** Returns an upper bound for what a command stores, apart from the effects of pending writes, which have their reservations. */
  #estimate(command: Command, args: Arguments, db: number): number {
    this.#growth ??= this.#parts.replica.store.createGrowth();
    this.#growth.reset();
    return this.#growth.add(command, args, db);
  }

  /** Called at the end of an event loop iteration, since the memory in use may have changed. */
  forget(): void {
    this.#cacheRoom = undefined;
  }

  #evicts(): boolean {
    const { evictor } = this.#parts.memory.total;
    return evictor.isOn || evictor.awaitsLeader;
  }
}

const unlimited: number = Number.POSITIVE_INFINITY;
const noLimit = { softBytes: unlimited, hardBytes: unlimited, evictableBytes: 0 };

import { commandsById } from "../../engine/commands/index.ts";
import { requestGrowth } from "../../engine/executor/write-memory.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { HeldClient, HOLD } from "../../replica/hold.ts";
import { isFull } from "./assess.ts";
import type { Budget } from "./budget.ts";
import { DrainAllowance, type DrainingTransaction } from "./drain-allowance.ts";
import { Evictor, type EvictorParts } from "./evictor.ts";
import { Reservations, type ReservationsParts } from "./reservations.ts";

export type LimitParts = EvictorParts & ReservationsParts;

/**
 * Enforces one limit, which is maxmemory or that of a database. Computing memory use takes longer than a small write,
 * so each computation grants a credit: a number of bytes that are certain to fit. It is recomputed when the credit
 * is used up or the event loop iteration ends.
 */
export class MemoryLimit {
  readonly budget: Budget;
  readonly evictor: Evictor;
  readonly reservations: Reservations;
  /** Whether `admitsDrain` has let the current request exceed the limit. */
  isDraining = false;
  readonly #parts: LimitParts;
  readonly #drainAllowance: DrainAllowance;
  #creditBytes = 0;

  constructor(parts: LimitParts, budget: Budget) {
    this.#parts = parts;
    this.budget = budget;
    this.evictor = new Evictor(parts, budget);
    this.reservations = new Reservations(parts, budget, this.evictor);
    this.#drainAllowance = new DrainAllowance(parts.replica, budget);
  }

  /** Whether a command that may allocate memory is neither held nor refused. */
  admitsAtOnce(command: Command, args: Arguments): boolean {
    if (this.#awaitsEviction(command) || this.reservations.areExhausted()) return false;
    return !this.isExceeded(command, args);
  }

  /** Holds a command that may allocate memory while eviction is lagging, or while the pending writes may fill the limit. */
  hold(origin: HeldClient, command: Command, mayDrain: boolean): typeof HOLD | string {
    const { evictor, reservations } = this;
    if (this.#awaitsEviction(command)) return evictor.hold(origin);
    if (reservations.areExhausted(mayDrain)) return reservations.hold(origin);
    return !mayDrain && reservations.needsSnapshotMemory() ? reservations.heldForSnapshot.hold(origin) : "";
  }

  /** Whether a command that may allocate memory must be rejected. With an eviction policy, this first evicts keys for it. */
  isExceeded(command: Command, args: Arguments): boolean {
    const { budget, evictor, reservations } = this;
    if (budget.limitBytes === 0) return false;
    const isBounded = growsWithRequest(command);
    if (evictor.isOn) return !evictor.admits(args.to - args.from, isBounded);
    if (evictor.awaitsLeader) return false;
    const { indexes } = this.#parts.replica.store;
    if (command.script !== undefined && !indexes.hasMarks && reservations.availableBytes() >= 0) {
      this.#creditBytes = 0;
      return false;
    }
    const bytes = isBounded
      ? requestGrowth(args) + reservations.growth.ofIndexes(command, args)
      : Number.POSITIVE_INFINITY;
    if (bytes <= this.#creditBytes) {
      this.#creditBytes -= bytes;
      return false;
    }
    const { level, availableBytes } = budget.reclaim();
    this.#creditBytes = Math.max(0, availableBytes - bytes);
    return isFull(level);
  }

  /** Whether writes are being refused. Must not be called during a command. */
  isReached(): boolean {
    const { evictor, budget } = this;
    if (budget.limitBytes === 0) return false;
    return evictor.isOn ? evictor.isFull : !evictor.awaitsLeader && isFull(budget.reclaim().level);
  }

  /** Whether a transaction that finishes a job fits into the limit or the `DrainAllowance`. */
  admitsDrain(transaction: DrainingTransaction, exec: Command, args: Arguments): boolean {
    if (!this.isExceeded(exec, args)) {
      this.#drainAllowance.reset();
      return true;
    }
    this.isDraining = this.#drainAllowance.admits(transaction);
    return this.isDraining;
  }

  /** See `Evictor.endRequest`. */
  endRequest(isDelayed: boolean): void {
    this.isDraining = false;
    this.evictor.endRequest(isDelayed);
  }

  /** Drops the cached measurements, because the memory in use or the limit may have changed. */
  forget(): void {
    this.#creditBytes = 0;
    this.reservations.forget();
  }

  #awaitsEviction({ id }: Command): boolean {
    const { evictor } = this;
    if (this.budget.limitBytes === 0) return evictor.isBehind;
    const allocates = commandsById[id]?.allocates;
    return allocates === "request" || allocates === "elements"
      ? evictor.isBehind
      : evictor.isBehindAfterGrowth();
  }
}

/**
 * Whether the request's length bounds the memory that the command allocates. This is false for COPY, which
 * duplicates a stored value, and for EXEC, which executes other commands.
 */
function growsWithRequest({ id }: Command): boolean {
  return commandsById[id]?.allocates === "request";
}

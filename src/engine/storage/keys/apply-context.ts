import type { MemoryCounters } from "../memory/counters.ts";
import { clusterTimeOf } from "./deadline.ts";

/**
 * The time and revision at which a command runs. All parts of a state share one mutable object, because V8 would allocate a heap
 * number for each such value that is passed as an argument.
 */
export interface ApplyContext {
  /** Cluster time of the last applied log entry, in ms since 1970. Deadlines up to it have expired. */
  now: number;
  /**
   * A read's estimate of the current cluster time, at least `now`. The log has not yet decided whether a key
   * with a deadline between `now` and `estimate` has expired.
   */
  estimate: number;
  /** The latest time by which leases have expired. It is finite only in `Executor.readAhead`. */
  leaseTimeMax: number;
  /** Set when a read finds a deadline between `now` and `estimate`. */
  metOverdue: boolean;
  /**
   * Whether everything that has expired is missing even before its removal. It is false only in log entries before engine
   * version 11, which still see the keys of an expired lease and a hash whose fields have all expired.
   */
  hidesAllExpired: boolean;
  /** Wall time minus cluster time, in ms. It converts absolute deadlines (EXPIREAT) to cluster time. */
  wallAheadMs: number;
  /**
   * A lower bound of all deadlines, in cluster time; nothing expires before it. Every log entry and read
   * checks it. `endsAt` lowers it, and the exact earliest deadline is computed only when time reaches this
   * bound.
   */
  quietUntil: number;
  /** The revision assigned to the current write if it changes anything. */
  revision: number;
  /** Whether memory is nearly used up, so that defragmentation starts sooner and shortened values move to smaller slots. It is local to a member. */
  isTight: boolean;
  /** Whether a transaction is running. Records that it replaces or removes stay in memory, so that it can be undone. */
  isUndoable: boolean;
  /** Whether the transaction is a trial on this member only, whose rollback must restore every byte. */
  isDryRun: boolean;
  readonly counters?: MemoryCounters;
}

/**
 * Lowers `quietUntil` for a key, field, lease, session or partly received argument that expires at the
 * cluster time `timeMs`.
 */
export function endsAt(context: ApplyContext, timeMs: number): void {
  if (timeMs < context.quietUntil) context.quietUntil = timeMs;
}

/** Whether a key or field with this deadline (0: none) has expired. Sets `metOverdue` if only the estimate has reached it. */
export function hasExpired(context: ApplyContext, deadline: number): boolean {
  if (deadline === 0) return false;
  const endMs = clusterTimeOf(deadline, context.wallAheadMs);
  if (endMs > context.estimate) return false;
  if (endMs <= context.now) return true;
  context.metOverdue = true;
  return false;
}

/** Returns a predicate for whether a deadline had passed at the time of this call. */
export function expiredAsOf({ estimate, wallAheadMs }: ApplyContext): (deadline: number) => boolean {
  return (deadline) => deadline !== 0 && clusterTimeOf(deadline, wallAheadMs) <= estimate;
}

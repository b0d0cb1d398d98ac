import { clusterTimeOf } from "./deadline.ts";

/**
 * The time and revision at which a command runs. All parts of a state share one mutable object, because V8 would allocate a heap
 * number for each such value that is passed as an argument.
 */
export interface ApplyContext {
  /** Cluster time of the last entry, in ms since 1970. Keys with a deadline at or before it have expired. */
  now: number;
  /** Cluster time as a read estimates it, at or after `now`. For a deadline between the two, expiry is not decided yet. */
  estimate: number;
  /** Set when a read finds a deadline between `now` and `estimate`. */
  metOverdue: boolean;
  /** Wall time minus cluster time, in ms. See deadline.ts. */
  wallAheadMs: number;
  /**
   * A lower bound of all deadlines, in cluster time. Every entry and every read checks it. Each new deadline lowers it (`endsAt`),
   * and the exact earliest deadline is computed only when this time is reached.
   */
  quietUntil: number;
  /** The revision that a write takes if it changes anything. */
  revision: number;
  /** Whether memory is nearly used up, so that defragmentation starts sooner. */
  isTight: boolean;
  /** Whether a transaction is running. Records that it replaces or removes stay in memory, so that it can be undone. */
  isUndoable: boolean;
}

/** Records that a key, field, lease, session or long argument expires at the cluster time `timeMs`. */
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

/** Returns a test of whether a deadline has passed at the current time. Its results do not change as time advances. */
export function expiredAsOf({ estimate, wallAheadMs }: ApplyContext): (deadline: number) => boolean {
  return (deadline) => deadline !== 0 && clusterTimeOf(deadline, wallAheadMs) <= estimate;
}

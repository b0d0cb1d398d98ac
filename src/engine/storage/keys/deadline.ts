import { broughtBy } from "../../version.ts";

/**
 * A deadline is one number that says when a key ends, and by which time. Its record holds that number; a command that
 * keeps or copies the deadline (KEEPTTL, APPEND, RENAME, COPY …) keeps the kind with it:
 *
 *     above zero   cluster time: the key was given a span to live (EX, PX, EXPIRE …)
 *     below zero   wall time, negated: it was given a point of the calendar (EXAT, PXAT, EXPIREAT …)
 *     zero         the key never ends
 *
 * `wallAheadMs` is wall time minus cluster time, a part of the engine's state. An entry of the log changes it when a clock
 * was corrected: then keys with a point of the calendar end earlier or later, and keys with a span do not.
 *
 * In engine version 1 the difference is 0 and all deadlines are of the first kind.
 */

/** The deadline of a key that ends at a point of the calendar. `version` is the engine's. */
export function calendarDeadline(wallMs: number, version: number): number {
  return version < broughtBy.calendarDeadlines ? wallMs : -wallMs;
}

/** Cluster time at which a key with this deadline ends. The deadline is not 0. */
export function clusterTimeOf(deadline: number, wallAheadMs: number): number {
  return deadline > 0 ? deadline : -deadline - wallAheadMs;
}

/** Wall time at which a key with this deadline ends. The deadline is not 0. */
export function wallTimeOf(deadline: number, wallAheadMs: number): number {
  return deadline > 0 ? deadline + wallAheadMs : -deadline;
}

/** Whether one deadline is later than another one. Neither is 0. */
export function isLater(deadline: number, other: number, wallAheadMs: number): boolean {
  if (deadline > 0 === other > 0) return Math.abs(deadline) > Math.abs(other);
  return wallTimeOf(deadline, wallAheadMs) > wallTimeOf(other, wallAheadMs);
}

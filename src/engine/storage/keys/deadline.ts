import { rulesAt } from "../../version.ts";

/**
 * A deadline is an expiry time in ms, whose sign selects the clock: cluster time or wall time. Commands that
 * keep or copy a deadline (KEEPTTL, APPEND, RENAME, COPY …) preserve the sign:
 *
 *     positive   relative, in cluster time: the key was given a TTL (EX, PX, EXPIRE …)
 *     negative   absolute, in negated wall time: it was given a timestamp (EXAT, PXAT, EXPIREAT …)
 *     zero       the key never expires
 *
 * `wallAheadMs` is wall time minus cluster time, and is replicated. A log entry changes it after a clock
 * correction, which moves absolute deadlines but not relative ones.
 *
 * In engine version 1, `wallAheadMs` is 0 and all deadlines are positive.
 */

/**
 * Encodes the wall time `wallMs` as a deadline. `version` is the engine version, which selects the rules for
 * applying log entries; version 1 has no negative deadlines.
 */
export function absoluteDeadline(wallMs: number, version: number): number {
  return rulesAt(version).calendarDeadlines ? -wallMs : wallMs;
}

/** The cluster time at which a nonzero deadline passes. */
export function clusterTimeOf(deadline: number, wallAheadMs: number): number {
  return deadline > 0 ? deadline : -deadline - wallAheadMs;
}

/** The wall time at which a nonzero deadline passes. */
export function wallTimeOf(deadline: number, wallAheadMs: number): number {
  return deadline > 0 ? deadline + wallAheadMs : -deadline;
}

/** Whether `deadline` is later than `other`. Both must be nonzero. */
export function isLater(deadline: number, other: number, wallAheadMs: number): boolean {
  if (deadline > 0 === other > 0) return Math.abs(deadline) > Math.abs(other);
  return wallTimeOf(deadline, wallAheadMs) > wallTimeOf(other, wallAheadMs);
}

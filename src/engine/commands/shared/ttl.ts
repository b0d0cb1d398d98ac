import { limits } from "../../../base/limits.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { absoluteDeadline, clusterTimeOf } from "../../storage/keys/deadline.ts";
import { isLargeDocument, stepsPerLargeDocument } from "../../storage/keys/edits.ts";
import { deadlineOf, valueLength } from "../../storage/memory/record.ts";

/**
 * Converts a time in units of `unitMs` to an expiry time. It is a Unix time if `isAbsolute` is true, and otherwise
 * relative to now. Replies with an error and returns 0 if it is too large.
 */
export function toDeadline(x: Execution, time: number | bigint, unitMs: number, isAbsolute: boolean): number {
  const startMs = isAbsolute ? 0 : x.now;
  // A time at or before 0 becomes 1, which is also in the past, because 0 means no deadline.
  const endMs = Math.max(1, Number(time) * unitMs + startMs);
  if (endMs <= limits.deadlineMsMax) return isAbsolute ? absoluteDeadline(endMs, x.state.version) : endMs;
  // Redis accepts any time that fits into 64 bits, and applications use such times to mean "never".
  if (x.state.rules.clampedDeadlines && 2n ** 63n - BigInt(time) * BigInt(unitMs) > startMs)
    return absoluteDeadline(limits.deadlineMsMax, x.state.version);
  return refuseTime(x);
}

export function refuseTime(x: Execution): 0 {
  x.out.error(`ERR invalid expire time in '${x.command.fullName}' command`);
  return 0;
}

/** Whether the expiry time `deadline` has passed. It must not be 0, which means no TTL. */
export function hasPassed(x: Execution, deadline: number): boolean {
  return clusterTimeOf(deadline, x.state.wallAheadMs) <= x.now;
}

/** Sets the expiry time of a record. Deletes the record if that time has already passed. */
export function setDeadline(x: Execution, handle: number, deadline: number): void {
  if (hasPassed(x, deadline)) x.keyspace.remove(handle);
  else moveDeadline(x, handle, deadline);
  x.changed = true;
}

/**
 * Changes the expiry time of a record and counts the work. Adding or removing a TTL changes the record's
 * layout, so the record may be reallocated and its value copied.
 */
function moveDeadline(x: Execution, handle: number, deadline: number): void {
  const { keyspace, state } = x;
  const changesLayout = (deadlineOf(keyspace.arena, handle) === 0) !== (deadline === 0);
  const mustCopy = changesLayout || keyspace.copiesForUndo(handle);
  const isEdited = !changesLayout && state.rules.documentDeltas && isLargeDocument(keyspace.arena, handle);
  const moved = keyspace.expire(handle, deadline);
  if (state.rules.layoutIndependentSteps ? mustCopy : moved !== handle)
    x.work += isEdited ? stepsPerLargeDocument : valueLength(keyspace.arena, moved);
}

/** Removes the TTL of a record. Returns false if it had none. */
export function clearDeadline(x: Execution, handle: number): boolean {
  if (deadlineOf(x.keyspace.arena, handle) === 0) return false;
  // GETEX … PERSIST reports the same event as PERSIST.
  setEvent(x, "persist");
  moveDeadline(x, handle, 0);
  x.changed = true;
  return true;
}

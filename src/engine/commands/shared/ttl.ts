import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { clusterTimeOf } from "../../storage/keys/deadline.ts";
import { deadlineOf, valueLength } from "../../storage/memory/record.ts";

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
  const mustCopy =
    (deadlineOf(keyspace.arena, handle) === 0) !== (deadline === 0) || keyspace.copiesForUndo(handle);
  const moved = keyspace.expire(handle, deadline);
  if (state.rules.layoutIndependentSteps ? mustCopy : moved !== handle)
    x.work += valueLength(keyspace.arena, moved);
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

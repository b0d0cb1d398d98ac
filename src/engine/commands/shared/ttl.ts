import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { clusterTimeOf } from "../../storage/keys/deadline.ts";
import { deadlineOf, valueLength } from "../../storage/memory/record.ts";

/** Whether a deadline, which must not be 0, has passed. */
export function hasPassed(x: Execution, deadline: number): boolean {
  return clusterTimeOf(deadline, x.state.wallAheadMs) <= x.now;
}

/** Gives a record another deadline. Removes the record if the deadline has passed already. */
export function setDeadline(x: Execution, handle: number, deadline: number): void {
  if (hasPassed(x, deadline)) x.keyspace.remove(handle);
  else moveDeadline(x, handle, deadline);
  x.changed = true;
}

/** Changes a deadline and counts the work: a record's first deadline, or the loss of it, moves the record with its value. */
function moveDeadline(x: Execution, handle: number, deadline: number): void {
  const moved = x.keyspace.expire(handle, deadline);
  if (moved !== handle) x.work += valueLength(x.keyspace.arena, moved);
}

/** Removes the deadline of a record. Returns false if it had none. */
export function clearDeadline(x: Execution, handle: number): boolean {
  if (deadlineOf(x.keyspace.arena, handle) === 0) return false;
  // GETEX … PERSIST reports the same event as PERSIST.
  setEvent(x, "persist");
  moveDeadline(x, handle, 0);
  x.changed = true;
  return true;
}

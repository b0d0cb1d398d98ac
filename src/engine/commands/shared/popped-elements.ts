import { limits } from "../../../base/limits.ts";
import type { Blocking } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { keyRefusal } from "../../executor/slot-check.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { databaseAt, keyAt } from "../../state/returns/place.ts";
import { type IsRemoved, type Removal, removedBy } from "../../state/returns/removal.ts";
import type { Target } from "../../state/returns/source-keys.ts";
import type { HeldCommand } from "../../state/waiters/held-replies.ts";
import { placeAt, spanOf } from "../../state/waiters/waiter.ts";
import { deadlineOf } from "../../storage/memory/record.ts";
import { findKey } from "./lookup.ts";

/** Adds the popped elements that were not removed since. Returns false if it adds none, or if the key has another type. */
export type Restore = (isRemoved: IsRemoved) => boolean;

/** Returns `Blocking.undo` for a pop. `restore` is a `Restore` for the elements of the reply. */
export function popUndo(
  restore: (x: Execution, key: number, held: HeldCommand, isRemoved: IsRemoved) => boolean,
): Blocking["undo"] {
  return (x, held) => {
    const key = held.keys[0]!;
    return putBack(x, key, held.revision, (isRemoved) => restore(x, key, held, isRemoved));
  };
}

/**
 * Puts back the elements that were popped from argument `key` at a revision, and gives the key its TTL. If the key was
 * renamed or moved, `restore` sees its new name and database. Returns false, and changes nothing, if it was deleted or has expired.
 */
export function putBack(x: Execution, key: number, revision: number, restore: Restore): boolean {
  const { state, executor, args, db } = x;
  const origin = placeAt(x, key);
  const target = state.returns.sources.targetOf(origin, revision);
  if (target === undefined) return false;
  if (target.place === origin) return restoreWithTtl(x, key, target, restore);
  const renamed = encodeArguments(args.copiesOf().with(key, keyAt(target.place)));
  executor.redirect(renamed, databaseAt(target.place));
  const isRestored = keyRefusal(state, renamed, key, x.db) === "" && restoreWithTtl(x, key, target, restore);
  executor.redirect(args, db);
  return isRestored;
}

function restoreWithTtl(
  x: Execution,
  key: number,
  { deadline, removals }: Target,
  restore: Restore,
): boolean {
  const before = findKey(x, key);
  // A later push may have created the key again, without the TTL.
  const lacksTtl =
    before === 0 || (x.state.rules.guardedReturns && deadlineOf(x.keyspace.arena, before) === 0);
  if (!restore(removedBy(removals))) return false;
  if (lacksTtl && deadline !== 0) {
    setEvent(x, "expire");
    x.keyspace.expire(findKey(x, key), deadline);
  }
  return true;
}

/** Applies a command that removes elements by value or score to those that were popped from its key and may be put back. */
export function removePopped(x: Execution, describe: (x: Execution) => Removal): void {
  const { args, state } = x;
  if (state.returns.isTracking && args.end[args.count - 1]! - args.start[2]! < limits.sourceRecordBytesMax)
    state.returns.removed(x.db, spanOf(x, 1), () => describe(x));
}

/** Like `removePopped`, for a command that removes all elements, however many there are. */
export function removeAllPopped(x: Execution): void {
  if (x.state.returns.isTracking) x.state.returns.discarded(x.db, spanOf(x, 1));
}

import type { Blocking } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { keyRefusal } from "../../executor/slot-check.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { databaseOf, keyBytesOf, type Place } from "../../state/returns/place.ts";
import { RemovalFilter } from "../../state/returns/removal.ts";
import type { Target } from "../../state/returns/source-keys.ts";
import type { State } from "../../state/state.ts";
import type { HeldCommand } from "../../state/waiters/held-replies.ts";
import { placeAt, spanOf } from "../../state/waiters/waiter.ts";
import { deadlineOf } from "../../storage/memory/record.ts";
import { type Kind, typeOf } from "../../storage/trees/head.ts";
import { findKey } from "./lookup.ts";

/** What a command needs to know to put elements back. */
export interface Restoring {
  /** The key at the time of the pop. */
  readonly origin: Place;
  /** Drops the elements that were removed since. */
  readonly filter: RemovalFilter;
}

/** Adds popped elements to their key. Returns false if all are dropped, or if the key has another type. */
export type Restore = (restoring: Restoring) => boolean;

/** Returns `Blocking.undo` for a pop. `restore` is a `Restore` for the elements of the reply. */
export function popUndo(
  kind: Kind,
  restore: (x: Execution, key: number, held: HeldCommand, restoring: Restoring) => boolean,
): Blocking["undo"] {
  return (x, held) => {
    const key = held.keys[0]!;
    return putBack(x, key, kind, held.revision, (restoring) => restore(x, key, held, restoring));
  };
}

/**
 * Puts back the elements that were popped from argument `key` at a revision, and gives the key its TTL. If they go
 * to another key, `restore` sees its name and database. Returns false if no element was put back.
 */
export function putBack(x: Execution, key: number, kind: Kind, revision: number, restore: Restore): boolean {
  const { state, executor, args, db } = x;
  const origin = placeAt(x, key);
  const preferred = state.returns.targetOf(origin, revision);
  if (preferred === undefined) return false;
  const isFirstNameTaken =
    preferred.place === preferred.fallback?.place && hasOtherKind(state, preferred.place, kind);
  const target = isFirstNameTaken ? state.returns.sources.targetOf(origin, revision)! : preferred;
  if (target.place === origin) return restoreWithTtl(x, key, origin, target, restore);
  const renamed = encodeArguments(args.copiesOf().with(key, keyBytesOf(target.place)));
  executor.redirect(renamed, databaseOf(target.place));
  const isRestored =
    keyRefusal(state, renamed, key, x.db) === "" && restoreWithTtl(x, key, origin, target, restore);
  executor.redirect(args, db);
  return isRestored;
}

function hasOtherKind({ keyspaces }: State, place: Place, kind: Kind): boolean {
  const [keyspace, name] = [keyspaces[databaseOf(place)]!, keyBytesOf(place)];
  const handle = keyspace.peek(name, 0, name.length);
  return handle !== 0 && typeOf(keyspace.arena, handle) !== kind;
}

function restoreWithTtl(
  x: Execution,
  key: number,
  origin: Place,
  { deadline, removals }: Target,
  restore: Restore,
): boolean {
  const before = findKey(x, key);
  // A later push may have created the key again, without the TTL.
  const lacksTtl =
    before === 0 || (x.state.rules.guardedReturns && deadlineOf(x.keyspace.arena, before) === 0);
  const filter = new RemovalFilter(removals);
  const isRestored = restore({ origin, filter });
  x.state.returns.sources.consume(origin, filter);
  if (!isRestored) return false;
  if (lacksTtl && deadline !== 0) {
    setEvent(x, "expire");
    x.keyspace.expire(findKey(x, key), deadline);
  }
  return true;
}

/** The running command's first key, if elements that were popped from it may be put back. */
export function trackedKey(x: Execution): Place | undefined {
  const { returns } = x.state;
  const key = returns.isTracking ? placeAt(x, 1) : undefined;
  return key !== undefined && returns.tracks(key) ? key : undefined;
}

/** Drops the popped elements of the first key, for a command that removes all elements whatever they are. */
export function removeAllPopped(x: Execution): void {
  if (x.state.returns.isTracking) x.state.returns.discarded(x.db, spanOf(x, 1));
}

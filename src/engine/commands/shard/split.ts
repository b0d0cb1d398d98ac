import { limits } from "../../../base/limits.ts";
import { SlotSpan } from "../../../protocol/commands/slot-span.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import { keySlot } from "../../../protocol/key-slot.ts";
import { undoHeld } from "../../executor/blocked/holding.ts";
import type { Execution } from "../../executor/execution.ts";
import { slotsMoving, streamsMoving } from "../../executor/slot-check.ts";
import { databaseOf, keyBytesOf } from "../../state/returns/place.ts";
import { isChanging, isFreeze, parseJson, type Split } from "../../state/shard/ownership.ts";
import { clusterClientPortsRecord } from "../../state/shard/shard-state.ts";
import type { State } from "../../state/state.ts";
import type { Waiter } from "../../state/waiters/waiter.ts";
import { placeAt } from "../../state/waiters/waiter.ts";
import { stopHistory } from "../keys/history.ts";
import { syntaxError } from "../shared/errors.ts";

/** A step of a split or merge. Returns whether it has taken effect, or an error. */
export type Step = (x: Execution, ticket: number) => boolean | string;

/**
 * The steps of a split, each executed as KVORUM SHARD <step> ticket …. The parent alone decides, with RELEASE
 * or CANCEL. Each step replies 1 if it has taken effect, now or earlier, and 0 if it never will.
 *
 *     parent   PREPARE ─► FREEZE ─┬─► RELEASE or CANCEL
 *     child                       └─► FORK ─► ADOPT, once the parent has released the slots
 */
export const splitSteps: Readonly<Record<string, Step>> = {
  prepare,
  freeze,
  release,
  cancel,
  fork,
  adopt,
};

/** Separates the reasons in an error of KVORUM SPLITTABLE. */
export const obstacleSeparator = ". Also, ";

export const hasHistory =
  "ERR database 0 has a history for watches or etcd clients, which needs all of its keys in one shard: move those clients to another database, then run ETCD STOPHISTORY";

/** Returns why a split is impossible while search indexes exist, or "" if there are none. */
export function hasIndexes({ indexes }: State): string {
  const [index] = indexes.all;
  if (index === undefined) return "";
  return `ERR database 0 has search indexes, such as "${printable(index.name)}", which cannot span shards: drop them with FT.DROPINDEX, or keep one shard`;
}

function printable(name: string): string {
  return name.slice(0, 100).replace(/[^ -~]/g, "?");
}

export function hasLeases(key?: Buffer): string {
  const example = key === undefined ? "" : `, such as "${printable(key.toString("latin1"))}"`;
  return `ERR database 0 has keys with leases or locks${example}, which cannot span shards: move their clients to another database`;
}

/** PREPARE ticket shard first [FORCE]: announces the split, so that members stop submitting its slots' commands directly. */
function prepare({ state, args }: Execution, ticket: number): boolean | string {
  const { ownership } = state.shard;
  const isForced = state.rules.splitDiscardsHistory && args.count === 7 && args.is(6, "force");
  if (args.count !== 6 && !isForced) return syntaxError;
  const [shard, first] = [Number(args.integer(4)), Number(args.integer(5))];
  if (ticket > limits.splitsMax) return `ERR a cluster may attempt ${limits.splitsMax} splits`;
  if (ticket <= ownership.lastTicket) return ticket === ownership.split?.ticket;
  if (isChanging(ownership)) return "BUSY another split or merge of this shard is in progress";
  const isNew = shard > 0 && !state.shard.isNumberUsed(shard);
  if (!isNew || shard >= limits.shardsMax) return `ERR ${shard} is not available as the number of a shard`;
  if (!(first > ownership.first && first <= ownership.last))
    return `ERR shard ${ownership.shard} has the slots ${ownership.first} to ${ownership.last}: split it at a slot after the first`;
  if (state.indexes.all.length > 0) return hasIndexes(state);
  if (state.history.isKept(0) && !isForced) return hasHistory;
  if (state.leases.hasKeysIn(0)) return hasLeases();
  if (state.rules.clusterClientPorts && !state.shard.isSharded)
    state.shard.setRecord(clusterClientPortsRecord, "1");
  state.shard.update({ lastTicket: ticket, split: { ticket, shard, first } });
  return true;
}

/** FREEZE ticket json: stops serving the split's slots. The named learners form the new shard from this entry. */
function freeze(x: Execution, ticket: number): boolean | string {
  const { state, args } = x;
  const { shard } = state;
  const { split, sessionFloor = state.revision } = shard.ownership;
  const plan = args.count === 5 ? parseJson(args.copyOf(4).toString(), isFreeze) : undefined;
  if (plan === undefined) return syntaxError;
  if (split?.ticket !== ticket) return false;
  if (shard.phase === "frozen") return true;
  const moved = undoHeld(
    x,
    state.waiters.all().filter((waiter) => usesMovedKey(state, waiter, split)),
  );
  const frozen: Split = { ...split, founders: plan.founders, location: plan.child };
  shard.locate(plan.parent);
  shard.update({ split: frozen, sessionFloor });
  shard.justFrozen = frozen;
  for (const waiter of moved) dismiss(state, waiter);
  return true;
}

/** RELEASE ticket: gives up the frozen slots permanently. */
function release({ state }: Execution, ticket: number): boolean | string {
  const { shard } = state;
  const { split } = shard.ownership;
  if (ticket === shard.ownership.ticket) return "ERR only the parent of a shard can release its slots";
  if (split?.ticket !== ticket) return shard.locations.some((known) => known.ticket === ticket);
  if (split.location === undefined) return false;
  shard.locate(split.location);
  shard.update({ last: split.first - 1, split: undefined, sweepAt: 0 });
  discardHistory(state);
  return true;
}

/** Discards the history of database 0, which a forced split keeps for as long as it can be undone. */
export function discardHistory(state: State): void {
  if (state.rules.splitDiscardsHistory && state.history.isKept(0)) stopHistory(state, 0);
}

/** CANCEL ticket: serves the slots of a split or merge again. One that has not begun yet never will. */
function cancel({ state: { shard, context } }: Execution, ticket: number): boolean {
  const { split, lastTicket, exporting, merged } = shard.ownership;
  if (exporting?.ticket === ticket) {
    if (shard.phase !== "merged") shard.update({ exporting: undefined, split: undefined });
    // Keys can expire again.
    context.quietUntil = Number.NEGATIVE_INFINITY;
    return shard.phase !== "merged";
  }
  if (shard.locations.some((known) => known.ticket === ticket)) return false;
  if (ticket > lastTicket) shard.update({ lastTicket: ticket });
  if (split?.ticket !== ticket) return true;
  if (!shard.isSharded) shard.setLocations([]);
  shard.update({
    split: undefined,
    ...(!shard.isSharded && merged === undefined && { sessionFloor: undefined }),
  });
  return true;
}

/** FORK ticket: turns a copy of the parent into the new shard, which serves nothing until ADOPT. */
function fork({ state }: Execution, ticket: number): boolean {
  const { shard, history, databases, waiters, longArguments } = state;
  const { split, shard: parent, endedSessions } = shard.ownership;
  if (split?.ticket !== ticket || split.location === undefined) return false;
  shard.locate(split.location);
  shard.update({
    shard: split.shard,
    first: split.first,
    ticket,
    split: undefined,
    parent,
    sweepAt: 0,
    // A session that has ended in the parent may have written to these slots, so it cannot return as a guest.
    endedSessions: { ...endedSessions, [parent]: state.revision },
  });
  for (const waiter of waiters.all()) dismiss(state, waiter);
  for (const { id } of longArguments.all()) longArguments.discard(id);
  discardHistory(state);
  for (let db = 1; db < databases.keyspaces.length; db++) {
    if (history.isKept(db)) history.stop(db);
    databases.clear(db);
  }
  return true;
}

/** ADOPT ticket: starts serving the slots that the parent has released. */
function adopt({ state: { shard } }: Execution, ticket: number): boolean {
  if (shard.ownership.ticket !== ticket) return false;
  shard.update({ parent: undefined });
  return true;
}

function usesMovedKey({ rules, returns }: State, waiter: Waiter, { first }: Split): boolean {
  const { db, args, firstKey, endKey, state } = waiter;
  // The elements of a held pop can follow their key if it is renamed.
  const place =
    state.name === "served" &&
    returns.sources.targetOf(placeAt(waiter, state.keys[0]!), state.revision)?.place;
  if (place && databaseOf(place) === 0 && keySlot(keyBytesOf(place), 0, place.length - 1) >= first)
    return true;
  const span = new SlotSpan();
  for (let at = firstKey; db === 0 && at < endKey; at++) span.addKey(args, at);
  // Serving or undoing BLMOVE also writes to its destination.
  if (db === 0 && rules.heldReplies) span.addCommand(commandOf(args), args);
  return span.max >= first;
}

/** Ends a blocked command with an error. Its session stores no reply, so that it can be retried with its number. */
export function dismiss({ waiters }: State, waiter: Waiter): void {
  const { args, endKey } = waiter;
  const error = args.is(0, "xread") ? streamsMoving + args.copiesOf().slice(endKey).join(" ") : slotsMoving;
  waiters.remove(waiter);
  waiters.callers.dismissed(waiter, error);
}

import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { SlotSpan } from "../../protocol/commands/slot-span.ts";
import { commandOf, commands } from "../../protocol/commands/table.ts";
import { keySlot } from "../../protocol/key-slot.ts";
import { homeShard, ownerOf } from "../../protocol/shard-map.ts";
import type { ShardState } from "../state/shard/shard-state.ts";
import type { State } from "../state/state.ts";
import { forEachQueued } from "./transaction.ts";

export const crossSlot = "CROSSSLOT Keys in request don't hash to the same slot";
/** The error for a command that was not executed because a split is moving its keys. It can be retried. */
export const slotsMoving = "TRYAGAIN a split is moving slots to another shard: retry the command";
/** `slotsMoving` for a blocked XREAD. Its IDs follow, since a retry with `$` would skip the entries added meanwhile. */
export const streamsMoving: string = `${slotsMoving} with the IDs `;

/**
 * Returns why this shard may not execute a command, or "" if it may. A transaction, or a command that wraps
 * another, is checked as a whole. Only to be called while `ShardState.isActive`.
 *
 * This check, made when a write is applied or a read is answered, is what guarantees that only one shard
 * serves a slot. Routing by connections only saves work.
 */
export function slotRefusal(state: State, command: Command, args: Arguments, db: number): string {
  const { shard } = state;
  if (db === 0 && isSimpleById[command.id]) {
    const slot = args.routedSlot >= 0 ? args.routedSlot : keySlot(args.bytes, args.start[1]!, args.end[1]!);
    return refusalOfSlots(shard, slot, slot);
  }
  span.clear();
  const refusal =
    collect(state, command, args, db) || (span.isEmpty ? "" : refusalOfSlots(shard, span.min, span.max));
  return refusal === "" || isAnsweredBySession(state, command, args, refusal) ? "" : refusal;
}

/**
 * Whether SESSION ID must answer a retry itself, which executes nothing. A write that was applied before a
 * split may span shards afterwards, and CROSSSLOT would claim that it was not applied.
 */
function isAnsweredBySession(
  { sessions }: State,
  command: Command,
  args: Arguments,
  refusal: string,
): boolean {
  if (command.wrappedCommandAt === undefined) return false;
  const session = sessions.find(Number(args.integer(2)));
  return session === undefined ? refusal === crossSlot : session.replies.has(Number(args.integer(3)));
}

/** Adds a command's keys in database 0 to `span`. Returns an error if the command is refused for another reason. */
function collect(state: State, command: Command, args: Arguments, db: number): string {
  if (command.insideMulti === "commit") return collectTransaction(state, args);
  if (command.wrappedCommandAt !== undefined) {
    const inner = new Arguments();
    inner.takeRest(args, command.wrappedCommandAt);
    return collect(state, commandOf(inner), inner, db);
  }
  if (isExemptById[command.id]) return "";
  const { shard } = state;
  const { split, parent } = shard.ownership;
  if (needsWholeDatabase(state, command, args, db))
    return shard.isSharded ? needsOneShard(command) : slotsMoving;
  // The new shard copies the state as of the freeze, and would undo such a change.
  if (changesWholeShardById[command.id] && (split?.founders ?? parent) !== undefined) return slotsMoving;
  if (db === 0) {
    span.addCommand(command, args);
    return parent === undefined ? "" : slotsMoving;
  }
  const isAway = shard.ownership.shard !== homeShard;
  const usesKeys = isAway && (isOrderedById[command.id] || !other.clear().addCommand(command, args).isEmpty);
  return usesKeys ? moved(shard, 0) : "";
}

function collectTransaction(state: State, item: Arguments): string {
  let refusal = "";
  for (let i = 2; i < 2 + 3 * Number(item.text(1)); i += 3) {
    if (item.is(i, "0")) span.addKey(item, i + 1);
    else if (state.shard.ownership.shard !== homeShard) return crossSlot;
  }
  forEachQueued(item, (command, args, db) => {
    refusal = collect(state, command, args, db);
    return refusal === "";
  });
  return refusal;
}

function refusalOfSlots(shard: ShardState, min: number, max: number): string {
  const { first, last, split, parent } = shard.ownership;
  if (parent !== undefined) return slotsMoving;
  if (min >= first && max <= last)
    return split?.founders !== undefined && max >= split.first ? slotsMoving : "";
  return ownerOf(shard.locations, min) === ownerOf(shard.locations, max) ? moved(shard, min) : crossSlot;
}

function moved({ locations }: ShardState, slot: number): string {
  const address = ownerOf(locations, slot)?.members[0]?.client;
  return address === undefined ? "CLUSTERDOWN Hash slot not served" : `MOVED ${slot} ${address}`;
}

/** Whether a command needs all of database 0 in one shard: it orders its keys, leases them or moves them. */
function needsWholeDatabase({ etcdDatabase }: State, command: Command, args: Arguments, db: number): boolean {
  switch (command.fullName) {
    case "swapdb":
      return args.integer(1) === 0 || args.integer(2) === 0;
    case "move":
      return db === 0 || args.integer(2) === 0;
    case "copy":
      for (let at = 3; at + 1 < args.count; at++)
        if (args.is(at, "db") && (args.integer(at + 1) === 0) !== (db === 0)) return true;
      return false;
    case "etcd|database":
      return args.integer(2) === 0 || (etcdDatabase === 0 && args.count > 3 && args.is(3, "move"));
    case "etcd|leases":
    case "etcd|leasetimetolive":
      return false;
    case "etcd|keep":
      return db === 0;
    case "etcd|compact":
      return (etcdDatabase || db) === 0;
    default:
      return isOrderedById[command.id]! && (command.fullName.startsWith("etcd|") ? etcdDatabase : db) === 0;
  }
}

function needsOneShard({ fullName }: Command): string {
  const name = fullName.replace("|", " ").toUpperCase();
  return `ERR ${name} cannot use database 0 of a sharded cluster: use one of the databases 1 to 15, which are not split (for etcd clients, set etcd-database)`;
}

/** Commands that touch no client's keys in a way that ownership restricts: local and internal ones. */
const isExemptById: readonly boolean[] = commands.map(
  ({ route, isInternal, scriptAt, fullName }) =>
    route === "local" ||
    route === "transaction" ||
    (isInternal === true && scriptAt === undefined) ||
    fullName === "etcd|stophistory",
);

/** Commands that depend on one order of all keys and revisions in a database. */
const isOrderedById: readonly boolean[] = commands.map(({ fullName }) =>
  /^(range$|(lease|lock|etcd)\|)/.test(fullName),
);

/** Commands that use one key in the selected database, and nothing else. */
const isSimpleById: readonly boolean[] = commands.map(
  ({ id, isPlain, name }) => isPlain && !isOrderedById[id] && name !== "move",
);

const changesWholeShardById: readonly boolean[] = commands.map(
  ({ fullName, isWrite }) => isWrite && /^(flush(all|db)$|(function|script)\|)/.test(fullName),
);

const span = new SlotSpan();
const other = new SlotSpan();

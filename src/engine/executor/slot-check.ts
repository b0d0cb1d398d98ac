import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { numberedArguments } from "../../protocol/commands/families/session.ts";
import { shardScopeOf } from "../../protocol/commands/sharding.ts";
import { SlotSpan, slotOfPattern } from "../../protocol/commands/slot-span.ts";
import { commands } from "../../protocol/commands/table.ts";
import { keySlot } from "../../protocol/key-slot.ts";
import { homeShard, ownerOf } from "../../protocol/shard-map.ts";
import { hasLegacySplit, redirectRecord, type ShardState } from "../state/shard/shard-state.ts";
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

/** Like `slotRefusal`, for the key in argument `key` of an internal command. It may be called without shards. */
export function keyRefusal({ shard }: State, args: Arguments, key: number, db: number): string {
  if (!shard.isActive) return "";
  if (db !== 0) return shard.ownership.shard === homeShard ? "" : moved(shard, 0);
  const slot = keySlot(args.bytes, args.start[key]!, args.end[key]!);
  return refusalOfSlots(shard, slot, slot);
}

/**
 * Returns the error for a script's command that would silently miss the keys of other shards, or "". With
 * `coversOneShard` or `redirect moved`, a command on all keys concerns one shard, as in Redis Cluster.
 */
export function partialRefusal(
  { shard, rules }: State,
  command: Command,
  args: Arguments,
  db: number,
  coversOneShard: boolean,
): string {
  if (command.isPlain || !shard.isSharded || !rules.scriptsRejectPartialCommands) return "";
  const scope = shardScopeOf(command, db);
  if (scope !== "home" && scope !== "shards") return "";
  const redirect = shard.record(redirectRecord);
  // Cluster clients still share the client port, and send such a script to every master.
  if (redirect === "" && rules.legacySplitScripts && hasLegacySplit(shard)) return "";
  if (scope === "home" && shard.ownership.shard !== homeShard)
    return `ERR ${nameOf(command)} needs the databases 1 to 15, which are in shard 0: select one of them before you run the script`;
  if (scope === "home" || coversOneShard || redirect === "moved") return "";
  const slot = slotOfPattern(command, args);
  if (slot >= shard.ownership.first && slot <= shard.ownership.last) return "";
  return `ERR ${nameOf(command)} needs all shards, but a script runs in only one: send the command directly.`;
}

/**
 * Whether SESSION ID must answer a retry itself, which executes nothing. A write that was applied before a
 * split may span shards afterwards, and CROSSSLOT would claim that it was not applied.
 */
function isAnsweredBySession(
  { sessions }: State,
  { sessionAt }: Command,
  args: Arguments,
  refusal: string,
): boolean {
  if (sessionAt === 0) return false;
  const session = sessions.find(Number(args.integer(sessionAt)));
  return session === undefined
    ? refusal === crossSlot
    : session.replies.has(Number(args.integer(sessionAt + 1)));
}

/** Adds a command's keys in database 0 to `span`. Returns an error if the command is refused for another reason. */
function collect(state: State, command: Command, args: Arguments, db: number): string {
  if (command.insideMulti === "commit") return collectTransaction(state, args);
  if (command.numbered !== undefined) return collect(state, command.numbered, numberedArguments(args), db);
  if (isExemptById[command.id]) return "";
  const { shard } = state;
  const { phase } = shard;
  if (command.sharding.needsUnsplitDatabase?.(args, db, state.etcdDatabase))
    return shard.isSharded ? needsOneShard(command) : slotsMoving;
  if (changesWholeShardById[command.id] && isHandingOver(shard, command, db)) return slotsMoving;
  if (db === 0) {
    span.addCommand(command, args);
    return phase === "awaitingRelease" ? slotsMoving : "";
  }
  const isAway = shard.ownership.shard !== homeShard;
  const usesKeys = isAway && (command.sharding.isOrdered || !other.clear().addCommand(command, args).isEmpty);
  return usesKeys ? moved(shard, 0) : "";
}

/**
 * Whether a command that changes the whole shard must wait. The new owner of frozen slots would undo the change, and
 * a flush at the target of a merge would delete keys that the source may already have released.
 */
function isHandingOver({ phase, ownership }: ShardState, command: Command, db: number): boolean {
  if (phase !== "serving") return phase !== "preparing";
  const isFlush = command.flushes === "all" || (command.flushes === "selected" && db === 0);
  return isFlush && ownership.importing?.status === "ready";
}

/** Whether a numbered write uses slots for which a merge could not preserve its session. See `SessionSlots`. */
export function exceedsSessionSlots(
  state: State,
  id: number,
  command: Command,
  args: Arguments,
  db: number,
): boolean {
  const slots = state.shard.sessionSlots.get(id);
  if (slots === undefined) return false;
  span.clear();
  collect(state, command, args, db);
  // Databases 1 to 15 are in the shard of slot 0.
  return span.isEmpty ? db !== 0 && slots[0] > 0 : span.min < slots[0] || span.max > slots[1];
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
  const { first, last, split } = shard.ownership;
  if (shard.phase === "awaitingRelease") return slotsMoving;
  if (min >= first && max <= last) return shard.phase === "frozen" && max >= split!.first ? slotsMoving : "";
  if (min >= first && shard.isArriving(max)) return slotsMoving;
  return ownerOf(shard.locations, min) === ownerOf(shard.locations, max) ? moved(shard, min) : crossSlot;
}

function moved({ locations }: ShardState, slot: number): string {
  const address = ownerOf(locations, slot)?.members[0]?.client;
  return address === undefined ? "CLUSTERDOWN Hash slot not served" : `MOVED ${slot} ${address}`;
}

function nameOf({ fullName }: Command): string {
  return fullName.replace("|", " ").toUpperCase();
}

function needsOneShard(command: Command): string {
  return `ERR ${nameOf(command)} cannot use database 0 of a sharded cluster: use one of the databases 1 to 15, which are not split (for etcd clients, set etcd-database)`;
}

/** Commands that touch no client's keys in a way that ownership restricts: local and internal ones. */
const isExemptById: readonly boolean[] = commands.map(
  ({ route, isInternal, prefix, sharding }) =>
    route === "local" ||
    route === "transaction" ||
    (isInternal === true && prefix !== "user") ||
    sharding.isUnchecked === true,
);

/** Commands that use one key in the selected database, and nothing else. */
const isSimpleById: readonly boolean[] = commands.map(
  ({ isPlain, sharding }) => isPlain && sharding.needsUnsplitDatabase === undefined,
);

const changesWholeShardById: readonly boolean[] = commands.map(
  (command) => command.isWrite && shardScopeOf(command, 0) === "shards",
);

const span = new SlotSpan();
const other = new SlotSpan();

import type { Command } from "../../protocol/commands/definition.ts";
import { commands } from "../../protocol/commands/table.ts";
import type { EngineCommand, EngineCommands, KeyspaceEvent } from "../executor/engine-command.ts";
import type { CommandTable, Handler } from "../executor/execution.ts";
import { type ChangeNames, defaultRemovalEvent } from "../state/changes.ts";
import { bitRangeCommands } from "./bitmap/bit-ranges.ts";
import { bitfieldCommands } from "./bitmap/bitfield.ts";
import { bitopCommands } from "./bitmap/bitop.ts";
import { bitCommands } from "./bitmap/bits.ts";
import { bloomAddCommands } from "./bloom/add.ts";
import { bloomChunkCommands } from "./bloom/chunks.ts";
import { bloomReadCommands } from "./bloom/read.ts";
import { conditionCommands } from "./coordination/conditions.ts";
import { leaseCommands } from "./coordination/leases.ts";
import { lockCommands } from "./coordination/locks.ts";
import { rangeCommands } from "./coordination/ranges.ts";
import { dumpCommands } from "./dump/dump.ts";
import { etcdDatabaseCommands } from "./etcd/database.ts";
import { etcdCommands } from "./etcd/etcd.ts";
import { etcdImportCommands } from "./etcd/import.ts";
import { geoCommands } from "./geo/geo.ts";
import { geoSearchCommands } from "./geo/search.ts";
import { hashCounterCommands } from "./hash/counters.ts";
import { fieldDeadlineCommands } from "./hash/field-expiry.ts";
import { fieldValueCommands } from "./hash/field-values.ts";
import { hashCommands } from "./hash/hashes.ts";
import { hashListingCommands } from "./hash/listing.ts";
import { hashDrawCommands } from "./hash/random-fields.ts";
import { hyperloglogDebugCommands } from "./hyperloglog/debug.ts";
import { hyperloglogCommands } from "./hyperloglog/hyperloglog.ts";
import { advanceCommands } from "./internal/advance.ts";
import { checkedWriteCommands } from "./internal/checked-write.ts";
import { extendCommands } from "./internal/extend.ts";
import { linkSessionCommands } from "./internal/link-sessions.ts";
import { longArgumentCommands } from "./internal/long-arguments.ts";
import { returnCommands } from "./internal/returns.ts";
import { sessionCommands } from "./internal/sessions.ts";
import { settingCommands } from "./internal/settings.ts";
import { userCommands } from "./internal/users.ts";
import { waitCommands } from "./internal/waits.ts";
import { jsonCommands } from "./json/index.ts";
import { databaseCommands } from "./keys/databases.ts";
import { evictionCommands } from "./keys/eviction.ts";
import { expiryCommands } from "./keys/expiry.ts";
import { historyCommands } from "./keys/history.ts";
import { introspectCommands } from "./keys/introspect.ts";
import { keyListingCommands } from "./keys/key-listing.ts";
import { keyCommands } from "./keys/keys.ts";
import { scanCommands } from "./keys/scan.ts";
import { sortCommands } from "./keys/sort.ts";
import { limitCopies } from "./limit-copies.ts";
import { listWaitCommands } from "./list/blocking.ts";
import { listCommands } from "./list/lists.ts";
import { listEndCommands } from "./list/push-pop.ts";
import { listSearchCommands } from "./list/search.ts";
import { functionCommands } from "./scripting/functions.ts";
import { scriptUserCommands } from "./scripting/script-user.ts";
import { scriptCommands } from "./scripting/scripts.ts";
import { indexAliasCommands } from "./search/aliases.ts";
import { cursorCommands } from "./search/cursor.ts";
import { indexDefinitionCommands } from "./search/definitions.ts";
import { searchCommands } from "./search/search.ts";
import { setAlgebraCommands } from "./set/algebra.ts";
import { setDrawCommands } from "./set/random-members.ts";
import { memberSetCommands } from "./set/sets.ts";
import { shardCommands } from "./shard/shard.ts";
import { slotKeyCommands } from "./shard/slot-keys.ts";
import { sortedSetUnionCommands } from "./sorted-set/algebra.ts";
import { sortedSetWaitCommands } from "./sorted-set/blocking.ts";
import { sortedSetListingCommands } from "./sorted-set/listing.ts";
import { sortedSetPopCommands } from "./sorted-set/pops.ts";
import { sortedSetRangeCommands } from "./sorted-set/ranges.ts";
import { sortedSetCommands } from "./sorted-set/sorted-sets.ts";
import { streamClaimCommands } from "./stream/claims.ts";
import { streamDeletionCommands } from "./stream/deletions.ts";
import { streamDeliveryCommands } from "./stream/deliveries.ts";
import { streamGroupCommands } from "./stream/groups.ts";
import { idempotencyCommands } from "./stream/idempotency.ts";
import { streamInfoCommands } from "./stream/info.ts";
import { streamPendingCommands } from "./stream/pending.ts";
import { streamRangeCommands } from "./stream/ranges.ts";
import { streamReadCommands } from "./stream/reads.ts";
import { streamReleaseCommands } from "./stream/releases.ts";
import { streamCommands } from "./stream/streams.ts";
import { boundedCounterCommands } from "./string/bounded-counter.ts";
import { compareCommands } from "./string/compare.ts";
import { counterCommands } from "./string/counters.ts";
import { stringEditCommands } from "./string/edit.ts";
import { lcsCommands } from "./string/lcs.ts";
import { setCommands } from "./string/set.ts";
import { stringCommands } from "./string/strings.ts";

/** The registrations of all engine commands, by full name. Add new command families here. */
const engineCommands: EngineCommands = {
  ...stringCommands,
  ...setCommands,
  ...stringEditCommands,
  ...compareCommands,
  ...counterCommands,
  ...boundedCounterCommands,
  ...lcsCommands,
  ...keyCommands,
  ...sortCommands,
  ...expiryCommands,
  ...evictionCommands,
  ...historyCommands,
  ...keyListingCommands,
  ...scanCommands,
  ...databaseCommands,
  ...introspectCommands,
  ...sessionCommands,
  ...linkSessionCommands,
  ...longArgumentCommands,
  ...userCommands,
  ...checkedWriteCommands,
  ...settingCommands,
  ...shardCommands,
  ...slotKeyCommands,
  ...etcdDatabaseCommands,
  ...etcdImportCommands,
  ...bitCommands,
  ...bitRangeCommands,
  ...bitopCommands,
  ...bitfieldCommands,
  ...hyperloglogCommands,
  ...hyperloglogDebugCommands,
  ...hashCommands,
  ...hashCounterCommands,
  ...hashListingCommands,
  ...hashDrawCommands,
  ...fieldDeadlineCommands,
  ...fieldValueCommands,
  ...listCommands,
  ...listEndCommands,
  ...listSearchCommands,
  ...memberSetCommands,
  ...setAlgebraCommands,
  ...setDrawCommands,
  ...sortedSetCommands,
  ...sortedSetRangeCommands,
  ...sortedSetPopCommands,
  ...sortedSetUnionCommands,
  ...sortedSetListingCommands,
  ...geoCommands,
  ...geoSearchCommands,
  ...dumpCommands,
  ...streamCommands,
  ...streamRangeCommands,
  ...streamReadCommands,
  ...streamGroupCommands,
  ...streamDeletionCommands,
  ...streamDeliveryCommands,
  ...streamClaimCommands,
  ...streamReleaseCommands,
  ...streamPendingCommands,
  ...idempotencyCommands,
  ...streamInfoCommands,
  ...jsonCommands,
  ...searchCommands,
  ...cursorCommands,
  ...bloomAddCommands,
  ...bloomReadCommands,
  ...bloomChunkCommands,
  ...indexDefinitionCommands,
  ...indexAliasCommands,
  ...rangeCommands,
  ...leaseCommands,
  ...etcdCommands,
  ...conditionCommands,
  ...lockCommands,
  ...scriptCommands,
  ...functionCommands,
  ...scriptUserCommands,
  ...waitCommands,
  ...returnCommands,
  ...extendCommands,
  ...advanceCommands,
  ...listWaitCommands,
  ...sortedSetWaitCommands,
};

/** Registrations by command id. Undefined for commands that the connection or the node executes. */
export const commandsById: readonly (EngineCommand | undefined)[] = commands.map(
  ({ fullName }) => engineCommands[fullName],
);

/**
 * The handlers by command id. Every request reads this, and an array of functions is faster than a field of
 * objects with many shapes.
 */
export const handlersById: readonly (Handler | undefined)[] = commandsById.map(
  (known, id) => known && limitCopies(commands[id]!, known.run),
);

/** Whether each command runs as its own transaction, by command id. */
export const isTransactionById: readonly boolean[] = commandsById.map(
  (known) => known?.isTransaction === true,
);

/** The keyspace event names for the keys that each command sets and removes, by command id. */
export const changeNamesById: readonly ChangeNames[] = commandsById.map((command) => ({
  set: command === undefined || command.event === "none" ? "nothing" : command.event[1],
  removed: command?.removalEvent?.[1] ?? defaultRemovalEvent,
}));

/** The keyspace events of all commands. */
export const commandEvents: readonly KeyspaceEvent[] = Object.values(engineCommands)
  .flatMap(({ event, removalEvent }) => [event, removalEvent])
  .filter((event) => typeof event === "object");

export const commandTable: CommandTable = { commandsById, handlersById, isTransactionById, changeNamesById };

/**
 * Whether a command always finishes quickly, apart from copying a value into its reply, so that the caller
 * need not time it. The Redis flag "fast" is not sufficient: EXPIRE has it, but may copy a long value in this
 * engine.
 */
export function isQuick({ id }: Command): boolean {
  return quickById[id]!;
}

const quickById: readonly boolean[] = commands.map(
  (command) => isFast(command) && commandsById[command.id]?.allocates !== "value",
);

/**
 * Whether a command has the Redis flag "fast", or is a string command with one key. SET lacks the flag, but
 * is just as fast in this engine.
 */
function isFast({ flags, group, firstKey, lastKey }: Command): boolean {
  return flags.includes("fast") || (group === "string" && firstKey === 1 && lastKey === 1);
}

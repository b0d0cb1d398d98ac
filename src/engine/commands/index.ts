import type { Command } from "../../protocol/spec/row.ts";
import { commands } from "../../protocol/spec/table.ts";
import { type ChangeNames, usualRemoval } from "../changes.ts";
import type { EngineCommand, EngineCommands, Handler } from "../execution.ts";
import { broughtBy } from "../version.ts";
import { bitRangeCommands } from "./bit-ranges.ts";
import { bitfieldCommands } from "./bitfield.ts";
import { bitopCommands } from "./bitop.ts";
import { bitCommands } from "./bits.ts";
import { compareCommands } from "./compare.ts";
import { conditionCommands } from "./conditions.ts";
import { counterCommands } from "./counters.ts";
import { databaseCommands } from "./databases.ts";
import { dumpCommands } from "./dump.ts";
import { etcdCommands } from "./etcd.ts";
import { etcdImportCommands } from "./etcd-import.ts";
import { evictionCommands } from "./eviction.ts";
import { expiryCommands } from "./expiry.ts";
import { fieldDeadlineCommands } from "./field-deadlines.ts";
import { fieldValueCommands } from "./field-values.ts";
import { functionCommands } from "./functions.ts";
import { geoCommands } from "./geo.ts";
import { geoSearchCommands } from "./geo-search.ts";
import { hashCounterCommands } from "./hash-counters.ts";
import { hashDrawCommands } from "./hash-draws.ts";
import { hashListingCommands } from "./hash-listing.ts";
import { hashCommands } from "./hashes.ts";
import { hyperloglogCommands } from "./hyperloglog.ts";
import { hyperloglogDebugCommands } from "./hyperloglog-debug.ts";
import { introspectCommands } from "./introspect.ts";
import { keyListingCommands } from "./key-listing.ts";
import { keyCommands } from "./keys.ts";
import { lcsCommands } from "./lcs.ts";
import { leaseCommands } from "./leases.ts";
import { listEndCommands } from "./list-ends.ts";
import { listSearchCommands } from "./list-searches.ts";
import { listWaitCommands } from "./list-waits.ts";
import { listCommands } from "./lists.ts";
import { lockCommands } from "./locks.ts";
import { longArgumentCommands } from "./long-arguments.ts";
import { memberSetCommands } from "./member-sets.ts";
import { rangeCommands } from "./ranges.ts";
import { scanCommands } from "./scan.ts";
import { scriptUserCommands } from "./script-user.ts";
import { scriptCommands } from "./scripts.ts";
import { sessionCommands } from "./sessions.ts";
import { setCommands } from "./set.ts";
import { setAlgebraCommands } from "./set-algebra.ts";
import { setDrawCommands } from "./set-draws.ts";
import { sortCommands } from "./sort.ts";
import { sortedSetListingCommands } from "./sorted-set-listing.ts";
import { sortedSetPopCommands } from "./sorted-set-pops.ts";
import { sortedSetRangeCommands } from "./sorted-set-ranges.ts";
import { sortedSetUnionCommands } from "./sorted-set-unions.ts";
import { sortedSetWaitCommands } from "./sorted-set-waits.ts";
import { sortedSetCommands } from "./sorted-sets.ts";
import { streamClaimCommands } from "./stream-claims.ts";
import { streamDeletionCommands } from "./stream-deletions.ts";
import { streamDeliveryCommands } from "./stream-deliveries.ts";
import { streamGroupCommands } from "./stream-groups.ts";
import { streamInfoCommands } from "./stream-info.ts";
import { streamPendingCommands } from "./stream-pending.ts";
import { streamRangeCommands } from "./stream-ranges.ts";
import { streamReadCommands } from "./stream-reads.ts";
import { streamCommands } from "./streams.ts";
import { stringEditCommands } from "./string-edit.ts";
import { stringCommands } from "./strings.ts";
import { userCommands } from "./users.ts";
import { waitCommands } from "./waits.ts";

/** Every command of the engine by the full name of its row. A new family is added here. */
const engineCommands: EngineCommands = {
  ...stringCommands,
  ...setCommands,
  ...stringEditCommands,
  ...compareCommands,
  ...counterCommands,
  ...lcsCommands,
  ...keyCommands,
  ...sortCommands,
  ...expiryCommands,
  ...evictionCommands,
  ...keyListingCommands,
  ...scanCommands,
  ...databaseCommands,
  ...introspectCommands,
  ...sessionCommands,
  ...longArgumentCommands,
  ...userCommands,
  ...etcdImportCommands,
  ...since(broughtBy.collections, {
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
  }),
  ...since(broughtBy.applications, {
    ...streamCommands,
    ...streamRangeCommands,
    ...streamReadCommands,
    ...streamGroupCommands,
    ...streamDeletionCommands,
    ...streamDeliveryCommands,
    ...streamClaimCommands,
    ...streamPendingCommands,
    ...streamInfoCommands,
  }),
  ...since(broughtBy.history, { ...rangeCommands, ...leaseCommands, ...etcdCommands }),
  ...since(broughtBy.applications, {
    ...conditionCommands,
    ...lockCommands,
    ...scriptCommands,
    ...functionCommands,
    ...scriptUserCommands,
    ...waitCommands,
    ...listWaitCommands,
    ...sortedSetWaitCommands,
  }),
};

/** Whole families that one engine version brings: EngineCommand.since. */
function since(version: number, families: EngineCommands): EngineCommands {
  return Object.fromEntries(
    Object.entries(families).map(([name, command]) => [name, { since: version, ...command }]),
  );
}

/** Commands of the engine by id; undefined for a command that the connection or the node carries out. */
export const commandsById: readonly (EngineCommand | undefined)[] = commands.map(
  ({ fullName }) => engineCommands[fullName],
);

/** Their handlers alone. Each request looks here: an array of functions is read faster than fields of so many different objects. */
export const handlersById: readonly (Handler | undefined)[] = commandsById.map((known) => known?.run);

/** Which commands are a transaction of their own, by command id. */
export const isTransactionById: readonly boolean[] = commandsById.map(
  (known) => known?.isTransaction === true,
);

/** The event names of each command's changes, by command id. */
export const changeNamesById: readonly ChangeNames[] = commandsById.map((command) => {
  const changes = command?.changes ?? "nothing";
  return typeof changes === "string" ? { set: changes, removed: usualRemoval } : changes;
});

/**
 * Whether a command always takes a short time, apart from copying a value into its reply. The caller then saves a look at
 * the clock. Redis' flag "fast" alone does not tell: EXPIRE has it, and may copy a long value here.
 */
export function isQuick({ id }: Command): boolean {
  return quickById[id]!;
}

const quickById: readonly boolean[] = commands.map(
  (command) => isFast(command) && commandsById[command.id]?.room !== "value",
);

/** Whether a command has Redis' flag "fast" or is one on a single string. SET lacks the flag, but is as fast here. */
function isFast({ flags, group, firstKey, lastKey }: Command): boolean {
  return flags.includes("fast") || (group === "string" && firstKey === 1 && lastKey === 1);
}

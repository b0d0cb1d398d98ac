import { limits } from "../../../base/limits.ts";
import { undoHeld } from "../../executor/blocked/holding.ts";
import type { Execution } from "../../executor/execution.ts";
import { importBatch } from "../../snapshot/merge/import.ts";
import { isChanging, joinEndedSessions } from "../../state/shard/ownership.ts";
import type { State } from "../../state/state.ts";
import { syntaxError } from "../shared/errors.ts";
import { dismiss, type Step } from "./split.ts";

/**
 * The steps of a merge, each executed as KVORUM SHARD <step> ticket …. The source alone decides, with
 * MERGE-RELEASE or with the CANCEL that splits use too. Each step replies 1 if it has taken effect, and else 0.
 *
 *     source   EXPORT ───────────► MERGE-PREPARE ─► MERGE-FREEZE ───────► MERGE-RELEASE or CANCEL
 *     target      └─► IMPORT ─► PART … ─────────────────► the last PART ─┘      └─► MERGE-ADOPT or DISCARD
 */
export const mergeSteps: Readonly<Record<string, Step>> = {
  export: beginExport,
  "merge-prepare": prepare,
  "merge-freeze": freeze,
  "merge-release": release,
  import: beginImport,
  part,
  "merge-adopt": ({ state }, ticket) => adoptImport(state, ticket),
  discard: ({ state }, ticket) => discardImport(state, ticket),
  merged,
};

const busy = "BUSY another split or merge of this shard is in progress";
/** The ID of the long argument that collects a batch of several parts. */
export const batchId = "merge";

/** EXPORT ticket into: begins a merge. It succeeds only once, so that only one member sends data. */
function beginExport(x: Execution, ticket: number): boolean | string {
  const { shard } = x.state;
  const [into] = readNumbers(x, 1);
  if (into === undefined) return syntaxError;
  if (ticket <= shard.ownership.lastTicket) return false;
  if (isChanging(shard.ownership)) return busy;
  if (!shard.locations.some((known) => known.shard === into))
    return `BUSY the addresses of shard ${into} are not stored yet`;
  shard.update({ lastTicket: ticket, exporting: { ticket, into } });
  return true;
}

/** MERGE-PREPARE ticket: announces that all slots are about to move. */
function prepare({ state: { shard } }: Execution, ticket: number): boolean {
  const { exporting, first } = shard.ownership;
  if (exporting?.ticket !== ticket) return false;
  if (shard.phase === "serving") shard.update({ split: { ticket, shard: exporting.into, first } });
  return true;
}

/** MERGE-FREEZE ticket: stops serving all slots. */
function freeze(x: Execution, ticket: number): boolean {
  const { state } = x;
  const { exporting, split } = state.shard.ownership;
  if (exporting?.ticket !== ticket || split === undefined) return false;
  const blocked = undoHeld(x, state.waiters.all());
  state.shard.update({ split: { ...split, founders: [] } });
  for (const waiter of blocked) dismiss(state, waiter);
  return true;
}

/** MERGE-RELEASE ticket: gives up all slots permanently. The target must have committed the last part. */
function release({ state: { shard, databases } }: Execution, ticket: number): boolean {
  const { exporting, first, shard: number } = shard.ownership;
  if (exporting?.ticket !== ticket) return false;
  if (shard.phase !== "frozen") return shard.phase === "merged";
  shard.addTombstone(number, exporting.into, { last: first - 1, split: undefined, sweepAt: undefined });
  databases.clear(0);
  return true;
}

/**
 * IMPORT ticket shard first last sequence: begins a copy whose first part has this sequence number, and discards
 * an earlier copy of the same merge. Parts are accepted once SWEEP has deleted all foreign keys.
 */
function beginImport(x: Execution, ticket: number): boolean | string {
  const { shard } = x.state;
  const { ownership } = shard;
  const [source = 0, first, last = 0, next] = readNumbers(x, 4);
  if (next === undefined) return syntaxError;
  if (ownership.importing?.ticket === ticket) {
    if (next <= ownership.importing.next) return true;
    discardImport(x.state, ticket);
  } else if (ticket <= ownership.lastTicket) return false;
  else if (isChanging(ownership)) return busy;
  else if (first !== ownership.last + 1)
    return `ERR shard ${ownership.shard} is not the lower neighbor of shard ${source}`;
  const lastTicket = Math.max(ticket, ownership.lastTicket);
  shard.update({ lastTicket, importing: { ticket, shard: source, last, next, keys: 0, status: "copying" } });
  return true;
}

/** PART ticket sequence total offset bytes: adds a part of a batch of `total` bytes, and applies it if it is complete. */
function part(x: Execution, ticket: number): boolean | string {
  const { state, args } = x;
  const { shard, longArguments } = state;
  const { importing, sweepAt } = shard.ownership;
  const [sequence, total = 0, offset] = readNumbers(x, 3, 1);
  if (offset === undefined) return syntaxError;
  const isOpen = importing?.ticket === ticket && importing.status === "copying" && sweepAt === undefined;
  if (!isOpen || sequence !== importing.next) return false;
  const bytes = args.bytes.subarray(args.start[7], args.end[7]);
  const keyspace = state.keyspaces[0]!;
  const { records } = keyspace;
  const isWhole = bytes.length === total;
  const isAdded = isWhole || longArguments.add(batchId, 0, total, offset, bytes, Number.POSITIVE_INFINITY);
  const batch = isWhole ? bytes : longArguments.take(batchId)?.bytes;
  x.work += bytes.length;
  if (isAdded && (batch === undefined || importBatch(state, batch)))
    shard.updateImport({ next: sequence + 1, keys: importing.keys + keyspace.records - records });
  else shard.updateImport({ status: "invalid" });
  return true;
}

/** MERGE-ADOPT ticket: starts serving the slots that the source has released. */
export function adoptImport({ shard, sessions }: State, ticket: number): boolean {
  const { importing, shard: number } = shard.ownership;
  if (importing?.ticket !== ticket || importing.status !== "ready") return false;
  shard.deferredExpiry.resume();
  const { last, shard: source } = importing;
  for (const { id } of sessions.all()) shard.sessionSlots.markUsed(id);
  const endedSessions = joinEndedSessions(shard.ownership.endedSessions, importing.endedSessions);
  shard.addTombstone(source, number, { last, endedSessions, lastMerged: source, importing: undefined });
  if (!shard.isSharded) shard.setLocations([]);
  return true;
}

/** DISCARD ticket: ends the import of a canceled merge. SWEEP then deletes its keys. */
export function discardImport({ shard, longArguments }: State, ticket: number): boolean {
  if (shard.ownership.importing?.ticket !== ticket) return false;
  longArguments.discard(batchId);
  shard.deferredExpiry.resume();
  shard.update({ importing: undefined, sweepAt: 0 });
  return true;
}

/** MERGED shard into: stores the tombstone of a merge between two other shards. */
function merged(x: Execution, source: number): boolean | string {
  const { shard } = x.state;
  const [into] = readNumbers(x, 1);
  if (into === undefined || Math.max(source, into) >= limits.shardsMax) return syntaxError;
  if (shard.ownership.merged?.[source] !== undefined) return true;
  if ([source, into].includes(shard.ownership.shard)) return false;
  shard.addTombstone(source, into);
  return true;
}

/** Returns the `count` non-negative integers after the ticket, which `rest` arguments follow; [] if they are invalid. */
function readNumbers({ args }: Execution, count: number, rest = 0): number[] {
  if (args.count !== 4 + count + rest) return [];
  const numbers = Array.from({ length: count }, (_, i) => Number(args.integer(4 + i)));
  return numbers.every((number) => Number.isSafeInteger(number) && number >= 0) ? numbers : [];
}

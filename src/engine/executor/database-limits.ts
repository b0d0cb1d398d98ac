// Applies the `DatabaseGrowth` of a log entry to its commands.

import type { Arguments } from "../../protocol/arguments.ts";
import type { GrowthClass } from "../../protocol/commands/cost.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { overDatabaseLimit } from "../state/scripts/database-growth.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { countOf, isTree, kindOf, kinds } from "../storage/trees/head.ts";
import { Stream } from "../structures/streams/stream.ts";
import { bytesAdded, bytesOf, bytesOfTargets } from "../types/added-bytes.ts";
import { callWriter } from "./call-writer.ts";
import type { Execution, Handler } from "./execution.ts";
import { copiesAcrossDatabases } from "./write-memory.ts";

/** Whether admission control cannot tell how much a write adds to which database, so that its log entry needs the limits. */
export function isMeasuredInDatabases({ inner }: Command): boolean {
  return (
    inner.route === "transaction" ||
    inner.script !== undefined ||
    inner.namesDatabase ||
    inner.growth === "filter"
  );
}

/** Whether only its execution shows how much a command stores, as with SETRANGE or SUNIONSTORE. */
export function canOutgrowRequest({ denyOom, growth }: Command): boolean {
  return denyOom && outgrowing.has(growth);
}

const outgrowing: ReadonlySet<GrowthClass> = new Set([
  ...(["append", "stringRange", "bit", "bitFields", "bitwise"] as const),
  ...(["result", "sort", "payload", "documents"] as const),
]);

/** Whether a full database rejects a command. Unlike maxmemory, it lets workers move a job from one list to another. */
export function isDeniedInFullDatabase({ denyOom, growth }: Command): boolean {
  return denyOom && growth !== "element";
}

/** Executes a command of a transaction or script, and counts what it adds to its database. */
export function runWithinDatabaseLimit(x: Execution, run: Handler): void {
  const { command, args, db, keyspace, out } = x;
  const { databases } = x.state.growthLimit;
  if (!command.isWrite || command.inner.script !== undefined || copiesAcrossDatabases(command)) run(x);
  else if (out === callWriter && isDeniedInFullDatabase(command) && databases.refusesScript(db))
    out.error(overDatabaseLimit(db));
  else if (command.growth === "deliveries") {
    // Workers must be able to take the jobs of a full database.
    run(x);
    databases.add(db, 0);
  } else {
    const before = bytesOfTargets(keyspace, command, args);
    const entries = entriesOf(keyspace, command, args);
    run(x);
    const bytes = x.changed ? bytesAdded(keyspace, command, args, before) : 0;
    databases.add(db, x.changed && entries > 0 ? bytes - trimmedBytes(x, entries) : bytes);
  }
}

/** Returns the length of the stream to which XADD is about to add, and 0 for other commands. */
function entriesOf(keyspace: Keyspace, { name }: Command, { bytes, start, end }: Arguments): number {
  const handle = name === "xadd" ? keyspace.peek(bytes, start[1]!, end[1]!) : 0;
  if (handle === 0 || kindOf(keyspace.arena, handle) !== kinds.stream) return 0;
  stream.openRecord(keyspace, handle);
  return stream.metadata.length;
}

const stream = new Stream();

/** Estimates the size of the entries that XADD has trimmed from a stream that had `entries`, by those that are left. */
function trimmedBytes({ keyspace, command, args }: Execution, entries: number): number {
  const left = entriesOf(keyspace, command, args);
  if (left === 0 || left > entries) return 0;
  const entryBytes = bytesOf(keyspace, keyspace.peek(args.bytes, args.start[1]!, args.end[1]!)) / left;
  return (entries + 1 - left) * Math.min(entryBytes, args.to - args.from);
}

/** Replies with an error and returns true if the selected database cannot take another `bytes`. */
export function refusesGrowth(x: Execution, bytes: number): boolean {
  const { databases } = x.state.growthLimit;
  if (!databases.isOn || databases.fits(x.db, bytes)) return false;
  reject(x, x.db);
  return true;
}

/** Counts the record `source`, which COPY or MOVE is about to store in `target`. Rejects the command if it does not fit. */
export function admitCopy(x: Execution, source: number, target: Keyspace): boolean {
  const { keyspace, args, db } = x;
  const { databases } = x.state.growthLimit;
  if (!databases.isOn) return true;
  const isMove = x.command.growth === "move";
  // Samples of a stream can miss its large entries.
  const isExact = databases.hasLimit(target.db) && isTree(keyspace.arena, source);
  const bytes = bytesOf(keyspace, source, isExact ? countOf(keyspace.arena, source) : undefined);
  const added = bytes - (isMove ? 0 : bytesOf(target, target.peek(args.bytes, args.start[2]!, args.end[2]!)));
  const isFull = target === keyspace ? databases.refusesScript(db) : databases.isFull(target.db);
  if (added > 0 && (isFull || !databases.fits(target.db, added))) return reject(x, target.db);
  if (isMove) databases.add(db, -bytes);
  count(x, target.db, added);
  return true;
}

/** Counts the keys that SWAPDB is about to exchange. Rejects the command if those of the larger database do not fit into the other. */
export function admitSwap(x: Execution, first: number, second: number): boolean {
  const { databases } = x.state.growthLimit;
  if (!databases.isOn) return true;
  const difference = databases.sizeOf(second) - databases.sizeOf(first);
  const [smaller, larger] = difference > 0 ? [first, second] : [second, first];
  const bytes = Math.abs(difference);
  if (bytes > 0 && !databases.fits(smaller, bytes, false)) return reject(x, smaller);
  databases.add(larger, -bytes);
  count(x, smaller, bytes);
  return true;
}

/** Counts that a transaction or script has emptied a database. */
export function countFlush({ state }: Execution, db: number): void {
  const { databases } = state.growthLimit;
  if (state.isInTransaction) databases.add(db, -databases.sizeOf(db));
}

function count({ state }: Execution, db: number, bytes: number): void {
  const { databases } = state.growthLimit;
  databases.add(db, bytes);
  if (!state.isInTransaction) databases.commit();
}

/** Replies with the error of a full database, and aborts the transaction or script. */
function reject({ state, out }: Execution, db: number): false {
  if (state.isInTransaction) state.budget.error ||= overDatabaseLimit(db);
  out.error(overDatabaseLimit(db));
  return false;
}

// Applies the `DatabaseGrowth` of a log entry to its commands.

import type { Command } from "../../protocol/commands/definition.ts";
import { overDatabaseLimit } from "../state/scripts/database-growth.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { countOf, isTree } from "../storage/trees/head.ts";
import { bytesAdded, bytesOf, bytesOfTargets } from "../types/added-bytes.ts";
import { callWriter } from "./call-writer.ts";
import type { Execution, Handler } from "./execution.ts";
import { copiesAcrossDatabases } from "./write-memory.ts";

/** Whether admission control cannot tell how much a write adds to which database, so that its log entry needs the limits. */
export function isMeasuredInDatabases({ route, inner }: Command): boolean {
  return (
    route === "transaction" || inner.script !== undefined || inner.namesDatabase || inner.growth === "filter"
  );
}

/** Executes a command of a transaction or script, and counts what it adds to its database. */
export function runWithinDatabaseLimit(x: Execution, run: Handler): void {
  const { command, args, db, keyspace, out } = x;
  const { databases } = x.state.growthLimit;
  if (!command.isWrite || command.inner.script !== undefined || copiesAcrossDatabases(command)) run(x);
  else if (out === callWriter && command.denyOom && databases.refusesScript(db))
    out.error(overDatabaseLimit(db));
  else {
    // Workers must be able to take the jobs of a full database.
    const isCounted = command.growth !== "deliveries";
    const before = isCounted ? bytesOfTargets(keyspace, command, args) : 0;
    run(x);
    databases.add(db, isCounted && x.changed ? bytesAdded(keyspace, command, args, before) : 0);
  }
}

/** Replies with an error and returns true if the selected database cannot take another `bytes`. */
export function refusesGrowth(x: Execution, bytes: number): boolean {
  const { databases } = x.state.growthLimit;
  return databases.isOn && !databases.fits(x.db, bytes) && !reject(x, x.db);
}

/** Counts the record `source`, which COPY or MOVE is about to store in `target`. Rejects the command if it does not fit. */
export function admitCopy(x: Execution, source: number, target: Keyspace): boolean {
  const { keyspace, args, db } = x;
  const { databases } = x.state.growthLimit;
  if (!databases.isOn) return true;
  const isMove = x.command.growth === "move";
  // Samples of a stream can miss its large entries.
  const bytes = bytesOf(
    keyspace,
    source,
    isTree(keyspace.arena, source) ? countOf(keyspace.arena, source) : 0,
  );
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

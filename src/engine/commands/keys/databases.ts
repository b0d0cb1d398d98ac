import { limits } from "../../../base/limits.ts";
import { stepsPerChange, stepsPerElement, stepsPerFlush, stepsPerLookup } from "../../costs.ts";
import { refusesMemory } from "../../executor/command-work.ts";
import { admitCopy, admitSwap, countFlush } from "../../executor/database-limits.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import { abortIfOutOfWork } from "../../executor/work.ts";
import { forEachDueIndirectly } from "../../storage/keys/expired-keys.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { countOf, isTree, kindOf, kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { addWork } from "../../structures/added-work.ts";
import { TreeCopy } from "../../structures/collections/tree-copy.ts";
import { treeBytesOf } from "../../types/size.ts";
import { countOwnKeys } from "../shard/slot-keys.ts";
import { readArgument, readDatabase, sameArguments } from "../shared/arguments.ts";
import { databaseOutOfRange, reject, sameObjects, syntaxError } from "../shared/errors.ts";
import { findKey, readKey } from "../shared/lookup.ts";
import { copyRecord, leaseOf, movePopped } from "./copy.ts";

/** Commands on whole databases, or on keys in two of them. */
export const databaseCommands: EngineCommands = {
  copy: { run: copy, since: 1, allocates: "value", event: ["generic", "copy_to"] },
  move: {
    run: move,
    since: 1,
    allocates: "value",
    event: ["generic", "move_to"],
    removalEvent: ["generic", "move_from"],
  },
  swapdb: { run: swapdb, since: 1, allocates: "none", event: ["silent", "swapdb"] },
  dbsize: {
    run: dbsize,
    since: 1,
    allocates: "none",
    event: "none",
    isLongRequest: ({ shard }, _args, db) => db === 0 && shard.hasForeignKeys,
  },
  flushall: { run: flushall, since: 1, allocates: "none", event: ["silent", "flushdb"] },
  flushdb: { run: flushdb, since: 1, allocates: "none", event: ["silent", "flushdb"] },
};

function copy(x: Execution): void {
  const { args } = x;
  let target = x.keyspace;
  let replaces = false;
  for (let i = 3; i < args.count; i++) {
    if (args.is(i, "replace")) {
      replaces = true;
    } else if (args.is(i, "db") && i + 1 < args.count) {
      const named = readDatabase(x, ++i);
      if (named === undefined) return;
      target = named;
    } else {
      x.out.error(syntaxError);
      return;
    }
  }
  copyTo(x, target, replaces);
}

function copyTo(x: Execution, target: Keyspace, replaces: boolean): void {
  if (target === x.keyspace && sameArguments(x, 1, 2)) {
    x.out.error(sameObjects);
    return;
  }
  const source = readKey(x, 1);
  const allowed = source !== 0 && (replaces || !hasKey(x, target, 2));
  if (allowed) copyTrees(x, source, target, replaces ? finishReplace : finishCopy);
  else x.out.integer(0);
}

function finishReplace(x: Execution, source: number, target: Keyspace, trees: TreeCopy): void {
  target.observer.overwriting(x.args.bytes, x.args.start[2]!, x.args.end[2]!);
  finishCopy(x, source, target, trees);
}

function finishCopy(x: Execution, source: number, target: Keyspace, trees: TreeCopy): void {
  copyRecord(x, source, target, 2, trees);
  x.out.integer(1);
}

function move(x: Execution): void {
  const target = readDatabase(x, 2);
  if (target === undefined) return;
  if (target === x.keyspace) {
    x.out.error(sameObjects);
    return;
  }
  const source = findKey(x, 1);
  const allowed = source !== 0 && !hasKey(x, target, 1);
  if (allowed) copyTrees(x, source, target, finishMove);
  else x.out.integer(0);
}

function finishMove(x: Execution, source: number, target: Keyspace, trees: TreeCopy): void {
  copyRecord(x, source, target, 1, trees);
  const owner = leaseOf(x);
  movePopped(x, source, target, 1);
  x.keyspace.removeEmptied(source);
  if (owner !== undefined) x.state.leases.attach(target.db, readArgument(x, 1, moved), owner);
  x.out.integer(1);
}

/**
 * Copies the trees that hold the first key's collection, in time slices if they are large. Then calls
 * `finish`, which updates the keys and writes the reply.
 */
function copyTrees(x: Execution, source: number, target: Keyspace, finish: typeof finishCopy): void {
  const { keyspace } = x;
  const count = isTree(keyspace.arena, source) ? countOf(keyspace.arena, source) : 0;
  let bytes = treeBytesOf(keyspace, source);
  // The size of a stream is extrapolated from its first entries, which is too imprecise to reject it.
  if (bytes > x.state.limits.workingBytesMax && kindOf(keyspace.arena, source) === kinds.stream) {
    x.work += count * stepsPerElement;
    bytes = treeBytesOf(keyspace, source, count);
  }
  if (refusesMemory(x, bytes) || !admitCopy(x, source, target)) return;
  x.work += count * stepsPerElement + bytes;
  if (count > 0 && abortIfOutOfWork(x)) return;
  const trees = new TreeCopy(keyspace, source, target);
  runJob(x, {
    isolation: "write",
    elements: count,
    bytes,
    steps: (own) => copyAndFinish(own, own === x ? source : 0, target, trees, finish),
  });
}

/**
 * The job of `copyTrees`. `source` is the record handle of the first key, or 0 if the record may move between
 * time slices and must be looked up again.
 */
function* copyAndFinish(
  x: Execution,
  source: number,
  target: Keyspace,
  trees: TreeCopy,
  finish: typeof finishCopy,
): Steps {
  yield* trees.steps();
  finish(x, source || findKey(x, 1), target, trees);
}

function hasKey(x: Execution, keyspace: Keyspace, key: number): boolean {
  const { args } = x;
  return keyspace.find(args.bytes, args.start[key]!, args.end[key]!) !== 0;
}

function swapdb(x: Execution): void {
  const first = readIndex(x, 1, "first");
  if (first === undefined) return;
  const second = readIndex(x, 2, "second");
  if (second === undefined) return;
  if (Math.min(first, second) < 0 || Math.max(first, second) >= x.state.settings.databases) {
    x.out.error(databaseOutOfRange);
    return;
  }
  if (first !== second && (x.state.isReservedForEtcd(first) || x.state.isReservedForEtcd(second))) {
    x.out.error(`ERR database ${x.state.etcdDatabase} is reserved by etcd-database and cannot be swapped`);
    return;
  }
  if (first !== second) addWork(x, 2 * (stepsToEmpty(x, first) + stepsToEmpty(x, second)));
  if (!admitSwap(x, first, second)) return;
  if (x.state.databases.swap(first, second)) x.changed = true;
  x.out.ok();
}

function readIndex(x: Execution, index: number, which: string): number | undefined {
  const value = x.args.integer(index);
  if (value !== undefined && value >= -(2 ** 31) && value < 2 ** 31) return Number(value);
  return reject(x, `ERR invalid ${which} DB index`);
}

function dbsize(x: Execution): void {
  if (x.db === 0 && x.state.shard.hasForeignKeys) {
    countOwnKeys(x);
    return;
  }
  const { keyspace } = x;
  let count = keyspace.count(x.state.limits.countedExpiredMax);
  addWork(x, (keyspace.records - count) * stepsPerElement);
  const examined = forEachDueIndirectly(keyspace, limits.expiredPerTick, (handle) => {
    if (!keyspace.isLive(handle)) count--;
  });
  addWork(x, examined * stepsPerLookup);
  if (examined < limits.expiredPerTick) x.out.integer(count);
  else countOwnKeys(x);
}

function flushall(x: Execution): void {
  if (!hasFlushMode(x)) return;
  x.work += stepsPerFlush;
  for (let db = 0; db < x.state.keyspaces.length; db++) if (!x.state.isReservedForEtcd(db)) clear(x, db);
  finishFlush(x, true);
}

function flushdb(x: Execution): void {
  if (!hasFlushMode(x)) return;
  clear(x, x.db);
  x.work += x.changed || !x.state.rules.accurateScriptCosts ? stepsPerFlush : stepsPerChange;
  finishFlush(x, x.db === 0);
}

/** Flushing database 0 drops all search indexes, even if it has no keys, as in Redis. */
function finishFlush(x: Execution, hasDatabase0: boolean): void {
  const { changes, indexDefinitions } = x.state;
  if (!x.changed) changes.onEmptyFlush?.();
  for (const { name } of hasDatabase0 ? indexDefinitions.all : []) {
    indexDefinitions.remove(name);
    x.work += stepsPerChange;
    x.changed = true;
  }
  x.out.ok();
}

function clear(x: Execution, db: number): void {
  const steps = stepsToEmpty(x, db);
  if (!x.state.databases.clear(db)) return;
  x.changed = true;
  addWork(x, steps);
  countFlush(x, db);
}

/**
 * Returns the CPU cost, in the steps of costs.ts, of emptying a database: detaching its keys from their
 * leases, and checking the blocked commands.
 */
function stepsToEmpty({ state }: Execution, db: number): number {
  return state.leases.countKeysIn(db) * stepsPerChange + state.waiters.count * stepsPerElement;
}

/**
 * Validates the optional ASYNC or SYNC argument, and replies with an error if it is invalid. Both modes
 * behave the same, since emptying a database is always immediate and fast.
 */
function hasFlushMode(x: Execution): boolean {
  const { args } = x;
  if (args.count === 1 || (args.count === 2 && (args.is(1, "async") || args.is(1, "sync")))) return true;
  x.out.error(syntaxError);
  return false;
}

/** A reusable span for the name of the key that MOVE attaches to its lease. */
const moved: Span = new Span();

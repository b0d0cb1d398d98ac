import { halfSipHash } from "../../base/hash/half-sip-hash.ts";
import { viewOf } from "../../base/words.ts";
import type { History } from "../state/history/history.ts";
import type { LongArgument } from "../state/long-arguments/long-arguments.ts";
import type { Session } from "../state/sessions/session.ts";
import type { State } from "../state/state.ts";
import { Rows, type Tables } from "../state/tables/tables.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { Arena } from "../storage/memory/arena.ts";
import {
  createdOf,
  deadlineOf,
  flagsOf,
  keyLength,
  keyStart,
  modifiedOf,
  valueLength,
  versionOf,
  viewOfPage,
} from "../storage/memory/record.ts";
import { isTree, kindOf, savedTreeBytes } from "../storage/trees/head.ts";
import type { Pack } from "../storage/trees/pack.ts";
import { TreeWalk } from "../structures/collections/load.ts";

/**
 * Returns a 64-bit hex hash of everything that must be equal on all members after the same log entry: keys
 * with their databases, values, expiry times, revisions and versions; sessions with their replies; system
 * tables; the history; partly received large values; and the engine's revision, times and version. Record hashes are
 * summed, so their order and addresses do not matter.
 *
 * The hash detects accidental divergence. It is not secure against an attacker, since its keys are in the
 * source.
 */
export function stateHash(state: State): string {
  const sums = new Uint32Array(hashKeys.length);
  for (const [db, keyspace] of state.keyspaces.entries())
    if (keyspace.records > 0) addKeyspace(sums, db, keyspace);
  fields.fill(0);
  fields[0] = state.revision;
  fields[1] = Math.max(0, state.now);
  fields[2] = state.version;
  fields[3] = state.wallAheadMs;
  addFields(sums);
  for (const session of state.sessions.all()) addSession(sums, session);
  state.waiters.flush();
  addRows(sums, state.tables);
  for (const db of state.keyspaces.keys()) if (state.history.isKept(db)) addChanges(sums, db, state.history);
  for (const argument of state.longArguments.all()) addLongArgument(sums, argument);
  return [...sums].map((sum) => sum.toString(16).padStart(8, "0")).join("");
}

function addKeyspace(sums: Uint32Array, db: number, keyspace: Keyspace): void {
  keyspace.walk(0, Number.POSITIVE_INFINITY, (handle) => {
    addRecord(sums, db, keyspace.arena, handle);
    if (isTree(keyspace.arena, handle)) addElements(sums, new TreeWalk(db, keyspace, handle));
  });
}

/** Adds each element of a large collection with its rank, since members may split its leaves differently. */
function addElements(sums: Uint32Array, walk: TreeWalk): void {
  let rank = 0;
  do {
    rank = addItems(sums, walk.pack, rank);
  } while (walk.next());
}

/** Hashes the items of a leaf, starting at rank `first`. Returns the rank after the last item. */
function addItems(sums: Uint32Array, pack: Pack, first: number): number {
  let rank = first;
  for (pack.toSlot(0); pack.slot < pack.count; rank++) {
    const { at } = pack;
    pack.forward();
    for (const [i, key] of hashKeys.entries())
      sums[i]! += halfSipHash(key ^ rank, ~key, pack.view, at, pack.at);
  }
  return rank;
}

/** Adds each row of the system tables with its rank. */
function addRows(sums: Uint32Array, tables: Tables): void {
  const rows = new Rows(tables);
  let rank = 0;
  for (let leaf = rows.firstLeaf(); leaf !== undefined; leaf = rows.nextLeaf())
    rank = addItems(sums, leaf, rank);
}

/** Adds each change in the history of a database with its rank. Compacted changes are not part of the state. */
function addChanges(sums: Uint32Array, db: number, history: History): void {
  const { journal } = history.of(db);
  const first = journal.seek(history.firstKnown(db));
  for (let position = first; position < journal.tail; position++) {
    const { revision, isRemoval, key, previous } = journal.at(position);
    fields.fill(0);
    fields.set([-4, db, position - first, revision, isRemoval ? 1 : 0]);
    for (const [i, hashKey] of hashKeys.entries()) {
      const ofKey = halfSipHash(hashKey, ~hashKey, key.view, key.from, key.to);
      fields[8 + i] = halfSipHash(hashKey, ofKey, previous.view, previous.from, previous.to);
    }
    addFields(sums);
  }
}

function addRecord(sums: Uint32Array, db: number, arena: Arena, handle: number): void {
  const start = keyStart(arena, handle);
  const keyBytes = keyLength(arena, handle);
  // Exclude the root pointers of a tree: they are memory addresses, which differ between members.
  const valueBytes = isTree(arena, handle)
    ? savedTreeBytes(kindOf(arena, handle))
    : valueLength(arena, handle);
  const view = viewOfPage(arena, handle);
  fields[0] = 1 + db;
  fields[1] = flagsOf(arena, handle);
  fields[2] = keyBytes;
  fields[3] = valueBytes;
  fields[4] = deadlineOf(arena, handle);
  fields[5] = createdOf(arena, handle);
  fields[6] = modifiedOf(arena, handle);
  fields[7] = versionOf(arena, handle);
  for (const [i, key] of hashKeys.entries()) {
    fields[8 + i] = halfSipHash(key, ~key, view, start, start + keyBytes + valueBytes);
  }
  addFields(sums);
}

/** Hashes a session. Each reply is hashed separately, since their order may differ between members. */
function addSession(sums: Uint32Array, session: Session): void {
  fields.fill(0);
  fields[0] = -1;
  fields[1] = session.id;
  fields[2] = session.ttlMs;
  fields[3] = session.deadline;
  fields[4] = session.low;
  addFields(sums);
  for (const [sequence, reply] of session.replies)
    addReply(sums, session.id, sequence, session.link ?? reply);
}

function addReply(sums: Uint32Array, id: number, sequence: number, reply: string | undefined): void {
  fields.fill(0);
  fields[0] = -2;
  fields[1] = id;
  fields[2] = sequence;
  fields[3] = reply?.length ?? -1;
  const bytes = viewOf(Buffer.from(reply ?? "", "latin1"));
  for (const [i, key] of hashKeys.entries())
    fields[8 + i] = halfSipHash(key, ~key, bytes, 0, bytes.byteLength);
  addFields(sums);
}

function addLongArgument(sums: Uint32Array, argument: LongArgument): void {
  const { id, bytes, from, length, total, deadline } = argument;
  const name = viewOf(Buffer.from(id, "latin1"));
  fields.fill(0);
  fields[0] = -3;
  fields[1] = halfSipHash(0, 0, name, 0, name.byteLength);
  fields[2] = from;
  fields[3] = length;
  fields[4] = total;
  fields[5] = deadline;
  for (const [i, key] of hashKeys.entries())
    fields[8 + i] = halfSipHash(key, ~key, viewOf(bytes), from, from + length);
  addFields(sums);
}

function addFields(sums: Uint32Array): void {
  for (const [i, key] of hashKeys.entries()) {
    sums[i]! += halfSipHash(~key, key, fieldsView, 0, fields.byteLength);
  }
}

/** HalfSipHash keys of the two 32-bit hashes that form the 64-bit result. */
const hashKeys: readonly number[] = [0x243f6a88, 0x13198a2e];
/** Scratch array: the numeric fields of the record or session being hashed, then the hashes of its bytes. */
const fields = new Float64Array(8 + hashKeys.length);
const fieldsView: DataView = new DataView(fields.buffer);

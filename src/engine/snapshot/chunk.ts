import { limits } from "../../base/limits.ts";
import { readU32 } from "../../base/numbers.ts";
import { viewOf } from "../../base/words.ts";
import { refuseChunk as refuse } from "../state/chunk-fault.ts";
import { loadPart, readPart } from "../state/long-arguments/part-chunk.ts";
import type { Session } from "../state/sessions/session.ts";
import { readSession } from "../state/sessions/session-chunk.ts";
import type { State } from "../state/state.ts";
import { areRows } from "../state/tables/tables.ts";
import type { RecordMetadata } from "../storage/keys/record-store.ts";
import type { Arena } from "../storage/memory/arena.ts";
import {
  collectionFlag,
  createdOf,
  deadlineOf,
  flagsOf,
  keyLength,
  modifiedOf,
  rawFlag,
  valueLength,
  versionOf,
} from "../storage/memory/record.ts";
import { isTree, kindOf, savedTreeBytes, treeBit } from "../storage/trees/head.ts";
import { appendElements, restoreTree } from "../structures/collections/load.ts";
import { isSavedValue } from "../types/index.ts";
import { accessKind, checkAccessChunk, loadAccessChunk } from "./access-chunk.ts";
import { loadHistoryRows } from "./history-rows.ts";
import { journalKind, loadJournalChunk, readJournalChunk } from "./journal-chunk.ts";

/**
 * The format of a chunk, the unit in which snapshots are stored and sent to other members. Each chunk is
 * parsed on its own. Their order matters only among the elements of one collection, among the parts of
 * one long argument (a large value replicated in parts), and among rows and the changes that follow them. The columns are byte offset, type (little endian)
 * and meaning:
 *
 *     chunk    0  u8   kind: 1 records, 2 sessions, 4 elements of a collection, 5 rows, 6 a part of a long argument,
 *                      7 changes in the history (journal-chunk.ts), 8 LRU or LFU statistics (access-chunk.ts); 3 users is reserved
 *                      A chunk of records has the high 4 bits of their database numbers in the high 4 bits of this byte.
 *              1  …    contents, up to the end of the chunk
 *
 *     record   0  u8   database, low 4 bits | raw 1 bit | deadline 1 bit | history 1 bit | collection 1 bit
 *                      raw and collection both set: a string that was written through the etcd API
 *              1  u16  length of the key
 *              3  u32  length of the value
 *              7  u48  modified revision
 *            ┌    i64  expiry time             ┐ only with `deadline`; see deadline.ts
 *            ┌    u48  created revision        ┐ only with `history`; otherwise the record was written once,
 *            └    u48  version                 ┘ so created equals modified and the version is 1
 *                 …    key, then value. A collection has its in-memory format (storage/trees/head.ts). For a tree, that is only
 *                      its first byte, its element count and a stream's metadata. The elements follow in separate chunks.
 *                      A JSON document counts as a collection here, and is stored whole.
 *
 *     elements 1  u8   database
 *              2  u16  length of the key
 *              4  …    key, then elements in pack format (storage/trees/pack.ts)
 *
 *     rows     1  …    rows of the system tables in pack format, in order (state/tables/tables.ts)
 *
 *     part     1  u8   length of the id
 *              2  u32  offset of the argument in its buffer (state/long-arguments/)
 *              6  u32  length of the whole argument
 *             10  u32  offset of this part in the argument
 *             14  u48  expiry time, Unix time in ms
 *             20  …    id, then the bytes of this part
 *
 *     session  0  u48  id
 *              6  u32  TTL in ms
 *             10  u64  expiry time, Unix time in ms
 *             18  u48  lowest sequence number that may still be applied or queried
 *             24  u32  number of replies
 *            ┌    u48  sequence number                       ┐ for each reply
 *            │    u32  length, or 2^32 − 1 if not retained   │
 *            └    …    reply                                 ┘
 */
const recordsKind = 1;
export const sessionsKind = 2;
export const elementsKind = 4;
export const rowsKind = 5;
export const partKind = 6;
const fixedBytes = 13;
const deadlineBytes = 8;
const historyBytes = 12;

const databaseMask = 15;
const rawBit = 16;
const deadlineBit = 32;
const historyBit = 64;
const collectionBit = 128;

/** Returns the first byte of a chunk with records of this database. */
export function recordsKindOf(db: number): number {
  return recordsKind | (db & ~databaseMask);
}

export function hasRecords(chunk: Buffer): boolean {
  return (chunk[0]! & databaseMask) === recordsKind;
}

/** Returns the lowest database that a chunk of records can contain. */
export function firstDatabaseOf(chunk: Buffer): number {
  return chunk[0]! & ~databaseMask;
}

/** The size of an elements chunk's header, before the key. */
export const elementsHeadBytes = 4;

/**
 * Returns how many bytes of a value are stored in its snapshot record. A tree's elements are stored
 * separately.
 */
export function savedLength(arena: Arena, handle: number): number {
  return isTree(arena, handle) ? savedTreeBytes(kindOf(arena, handle)) : valueLength(arena, handle);
}

/** The maximum size of a record's header. */
export const headBytesMax: number = fixedBytes + deadlineBytes + historyBytes;

/** Writes the header of a record (the fields before its key). Returns its length in bytes. */
export function writeHead(
  into: Buffer,
  at: number,
  db: number,
  arena: Arena,
  handle: number,
  deadline: number = deadlineOf(arena, handle),
): number {
  const view = viewOf(into);
  const created = createdOf(arena, handle);
  const modified = modifiedOf(arena, handle);
  const version = versionOf(arena, handle);
  const isNew = version === 1 && created === modified;
  const valueFlags = flagsOf(arena, handle);
  const flags =
    (valueFlags & rawFlag ? rawBit : 0) |
    (deadline === 0 ? 0 : deadlineBit) |
    (isNew ? 0 : historyBit) |
    (valueFlags & collectionFlag ? collectionBit : 0);
  view.setUint8(at, (db & databaseMask) | flags);
  view.setUint16(at + 1, keyLength(arena, handle), true);
  view.setUint32(at + 3, savedLength(arena, handle), true);
  setU48(view, at + 7, modified);
  let end = at + fixedBytes;
  if (deadline !== 0) {
    view.setUint32(end, deadline, true);
    view.setUint32(end + 4, Math.floor(deadline / 2 ** 32), true);
    end += deadlineBytes;
  }
  if (!isNew) {
    setU48(view, end, created);
    setU48(view, end + 6, version);
    end += historyBytes;
  }
  return end - at;
}

/**
 * Loads the records or sessions of a chunk into an engine, after State.beginLoading. Throws KvorumError if the chunk is damaged:
 * then the caller must reset the engine.
 */
export function loadChunk(state: State, chunk: Buffer): void {
  for (const _ of loadSteps(state, chunk));
}

/**
 * Like `loadChunk`, but yields while it copies long values. `chunk` must stay valid until the iteration ends.
 */
export function* loadSteps(state: State, chunk: Buffer): Iterable<void> {
  const { revision, sessions } = state;
  if (hasRecords(chunk)) return yield* recordSteps(state, chunk);
  if (chunk[0] === elementsKind) return loadElements(state, chunk);
  if (chunk[0] === rowsKind) return loadRows(state, chunk);
  if (chunk[0] === journalKind) return loadJournalChunk(state.history, chunk);
  if (chunk[0] === partKind) return loadPart(state.longArguments, chunk);
  if (chunk[0] === accessKind) return loadAccessChunk(state, chunk);
  forEachIn(
    chunk,
    revision,
    () => {},
    (at, session) => {
      if (!sessions.restore(session)) refuse(at, "a second session with the same id");
    },
  );
}

/** Completes the loading of a snapshot after its last chunk. Yields often. Throws KvorumError if it is damaged. */
export function* finishLoading(state: State): Iterable<void> {
  yield* loadHistoryRows(state, state.historyRows);
  state.historyRows.clear();
}

function* recordSteps({ revision, keyspaces }: State, chunk: Buffer): Iterable<void> {
  for (let at = 1; at < chunk.length;) {
    readRecord(chunk, at, revision);
    const { db, keyFrom, keyTo, valueTo } = location;
    const keyspace = keyspaces[firstDatabaseOf(chunk) + db] ?? refuse(at, "a record of no database");
    if (metadata.flags === collectionFlag && (chunk[keyTo]! & treeBit) !== 0) {
      if (!restoreTree(keyspace, metadata, chunk.subarray(keyFrom, keyTo), chunk.subarray(keyTo, valueTo)))
        refuse(at, "a second record of the same key");
      at = valueTo;
      continue;
    }
    const handle = keyspace.restore(metadata, chunk, keyFrom, keyTo, valueTo);
    if (handle === 0) refuse(at, "a second record of the same key");
    for (let from = keyFrom + limits.copyBytesPerStep; from < valueTo; from += limits.copyBytesPerStep) {
      yield;
      keyspace.store.fill(handle, chunk, keyFrom, from, valueTo);
    }
    at = valueTo;
  }
}

/** Appends the elements of a chunk to their collection, whose record was loaded before. */
function loadElements({ keyspaces }: State, chunk: Buffer): void {
  const keyTo = elementsStart(chunk);
  const keyspace = keyspaces[chunk[1]!] ?? refuse(0, "elements of no database");
  if (!appendElements(keyspace, chunk.subarray(elementsHeadBytes, keyTo), chunk.subarray(keyTo)))
    refuse(0, "elements of a collection that has no record, or that are damaged");
}

function loadRows(state: State, chunk: Buffer): void {
  if (!state.tables.append(chunk.subarray(1), state.historyRows)) refuse(0, "damaged rows");
  state.reloadTables();
}

/** Validates the header of an elements chunk and returns the length of its key. */
function readElementsHead(chunk: Buffer): number {
  if (chunk.length < elementsHeadBytes) refuse(0, "the chunk ends within its head");
  const length = viewOf(chunk).getUint16(2, true);
  if (elementsHeadBytes + length > chunk.length) refuse(0, "the chunk ends within a key");
  return length;
}

/** Returns the offset of the first element in an elements chunk, after the database and the key. */
export function elementsStart(chunk: Buffer): number {
  return elementsHeadBytes + readElementsHead(chunk);
}

/** Returns the end offset of the record that starts at `at` in a chunk from a `SnapshotImage`. Validates nothing. */
export function recordEnd(chunk: Buffer, at: number): number {
  const flags = chunk[at]!;
  const optionalBytes = (flags & deadlineBit ? deadlineBytes : 0) + (flags & historyBit ? historyBytes : 0);
  return at + fixedBytes + optionalBytes + (chunk[at + 1]! | (chunk[at + 2]! << 8)) + readU32(chunk, at + 3);
}

/** Running totals of the keys and sessions in a snapshot's chunks. */
export interface Counts {
  /** Number of keys in each database. */
  readonly keys: number[];
  sessions: number;
}

/** Adds the keys and sessions of a chunk to the counts. Throws KvorumError if the chunk is damaged. */
export function countChunk(chunk: Buffer, revision: number, counts: Counts): void {
  forEachIn(
    chunk,
    revision,
    () => {
      const db = firstDatabaseOf(chunk) + location.db;
      counts.keys[db] = (counts.keys[db] ?? 0) + 1;
    },
    () => counts.sessions++,
  );
}

/** Visits each record or session of a chunk. `onRecord` finds the parsed record in `metadata` and `location`. */
function forEachIn(
  chunk: Buffer,
  revision: number,
  onRecord: (at: number) => void,
  onSession: (at: number, session: Session) => void,
): void {
  if (hasRecords(chunk)) {
    for (let at = 1; at < chunk.length; at = location.valueTo) {
      readRecord(chunk, at, revision);
      onRecord(at);
    }
  } else if (chunk[0] === sessionsKind) {
    for (let at = 1; at < chunk.length;) {
      const { session, end } = readSession(chunk, at);
      onSession(at, session);
      at = end;
    }
  } else if (chunk[0] === elementsKind) {
    readElementsHead(chunk);
  } else if (chunk[0] === rowsKind) {
    if (!areRows(chunk.subarray(1))) refuse(0, "damaged rows");
  } else if (chunk[0] === journalKind) {
    readJournalChunk(chunk);
  } else if (chunk[0] === partKind) {
    readPart(chunk);
  } else if (chunk[0] === accessKind) {
    checkAccessChunk(chunk);
  } else {
    refuse(0, `a chunk of kind ${chunk[0]}, which this version does not know`);
  }
}

/**
 * The metadata of the record that `readRecord` read last. One object is reused for all records, to avoid
 * allocations.
 */
const metadata: RecordMetadata = {
  deadline: 0,
  created: 0,
  modified: 0,
  version: 0,
  flags: 0,
};
/**
 * The database and the offsets in the chunk of the record that was read last. The next record begins at
 * `valueTo`.
 */
const location: RecordLocation = { db: 0, keyFrom: 0, keyTo: 0, valueTo: 0 };

interface RecordLocation {
  /** Relative to `firstDatabaseOf` the chunk. */
  db: number;
  keyFrom: number;
  keyTo: number;
  valueTo: number;
}

/** Parses the record at `at`. The result is valid until the next record is read. Throws KvorumError if it is damaged. */
export function parseRecord(
  chunk: Buffer,
  at: number,
  revision: number,
): { readonly metadata: RecordMetadata; readonly location: RecordLocation } {
  readRecord(chunk, at, revision);
  return { metadata, location };
}

/**
 * Reads a record into `metadata` and `location`. `revision` is the snapshot's; a record with a later one is
 * rejected.
 */
function readRecord(chunk: Buffer, at: number, revision: number): void {
  const view = viewOf(chunk);
  const flags = chunk[at]!;
  const hasDeadline = (flags & deadlineBit) !== 0;
  const hasHistory = (flags & historyBit) !== 0;
  const keyFrom = at + fixedBytes + (hasDeadline ? deadlineBytes : 0) + (hasHistory ? historyBytes : 0);
  if (keyFrom > chunk.length) refuse(at, "the chunk ends within a record");
  const keyTo = keyFrom + view.getUint16(at + 1, true);
  const valueTo = keyTo + view.getUint32(at + 3, true);
  if (valueTo > chunk.length) refuse(at, "the chunk ends within a record");
  const history = keyFrom - historyBytes;
  metadata.flags = (flags & rawBit ? rawFlag : 0) | (flags & collectionBit ? collectionFlag : 0);
  if (metadata.flags === collectionFlag && !isSavedValue(chunk, keyTo, valueTo))
    refuse(at, "a damaged value, or one of an unknown type");
  metadata.modified = getU48(view, at + 7);
  metadata.created = hasHistory ? getU48(view, history) : metadata.modified;
  metadata.version = hasHistory ? getU48(view, history + 6) : 1;
  metadata.deadline = hasDeadline ? getI64(view, at + fixedBytes) : 0;
  location.db = flags & databaseMask;
  location.keyFrom = keyFrom;
  location.keyTo = keyTo;
  location.valueTo = valueTo;
  checkMetadata(revision, at, hasDeadline, valueTo - keyTo);
}

function checkMetadata(revision: number, at: number, hasDeadline: boolean, valueBytes: number): void {
  const { created, modified, version, deadline } = metadata;
  if (created < 1 || created > modified || modified > revision) {
    refuse(at, `a record of revisions ${created} to ${modified} in a state of revision ${revision}`);
  }
  if (version < 1) refuse(at, "a record that was never written");
  if (hasDeadline && (deadline === 0 || Math.abs(deadline) > limits.deadlineMsMax))
    refuse(at, `a deadline at ${deadline}`);
  if (valueBytes > limits.valueBytesMax) refuse(at, `a value of ${valueBytes} bytes`);
}

function setU48(view: DataView, at: number, value: number): void {
  view.setUint32(at, value, true);
  view.setUint16(at + 4, Math.floor(value / 2 ** 32), true);
}

function getU48(view: DataView, at: number): number {
  return view.getUint16(at + 4, true) * 2 ** 32 + view.getUint32(at, true);
}

function getI64(view: DataView, at: number): number {
  return view.getInt32(at + 4, true) * 2 ** 32 + view.getUint32(at, true);
}

import { limits } from "../../base/limits.ts";
import { readU32 } from "../../base/numbers.ts";
import { copyRange, viewOf } from "../../base/words.ts";
import { refuseChunk as refuse } from "../state/chunk-fault.ts";
import { loadPart, readPart } from "../state/long-arguments/part-chunk.ts";
import type { Session } from "../state/sessions/session.ts";
import { readSession, sessionLength, writeSession } from "../state/sessions/session-chunk.ts";
import type { State } from "../state/state.ts";
import { areRows } from "../state/tables/tables.ts";
import type { RecordFacts } from "../storage/keys/record-store.ts";
import type { Arena } from "../storage/memory/arena.ts";
import {
  bytesOf,
  collectionFlag,
  createdOf,
  deadlineOf,
  flagsOf,
  keyLength,
  keyStart,
  modifiedOf,
  rawFlag,
  valueLength,
  versionOf,
  viewOfPage,
} from "../storage/memory/record.ts";
import { isCollectionHead, isTree, kindOf, savedTreeBytes, treeBit } from "../storage/trees/head.ts";
import type { Pack } from "../storage/trees/pack.ts";
import { appendElements, restoreTree } from "../structures/collections/load.ts";

/**
 * Bytes of the engine's state in a snapshot, on disk or on the way to another member. Each chunk is read by itself. The
 * order of chunks does not matter, except for the elements of one collection and the parts of one argument. Numbers are little
 * endian.
 *
 *     chunk    0  u8   kind: 1 records, 2 sessions, 4 elements of a collection, 5 rows, 6 a part of a long argument; 3 users
 *                      is reserved
 *              1  …    up to the end
 *
 *     record   0  u8   database 4 bits | raw 1 bit | deadline 1 bit | history 1 bit | collection 1 bit
 *                      raw and collection together: a string that was written through the etcd API
 *              1  u16  length of the key
 *              3  u32  length of the value
 *              7  u48  modified revision
 *            ┌    i64  deadline                ┐ with `deadline`: see deadline.ts
 *            ┌    u48  created revision        ┐ with `history`; without, the record was written once:
 *            └    u48  version                 ┘ created is modified, and the version is 1
 *                 …    key, value: of a collection as in memory (storage/trees/head.ts). The value of a tree is only its
 *                      first byte, its number of elements and a stream's metadata. The elements follow in chunks of their own.
 *
 *     elements 1  u8   database
 *              2  u16  length of the key
 *              4  …    key, elements as in a pack (storage/trees/pack.ts)
 *
 *     rows     1  …    rows of the system tables as in a pack, in order (state/tables/tables.ts)
 *
 *     part     1  u8   length of the id
 *              2  u32  bytes of memory before the argument (state/long-arguments/)
 *              6  u32  length of the whole argument
 *             10  u32  bytes before this part
 *             14  u48  deadline, ms since 1970
 *             20  …    id, bytes of the argument
 *
 *     session  0  u48  id
 *              6  u32  time to live, ms
 *             10  u64  deadline, ms since 1970
 *             18  u48  lowest sequence that may still be applied or asked for
 *             24  u32  number of replies
 *            ┌    u48  sequence                           ┐ each
 *            │    u32  length; 2^32 − 1: it was not kept  │
 *            └    …    reply                              ┘
 */
export const recordsKind = 1;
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

/** The bytes of a chunk, in parts that follow each other. */
export type Chunk = readonly Buffer[];

/** Gathers records and sessions into chunks of about `limits.chunkBytes`. A larger record gets a chunk of its own. */
export class ChunkQueue {
  /** Bytes of chunks that the caller has not taken yet. */
  bytes = 0;

  readonly #ready: Chunk[] = [];
  /** The chunk that is being filled. `#end` is the end of what it holds; 0: no chunk is begun. */
  #open: Buffer = noBytes;
  #end = 0;
  /** Buffers of waiting chunks that can be used again, since new memory costs more than the copy into it. */
  readonly #buffers = new Map<Chunk, Buffer>();
  readonly #spares: Buffer[] = [];
  #taken: Buffer | undefined;
  /** Buffers of large records that chunks read from, without a copy. */
  readonly #lent = new Map<Chunk, Buffer>();
  /** The collection whose elements go into the open chunk. */
  #owner: ElementsOwner | undefined;
  /** The chunk that the caller took last and may still read. */
  #takenChunk: Chunk | undefined;

  /** Adds a copy of a record. */
  add(db: number, arena: Arena, handle: number): void {
    const start = keyStart(arena, handle);
    const size = keyLength(arena, handle) + savedLength(arena, handle);
    const at = this.#reserve(recordsKind, headBytesMax + size);
    const body = at + writeHead(this.#open, at, db, arena, handle);
    const page = bytesOf(arena, handle);
    copyRange(page, viewOfPage(arena, handle), start, start + size, this.#open, viewOf(this.#open), body);
    this.#end = body + size;
    this.bytes += this.#end - at;
  }

  /**
   * Adds a large record without copying it. The keyspace must not write to the record's buffer while `hasLent` is true.
   */
  addLarge(db: number, arena: Arena, handle: number): void {
    const head = Buffer.allocUnsafe(1 + headBytesMax);
    head[0] = recordsKind;
    const headEnd = 1 + writeHead(head, 1, db, arena, handle);
    const start = keyStart(arena, handle);
    const end = start + keyLength(arena, handle) + valueLength(arena, handle);
    const bytes = bytesOf(arena, handle);
    const chunk = [head.subarray(0, headEnd), bytes.subarray(start, end)];
    this.#ready.push(chunk);
    this.#lent.set(chunk, bytes);
    this.bytes += headEnd + end - start;
  }

  /** Adds elements of a collection that is a tree: the items of a leaf, after those that were added before. */
  addElements(owner: ElementsOwner, { bytes, first, end }: Pack): void {
    const size = end - first;
    if (this.#owner !== owner || this.#end + size > this.#open.length) {
      const { db, key } = owner;
      this.endChunk();
      this.#open = this.#bufferOf(elementsHeadBytes + key.length + size);
      this.#open[0] = elementsKind;
      this.#open[1] = db;
      viewOf(this.#open).setUint16(2, key.length, true);
      this.#end = elementsHeadBytes + key.copy(this.#open, elementsHeadBytes);
      this.bytes += this.#end;
      this.#owner = owner;
    }
    bytes.copy(this.#open, this.#end, first, end);
    this.#end += size;
    this.bytes += size;
  }

  /** Adds rows of the system tables, after those that were added before. */
  addRows({ bytes, first, end }: Pack): void {
    const at = this.#reserve(rowsKind, end - first);
    bytes.copy(this.#open, at, first, end);
    this.#end = at + end - first;
    this.bytes += end - first;
  }

  /** Adds a chunk whose bytes never change. */
  addWhole(chunk: Chunk): void {
    this.endChunk();
    this.#ready.push(chunk);
    for (const part of chunk) this.bytes += part.length;
  }

  /** Adds a copy of a session. */
  addSession(session: Session): void {
    const at = this.#reserve(sessionsKind, sessionLength(session));
    this.#end = writeSession(this.#open, at, session);
    this.bytes += this.#end - at;
  }

  /** Whether a chunk still reads from this buffer of a large record. */
  hasLent(bytes: Buffer): boolean {
    if (this.#lent.size === 0) return false;
    for (const lent of this.#lent.values()) if (lent === bytes) return true;
    return false;
  }

  get hasLentAny(): boolean {
    return this.#lent.size > 0;
  }

  /** Takes the next finished chunk. The caller may read it until it takes another one. */
  take(): Chunk | undefined {
    if (this.#taken !== undefined && this.#spares.length < sparesMax) this.#spares.push(this.#taken);
    this.#taken = undefined;
    if (this.#takenChunk !== undefined) this.#lent.delete(this.#takenChunk);
    const chunk = this.#ready.shift();
    this.#takenChunk = chunk;
    if (chunk === undefined) return undefined;
    for (const part of chunk) this.bytes -= part.length;
    this.#taken = this.#buffers.get(chunk);
    this.#buffers.delete(chunk);
    return chunk;
  }

  /** Finishes the chunk that is being filled, also if it is not full. */
  endChunk(): void {
    if (this.#end === 0) return;
    const chunk = [this.#open.subarray(0, this.#end)];
    this.#ready.push(chunk);
    if (this.#open.length === limits.chunkBytes) this.#buffers.set(chunk, this.#open);
    this.#owner = undefined;
    this.#end = 0;
    this.#open = noBytes;
  }

  /**
   * Reserves space for an item in a chunk of this kind, starting a new chunk if needed. Returns the item's
   * offset.
   */
  #reserve(kind: number, bytes: number): number {
    if (this.#end + bytes > this.#open.length || this.#open[0] !== kind) {
      this.endChunk();
      this.#open = this.#bufferOf(1 + bytes);
      this.#open[0] = kind;
      this.#end = 1;
      this.bytes++;
    }
    return this.#end;
  }

  #bufferOf(bytes: number): Buffer {
    if (bytes > limits.chunkBytes) return Buffer.allocUnsafeSlow(bytes);
    return this.#spares.pop() ?? Buffer.allocUnsafeSlow(limits.chunkBytes);
  }
}

/** A collection whose elements are being written. */
export interface ElementsOwner {
  readonly db: number;
  readonly key: Buffer;
}

const elementsHeadBytes = 4;

/** Bytes of a value that are in the record of a snapshot. */
function savedLength(arena: Arena, handle: number): number {
  return isTree(arena, handle) ? savedTreeBytes(kindOf(arena, handle)) : valueLength(arena, handle);
}

/** Buffers kept for new chunks: as many as the image fills in one event loop iteration. */
const sparesMax = 16;

const headBytesMax: number = fixedBytes + deadlineBytes + historyBytes;
const noBytes: Buffer = Buffer.alloc(0);

/** Writes the fields of a record that are before its key. Returns their length. */
function writeHead(into: Buffer, at: number, db: number, arena: Arena, handle: number): number {
  const view = viewOf(into);
  const deadline = deadlineOf(arena, handle);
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
  view.setUint8(at, db | flags);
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

/** Loads a chunk as `loadChunk` does, in steps that are short also for long values. Keep the chunk until the last step. */
export function* loadSteps(state: State, chunk: Buffer): Iterable<void> {
  const { revision, sessions } = state;
  if (chunk[0] === recordsKind) return yield* recordSteps(state, chunk);
  if (chunk[0] === elementsKind) return loadElements(state, chunk);
  if (chunk[0] === rowsKind) return loadRows(state, chunk);
  if (chunk[0] === partKind) return loadPart(state.longArguments, chunk);
  forEachIn(
    chunk,
    revision,
    () => {},
    (at, session) => {
      if (!sessions.restore(session)) refuse(at, "a second session with the same id");
    },
  );
}

function* recordSteps({ revision, keyspaces }: State, chunk: Buffer): Iterable<void> {
  for (let at = 1; at < chunk.length; ) {
    readRecord(chunk, at, revision);
    const { db, keyFrom, keyTo, valueTo } = location;
    const keyspace = keyspaces[db]!;
    if (facts.flags === collectionFlag && (chunk[keyTo]! & treeBit) !== 0) {
      if (!restoreTree(keyspace, facts, chunk.subarray(keyFrom, keyTo), chunk.subarray(keyTo, valueTo)))
        refuse(at, "a second record of the same key");
      at = valueTo;
      continue;
    }
    const handle = keyspace.restore(facts, chunk, keyFrom, keyTo, valueTo);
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
  const keyspace = keyspaces[chunk[1]!]!;
  if (!appendElements(keyspace, chunk.subarray(elementsHeadBytes, keyTo), chunk.subarray(keyTo)))
    refuse(0, "elements of a collection that has no record, or that are damaged");
}

function loadRows(state: State, chunk: Buffer): void {
  if (!state.tables.append(chunk.subarray(1))) refuse(0, "damaged rows");
  state.reloadTables();
}

/** Checks the head of a chunk with elements, and returns the length of the key. */
function readElementsHead(chunk: Buffer): number {
  if (chunk.length < elementsHeadBytes) refuse(0, "the chunk ends within its head");
  const length = viewOf(chunk).getUint16(2, true);
  if (chunk[1]! > databaseMask || elementsHeadBytes + length > chunk.length)
    refuse(0, "the chunk ends within a key");
  return length;
}

/** Where the elements begin in a chunk of elements: after the database and the key. */
export function elementsStart(chunk: Buffer): number {
  return elementsHeadBytes + readElementsHead(chunk);
}

/** The end of the record that begins at `at`, in a chunk from an Image. Nothing is validated. */
export function recordEnd(chunk: Buffer, at: number): number {
  const flags = chunk[at]!;
  const optionalBytes = (flags & deadlineBit ? deadlineBytes : 0) + (flags & historyBit ? historyBytes : 0);
  return at + fixedBytes + optionalBytes + (chunk[at + 1]! | (chunk[at + 2]! << 8)) + readU32(chunk, at + 3);
}

/** Numbers of keys and sessions in some chunks. */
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
    () => counts.keys[location.db]!++,
    () => counts.sessions++,
  );
}

/** Visits each record or session of a chunk. A visited record is in `facts` and `location`. */
function forEachIn(
  chunk: Buffer,
  revision: number,
  onRecord: (at: number) => void,
  onSession: (at: number, session: Session) => void,
): void {
  if (chunk[0] === recordsKind) {
    for (let at = 1; at < chunk.length; at = location.valueTo) {
      readRecord(chunk, at, revision);
      onRecord(at);
    }
  } else if (chunk[0] === sessionsKind) {
    for (let at = 1; at < chunk.length; ) {
      const { session, end } = readSession(chunk, at, revision);
      onSession(at, session);
      at = end;
    }
  } else if (chunk[0] === elementsKind) {
    readElementsHead(chunk);
  } else if (chunk[0] === rowsKind) {
    if (!areRows(chunk.subarray(1))) refuse(0, "damaged rows");
  } else if (chunk[0] === partKind) {
    readPart(chunk);
  } else {
    refuse(0, `a chunk of kind ${chunk[0]}, which this version does not know`);
  }
}

/** The fields of the record that was read last. One object for all records, to allocate nothing. */
const facts: RecordFacts = {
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
  db: number;
  keyFrom: number;
  keyTo: number;
  valueTo: number;
}

/**
 * Reads a record into `facts` and `location`. `revision` is the snapshot's; a record with a later one is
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
  facts.flags = (flags & rawBit ? rawFlag : 0) | (flags & collectionBit ? collectionFlag : 0);
  if (facts.flags === collectionFlag && !isCollectionHead(chunk, keyTo, valueTo))
    refuse(at, "a collection of no known kind");
  facts.modified = getU48(view, at + 7);
  facts.created = hasHistory ? getU48(view, history) : facts.modified;
  facts.version = hasHistory ? getU48(view, history + 6) : 1;
  facts.deadline = hasDeadline ? getI64(view, at + fixedBytes) : 0;
  location.db = flags & databaseMask;
  location.keyFrom = keyFrom;
  location.keyTo = keyTo;
  location.valueTo = valueTo;
  checkFacts(revision, at, hasDeadline, valueTo - keyTo);
}

function checkFacts(revision: number, at: number, hasDeadline: boolean, valueBytes: number): void {
  const { created, modified, version, deadline } = facts;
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

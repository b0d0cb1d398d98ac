import { assert } from "../../../base/assert.ts";
import { limits } from "../../../base/limits.ts";
import { copyRange, viewOf } from "../../../base/words.ts";
import { pagesAmple } from "../../executor/demand.ts";
import type { Leases } from "../../state/leases.ts";
import { ExpiringHashes } from "../../structures/collections/expiring-hashes.ts";
import { removeExpiredFields } from "../../structures/collections/field-expiry.ts";
import { Arena } from "../memory/arena.ts";
import type { PagePool } from "../memory/pages.ts";
import {
  bumpVersion,
  bytesOf,
  collectionFlag,
  createdOf,
  deadlineFlag,
  deadlineOf,
  etcdFlags,
  firstByte,
  firstWord,
  flagsOf,
  headerBytes,
  historyFlag,
  historyFor,
  isCollection,
  isEtcdKey,
  keyLength,
  keyLengthAt,
  keyStart,
  lengthMask,
  modifiedOf,
  rawFlag,
  recordBytes,
  recordLength,
  setFlagsAndLength,
  valueLength,
  valueStart,
  versionOf,
  viewOfPage,
  wordsOf,
  writeHistory,
  writeModified,
} from "../memory/record.ts";
import { slabBytesMax } from "../memory/size-classes.ts";
import { Tidier } from "../memory/tidier.ts";
import { dropNodes, mayExpireInPart } from "../trees/head.ts";
import { Nodes } from "../trees/nodes.ts";
import type { Accesses, Uses } from "./accesses.ts";
import type { CandidateSet } from "./candidate-set.ts";
import { clusterTimeOf } from "./deadline.ts";
import { Deadlines } from "./deadlines.ts";
import { Followers } from "./followers.ts";
import type { Index } from "./index.ts";
import type { SegmentPool } from "./index-table.ts";
import { KeyFinder } from "./key-finder.ts";
import { KeyOrder } from "./key-order.ts";
import type { ApplyContext, RecordFacts, Saver, Shared } from "./shared.ts";

/**
 * The keys of one database. A handle names a record, and is good until the next change of this keyspace; a method that
 * may move a record returns its new handle. Keys and values are given as ranges of bytes in a buffer, and are copied.
 *
 * Invariant: every record is in the index once. A record with a deadline is in one of the two heaps, others in none.
 *
 * While a transaction runs, a record that it replaces or removes leaves the index but keeps its place in memory. `commit`
 * frees these places; `undo` removes the records that the transaction wrote and puts the old ones back.
 */
export class Keyspace {
  /** The records. */
  readonly arena: Arena;
  /** The elements of large collections, whose records have the roots. */
  readonly nodes: Nodes;
  /** The hashes that have fields which expire. */
  readonly expiring: ExpiringHashes;
  /** The keys in the order of their bytes; undefined: nothing has asked for ranges of keys yet. */
  order: KeyOrder | undefined = undefined;
  /** The evictable keys; undefined unless eviction has found that most keys are protected. */
  candidates: CandidateSet | undefined = undefined;
  /** The number of the database that has these keys. SWAPDB changes it. */
  db: number;
  /** Set while an image is taken and may still need records of this keyspace. */
  saver: Saver | undefined = undefined;
  readonly #finder: KeyFinder;
  readonly #index: Index;
  readonly #deadlines: Deadlines;
  readonly #tidier: Tidier;
  readonly context: ApplyContext;
  readonly #pages: PagePool;
  readonly #segments: SegmentPool;
  readonly leases: Leases;
  readonly #followers: Followers;
  readonly #accesses: Accesses;
  /** Old records that the running transaction has replaced or removed. */
  readonly #replaced: number[] = [];
  /** Hashes of the keys that the running transaction has added. */
  readonly #added: number[] = [];

  constructor(shared: Shared, db: number) {
    this.db = db;
    this.leases = shared.leases;
    this.#followers = new Followers(this, shared);
    this.#accesses = shared.accesses;
    this.#pages = shared.pages;
    this.#segments = shared.segments;
    this.arena = new Arena(shared.pages);
    this.#finder = new KeyFinder(this.arena, shared.segments, shared.hashKey);
    this.#index = this.#finder.index;
    this.#deadlines = new Deadlines(this.arena, shared.context);
    this.#tidier = new Tidier(this.arena, shared.context, (from) => this.#relocate(from));
    this.context = shared.context;
    this.nodes = new Nodes(shared.pages, this);
    this.expiring = new ExpiringHashes(this);
  }

  /** Sets the hash key of an empty keyspace. */
  rekey(hashKey: readonly [number, number]): void {
    assert(this.records === 0, "the hash key changes only in an empty keyspace");
    this.#finder.hashKey = hashKey;
  }

  get hashKey(): readonly [number, number] {
    return this.#finder.hashKey;
  }

  /** Number of records, with expired ones that are not removed yet. */
  get records(): number {
    return this.#index.size;
  }

  get recordsWithDeadline(): number {
    return this.#deadlines.size;
  }

  /** The earliest deadline of a key or a field, in cluster time; Infinity where there is none. */
  get earliestDeadline(): number {
    // Asked for each batch, of all databases, most of which are empty.
    if (this.#index.size === 0) return Number.POSITIVE_INFINITY;
    return Math.min(this.#deadlines.earliest, this.expiring.earliest);
  }

  /** Whether a key or a field that has expired by the calendar still waits to be removed. */
  get hasDuePoint(): boolean {
    return Math.min(this.#deadlines.earliestPoint, this.expiring.earliestPoint) <= this.context.now;
  }

  get residentBytes(): number {
    const { arena, nodes } = this;
    const ordered = this.order?.residentBytes ?? 0;
    return (
      arena.residentBytes +
      nodes.residentBytes +
      this.#index.residentBytes +
      this.#deadlines.residentBytes +
      ordered
    );
  }

  /** Number of keys that a reader can see. Exact while at most limits.expiredPerTick expired ones wait to be removed. */
  count(): number {
    const { now, estimate } = this.context;
    const expired = this.#deadlines.countUpTo(now, limits.expiredPerTick);
    if (estimate > now && this.#deadlines.countUpTo(estimate, expired + 1) > expired) {
      this.context.metOverdue = true;
    }
    return this.#index.size - expired;
  }

  /** Begins to keep the keys in the order of their bytes: KeyOrder.build enters them. */
  orderKeys(): KeyOrder {
    this.order ??= new KeyOrder(this, this.#pages);
    return this.order;
  }

  /** Visits keys that have expired and wait to be removed: up to limits.expiredPerTick. Returns how many. */
  forEachExpired(visit: (handle: number) => void): number {
    return this.#deadlines.countUpTo(this.context.now, limits.expiredPerTick, visit);
  }

  /** The record of a key, or 0 where the key is absent or has expired. */
  find(bytes: Buffer, start: number, end: number): number {
    // No key can be that long: do not spend time on its hash.
    if (this.#index.size === 0 || end - start > limits.keyBytesMax) return 0;
    const hash = this.#finder.hash(bytes, start, end);
    const handle = this.#finder.locate(hash, bytes, start, end);
    if (handle === 0 || !this.isLive(handle)) return 0;
    if (this.#accesses.kind !== undefined) this.#accesses.used(this, hash, this.context.estimate);
    return handle;
  }

  /** Finds a key as `find` does, without counting that as a use of the key. */
  peek(bytes: Buffer, start: number, end: number): number {
    if (end - start > limits.keyBytesMax) return 0;
    const handle = this.locate(bytes, start, end);
    return handle !== 0 && this.isLive(handle) ? handle : 0;
  }

  /** How the keys are used, by their hashes. */
  get uses(): Uses {
    return this.#index;
  }

  /** Gives back the empty memory that all keyspaces keep for reuse. */
  dropSpares(): void {
    this.#pages.dropSpares();
    this.#segments.dropSpares();
  }

  /**
   * Visits about `count` records from a random place on, for a sample. With `isVolatile`, only records with a deadline. `visit`
   * must not change the keyspace.
   */
  sample(
    isVolatile: boolean,
    random: number,
    count: number,
    visit: (handle: number, hash: number) => void,
  ): void {
    if (isVolatile)
      this.#deadlines.sample(random, count, (handle) => visit(handle, this.#finder.hashOf(handle)));
    else if (this.#index.scan(random, count, visit) < 0) this.#index.scan(0, count, visit);
  }

  /** The record of a key, also of one that has expired; 0 where there is none. */
  locate(bytes: Buffer, start: number, end: number): number {
    return this.#finder.locate(this.#finder.hash(bytes, start, end), bytes, start, end);
  }

  isLive(handle: number): boolean {
    return !this.isOver(deadlineOf(this.arena, handle));
  }

  /** Whether a key or a field with this deadline has expired; 0: it never does. */
  isOver(deadline: number): boolean {
    if (deadline === 0) return false;
    const endMs = clusterTimeOf(deadline, this.context.wallAheadMs);
    return endMs <= this.context.estimate && this.#isDue(endMs);
  }

  /** Tells of deadlines whether they have passed by now, however much later it is asked. */
  expiredNow(): (deadline: number) => boolean {
    const { estimate, wallAheadMs } = this.context;
    return (deadline) => deadline !== 0 && clusterTimeOf(deadline, wallAheadMs) <= estimate;
  }

  /** Whether a deadline that the estimate has reached has passed by the log's time, too. If not, notes that in ApplyContext. */
  #isDue(endMs: number): boolean {
    if (endMs <= this.context.now) return true;
    this.context.metOverdue = true;
    return false;
  }

  /**
   * Sets a key to a value. `deadline` has the form of deadline.ts; 0: none. A key that exists gets its next version, an
   * absent key the first one.
   */
  put(
    key: Buffer,
    keyFrom: number,
    keyTo: number,
    value: Buffer,
    valueFrom: number,
    valueTo: number,
    deadline: number,
  ): number {
    const hash = this.#finder.hash(key, keyFrom, keyTo);
    const size = valueTo - valueFrom;
    let handle = this.#finder.locate(hash, key, keyFrom, keyTo);
    if (handle !== 0 && deadline === 0 && this.#staysAsUsual(handle, 0, size)) {
      this.#write(value, valueFrom, valueTo, handle, valueStart(this.arena, handle));
      return handle;
    }
    handle = this.#unlessExpired(handle);
    if (handle === 0) {
      handle = this.#create(hash, key, keyFrom, keyTo, size, deadline);
    } else {
      this.#noteWrite(hash);
      if (isCollection(this.arena, handle)) this.#dropReplaced(handle);
      handle = this.#touch(handle, deadline, 0, size, 0);
      this.#followers.leavesLease(handle);
    }
    this.#write(value, valueFrom, valueTo, handle, valueStart(this.arena, handle));
    return handle;
  }

  /**
   * Sets a key as `put` does, and makes the record of the value's own memory, without a copy. The header and the key are written
   * in front of the value.
   */
  putGiven(
    key: Buffer,
    keyFrom: number,
    keyTo: number,
    value: Buffer,
    valueFrom: number,
    deadline: number,
  ): number {
    const { arena, context } = this;
    const hash = this.#finder.hash(key, keyFrom, keyTo);
    const before = this.#liveOrRemoved(hash, key, keyFrom, keyTo);
    if (before !== 0) this.#noteWrite(hash);
    const shape = (before === 0 ? 0 : historyFlag) | (deadline === 0 ? 0 : deadlineFlag);
    const keyAt = valueFrom - (keyTo - keyFrom);
    const handle = arena.adopt(value.subarray(keyAt - headerBytes(shape)));
    assert(handle !== 0, "a write was proposed without asking Engine.hasRoomFor");
    const words = wordsOf(arena, handle);
    words[0] =
      shape | (before !== 0 && isEtcdKey(arena, before) ? etcdFlags : 0) | (value.length - valueFrom);
    writeModified(words, 0, keyTo - keyFrom, context.revision);
    key.copy(value, keyAt, keyFrom, keyTo);
    if (before === 0) {
      this.#enter(hash, handle, deadline);
      if (this.order !== undefined) this.order.enter(hash, handle);
      this.#followers.created(handle);
      return handle;
    }
    this.#followers.changes(before);
    if (isCollection(arena, before)) this.#dropReplaced(before);
    if (this.saver !== undefined && !this.#mustKeep(before)) this.#save(before);
    writeHistory(words, 0, createdOf(arena, before), versionOf(arena, before) + 1);
    this.#takePlace(before, handle, deadline);
    this.#followers.leavesLease(handle);
    return handle;
  }

  /** The record of a key that is about to be set; 0 where there is none. One that has expired is removed. */
  #liveOrRemoved(hash: number, key: Buffer, keyFrom: number, keyTo: number): number {
    return this.#unlessExpired(this.#finder.locate(hash, key, keyFrom, keyTo));
  }

  #noteWrite(hash: number): void {
    if (this.#accesses.kind !== undefined) this.#accesses.used(this, hash, this.context.now);
  }

  #unlessExpired(handle: number): number {
    if (handle === 0 || this.isLive(handle)) return handle;
    this.remove(handle);
    return 0;
  }

  /**
   * Gives the usual record its next version in its place, for a value of `size` bytes: a record without a deadline that was written
   * twice before. `kind` is collectionFlag or 0. Returns false, and changes nothing, for any other record, and while something
   * needs the old value or wants to hear of the write. So most writes are spared all that.
   */
  #staysAsUsual(handle: number, kind: number, size: number): boolean {
    const words = wordsOf(this.arena, handle);
    const at = firstWord(handle);
    const word0 = words[at]!;
    if ((word0 & (historyFlag | deadlineFlag | collectionFlag)) !== (historyFlag | kind)) return false;
    if (this.#isFollowed) return false;
    const bytes = recordBytes(word0, keyLengthAt(words, at), size);
    if (!this.#fits(handle, bytes, bytes) || !bumpVersion(words, at, this.context.revision)) return false;
    words[at] = (word0 & ~(rawFlag | lengthMask)) | size;
    return true;
  }

  /** Whether a transaction, a snapshot, a reply on its way, a listener, the history, a lease or the eviction follows the keys. */
  get #isFollowed(): boolean {
    return (
      this.context.isUndoable ||
      this.saver !== undefined ||
      this.arena.hasLent ||
      this.#followers.areThere ||
      this.#accesses.kind !== undefined
    );
  }

  /** Sets an absent key to `size` zero bytes. */
  putZeros(key: Buffer, keyFrom: number, keyTo: number, size: number): number {
    const hash = this.#finder.hash(key, keyFrom, keyTo);
    const dead = this.#finder.locate(hash, key, keyFrom, keyTo);
    if (dead !== 0) this.remove(dead);
    const handle = this.#create(hash, key, keyFrom, keyTo, size, 0);
    const start = valueStart(this.arena, handle);
    bytesOf(this.arena, handle).fill(0, start, start + size);
    return handle;
  }

  /**
   * Sets a key to a new collection, whose value has `size` bytes, which the caller writes. The place has room for `room` bytes,
   * so that the collection can grow there.
   */
  putCollection(
    key: Buffer,
    keyFrom: number,
    keyTo: number,
    size: number,
    room: number,
    deadline: number,
  ): number {
    const hash = this.#finder.hash(key, keyFrom, keyTo);
    const before = this.#liveOrRemoved(hash, key, keyFrom, keyTo);
    let handle: number;
    if (before === 0) handle = this.#create(hash, key, keyFrom, keyTo, Math.max(size, room), deadline);
    else {
      this.#noteWrite(hash);
      if (isCollection(this.arena, before)) dropNodes(this, before);
      handle = this.#touch(before, deadline, collectionFlag, size, 0, room);
      this.#followers.leavesLease(handle);
    }
    setFlagsAndLength(this.arena, handle, collectionFlag, size);
    this.#followers.wakens(handle);
    return handle;
  }

  /**
   * Makes the next version of a collection's record, with a value of `size` bytes and room for `room`. The value stays as
   * far as it fits. Call this before the first change that a command makes to a collection.
   */
  touchCollection(handle: number, size: number, room: number): number {
    if (this.#staysAsUsual(handle, collectionFlag, size)) return handle;
    const kept = Math.min(valueLength(this.arena, handle), size);
    return this.#touch(handle, deadlineOf(this.arena, handle), collectionFlag, size, kept, room);
  }

  /** Changes the length of a collection's value once more in the same command. */
  resizeCollection(handle: number, size: number, room: number): number {
    const { arena } = this;
    const shape = wordsOf(arena, handle)[firstWord(handle)]!;
    const keyBytes = keyLength(arena, handle);
    const wanted = recordBytes(shape, keyBytes, size);
    let moved = handle;
    if (!this.#fits(handle, wanted, recordBytes(shape, keyBytes, Math.max(size, room)))) {
      moved = this.#allocate(recordBytes(shape, keyBytes, Math.max(size + (size >>> 3), room)));
      this.#moveTo(handle, moved, Math.min(wanted, recordLength(arena, handle)));
    }
    setFlagsAndLength(arena, moved, collectionFlag, size);
    return moved;
  }

  /** Gives a record another value and keeps its deadline. */
  replace(handle: number, value: Buffer, valueFrom: number, valueTo: number): number {
    const moved = this.#touch(handle, deadlineOf(this.arena, handle), 0, valueTo - valueFrom, 0);
    this.#write(value, valueFrom, valueTo, moved, valueStart(this.arena, moved));
    return moved;
  }

  /**
   * Shortens a value, or lengthens it with zero bytes. Marks the value as edited in place.
   */
  resize(handle: number, size: number): number {
    const before = valueLength(this.arena, handle);
    const moved = this.#touch(handle, deadlineOf(this.arena, handle), rawFlag, size, Math.min(before, size));
    if (size > before) {
      const start = valueStart(this.arena, moved);
      bytesOf(this.arena, moved).fill(0, start + before, start + size);
    }
    return moved;
  }

  /** Sets the deadline of a record, 0: none. */
  expire(handle: number, deadline: number): number {
    const size = valueLength(this.arena, handle);
    return this.#touch(handle, deadline, flagsOf(this.arena, handle), size, size, size, false);
  }

  remove(handle: number): void {
    if (isCollection(this.arena, handle)) dropNodes(this, handle);
    this.removeRecord(handle);
  }

  /** Removes a key whose elements, if it has any, now belong to another key. */
  removeRecord(handle: number): void {
    this.#followers.removes(handle);
    if (this.saver !== undefined && !this.#mustKeep(handle)) this.#save(handle);
    const hash = this.#finder.hashOf(handle);
    if (this.order !== undefined) this.order.leave(hash, handle);
    this.#withdraw(hash, handle);
    this.#release(handle);
  }

  /** Ends a transaction that succeeded: frees the records that it has replaced or removed. */
  commit(): void {
    this.nodes.commit();
    this.expiring.commit();
    this.order?.commit();
    if (this.#replaced.length === 0 && this.#added.length === 0) return;
    for (const handle of this.#replaced) {
      if (this.saver !== undefined) this.#save(handle);
      this.arena.free(handle);
    }
    this.#forgetTransaction();
  }

  /** Undoes the running transaction: every key has its old record again. */
  undo(): void {
    this.nodes.undo();
    this.expiring.undo();
    this.order?.undo();
    const { revision } = this.context;
    const hashes = [...this.#added, ...this.#replaced.map((handle) => this.#finder.hashOf(handle))];
    for (const hash of hashes) {
      for (
        let handle = this.#finder.writtenAt(hash, revision);
        handle !== 0;
        handle = this.#finder.writtenAt(hash, revision)
      ) {
        this.#withdraw(hash, handle);
        this.arena.free(handle);
      }
    }
    const replaced = this.#replaced.splice(0);
    for (const handle of replaced)
      this.#enter(this.#finder.hashOf(handle), handle, deadlineOf(this.arena, handle));
    this.#forgetTransaction();
  }

  #forgetTransaction(): void {
    this.#replaced.length = 0;
    this.#added.length = 0;
  }

  /** Whether a record must stay as it is, since it is older than the running transaction, which may be undone. */
  #mustKeep(handle: number): boolean {
    const context = this.context;
    return context.isUndoable && modifiedOf(this.arena, handle) !== context.revision;
  }

  /** Takes a record out of the index and the deadlines. */
  #withdraw(hash: number, handle: number): void {
    this.#index.remove(hash, handle);
    if (deadlineOf(this.arena, handle) !== 0) this.#deadlines.remove(handle);
  }

  /** Frees the place of a record, or keeps it until the running transaction ends. */
  #release(handle: number): void {
    if (this.#mustKeep(handle)) this.#replaced.push(handle);
    else this.arena.free(handle);
  }

  /** Removes the expired record with the earliest deadline. Returns false if no record has expired. */
  removeExpired(): boolean {
    if (this.#deadlines.earliest > this.context.now) return false;
    this.remove(this.#deadlines.first());
    return true;
  }

  /**
   * Removes up to `most` fields that have expired from one hash. Returns how many: 0 if there are none, or if a key has the
   * earliest deadline.
   */
  removeExpiredFields(most: number): number {
    const { earliest } = this.expiring;
    if (earliest > this.context.now || earliest >= this.#deadlines.earliest) return 0;
    this.#followers.expiresFields();
    return removeExpiredFields(this, most);
  }

  /**
   * Adds a record from a snapshot, where its value follows its key in `bytes`. Copies at most limits.copyBytesPerStep; the
   * caller must copy the rest with `fill` before it changes anything else here. Returns 0 if the key exists already.
   */
  restore(facts: RecordFacts, bytes: Buffer, keyFrom: number, keyTo: number, valueTo: number): number {
    const { arena } = this;
    const hash = this.#finder.hash(bytes, keyFrom, keyTo);
    if (this.#finder.locate(hash, bytes, keyFrom, keyTo) !== 0) return 0;
    const { deadline, created, modified, version } = facts;
    const shape =
      historyFor(keyTo - keyFrom, created, modified, version) | (deadline === 0 ? 0 : deadlineFlag);
    const handle = this.#allocate(recordBytes(shape, keyTo - keyFrom, valueTo - keyTo));
    const words = wordsOf(arena, handle);
    const at = firstWord(handle);
    words[at] = shape | facts.flags | (valueTo - keyTo);
    writeModified(words, at, keyTo - keyFrom, modified);
    writeHistory(words, at, created, version);
    const end = Math.min(keyFrom + limits.copyBytesPerStep, valueTo);
    this.#write(bytes, keyFrom, end, handle, firstByte(handle) + headerBytes(shape));
    this.#enter(hash, handle, deadline);
    if (this.order !== undefined) this.order.enter(hash, handle);
    if (mayExpireInPart(arena, handle)) this.expiring.enter(handle);
    return handle;
  }

  /** Continues `restore`: copies the next bytes of key and value, from `from` on, at most limits.copyBytesPerStep. */
  fill(handle: number, bytes: Buffer, keyFrom: number, from: number, valueTo: number): void {
    const end = Math.min(from + limits.copyBytesPerStep, valueTo);
    this.#write(bytes, from, end, handle, keyStart(this.arena, handle) + from - keyFrom);
  }

  /** Makes room in the index of an empty keyspace, so that it does not grow while a snapshot is loaded. */
  reserve(records: number): void {
    this.#index.reserve(records);
  }

  /** Removes all keys and gives their memory back to the pools. Takes hardly longer for many keys than for few. */
  clear(): void {
    this.arena.clear();
    this.nodes.clear();
    this.expiring.clear();
    this.order?.clear();
    this.candidates = undefined;
    this.#index.clear();
    this.#deadlines.clear();
    this.#tidier.forget();
    this.#forgetTransaction();
  }

  /** Whether an image or a long read goes through the keys as they were. */
  get isRead(): boolean {
    return this.saver !== undefined || this.nodes.isHeld;
  }

  /** The image that was being taken does not need this keyspace any more. */
  endImage(): void {
    this.saver = undefined;
    this.nodes.imageEnded();
  }

  /**
   * Visits about `count` live records from a cursor on, and returns the next cursor. The first cursor is 0, and so is the
   * one after the last record. A key that exists from the first call to the last is visited exactly once, also if the
   * table grows or shrinks between calls. `visit` must not change the keyspace.
   */
  scan(cursor: number, count: number, visit: (handle: number) => void): number {
    if (cursor < 0 || cursor >= 2 ** 31) return 0;
    const next = this.#index.scan(cursor, count, (handle) => {
      if (this.isLive(handle)) visit(handle);
    });
    return Math.max(next, 0);
  }

  /** Visits records in the order of their hashes, also expired ones. Stops and returns as Index.scan does. */
  walk(hash: number, count: number, visit: (handle: number, hash: number) => void): number {
    return this.#index.scan(hash, count, visit);
  }

  hashOf(handle: number): number {
    return this.#finder.hashOf(handle);
  }

  /**
   * Moves a few records out of sparse pages, to give memory back. Returns the bytes that were moved. The engine calls this
   * after every write.
   */
  tidy(): number {
    if (this.nodes.hasGarbage) this.nodes.tidy(limits.nodesFreedPerWrite);
    return this.#tidier.step();
  }

  /** Does several steps of `tidy`, for a tick without writes. Returns false if there is nothing to move. */
  tidyTurn(): boolean {
    if (this.order?.isComplete === false) this.order.build(keysOrderedPerTurn);
    else if (this.nodes.hasGarbage) this.nodes.tidy(limits.nodesFreedPerTick);
    else if (this.#tidier.isBusy) this.#tidier.turn();
    else return false;
    return true;
  }

  /** Hashes an element of a collection with the cluster's key. All members order the elements of sets and hashes by it. */
  hashElement(bytes: Buffer, start: number, end: number): number {
    return this.#finder.hash(bytes, start, end);
  }

  /** Copies a range of the caller's buffer into the page of a record. */
  #write(from: Buffer, start: number, end: number, handle: number, at: number): void {
    const { arena } = this;
    copyRange(from, viewOf(from), start, end, bytesOf(arena, handle), viewOfPage(arena, handle), at);
  }

  #create(hash: number, key: Buffer, keyFrom: number, keyTo: number, size: number, deadline: number): number {
    const shape = deadline === 0 ? 0 : deadlineFlag;
    const handle = this.#allocate(recordBytes(shape, keyTo - keyFrom, size));
    const words = wordsOf(this.arena, handle);
    const at = firstWord(handle);
    words[at] = shape | size;
    writeModified(words, at, keyTo - keyFrom, this.context.revision);
    this.#write(key, keyFrom, keyTo, handle, firstByte(handle) + headerBytes(shape));
    this.#enter(hash, handle, deadline);
    if (this.order !== undefined) this.order.enter(hash, handle);
    this.#followers.created(handle);
    return handle;
  }

  /** Has commands that wait for a key look again: it has become a collection, or a stream with more entries or fewer groups. */
  tellWaiters(handle: number): void {
    this.#followers.wakens(handle);
  }

  /** Removes the elements of a collection in whose place a string comes. */
  #dropReplaced(handle: number): void {
    this.#followers.losesStream(handle);
    dropNodes(this, handle);
  }

  #enter(hash: number, handle: number, deadline: number): void {
    if (this.context.isUndoable) this.#added.push(hash);
    this.#index.insert(hash, handle);
    if (this.candidates !== undefined) this.candidates.add(hash);
    if (this.#accesses.kind !== undefined) this.#accesses.created(this, hash, this.context.now);
    if (deadline !== 0) this.#deadlines.add(handle, deadline);
  }

  /**
   * Saves a record that is about to change, if the image that is being taken needs it. If the result is true, the image
   * reads from the record's place, and the next version must be written elsewhere.
   */
  #save(handle: number): boolean {
    const saver = this.saver!;
    if (saver.hasLent(bytesOf(this.arena, handle))) return true;
    if (modifiedOf(this.arena, handle) > saver.revision || this.#finder.hashOf(handle) < saver.from)
      return false;
    return saver.save(handle);
  }

  /**
   * Makes the next version of a record, with this deadline and room for a value of `size` bytes. The first `kept` bytes of
   * the value stay. `flags` tell what the value is. The record stays in its place if the new version fits there, and the
   * place is not much larger than `room` bytes of value need. `isEdited`: the bytes of the value are about to change.
   */
  #touch(
    handle: number,
    deadline: number,
    flags: number,
    size: number,
    kept: number,
    room: number = size,
    isEdited: boolean = true,
  ): number {
    if (this.#followers.areThere) this.#followers.changes(handle);
    const words = wordsOf(this.arena, handle);
    const at = firstWord(handle);
    const isLent = isEdited && this.arena.isLent(handle);
    const mustMove = this.#mustKeep(handle) || (this.saver !== undefined && this.#save(handle)) || isLent;
    const word0 = words[at]!;
    const newFlags = (word0 & etcdFlags) === etcdFlags && flags !== collectionFlag ? etcdFlags : flags;
    if (!mustMove && ((word0 & deadlineFlag) === 0) === (deadline === 0)) {
      const valueAt = recordBytes(word0, keyLengthAt(words, at), 0);
      const fits = this.#fits(handle, valueAt + size, valueAt + Math.max(room, size));
      if (fits && bumpVersion(words, at, this.context.revision)) {
        setFlagsAndLength(this.arena, handle, newFlags, size);
        if (deadline !== 0) this.#deadlines.change(handle, deadline);
        return handle;
      }
    }
    return this.#reshape(handle, newFlags, deadline, size, kept, room);
  }

  /** Writes the next version of a record to another place. */
  #reshape(
    handle: number,
    flags: number,
    deadline: number,
    size: number,
    kept: number,
    room: number,
  ): number {
    const { arena } = this;
    const keyBytes = keyLength(arena, handle);
    const created = createdOf(arena, handle);
    const version = versionOf(arena, handle) + 1;
    const history = historyFor(keyBytes, created, this.context.revision, version);
    const shape = history | (deadline === 0 ? 0 : deadlineFlag) | flags;
    const wanted = recordBytes(shape, keyBytes, Math.max(size, room));
    // A large value that grew will probably grow again: leave an eighth spare.
    const spare = kept > 0 && wanted > slabBytesMax ? wanted >>> 3 : 0;
    const moved = this.#allocate(wanted + spare);
    const words = wordsOf(arena, moved);
    const at = firstWord(moved);
    words[at] = shape | size;
    writeModified(words, at, keyBytes, this.context.revision);
    writeHistory(words, at, created, version);
    const from = keyStart(arena, handle);
    const to = firstByte(moved) + headerBytes(shape);
    this.#copy(handle, from, from + keyBytes + kept, moved, to);
    this.#takePlace(handle, moved, deadline);
    return moved;
  }

  /** Copies bytes of one record to another one. */
  #copy(from: number, start: number, end: number, to: number, at: number): void {
    const { arena } = this;
    const target = bytesOf(arena, to);
    copyRange(bytesOf(arena, from), viewOfPage(arena, from), start, end, target, viewOfPage(arena, to), at);
  }

  /** Puts the next version of a record in its place. */
  #takePlace(handle: number, moved: number, deadline: number): void {
    this.#index.relink(this.#finder.hashOf(moved), handle, moved);
    this.#moveDeadline(handle, moved, deadline);
    this.#release(handle);
  }

  #moveDeadline(from: number, to: number, deadline: number): void {
    const had = deadlineOf(this.arena, from) !== 0;
    if (deadline === 0) {
      if (had) this.#deadlines.remove(from);
    } else if (had) {
      this.#deadlines.inherit(from, to);
      this.#deadlines.change(to, deadline);
    } else {
      this.#deadlines.add(to, deadline);
    }
  }

  /** Moves a record to another page, unchanged, and returns its bytes; 0 where no other page has room. */
  #relocate(handle: number): number {
    const { arena } = this;
    const shape = wordsOf(arena, handle)[firstWord(handle)]!;
    const bytes = recordBytes(shape, keyLength(arena, handle), shape & lengthMask);
    // With few pages left, do not take one that was promised to a proposed command.
    if (!arena.hasPlace(bytes) && this.#pages.leastLeft <= pagesAmple(this.#pages)) return 0;
    const moved = arena.allocate(bytes);
    if (moved >>> 17 === handle >>> 17) {
      arena.free(moved);
      return 0;
    }
    this.#moveTo(handle, moved, bytes);
    return bytes;
  }

  /** Moves a record, or the first bytes of it, to a place that was made for it. */
  #moveTo(handle: number, moved: number, bytes: number): void {
    const { arena } = this;
    const from = firstByte(handle);
    this.#copy(handle, from, from + bytes, moved, firstByte(moved));
    this.#index.relink(this.#finder.hashOf(moved), handle, moved);
    if (deadlineOf(arena, moved) !== 0) this.#deadlines.moved(moved);
    arena.free(handle);
  }

  /** Whether a record of `bytes` may stay in its place: the place is large enough, and not much larger than `wanted`. */
  #fits(handle: number, bytes: number, wanted: number): boolean {
    const capacity = this.arena.capacityOf(handle);
    return bytes <= capacity && capacity - wanted <= 64 + (capacity >>> 2);
  }

  #allocate(bytes: number): number {
    const handle = this.arena.allocate(bytes);
    assert(handle !== 0, "a write was proposed without asking Engine.hasRoomFor");
    return handle;
  }
}

/** Keys that a call of `tidyTurn` enters into their order: about half a millisecond. */
const keysOrderedPerTurn = 300;

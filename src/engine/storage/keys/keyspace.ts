import { assert } from "../../../base/assert.ts";
import { limits } from "../../../base/limits.ts";
import { emptyDelta } from "../../../json/delta.ts";
import type { Arena } from "../memory/arena.ts";
import {
  bumpVersion,
  bytesOf,
  canBumpVersion,
  collectionFlag,
  deadlineFlag,
  deadlineOf,
  etcdFlags,
  firstWord,
  flagsOf,
  historyFlag,
  isCollection,
  isEtcdKey,
  keyLengthAt,
  lengthMask,
  rawFlag,
  recordBytes,
  setFlagsAndLength,
  valueLength,
  valueStart,
  wordsOf,
} from "../memory/record.ts";
import { dropNodes, mayHaveFieldTtls, moveNodesOf } from "../trees/head.ts";
import type { MoveNodes } from "../trees/node-defragmenter.ts";
import { Nodes } from "../trees/nodes.ts";
import type { Accesses, Uses } from "./accesses.ts";
import { type ApplyContext, hasExpired } from "./apply-context.ts";
import type { CandidateSet } from "./candidate-set.ts";
import type { Deadlines } from "./deadlines.ts";
import { usesDeltas } from "./edits.ts";
import { hasExpiredIndirectly, mayExpireIndirectly } from "./expired-keys.ts";
import { ExpiringHashes } from "./expiring-hashes.ts";
import type { Index } from "./index.ts";
import type { KeyFinder } from "./key-finder.ts";
import { KeyOrder } from "./key-order.ts";
import { fitsInPlace, type RecordMetadata, RecordStore, writeBytes } from "./record-store.ts";
import { isNeededBy, type RecordSaver, type Saver, saveForSnapshot } from "./saver.ts";
import type { KeyObserver, LeaseLookup, Shared } from "./shared.ts";
import { UndoLog } from "./undo-log.ts";

/**
 * The keys of one database. Every write goes through this class, which updates the undo log, the snapshot in
 * progress and the observer. `RecordStore` places the records in memory.
 *
 * A handle identifies a record, and any change of the keyspace may invalidate it. A method that may move a
 * record returns its new handle. Keys and values are passed as byte ranges of a buffer and are copied, except
 * by `putAdopted`. Deadlines are expiry times, encoded as described in deadline.ts; 0 means none.
 */
export class Keyspace {
  readonly store: RecordStore;
  readonly arena: Arena;
  readonly deadlines: Deadlines;
  /** The tree nodes of large collections. Their records hold the roots. */
  readonly nodes: Nodes;
  /** The hashes that have fields with a TTL. */
  readonly expiring: ExpiringHashes;
  readonly context: ApplyContext;
  readonly leases: LeaseLookup;
  readonly observer: KeyObserver;
  /** The database number. SWAPDB changes it. */
  db: number;
  /** The first database number, which identifies the keyspace in access statistics. */
  readonly salt: number;
  /** The keys in byte order; undefined until a range is first requested. */
  order: KeyOrder | undefined = undefined;
  /** The evictable keys; undefined unless eviction has found that most keys are exempt from it. */
  candidates: CandidateSet | undefined = undefined;
  /** Set while a snapshot in progress may still need records of this keyspace. */
  saver: Saver | undefined = undefined;
  /** The running RDB exports. They hold tree nodes as long-running reads do. */
  readonly exports: RecordSaver[] = [];
  /** Set by each part that records something for `undo`, so that a commit can skip the other keyspaces. */
  hasUncommitted = false;
  readonly #finder: KeyFinder;
  readonly #index: Index;
  readonly #undoLog: UndoLog;
  readonly #accesses: Accesses;
  readonly #shared: Shared;

  constructor(shared: Shared, db: number) {
    this.db = db;
    this.salt = db;
    this.#shared = shared;
    this.context = shared.context;
    this.leases = shared.leases;
    this.#accesses = shared.accesses;
    this.store = new RecordStore(shared);
    this.arena = this.store.arena;
    this.deadlines = this.store.deadlines;
    this.#finder = this.store.finder;
    this.#index = this.store.index;
    this.#undoLog = new UndoLog(this.store, this);
    this.nodes = new Nodes(shared.pages, this, shared.context, (cursor, move) =>
      this.#visitTrees(cursor, move),
    );
    this.expiring = new ExpiringHashes(this);
    this.observer = shared.observerOf(this);
  }

  get hashKey(): readonly [number, number] {
    return this.#finder.hashKey;
  }

  /** Number of records, including expired ones that are not removed yet. */
  get records(): number {
    return this.#index.size;
  }

  /** The earliest deadline of a key or field, in cluster time; Infinity if there is none. */
  get earliestDeadline(): number {
    // Fast path: this is called for every database with each batch of commands, and most databases are empty.
    if (this.#index.size === 0) return Number.POSITIVE_INFINITY;
    return Math.min(this.deadlines.earliest, this.expiring.earliest);
  }

  get residentBytes(): number {
    return this.store.residentBytes + this.nodes.residentBytes + (this.order?.residentBytes ?? 0);
  }

  /** Bytes of the records and of the tree nodes of collections. */
  get usedBytes(): number {
    return this.arena.usedBytes + this.nodes.usedBytes;
  }

  /** Bytes of `residentBytes` that are free for new records and tree nodes. */
  get gapBytes(): number {
    return this.arena.residentBytes + this.nodes.residentBytes - this.usedBytes + (this.order?.gapBytes ?? 0);
  }

  /** The per-key LRU or LFU statistics. */
  get uses(): Uses {
    return this.#index;
  }

  /** Whether a snapshot or a long-running read still uses an earlier state of the keys. */
  get isRead(): boolean {
    return this.saver !== undefined || this.nodes.isPinned;
  }

  /** Number of records whose own deadline has not passed. Exact while at most `expiredMax` expired keys await removal. */
  count(expiredMax: number = limits.expiredPerTick): number {
    return this.#index.size - this.deadlines.countExpired(expiredMax);
  }

  /** Returns the record of a key, or 0 if the key does not exist or has expired. Counts as an access. */
  find(bytes: Buffer, start: number, end: number): number {
    // A key over the length limit cannot exist, so skip hashing it.
    if (this.#index.size === 0 || end - start > limits.keyBytesMax) return 0;
    const handle = this.#finder.find(bytes, start, end);
    if (handle === 0 || !this.isLive(handle)) return 0;
    this.#accesses.read(this, this.#finder.foundHash, this.context.estimate);
    return handle;
  }

  /** Like `find`, but does not count as an access. */
  peek(bytes: Buffer, start: number, end: number): number {
    if (end - start > limits.keyBytesMax) return 0;
    const handle = this.locate(bytes, start, end);
    return handle !== 0 && this.isLive(handle) ? handle : 0;
  }

  /** Returns the record of a key even if it has expired, or 0 if there is none. */
  locate(bytes: Buffer, start: number, end: number): number {
    return this.#finder.find(bytes, start, end);
  }

  /**
   * Whether a record has not expired: by its own deadline, with its lease, or with its last field. Every lookup and scan
   * decides this here. If only a read's estimate of the time has expired it, the result is true and `metOverdue` is set.
   */
  isLive(handle: number): boolean {
    const { context } = this;
    if (hasExpired(context, deadlineOf(this.arena, handle))) return false;
    return !mayExpireIndirectly(this, context.estimate) || !hasExpiredIndirectly(this, handle);
  }

  hashOf(handle: number): number {
    return this.#finder.hashOf(handle);
  }

  /**
   * Hashes a collection element with the cluster's secret hash key. All members order large sets and hashes
   * by the result.
   */
  hashElement(bytes: Buffer, start: number, end: number): number {
    return this.#finder.hash(bytes, start, end);
  }

  /**
   * Visits about `count` live records from `cursor` on and returns the next cursor. Cursor 0 starts and ends an iteration. A key
   * that exists throughout is visited exactly once, even if the table is resized between calls. `visit` must not change the keyspace.
   */
  scan(cursor: number, count: number, visit: (handle: number) => void): number {
    if (cursor < 0 || cursor >= 2 ** 31) return 0;
    const next = this.#index.scan(cursor, count, (handle) => {
      if (this.isLive(handle)) visit(handle);
    });
    return Math.max(next, 0);
  }

  /**
   * Visits about `count` records in hash order, including expired ones. Returns the next hash, or -1 at the
   * end.
   */
  walk(hash: number, count: number, visit: (handle: number, hash: number) => void): number {
    return this.#index.scan(hash, count, visit);
  }

  /** Returns the ordered index of the keys. A new one is empty until `KeyOrder.build` fills it. */
  orderKeys(): KeyOrder {
    this.order ??= new KeyOrder(this, this.#shared.pages);
    return this.order;
  }

  /** Sets a key to a string value and increments its version. Returns the record's handle. */
  put(
    key: Buffer,
    keyFrom: number,
    keyTo: number,
    value: Buffer,
    valueFrom: number,
    valueTo: number,
    deadline: number,
  ): number {
    const { arena } = this;
    const size = valueTo - valueFrom;
    let handle = this.#finder.find(key, keyFrom, keyTo);
    const hash = this.#finder.foundHash;
    handle = this.#removeIfExpired(handle);
    if (handle !== 0 && deadline === 0 && this.#tryFastUpdate(handle, 0, size)) {
      this.observer.replaced(handle);
      writeBytes(arena, value, valueFrom, valueTo, handle, valueStart(arena, handle));
      return handle;
    }
    if (handle === 0) {
      handle = this.#add(hash, this.store.create(key, keyFrom, keyTo, size, deadline), deadline);
    } else {
      this.#countWrite(hash);
      if (isCollection(arena, handle)) this.#dropCollection(handle);
      handle = this.#nextVersion(handle, deadline, 0, size, 0);
      this.observer.replaced(handle);
    }
    writeBytes(arena, value, valueFrom, valueTo, handle, valueStart(arena, handle));
    return handle;
  }

  /** Like `put`, but the buffer `value` becomes the record without a copy. See `RecordStore.adopt`. */
  putAdopted(
    key: Buffer,
    keyFrom: number,
    keyTo: number,
    value: Buffer,
    valueFrom: number,
    deadline: number,
  ): number {
    const hash = this.#finder.hash(key, keyFrom, keyTo);
    const before = this.#removeIfExpired(this.#finder.locate(hash, key, keyFrom, keyTo));
    const handle = this.store.adopt(key.subarray(keyFrom, keyTo), value, valueFrom, deadline, before);
    if (before === 0) return this.#add(hash, handle, deadline);
    this.#countWrite(hash);
    this.observer.updating(before);
    if (isCollection(this.arena, before)) this.#dropCollection(before);
    this.#saveBeforeRelease(before);
    this.store.relink(before, handle, deadline);
    this.#undoLog.release(before);
    this.observer.replaced(handle);
    return handle;
  }

  /** Like `put` without a deadline, but keeps the value of the record, including its tree. */
  putSameValue(handle: number): void {
    const size = valueLength(this.arena, handle);
    this.observer.replaced(this.#nextVersion(handle, 0, flagsOf(this.arena, handle), size, size));
  }

  /** Creates a key whose value is `size` zero bytes. The key must be missing or expired. */
  putZeros(key: Buffer, keyFrom: number, keyTo: number, size: number): number {
    const hash = this.#finder.hash(key, keyFrom, keyTo);
    const expired = this.#finder.locate(hash, key, keyFrom, keyTo);
    if (expired !== 0) this.remove(expired, true);
    const handle = this.#add(hash, this.store.create(key, keyFrom, keyTo, size, 0), 0);
    const start = valueStart(this.arena, handle);
    bytesOf(this.arena, handle).fill(0, start, start + size);
    return handle;
  }

  /** Sets a key to a new collection. The caller writes the value of `size` bytes, which can grow in place to `capacity`. */
  putCollection(
    key: Buffer,
    keyFrom: number,
    keyTo: number,
    size: number,
    capacity: number,
    deadline: number,
  ): number {
    const hash = this.#finder.hash(key, keyFrom, keyTo);
    let handle = this.#removeIfExpired(this.#finder.locate(hash, key, keyFrom, keyTo));
    if (handle === 0) {
      const created = this.store.create(key, keyFrom, keyTo, Math.max(size, capacity), deadline);
      handle = this.#add(hash, created, deadline);
    } else {
      this.#countWrite(hash);
      if (isCollection(this.arena, handle)) dropNodes(this, handle);
      handle = this.#nextVersion(handle, deadline, collectionFlag, size, 0, capacity);
      this.observer.replaced(handle);
    }
    setFlagsAndLength(this.arena, handle, collectionFlag, size);
    this.observer.ready(handle);
    return handle;
  }

  /**
   * Creates the next version of a collection's record, with a value of `size` bytes that can grow in place to
   * `capacity`. Up to `size` bytes of the old value are preserved. A command calls this before its first
   * change to a collection.
   */
  touchCollection(handle: number, size: number, capacity: number): number {
    if (this.#tryFastUpdate(handle, collectionFlag, size)) return handle;
    const kept = Math.min(valueLength(this.arena, handle), size);
    return this.#nextVersion(handle, deadlineOf(this.arena, handle), collectionFlag, size, kept, capacity);
  }

  /** Changes the length of a collection's value again in the same command, after `touchCollection`. */
  resizeCollection(handle: number, size: number, capacity: number): number {
    const moved = this.store.reallocate(handle, size, capacity);
    this.#setLength(moved, collectionFlag, size);
    return moved;
  }

  /**
   * Creates the next version of a document, which will have `size` bytes. The undo log and the history keep `delta`, which
   * turns the new value into the old one, instead of a copy. The record has the old value and space for the new one: the
   * caller must change the value in place.
   */
  edit(
    handle: number,
    size: number,
    delta: Buffer,
    deadline: number = deadlineOf(this.arena, handle),
  ): number {
    const { arena } = this;
    const before = valueLength(arena, handle);
    const keepsLayout = (deadlineOf(arena, handle) === 0) === (deadline === 0);
    // A snapshot saves old records at the commit, so it needs them intact.
    const edited =
      keepsLayout && !this.#isNeeded(handle) ? this.#undoLog.edit(handle, delta, size) : undefined;
    const capacity = Math.max(before, size, edited?.size ?? 0);
    if (this.observer.isActive) this.observer.updating(handle, delta);
    if (edited === undefined)
      return this.#write(handle, deadline, collectionFlag, size, before, capacity, delta.length > 0);
    if (this.#tryInPlace(handle, deadline, collectionFlag, size, capacity)) return handle;
    const next = this.#relocate(handle, deadline, collectionFlag, size, before, capacity);
    this.#undoLog.moved(handle, next);
    return next;
  }

  /** Replaces the value of a record and keeps its deadline. */
  replace(handle: number, value: Buffer, valueFrom: number, valueTo: number): number {
    const moved = this.#nextVersion(handle, deadlineOf(this.arena, handle), 0, valueTo - valueFrom, 0);
    writeBytes(this.arena, value, valueFrom, valueTo, moved, valueStart(this.arena, moved));
    return moved;
  }

  /** Truncates a value or pads it with zero bytes, and marks it as edited in place. */
  resize(handle: number, size: number): number {
    const { arena } = this;
    const before = valueLength(arena, handle);
    const moved = this.#nextVersion(handle, deadlineOf(arena, handle), rawFlag, size, Math.min(before, size));
    const start = valueStart(arena, moved);
    if (size > before) bytesOf(arena, moved).fill(0, start + before, start + size);
    return moved;
  }

  /** Whether a change is the first to a record in a transaction, and so may copy it. This is the same on all members. */
  copiesForUndo(handle: number): boolean {
    return this.#undoLog.isUnchanged(handle);
  }

  /** The number of keys that the running transaction has added, replaced or removed. This is the same on all members. */
  get undoLength(): number {
    return this.#undoLog.length;
  }

  /** Sets or removes the deadline of a record. */
  expire(handle: number, deadline: number): number {
    const size = valueLength(this.arena, handle);
    if (usesDeltas(this.arena, handle)) return this.edit(handle, size, emptyDelta, deadline);
    return this.#nextVersion(handle, deadline, flagsOf(this.arena, handle), size, size, size, false);
  }

  /** Removes a key. `isExpired` reports it as expired even if its own deadline has not passed. */
  remove(handle: number, isExpired: boolean = false): void {
    if (isCollection(this.arena, handle)) dropNodes(this, handle);
    this.observer.discarding(handle);
    this.#unlink(handle, isExpired);
  }

  /** Removes a key because it has lost its last element, or because its value has moved to another database. */
  removeEmptied(handle: number): void {
    if (isCollection(this.arena, handle)) dropNodes(this, handle);
    this.#unlink(handle, false);
  }

  /** Removes a key but not its tree nodes, which now belong to another key. */
  removeRecord(handle: number): void {
    this.#unlink(handle, false);
  }

  #unlink(handle: number, isExpired: boolean): void {
    this.observer.removing(handle, isExpired || hasExpired(this.context, deadlineOf(this.arena, handle)));
    this.#saveBeforeRelease(handle);
    const hash = this.#finder.hashOf(handle);
    if (this.order !== undefined) this.order.leave(hash, handle);
    this.store.unlink(hash, handle);
    this.#undoLog.release(handle);
  }

  /** Removes the expired record with the earliest deadline. Returns false if no record has expired. */
  removeExpired(): boolean {
    if (this.deadlines.earliest > this.context.now) return false;
    this.remove(this.deadlines.first());
    return true;
  }

  /**
   * Adds a record from a snapshot. Only the first `limits.copyBytesPerStep` bytes are copied; the caller must
   * copy the rest with `RecordStore.fill` before any other change. Returns 0 if the key exists already.
   */
  restore(metadata: RecordMetadata, bytes: Buffer, keyFrom: number, keyTo: number, valueTo: number): number {
    const hash = this.#finder.hash(bytes, keyFrom, keyTo);
    if (this.#finder.locate(hash, bytes, keyFrom, keyTo) !== 0) return 0;
    const handle = this.store.load(metadata, bytes, keyFrom, keyTo, valueTo);
    this.#link(hash, handle, metadata.deadline);
    if (this.order !== undefined) this.order.enter(hash, handle);
    if (mayHaveFieldTtls(this.arena, handle)) {
      // The index reads the whole value, which is at most `limits.smallCollectionBytesMax`.
      for (let from = keyFrom + limits.copyBytesPerStep; from < valueTo; from += limits.copyBytesPerStep)
        this.store.fill(handle, bytes, keyFrom, from, valueTo);
      this.expiring.enter(handle);
    }
    return handle;
  }

  /** Makes the changes of the running transaction permanent. */
  commit(): void {
    this.hasUncommitted = false;
    this.nodes.commit();
    this.expiring.commit();
    this.order?.commit();
    this.#undoLog.commit(this.#hasSavers() ? this.#save : undefined);
  }

  /** Reverts the running transaction, so that every key has its old record again. */
  undo(): void {
    this.nodes.undo();
    this.expiring.undo();
    this.order?.undo();
    this.#undoLog.undo((hash, handle, deadline) => this.#link(hash, handle, deadline));
    this.hasUncommitted = false;
  }

  /** Removes all keys and returns their memory to the pools, in nearly constant time. */
  clear(): void {
    this.store.clear();
    this.nodes.clear();
    this.expiring.clear();
    this.order?.clear();
    this.candidates = undefined;
    this.#undoLog.clear();
  }

  /** Sets the secret key of the hash function. The keyspace must be empty. */
  rekey(hashKey: readonly [number, number]): void {
    assert(this.records === 0, "the hash key changes only in an empty keyspace");
    this.#finder.hashKey = hashKey;
  }

  /** Detaches the snapshot that was reading this keyspace. */
  endImage(): void {
    this.saver = undefined;
    this.nodes.imageEnded();
  }

  /**
   * Runs after each write: frees a few dropped tree nodes and moves a few records out of sparse pages.
   * Returns the number of bytes moved.
   */
  defragment(): number {
    if (this.nodes.hasGarbage) this.nodes.collectGarbage(limits.nodesFreedPerWrite);
    if (this.context.isTight) this.store.trim();
    return this.store.defragmenter.step();
  }

  /**
   * Does one unit of background work: builds the ordered index, frees tree nodes or defragments. Returns
   * false if there is no work.
   */
  maintain(): boolean {
    // Only sampling removes the hashes of deleted keys, and an empty database is not sampled.
    if (this.records === 0) this.candidates = undefined;
    if (this.order?.isComplete !== false) return this.compact();
    this.order.build(keysOrderedPerStep);
    return true;
  }

  /** The part of `maintain` that releases memory. */
  compact(): boolean {
    const hadWork = this.nodes.compact(limits.nodesFreedPerTick);
    return this.store.defragmenter.tick() || hadWork || this.order?.compact() === true;
  }

  #visitTrees(cursor: number, move: MoveNodes): number {
    if (cursor === 0) this.expiring.moveNodes(move);
    return this.walk(cursor, keysVisitedPerStep, (handle) => moveNodesOf(this.arena, handle, move));
  }

  /**
   * The fast path of a write: gives a record its next version in place, for a value of `size` bytes. `kind` is `collectionFlag` or
   * 0. It applies to a record of that kind that has no deadline and was written at least twice, while nothing needs the old
   * record. Otherwise it changes nothing and returns false.
   */
  #tryFastUpdate(handle: number, kind: number, size: number): boolean {
    const { arena } = this;
    const words = wordsOf(arena, handle);
    const at = firstWord(handle);
    const word0 = words[at]!;
    if ((word0 & (historyFlag | deadlineFlag | collectionFlag)) !== (historyFlag | kind)) return false;
    if (this.#isObserved()) return false;
    const bytes = recordBytes(word0, keyLengthAt(words, at), size);
    if (!fitsInPlace(arena, handle, bytes, bytes) || !canBumpVersion(words, at, this.context.revision))
      return false;
    if (this.observer.isActive) this.observer.updating(handle);
    bumpVersion(words, at, this.context.revision);
    words[at] = (word0 & ~(rawFlag | lengthMask)) | size;
    if (this.context.isTight && size < (word0 & lengthMask)) this.store.shrunk(handle);
    return true;
  }

  #setLength(handle: number, flags: number, size: number): void {
    const mustTrim = this.context.isTight && size < valueLength(this.arena, handle);
    setFlagsAndLength(this.arena, handle, flags, size);
    if (mustTrim) this.store.shrunk(handle);
  }

  /** Whether a transaction, a snapshot, a zero-copy reply or eviction must see each write. */
  #isObserved(): boolean {
    return (
      this.context.isUndoable ||
      this.#hasSavers() ||
      this.arena.hasLent ||
      this.#accesses.kinds[this.db] !== undefined
    );
  }

  /**
   * Creates the next version of a record, with a value of `size` bytes whose first `kept` bytes are
   * preserved. `flags` give the kind of value. The record is updated in place if it fits and its slot is not
   * much larger than `capacity` requires. `isEdited` is true if the caller will change the value's bytes.
   */
  #nextVersion(
    handle: number,
    deadline: number,
    flags: number,
    size: number,
    kept: number,
    capacity: number = size,
    isEdited: boolean = true,
  ): number {
    if (this.observer.isActive) this.observer.updating(handle);
    return this.#write(handle, deadline, flags, size, kept, capacity, isEdited);
  }

  /** The part of `#nextVersion` that follows the call of the observer. */
  #write(
    handle: number,
    deadline: number,
    flags: number,
    size: number,
    kept: number,
    capacity: number,
    isEdited: boolean,
  ): number {
    const { arena } = this;
    const isLent = isEdited && arena.isLent(handle);
    const mustMove = this.#undoLog.mustKeep(handle) || (this.#hasSavers() && this.#save(handle)) || isLent;
    const newFlags = isEtcdKey(arena, handle) && flags !== collectionFlag ? etcdFlags : flags;
    if (!mustMove && this.#tryInPlace(handle, deadline, newFlags, size, capacity)) return handle;
    const next = this.#relocate(handle, deadline, newFlags, size, kept, capacity);
    this.#undoLog.release(handle);
    return next;
  }

  /** Gives a record its next version in its slot. Changes nothing and returns false if the slot or the header is unsuitable. */
  #tryInPlace(handle: number, deadline: number, flags: number, size: number, capacity: number): boolean {
    const { arena } = this;
    const words = wordsOf(arena, handle);
    const at = firstWord(handle);
    const word0 = words[at]!;
    if (((word0 & deadlineFlag) === 0) !== (deadline === 0)) return false;
    const valueAt = recordBytes(word0, keyLengthAt(words, at), 0);
    const wanted = valueAt + Math.max(capacity, size);
    if (
      !fitsInPlace(arena, handle, valueAt + size, wanted) ||
      !canBumpVersion(words, at, this.context.revision)
    )
      return false;
    bumpVersion(words, at, this.context.revision);
    this.#setLength(handle, flags, size);
    if (deadline !== 0) this.deadlines.change(handle, deadline);
    return true;
  }

  /** Writes and links the next version of a record in a new slot. The caller must release the old one. */
  #relocate(
    handle: number,
    deadline: number,
    flags: number,
    size: number,
    kept: number,
    capacity: number,
  ): number {
    const next = this.store.createNext(handle, flags, deadline, size, kept, capacity);
    this.store.relink(handle, next, deadline);
    if (this.context.isTight && size < kept) this.store.shrunk(next);
    return next;
  }

  /** Adds the record of a new key, and returns its handle. */
  #add(hash: number, handle: number, deadline: number): number {
    this.#link(hash, handle, deadline);
    if (this.order !== undefined) this.order.enter(hash, handle);
    this.observer.created(handle);
    return handle;
  }

  #link(hash: number, handle: number, deadline: number): void {
    if (this.context.isUndoable) this.#undoLog.added(hash);
    this.store.link(hash, handle, deadline);
    if (this.candidates !== undefined) this.candidates.add(hash);
    if (this.#accesses.kinds[this.db] !== undefined) this.#accesses.created(this, hash, this.context.now);
  }

  /** Returns `handle` if its key is live. Otherwise removes the record, if there is one, and returns 0. */
  #removeIfExpired(handle: number): number {
    if (handle === 0 || this.isLive(handle)) return handle;
    this.remove(handle, true);
    return 0;
  }

  #countWrite(hash: number): void {
    if (this.#accesses.kinds[this.db] !== undefined) this.#accesses.used(this, hash, this.context.now);
  }

  /** Removes the elements of a collection that a string is about to overwrite. */
  #dropCollection(handle: number): void {
    this.observer.droppingCollection(handle);
    dropNodes(this, handle);
  }

  /**
   * Saves a record for the snapshot in progress before it is freed. Records that the undo log retains are
   * saved at commit instead.
   */
  #saveBeforeRelease(handle: number): void {
    if (this.#hasSavers() && !this.#undoLog.mustKeep(handle)) this.#save(handle);
  }

  #hasSavers(): boolean {
    return this.saver !== undefined || this.exports.length > 0;
  }

  /** Whether a snapshot, an export or a zero-copy reply needs a record as it is. */
  #isNeeded(handle: number): boolean {
    const isNeeded = (saver: RecordSaver): boolean => isNeededBy(saver, this.store, handle);
    return (
      this.arena.isLent(handle) ||
      (this.saver !== undefined && isNeeded(this.saver)) ||
      this.exports.some(isNeeded)
    );
  }

  /** Passes a record that is about to change to the snapshot and the exports. Returns true if any reads it in place. */
  readonly #save = (handle: number): boolean => {
    let isLent = this.saver !== undefined && saveForSnapshot(this.saver, this.store, handle);
    for (const saver of this.exports) if (saveForSnapshot(saver, this.store, handle)) isLent = true;
    return isLent;
  };
}

/** Number of keys added to the ordered index per background step, which takes about 0.5 ms. */
const keysOrderedPerStep = 300;
/** The keys that one step of `NodeDefragmenter` checks for trees. */
const keysVisitedPerStep = 64;

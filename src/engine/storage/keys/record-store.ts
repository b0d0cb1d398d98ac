import { assert } from "../../../base/assert.ts";
import { limits } from "../../../base/limits.ts";
import { copyRange, viewOf } from "../../../base/words.ts";
import { Arena } from "../memory/arena.ts";
import { Defragmenter } from "../memory/defragmenter.ts";
import { pagesAmple } from "../memory/demand.ts";
import type { PagePool } from "../memory/pages.ts";
import {
  bytesOf,
  createdOf,
  deadlineFlag,
  deadlineOf,
  etcdFlags,
  firstByte,
  firstWord,
  headerBytes,
  historyFlag,
  historyFor,
  isEtcdKey,
  keyLength,
  keyStart,
  recordBytes,
  recordLength,
  versionOf,
  viewOfPage,
  wordsOf,
  writeHistory,
  writeModified,
} from "../memory/record.ts";
import { isOversized, mediumBytesMax, slabBytesMax } from "../memory/size-classes.ts";
import type { ApplyContext } from "./apply-context.ts";
import { Deadlines } from "./deadlines.ts";
import type { Index } from "./index.ts";
import { KeyFinder } from "./key-finder.ts";
import type { Shared } from "./shared.ts";

/** The fields of a record other than its key and value. */
export interface RecordMetadata {
  /** The expiry time, encoded as described in deadline.ts; 0 for none. */
  deadline: number;
  created: number;
  modified: number;
  version: number;
  /** The kind of value: `rawFlag`, `collectionFlag`, `etcdFlags`, or 0 for an ordinary string. */
  flags: number;
}

/**
 * Places the records of one keyspace in memory, and keeps the index and the deadline heaps pointing at them.
 * It is unaware of transactions, snapshots and observers.
 *
 * Invariant: a linked record is in the index once, and is in one of the two heaps if and only if it has a
 * deadline. Methods that write a new record return it unlinked.
 */
export class RecordStore {
  readonly arena: Arena;
  readonly finder: KeyFinder;
  readonly index: Index;
  readonly deadlines: Deadlines;
  readonly defragmenter: Defragmenter;
  /** The hashes of the keys that `trim` has to check. */
  readonly #shrunk: number[] = [];
  readonly #context: ApplyContext;
  readonly #pages: PagePool;

  constructor({ pages, segments, hashKey, context }: Shared) {
    this.#context = context;
    this.#pages = pages;
    this.arena = new Arena(pages);
    this.finder = new KeyFinder(this.arena, segments, hashKey);
    this.index = this.finder.index;
    this.deadlines = new Deadlines(this.arena, context);
    this.defragmenter = new Defragmenter(
      this.arena,
      context,
      (from) => this.#relocate(from),
      context.counters,
    );
  }

  get residentBytes(): number {
    return this.arena.residentBytes + this.index.residentBytes + this.deadlines.residentBytes;
  }

  /** Writes the first version of a key, with space for a value of `size` bytes. */
  create(key: Buffer, keyFrom: number, keyTo: number, size: number, deadline: number): number {
    const shape = deadline === 0 ? 0 : deadlineFlag;
    const handle = this.#allocate(recordBytes(shape, keyTo - keyFrom, size));
    const words = wordsOf(this.arena, handle);
    const at = firstWord(handle);
    words[at] = shape | size;
    writeModified(words, at, keyTo - keyFrom, this.#context.revision);
    writeBytes(this.arena, key, keyFrom, keyTo, handle, firstByte(handle) + headerBytes(shape));
    return handle;
  }

  /**
   * Writes the next version of a record to a new slot, with a value of `size` bytes that can grow to
   * `capacity`. The first `kept` bytes of the old value are copied.
   */
  createNext(
    handle: number,
    flags: number,
    deadline: number,
    size: number,
    kept: number,
    capacity: number,
  ): number {
    const { arena } = this;
    const { revision } = this.#context;
    const keyBytes = keyLength(arena, handle);
    const created = createdOf(arena, handle);
    const version = versionOf(arena, handle) + 1;
    const shape =
      historyFor(keyBytes, created, revision, version) | (deadline === 0 ? 0 : deadlineFlag) | flags;
    const wanted = recordBytes(shape, keyBytes, Math.max(size, capacity));
    // A large value that grew will probably grow again, so add an eighth.
    const spare = kept > 0 && wanted > mediumBytesMax ? wanted >>> 3 : 0;
    const next = this.#allocate(wanted + spare);
    const words = wordsOf(arena, next);
    const at = firstWord(next);
    words[at] = shape | size;
    writeModified(words, at, keyBytes, revision);
    writeHistory(words, at, created, version);
    const from = keyStart(arena, handle);
    this.#copy(handle, from, from + keyBytes + kept, next, firstByte(next) + headerBytes(shape));
    return next;
  }

  /**
   * Turns the buffer `value` into a record without copying the value, which starts at `valueFrom`. The header and the key are
   * written before it. The record is the next version of `previous`, or the first one if that is 0.
   */
  adopt(key: Buffer, value: Buffer, valueFrom: number, deadline: number, previous: number): number {
    const { arena } = this;
    const shape = (previous === 0 ? 0 : historyFlag) | (deadline === 0 ? 0 : deadlineFlag);
    const keyAt = valueFrom - key.length;
    const handle = arena.adopt(value.subarray(keyAt - headerBytes(shape)));
    assert(handle !== 0, outOfPages);
    const words = wordsOf(arena, handle);
    const flags = previous !== 0 && isEtcdKey(arena, previous) ? etcdFlags : 0;
    words[0] = shape | flags | (value.length - valueFrom);
    writeModified(words, 0, key.length, this.#context.revision);
    if (previous !== 0) writeHistory(words, 0, createdOf(arena, previous), versionOf(arena, previous) + 1);
    key.copy(value, keyAt);
    return handle;
  }

  /**
   * Writes a record from a snapshot, where the value follows the key in `bytes`. Copies at most `limits.copyBytesPerStep` bytes;
   * `fill` copies the rest.
   */
  load(metadata: RecordMetadata, bytes: Buffer, keyFrom: number, keyTo: number, valueTo: number): number {
    const { deadline, created, modified, version } = metadata;
    const shape =
      historyFor(keyTo - keyFrom, created, modified, version) | (deadline === 0 ? 0 : deadlineFlag);
    const handle = this.#allocate(recordBytes(shape, keyTo - keyFrom, valueTo - keyTo));
    const words = wordsOf(this.arena, handle);
    const at = firstWord(handle);
    words[at] = shape | metadata.flags | (valueTo - keyTo);
    writeModified(words, at, keyTo - keyFrom, modified);
    writeHistory(words, at, created, version);
    this.fill(handle, bytes, keyFrom, keyFrom, valueTo);
    return handle;
  }

  /** Continues `load`: copies up to `limits.copyBytesPerStep` bytes of the key and value, starting at `from`. */
  fill(handle: number, bytes: Buffer, keyFrom: number, from: number, valueTo: number): void {
    const end = Math.min(from + limits.copyBytesPerStep, valueTo);
    writeBytes(this.arena, bytes, from, end, handle, keyStart(this.arena, handle) + from - keyFrom);
  }

  /** Visits about `count` records from a random position, or only records with a deadline. `visit` must not change the store. */
  sample(
    isVolatile: boolean,
    random: number,
    count: number,
    visit: (handle: number, hash: number) => void,
  ): void {
    if (isVolatile)
      this.deadlines.sample(random, count, (handle) => visit(handle, this.finder.hashOf(handle)));
    else if (this.index.scan(random, count, visit) < 0) this.index.scan(0, count, visit);
  }

  link(hash: number, handle: number, deadline: number): void {
    this.index.insert(hash, handle);
    if (deadline !== 0) this.deadlines.add(handle, deadline);
  }

  /** Removes a record from the index and the heaps without freeing it. */
  unlink(hash: number, handle: number): void {
    this.index.remove(hash, handle);
    if (deadlineOf(this.arena, handle) !== 0) this.deadlines.remove(handle);
  }

  /** Links the version `next`, with this deadline, in place of `handle`, which is not freed. */
  relink(handle: number, next: number, deadline: number): void {
    const { deadlines } = this;
    this.index.relink(this.finder.hashOfIndexed(handle), handle, next);
    const before = deadlineOf(this.arena, handle);
    if (deadline === 0) {
      if (before !== 0) deadlines.remove(handle);
    } else if (before !== 0) {
      deadlines.inherit(handle, next);
      if (deadline !== before) deadlines.change(next, deadline);
    } else deadlines.add(next, deadline);
  }

  /**
   * Makes space for a value of `size` bytes without creating a new version. If the record must move, its new
   * slot holds a value of at least `capacity` bytes.
   */
  reallocate(handle: number, size: number, capacity: number): number {
    const { arena } = this;
    const shape = wordsOf(arena, handle)[firstWord(handle)]!;
    const keyBytes = keyLength(arena, handle);
    const wanted = recordBytes(shape, keyBytes, size);
    if (fitsInPlace(arena, handle, wanted, recordBytes(shape, keyBytes, Math.max(size, capacity))))
      return handle;
    const moved = this.#allocate(recordBytes(shape, keyBytes, Math.max(size + (size >>> 3), capacity)));
    this.#move(handle, moved, Math.min(wanted, recordLength(arena, handle)));
    return moved;
  }

  clear(): void {
    this.arena.clear();
    this.index.clear();
    this.deadlines.clear();
    this.defragmenter.reset();
  }

  /** Notes a record whose value has become shorter in place, so that `trim` releases the rest of its slot. */
  shrunk(handle: number): void {
    if (this.#isOversized(handle)) this.#shrunk.push(this.finder.hashOf(handle));
  }

  /** Moves the records of `shrunk` to smaller slots. Like defragmentation, it invalidates handles. */
  trim(): void {
    while (this.#shrunk.length > 0) {
      const hash = this.#shrunk.pop()!;
      const handles: number[] = [];
      this.index.scan(hash, 1, (handle, found) => found === hash && handles.push(handle));
      for (const handle of handles) if (this.#isOversized(handle)) this.#relocate(handle);
    }
  }

  #isOversized(handle: number): boolean {
    return isOversized(this.arena.capacityOf(handle), recordLength(this.arena, handle));
  }

  /** Moves a record to a slot of its exact size. Returns that size, or 0 if no page is available. */
  #relocate(handle: number): number {
    const { arena } = this;
    const bytes = recordLength(arena, handle);
    // When few pages are left, do not allocate one: commands already proposed to the Raft log may need it.
    const needsPage = bytes > slabBytesMax || !arena.hasFreeSlot(bytes);
    if (needsPage && this.#pages.leastLeft <= pagesAmple(this.#pages)) return 0;
    this.#move(handle, arena.allocate(bytes), bytes);
    return bytes;
  }

  /** Moves the first `bytes` bytes of a record to the slot `moved`, and frees the old slot. */
  #move(handle: number, moved: number, bytes: number): void {
    const from = firstByte(handle);
    this.#copy(handle, from, from + bytes, moved, firstByte(moved));
    this.index.relink(this.finder.hashOf(moved), handle, moved);
    if (deadlineOf(this.arena, moved) !== 0) this.deadlines.moved(moved);
    this.arena.free(handle);
  }

  #copy(from: number, start: number, end: number, to: number, at: number): void {
    const { arena } = this;
    const target = bytesOf(arena, to);
    copyRange(bytesOf(arena, from), viewOfPage(arena, from), start, end, target, viewOfPage(arena, to), at);
  }

  #allocate(bytes: number): number {
    const handle = this.arena.allocate(bytes);
    assert(handle !== 0, outOfPages);
    return handle;
  }
}

const outOfPages = "a write was proposed without checking Executor.hasRoomFor";

/** Copies `from[start..end)` to the offset `at` in the page of a record. */
export function writeBytes(
  arena: Arena,
  from: Buffer,
  start: number,
  end: number,
  handle: number,
  at: number,
): void {
  copyRange(from, viewOf(from), start, end, bytesOf(arena, handle), viewOfPage(arena, handle), at);
}

/** Whether a record of `bytes` bytes may stay in its slot: the slot is large enough, and not much larger than `wanted`. */
export function fitsInPlace(arena: Arena, handle: number, bytes: number, wanted: number): boolean {
  const capacity = arena.capacityOf(handle);
  return bytes <= capacity && capacity - wanted <= 64 + (capacity >>> 2);
}

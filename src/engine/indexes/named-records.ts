import { halfSipHash } from "../../base/hash/half-sip-hash.ts";
import { compareRanges, copyRange } from "../../base/words.ts";
import type { Index } from "../storage/keys/index.ts";
import type { Arena } from "../storage/memory/arena.ts";
import { bytesOf, firstByte, firstWord, viewOfPage, wordsOf } from "../storage/memory/record.ts";
import { slotBytes } from "../storage/memory/size-classes.ts";
import { Span } from "../storage/trees/item.ts";
import { bytesPerName, type IndexMemory, type Memory, type RecordOwner } from "./index-memory.ts";

/**
 * Records of any size that are found by name, or by an ID that stays the same when they move. IDs are positive and
 * reused. A record consists of 32-bit words:
 *
 *     ID | number of the owner, complemented once unlinked | length of the name | name, padded | payload
 */
export class NamedRecords implements RecordOwner {
  /** The number of records that are found by name. */
  size = 0;
  /** An exclusive upper bound of the IDs. */
  idLimit = 1;
  readonly #shared: IndexMemory;
  readonly #arena: Arena;
  readonly #index: Index;
  readonly #number: number;
  readonly #key0: number;
  readonly #key1: number;
  /** The handle of each ID, or 0. */
  #handles = noIds;
  /** A stack of the unused IDs below `idLimit`. */
  #freeIds = noIds;
  #freeCount = 0;
  #slotBytes = 0;

  constructor({ shared, hashKey }: Memory) {
    this.#shared = shared;
    this.#arena = shared.records;
    this.#index = shared.names;
    this.#number = shared.recordOwners.add(this);
    // A build adds keys in the order of their hashes in the keyspace, which with the same hash function would crowd the table.
    this.#key0 = ~hashKey[0];
    // Many indexes have the same words, which would also crowd it.
    this.#key1 = hashKey[1] ^ this.#number;
  }

  get usedBytes(): number {
    return this.#slotBytes + this.size * bytesPerName + this.#handles.byteLength + this.#freeIds.byteLength;
  }

  has(id: number): boolean {
    return id < this.idLimit && this.#handles[id] !== 0;
  }

  hash({ view, from, to }: Span): number {
    return halfSipHash(this.#key0, this.#key1, view, from, to);
  }

  /** Returns the ID of a name, or 0. */
  find(name: Span, hash: number = this.hash(name)): number {
    const table = this.#index.tableOf(hash);
    for (let slot = table.seek(table.home(hash), hash); slot >= 0; slot = table.seek(slot + 1, hash)) {
      const id = table.handleAt(slot);
      // The entry may be that of another owner.
      if (!this.has(id) || !this.#isLinked(id)) continue;
      const handle = this.#handles[id]!;
      const from = firstByte(handle) + headerBytes;
      const to = from + wordsOf(this.#arena, handle)[firstWord(handle) + 2]!;
      if (compareRanges(viewOfPage(this.#arena, handle), from, to, name.view, name.from, name.to) === 0)
        return id;
    }
    return 0;
  }

  /** Adds a record for a new name, with an undefined payload of `words` words, and returns its ID. */
  add(name: Span, hash: number, words: number): number {
    const arena = this.#arena;
    const id = this.#freeCount > 0 ? this.#freeIds[--this.#freeCount]! : this.idLimit++;
    if (id >= this.#handles.length) this.#handles = grown(this.#handles);
    const handle = this.#allocate(headerBytes + 4 * (wordsFor(name.length) + words));
    const header = wordsOf(arena, handle);
    const at = firstWord(handle);
    header[at] = id;
    header[at + 1] = this.#number;
    header[at + 2] = name.length;
    const view = viewOfPage(arena, handle);
    copyRange(name.bytes, name.view, name.from, name.to, bytesOf(arena, handle), view, 4 * at + headerBytes);
    this.#handles[id] = handle;
    this.#index.insert(hash, id);
    this.size++;
    return id;
  }

  remove(id: number): void {
    this.unlink(id);
    if (this.#freeCount === this.#freeIds.length) this.#freeIds = grown(this.#freeIds);
    this.#freeIds[this.#freeCount++] = id;
    this.#free(id);
    if (this.#freeCount === this.idLimit - 1) this.#resetIds();
  }

  /** Frees the name of a record for another one. Its ID stays valid. */
  unlink(id: number): void {
    if (!this.#isLinked(id)) return;
    this.#index.remove(this.hash(this.readName(id, moved)), id);
    this.size--;
    this.wordsOf(id)[firstWord(this.#handles[id]!) + 1] = ~this.#number;
  }

  /** Gives a record the slot for a payload of `words` words, of which the first `keptWords` are preserved. */
  resize(id: number, words: number, keptWords: number): void {
    const handle = this.#handles[id]!;
    const before = this.payloadOf(id) - firstWord(handle);
    const bytes = 4 * (before + words);
    if (slotBytes(bytes) !== this.#arena.capacityOf(handle)) this.#move(id, bytes, 4 * (before + keptWords));
  }

  /** The number of words that the payload of a record may have without `resize`. */
  capacityOf(id: number): number {
    const handle = this.#handles[id]!;
    return firstWord(handle) + (this.#arena.capacityOf(handle) >> 2) - this.payloadOf(id);
  }

  /** The page of a record, as words. It is valid until the record is resized, or `IndexMemory.compact` is called. */
  wordsOf(id: number): Int32Array {
    return wordsOf(this.#arena, this.#handles[id]!);
  }

  viewOf(id: number): DataView {
    return viewOfPage(this.#arena, this.#handles[id]!);
  }

  /** The index in `wordsOf` at which the payload of a record begins. */
  payloadOf(id: number): number {
    const handle = this.#handles[id]!;
    const at = firstWord(handle);
    return at + headerBytes / 4 + wordsFor(wordsOf(this.#arena, handle)[at + 2]!);
  }

  /** Points a span at `length` bytes from the word `at` on, in the page of a record. */
  read(id: number, at: number, length: number, into: Span): Span {
    const handle = this.#handles[id]!;
    return into.set(bytesOf(this.#arena, handle), 4 * at, 4 * at + length, viewOfPage(this.#arena, handle));
  }

  readName(id: number, into: Span): Span {
    const at = firstWord(this.#handles[id]!);
    return this.read(id, at + headerBytes / 4, this.wordsOf(id)[at + 2]!, into);
  }

  /** Turns all records into garbage. The object cannot be used afterwards. */
  drop(): void {
    this.#shared.dropRecords(this.#number);
  }

  relocate(handle: number): number {
    const bytes = this.#arena.capacityOf(handle);
    this.#move(wordsOf(this.#arena, handle)[firstWord(handle)]!, bytes, bytes);
    return bytes;
  }

  dispose(count: number): number {
    const ids = Math.min(count, this.idLimit - 1);
    for (let id = this.idLimit - ids; id < this.idLimit; id++) {
      if (!this.has(id)) continue;
      this.unlink(id);
      this.#free(id);
    }
    this.idLimit -= ids;
    if (this.idLimit === 1) this.#resetIds();
    return ids;
  }

  #isLinked(id: number): boolean {
    return this.wordsOf(id)[firstWord(this.#handles[id]!) + 1]! >= 0;
  }

  #allocate(bytes: number): number {
    this.#slotBytes += slotBytes(bytes);
    return this.#shared.allocate(bytes);
  }

  #free(id: number): void {
    this.#slotBytes -= this.#arena.capacityOf(this.#handles[id]!);
    this.#arena.free(this.#handles[id]!);
    this.#handles[id] = 0;
  }

  #resetIds(): void {
    this.#handles = this.#freeIds = noIds;
    this.idLimit = 1;
    this.#freeCount = 0;
    if (this.#index.size === 0) this.#index.clear();
  }

  #move(id: number, bytes: number, keptBytes: number): void {
    const arena = this.#arena;
    const next = this.#allocate(bytes);
    const from = this.read(id, firstWord(this.#handles[id]!), keptBytes, moved);
    copyRange(
      from.bytes,
      from.view,
      from.from,
      from.to,
      bytesOf(arena, next),
      viewOfPage(arena, next),
      firstByte(next),
    );
    this.#free(id);
    this.#handles[id] = next;
  }
}

/** The number of 32-bit words that hold `bytes` bytes. */
export function wordsFor(bytes: number): number {
  return (bytes + 3) >> 2;
}

function grown(ids: Int32Array): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(Math.max(idsMin, ids.length + (ids.length >> 1)));
  larger.set(ids);
  return larger;
}

const headerBytes = 12;
const idsMin = 16;
const noIds = new Int32Array(0);
const moved = new Span();

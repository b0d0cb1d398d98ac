import { halfSipHash } from "../../base/hash/half-sip-hash.ts";
import { limits } from "../../base/limits.ts";
import { compareRanges, copyRange } from "../../base/words.ts";
import { Index } from "../storage/keys/index.ts";
import type { Shared } from "../storage/keys/shared.ts";
import { Arena } from "../storage/memory/arena.ts";
import { Defragmenter } from "../storage/memory/defragmenter.ts";
import { bytesOf, firstByte, firstWord, viewOfPage, wordsOf } from "../storage/memory/record.ts";
import { slotBytes } from "../storage/memory/size-classes.ts";
import { Span } from "../storage/trees/item.ts";

/** The resources that an index takes from the state. */
export type Memory = Pick<Shared, "pages" | "segments" | "context" | "hashKey">;

/**
 * Records of any size that are found by name, or by an ID that stays the same when they move. IDs are positive and
 * reused. A record consists of 32-bit words:
 *
 *     ID | hash of the name | length of the name | name, padded | payload
 */
export class NamedRecords {
  readonly #arena: Arena;
  readonly #index: Index;
  readonly #defragmenter: Defragmenter;
  readonly #key0: number;
  readonly #key1: number;
  /** The handle of each ID, or 0. */
  #handles = new Int32Array(idsMin);
  /** A stack of the unused IDs below `idLimit`. */
  #freeIds = new Int32Array(idsMin);
  /** An exclusive upper bound of the IDs. */
  idLimit = 1;
  #freeCount = 0;

  constructor({ pages, segments, context, hashKey }: Memory) {
    this.#arena = new Arena(pages);
    this.#index = new Index(segments, limits.migratedPerWrite, (a, b) => a < b);
    this.#defragmenter = new Defragmenter(this.#arena, context, (handle) => {
      const bytes = this.#arena.capacityOf(handle);
      this.#move(wordsOf(this.#arena, handle)[firstWord(handle)]!, bytes, bytes);
      return bytes;
    });
    // A build adds keys in the order of their hashes in the keyspace, which with the same hash function would crowd the table.
    this.#key0 = ~hashKey[0];
    this.#key1 = hashKey[1];
  }

  /** The number of records that are found by name. */
  get size(): number {
    return this.#index.size;
  }

  get residentBytes(): number {
    const idBytes = this.#handles.byteLength + this.#freeIds.byteLength;
    return this.#arena.residentBytes + this.#index.residentBytes + idBytes;
  }

  get gapBytes(): number {
    return this.#arena.residentBytes - this.#arena.usedBytes;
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
    if (id === this.#handles.length) this.#handles = grown(this.#handles);
    const handle = arena.allocate(headerBytes + 4 * (wordsFor(name.length) + words));
    const header = wordsOf(arena, handle);
    const at = firstWord(handle);
    header[at] = id;
    header[at + 1] = hash;
    header[at + 2] = name.length;
    const view = viewOfPage(arena, handle);
    copyRange(name.bytes, name.view, name.from, name.to, bytesOf(arena, handle), view, 4 * at + headerBytes);
    this.#handles[id] = handle;
    this.#index.insert(hash, id);
    return id;
  }

  remove(id: number): void {
    this.unlink(id);
    if (this.#freeCount === this.#freeIds.length) this.#freeIds = grown(this.#freeIds);
    this.#freeIds[this.#freeCount++] = id;
    this.#arena.free(this.#handles[id]!);
    this.#handles[id] = 0;
    if (this.#freeCount === this.idLimit - 1) this.clear();
  }

  /** Frees the name of a record for another one. Its ID stays valid. */
  unlink(id: number): void {
    const words = this.wordsOf(id);
    const at = firstWord(this.#handles[id]!) + 1;
    if (words[at] !== noHash) this.#index.remove(words[at]!, id);
    words[at] = noHash;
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

  /** The page of a record, as words. It is valid until the record is resized, or `compact` is called. */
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

  /** Moves a few records out of sparse pages. Returns whether there was work. */
  compact(): boolean {
    return this.#defragmenter.tick();
  }

  clear(): void {
    this.#defragmenter.reset();
    this.#arena.clear();
    this.#index.clear();
    this.#handles = new Int32Array(idsMin);
    this.#freeIds = new Int32Array(idsMin);
    this.idLimit = 1;
    this.#freeCount = 0;
  }

  #move(id: number, bytes: number, keptBytes: number): void {
    const arena = this.#arena;
    const from = this.read(id, firstWord(this.#handles[id]!), keptBytes, moved);
    const next = arena.allocate(bytes);
    copyRange(
      from.bytes,
      from.view,
      from.from,
      from.to,
      bytesOf(arena, next),
      viewOfPage(arena, next),
      firstByte(next),
    );
    arena.free(this.#handles[id]!);
    this.#handles[id] = next;
  }
}

/** The number of 32-bit words that hold `bytes` bytes. */
export function wordsFor(bytes: number): number {
  return (bytes + 3) >> 2;
}

function grown(ids: Int32Array): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(ids.length + (ids.length >> 1));
  larger.set(ids);
  return larger;
}

/** The hash of an unlinked record. Those of names are not negative. */
const noHash = -1;
const headerBytes = 12;
const idsMin = 16;
const moved = new Span();

import { limits } from "../../base/limits.ts";
import { allocateBuffer } from "../../base/memory/allocations.ts";
import { copyRange, viewOf } from "../../base/words.ts";
import type { Session } from "../state/sessions/session.ts";
import { sessionLength, writeSession } from "../state/sessions/session-chunk.ts";
import type { Arena } from "../storage/memory/arena.ts";
import { bytesOf, keyLength, keyStart, valueLength, viewOfPage } from "../storage/memory/record.ts";
import type { Pack } from "../storage/trees/pack.ts";
import {
  elementsHeadBytes,
  elementsKind,
  headBytesMax,
  recordsKindOf,
  rowsKind,
  savedLength,
  sessionsKind,
  writeHead,
} from "./chunk.ts";

/** The bytes of a chunk, as a list of buffers to be concatenated. */
export type Chunk = readonly Buffer[];

/** Gathers records and sessions into chunks of about `limits.chunkBytes`. A larger record gets a chunk of its own. */
export class ChunkQueue {
  /** Total bytes of the chunks that `take` has not returned yet. */
  bytes = 0;

  readonly #ready: Chunk[] = [];
  /** Buffer of the chunk being filled. `#end` is its write offset, or 0 if no chunk is open. */
  #open: Buffer = noBytes;
  #end = 0;
  /**
   * Maps each queued chunk to its pooled buffer. Buffers are pooled because allocating one costs more than
   * copying into it.
   */
  readonly #buffers = new Map<Chunk, Buffer>();
  readonly #spares: Buffer[] = [];
  #taken: Buffer | undefined;
  /** Maps each chunk that references a large record, instead of copying it, to that record's buffer. */
  readonly #borrowedBuffers = new Map<Chunk, Buffer>();
  /** The collection whose elements go into the open chunk. */
  #owner: ElementsOwner | undefined;
  /** The chunk that `take` returned last, which the caller may still be reading. */
  #takenChunk: Chunk | undefined;

  /** Adds a copy of a record. */
  add(db: number, arena: Arena, handle: number): void {
    const start = keyStart(arena, handle);
    const size = keyLength(arena, handle) + savedLength(arena, handle);
    const at = this.#reserve(recordsKindOf(db), headBytesMax + size);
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
    head[0] = recordsKindOf(db);
    const headEnd = 1 + writeHead(head, 1, db, arena, handle);
    const start = keyStart(arena, handle);
    const end = start + keyLength(arena, handle) + valueLength(arena, handle);
    const bytes = bytesOf(arena, handle);
    const chunk = [head.subarray(0, headEnd), bytes.subarray(start, end)];
    this.#ready.push(chunk);
    this.#borrowedBuffers.set(chunk, bytes);
    this.bytes += headEnd + end - start;
  }

  /** Appends the elements of one leaf of a collection that is stored as a tree. */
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

  /** Adds the rows of a leaf from its cursor on, after those that were added before. */
  addRows({ bytes, at: first, end }: Pack): void {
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

  /** Whether a chunk still references this buffer of a large record. */
  hasLent(bytes: Buffer): boolean {
    if (this.#borrowedBuffers.size === 0) return false;
    for (const lent of this.#borrowedBuffers.values()) if (lent === bytes) return true;
    return false;
  }

  get hasLentAny(): boolean {
    return this.#borrowedBuffers.size > 0;
  }

  /** Dequeues the next finished chunk. It stays valid until the next call. */
  take(): Chunk | undefined {
    if (this.#taken !== undefined && this.#spares.length < sparesMax) this.#spares.push(this.#taken);
    this.#taken = undefined;
    if (this.#takenChunk !== undefined) this.#borrowedBuffers.delete(this.#takenChunk);
    const chunk = this.#ready.shift();
    this.#takenChunk = chunk;
    if (chunk === undefined) return undefined;
    for (const part of chunk) this.bytes -= part.length;
    this.#taken = this.#buffers.get(chunk);
    this.#buffers.delete(chunk);
    return chunk;
  }

  /** Finishes the open chunk, even if it is not full. */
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
    if (bytes > limits.chunkBytes) return allocateBuffer(bytes);
    return this.#spares.pop() ?? allocateBuffer(limits.chunkBytes);
  }
}

/** A collection whose elements are being written. */
export interface ElementsOwner {
  readonly db: number;
  readonly key: Buffer;
}

/** Maximum number of pooled chunk buffers: as many as a snapshot fills in one event loop iteration. */
const sparesMax = 16;
const noBytes: Buffer = Buffer.alloc(0);

import { Fifo } from "../../../base/fifo.ts";
import { limits } from "../../../base/limits.ts";
import { isStagingName } from "../../../protocol/staging-name.ts";
import type { RdbVersion } from "../../../rdb/version.ts";
import { RdbBodyWriter } from "../../../rdb/write-body.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { bytesOf } from "../../storage/memory/record.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { isTree } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { valueTypeOf } from "../../types/index.ts";
import type { RdbValue } from "../../types/value-type.ts";
import { chunksOf, split } from "./chunks.ts";
import type { ExpiryTimes } from "./expiry-times.ts";

/** Complete keys, which begin by selecting their database. */
interface Entry {
  readonly chunks: Iterator<Buffer, void>;
  readonly bytes: number;
  /** The buffer of a large record that is read in place. */
  readonly borrowed?: Buffer | undefined;
}

/** The approximate memory of a cursor over a tree. */
const cursorBytes = 4_096;

/**
 * The keys of an RDB export that have not been read yet. Small values are encoded when they are added. Trees and
 * large records are encoded as they are read.
 */
export class RdbQueue {
  /** The memory of the entries, without the tree nodes and the large records that are still stored. */
  bytes = 0;
  readonly #version: RdbVersion;
  readonly #times: ExpiryTimes;
  readonly #entries = new Fifo<Entry>();
  readonly #writer: RdbBodyWriter;
  readonly #borrowed = new Set<Buffer>();

  constructor(version: RdbVersion, times: ExpiryTimes) {
    this.#version = version;
    this.#times = times;
    this.#writer = new RdbBodyWriter(version);
  }

  get hasChunks(): boolean {
    return this.#entries.size > 0;
  }

  /**
   * Adds a key unless it has expired or is a staging key. `isReplaced` says that a write is about to change it.
   * Returns true if its buffer is read in place.
   */
  add(db: number, keyspace: Keyspace, handle: number, isReplaced: boolean): boolean {
    const { arena } = keyspace;
    const expiresMs = this.#times.of(db, arena, handle);
    if (expiresMs !== 0 && expiresMs <= this.#times.nowMs) return false;
    readKeyOf(arena, handle, key);
    if (isStagingName(key.bytes, key.from, key.to)) return false;
    const value = valueTypeOf(arena, handle).openRdb(keyspace, handle, this.#times.wallAheadMs);
    const borrowed = arena.isLarge(handle) ? bytesOf(arena, handle) : undefined;
    if (borrowed !== undefined || isTree(arena, handle)) {
      const bytes = borrowed !== undefined && isReplaced ? borrowed.length : cursorBytes + key.length;
      this.#push({ chunks: this.#encode(db, expiresMs, key.copy(), value), bytes, borrowed });
    } else {
      for (const _ of value.write(this.#writer.key(db, expiresMs, key.bytes, key.from, key.to)));
      if (this.#writer.out.end >= limits.rdbChunkBytes / 2) this.flush();
    }
    return borrowed !== undefined;
  }

  /** Whether a queued large record is read from this buffer. */
  borrows(bytes: Buffer): boolean {
    return this.#borrowed.has(bytes);
  }

  /** Makes all small values available to `take`. */
  flush(): void {
    const bytes = this.#writer.takeSection();
    this.#push({ chunks: split(bytes), bytes: bytes.buffer.byteLength });
  }

  /** Returns the next chunk, or undefined if none is ready. */
  take(): Buffer | undefined {
    for (let entry = this.#entries.peek(); entry !== undefined; entry = this.#entries.peek()) {
      const { done, value } = entry.chunks.next();
      if (!done) return value;
      this.#entries.shift();
      this.bytes -= entry.bytes;
      if (entry.borrowed !== undefined) this.#borrowed.delete(entry.borrowed);
    }
    return undefined;
  }

  #push(entry: Entry): void {
    this.#entries.push(entry);
    this.bytes += entry.bytes;
    if (entry.borrowed !== undefined) this.#borrowed.add(entry.borrowed);
  }

  *#encode(db: number, expiresMs: number, name: Buffer, value: RdbValue): Generator<Buffer, void> {
    const writer = new RdbBodyWriter(this.#version);
    yield* chunksOf(value.write(writer.key(db, expiresMs, name, 0, name.length)), writer.out);
  }
}

const key = new Span();

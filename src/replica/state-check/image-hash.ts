import { limits } from "../../base/limits.ts";
import type { Engine } from "../../engine/engine.ts";
import {
  elementsKind,
  elementsStart,
  firstDatabaseOf,
  hasRecords,
  recordEnd,
  rowsKind,
  sessionsKind,
} from "../../engine/snapshot/chunk.ts";
import type { Chunk } from "../../engine/snapshot/chunk-queue.ts";
import { SnapshotImage } from "../../engine/snapshot/image.ts";
import { readSession } from "../../engine/state/sessions/session-chunk.ts";
import { crc32 } from "../../platform/crc32.ts";
import { stateMetaOf } from "../snapshots/state-meta.ts";

/**
 * Hashes the engine's state as of this object's creation, in short steps while writes continue. It reads the
 * bytes that a snapshot would contain, so it covers all replicated state and nothing member-local.
 *
 * Record order and chunk boundaries differ between members. Each record, session, reply and large collection
 * therefore gets its own CRC-32, and the results are summed. The hash detects faults, not attacks.
 */
export class SnapshotImageHash {
  readonly image: SnapshotImage;
  readonly #steps: Iterator<void>;
  #sum = 0;
  #rowsCrc = 0;
  /** Database and key of the large collection whose elements are being hashed, and their CRC so far. */
  #collection: Buffer = Buffer.alloc(0);
  #elementsCrc = 0;

  constructor(engine: Engine) {
    this.#add(crcOfText(JSON.stringify(stateMetaOf(engine))));
    this.image = new SnapshotImage(engine, { isBackground: true });
    this.#steps = this.#run();
  }

  /**
   * Does a fraction of a millisecond of work. Returns the hash once it is complete. `image` must still be
   * open.
   */
  step(): string | undefined {
    return this.#steps.next().done ? (this.#sum >>> 0).toString(16).padStart(8, "0") : undefined;
  }

  *#run(): Generator<void> {
    const { image } = this;
    for (let hasMore = true; hasMore;) {
      hasMore = image.next(limits.imageRecordsPerStep);
      for (let chunk = image.take(); chunk !== undefined; chunk = image.take()) yield* this.#addChunk(chunk);
      if (hasMore) yield;
    }
    this.#add(this.#elementsCrc);
    this.#add(this.#rowsCrc);
  }

  *#addChunk(chunk: Chunk): Generator<void> {
    const [first, ...others] = chunk as readonly [Buffer, ...Buffer[]];
    const kind = first[0];
    if (kind === elementsKind) yield* this.#addElements(first);
    else if (kind === rowsKind) this.#rowsCrc = yield* crcSteps([first.subarray(1)], this.#rowsCrc);
    else if (kind === sessionsKind) this.#addSessions(first);
    else if (hasRecords(first) && others.length === 0) this.#addRecords(first);
    // The chunk holds one large record, changes in the history, or one part of a command argument that is split across log entries.
    else this.#add(yield* crcSteps([first.subarray(1), ...others], firstDatabaseOf(first)));
    yield;
  }

  #addRecords(chunk: Buffer): void {
    for (let at = 1; at < chunk.length;) {
      const end = recordEnd(chunk, at);
      this.#add(crc32(chunk, at, end, firstDatabaseOf(chunk)));
      at = end;
    }
  }

  /**
   * Hashes a chunk of a large collection. Its elements arrive in order, before those of the next collection.
   */
  *#addElements(chunk: Buffer): Generator<void> {
    const head = chunk.subarray(0, elementsStart(chunk));
    if (!head.equals(this.#collection)) {
      this.#add(this.#elementsCrc);
      this.#collection = Buffer.from(head);
      this.#elementsCrc = crc32(head, 0, head.length);
    }
    this.#elementsCrc = yield* crcSteps([chunk.subarray(head.length)], this.#elementsCrc);
  }

  #addSessions(chunk: Buffer): void {
    for (let at = 1; at < chunk.length;) {
      const { session, end } = readSession(chunk, at);
      const seed = crcOfText(`${session.id} ${session.ttlMs} ${session.deadline} ${session.low}`);
      this.#add(seed);
      for (const [sequence, reply] of session.replies)
        this.#add(crcOfText(`${sequence} ${session.link ?? reply}`, seed));
      at = end;
    }
  }

  /**
   * Adds a CRC to the sum, mixed with MurmurHash3's finalizer. CRCs are linear, so related changes to two
   * records could otherwise cancel out.
   */
  #add(crc: number): void {
    let mixed = Math.imul(crc ^ (crc >>> 16), 0x85ebca6b);
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
    this.#sum = (this.#sum + (mixed ^ (mixed >>> 16))) | 0;
  }
}

/** Continues a CRC over buffers of any length, yielding after each `limits.chunkBytes`. */
function* crcSteps(parts: readonly Buffer[], seed: number): Generator<void, number> {
  let crc = seed;
  for (const part of parts)
    for (let from = 0; from < part.length; from += limits.chunkBytes) {
      if (from > 0) yield;
      crc = crc32(part, from, Math.min(part.length, from + limits.chunkBytes), crc);
    }
  return crc;
}

function crcOfText(text: string, seed: number = 0): number {
  return crc32(Buffer.from(text, "latin1"), 0, text.length, seed);
}

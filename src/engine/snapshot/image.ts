import { assert } from "../../base/assert.ts";
import type { LongArgument } from "../state/long-arguments/long-arguments.ts";
import { partChunks } from "../state/long-arguments/part-chunk.ts";
import type { Session, SessionSaver, Sessions } from "../state/sessions/session.ts";
import type { State } from "../state/state.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { isUnsaved, type Saver } from "../storage/keys/saver.ts";
import { bytesOf, keyLength, keyStart, modifiedOf, recordLength } from "../storage/memory/record.ts";
import { isTree } from "../storage/trees/head.ts";
import { TreeWalk } from "../structures/collections/load.ts";
import { accessChunks } from "./access-chunk.ts";
import { partKind } from "./chunk.ts";
import { type Chunk, ChunkQueue } from "./chunk-queue.ts";
import { RowsPart } from "./rows-part.ts";

/**
 * An image is a point-in-time snapshot of the state, produced in chunks while writes continue. A cursor
 * (`from`) moves through each keyspace in hash order. A write that is about to change a record ahead of the
 * cursor saves the record first:
 *
 *     hash   0 ─────────────────── from ───────────────────────── 2^31
 *              already saved      │ saved when the cursor gets there, or earlier
 *                                 │ by Saver.save, just before the first change
 *
 * The cursor skips records with a revision later than the image's: they are new, or were saved before their
 * change. This needs no flag in the record, and works while hash tables grow and records move, since neither
 * changes a hash or a revision. The few changes that assign no revision call `finishHash` or `finishKey` first.
 *
 * Sessions are few, so the image keeps a set of those that are still to be saved.
 *
 * A large record is not copied: the chunk references the record's buffer. A concurrent write to that record
 * stores the new version elsewhere.
 *
 * An image holds on to the keyspaces that existed when it started. SWAPDB only renumbers them. A keyspace
 * that is flushed meanwhile is detached from the engine (Databases.clear), and the image frees it once the
 * cursor has passed through it.
 */
export class SnapshotImage {
  /** The store revision that this snapshot represents. */
  readonly revision: number;
  /**
   * Cluster time (the timestamp of the last applied log entry) at the start of the snapshot, as Unix time in
   * ms, or 0 if no entry had been applied.
   */
  readonly now: number;
  /**
   * Whether the image is for the background check that all members have the same state. If so, starting
   * another image closes it, its memory does not count toward maxmemory, and it omits the LRU or LFU statistics.
   */
  readonly isBackground: boolean;

  readonly #state: State;
  readonly #parts: readonly Part[];
  readonly #sessions: SessionPart;
  readonly #rows: RowsPart;
  readonly #chunks = new ChunkQueue();
  readonly #longArguments: readonly LongArgument[];
  /** Yields the chunks of long arguments (large values replicated in parts) and of access statistics, one per call of `next`. */
  readonly #lastChunks: Iterator<Chunk>;
  /** Number of keyspaces (`#parts`) that the cursor has finished. */
  #done = 0;
  /**
   * Finished keyspaces that cannot be released yet, because a chunk may still reference one of their large
   * records.
   */
  readonly #pendingRelease: Part[] = [];

  /** Starts a snapshot. Must be called between commands. An engine has at most one image at a time. */
  constructor(state: State, { isBackground = false }: { readonly isBackground?: boolean } = {}) {
    if (state.image?.isBackground) state.image.close();
    this.isBackground = isBackground;
    assert(state.image === undefined, "one image is taken at a time");
    this.#state = state;
    this.revision = state.revision;
    this.now = Math.max(0, state.now);
    this.#parts = state.keyspaces.map((keyspace, db) => new Part(keyspace, db, this.revision, this.#chunks));
    this.#sessions = new SessionPart(state.sessions, this.#chunks);
    this.#rows = new RowsPart(state, this.#chunks);
    this.#longArguments = state.longArguments.all();
    const hasAccesses = state.rules.savedAccesses && !isBackground;
    this.#lastChunks = concatenate([
      ...this.#longArguments.map((each) => partChunks(partKind, each, each.length, each.deadline)),
      accessChunks(state.accesses, hasAccesses ? [...state.keyspaces] : []),
    ]);
    state.image = this;
  }

  /** Whether the snapshot references the buffer of `argument`, which then must not be modified. */
  reads(argument: LongArgument): boolean {
    return this.#longArguments.includes(argument);
  }

  /**
   * Advances the cursor by about `recordsMax` records; each KiB of a record counts as one more. Returns false
   * when the image is complete, after which `take` returns the remaining chunks.
   */
  next(recordsMax: number): boolean {
    let left = recordsMax;
    while (this.#done < this.#parts.length && left > 0) {
      const part = this.#parts[this.#done]!;
      left -= part.advance(left);
      if (!part.isDone) continue;
      if (this.#chunks.hasLentAny) this.#pendingRelease.push(part);
      else this.#release(part);
      this.#done++;
    }
    if (this.#done < this.#parts.length || !this.#sessions.advance(left) || !this.#rows.advance(left))
      return true;
    const last = this.#lastChunks.next();
    if (last.done !== true) {
      this.#chunks.addWhole(last.value);
      return true;
    }
    this.#chunks.endChunk();
    return false;
  }

  /**
   * Dequeues the next finished chunk, or returns undefined if none is ready. The chunk stays valid until the
   * next call.
   */
  take(): Chunk | undefined {
    const chunk = this.#chunks.take();
    if (this.#pendingRelease.length > 0 && !this.#chunks.hasLentAny) this.#releasePending();
    return chunk;
  }

  /**
   * Total bytes of the queued chunks. Writes add to them, so the caller delays writes when this gets too
   * high.
   */
  get pendingBytes(): number {
    return this.#chunks.bytes;
  }

  /** The part of `heldBytes` that counts as the engine's memory. A background check must not make writes fail with OOM. */
  get residentBytes(): number {
    return this.isBackground ? 0 : this.heldBytes;
  }

  /** Bytes of memory that only the image still needs. */
  get heldBytes(): number {
    let bytes = this.#chunks.bytes;
    for (const part of this.#parts) if (!this.#isInUse(part)) bytes += part.keyspace.residentBytes;
    return bytes;
  }

  /** Ends the image, also an unfinished one, and frees its memory. */
  close(): void {
    for (const part of this.#parts.slice(this.#done)) this.#release(part);
    this.#releasePending();
    this.#done = this.#parts.length;
    this.#sessions.end();
    this.#rows.end();
    if (this.#state.image === this) this.#state.image = undefined;
  }

  #releasePending(): void {
    for (const part of this.#pendingRelease.splice(0)) this.#release(part);
  }

  #release(part: Part): void {
    part.keyspace.endImage();
    this.#state.databases.retireUnused(part.keyspace);
  }

  #isInUse({ keyspace }: Part): boolean {
    return this.#state.keyspaces.includes(keyspace);
  }
}

function* concatenate(all: readonly Iterable<Chunk>[]): Iterator<Chunk> {
  for (const each of all) yield* each;
}

/** The part of an image that comes from one keyspace. */
class Part implements Saver {
  readonly keyspace: Keyspace;
  readonly revision: number;
  from = 0;
  isDone = false;

  readonly #db: number;
  readonly #chunks: ChunkQueue;
  /** Number of records that are still to be saved. */
  #left: number;
  /** Iterators over large collections whose record has been saved but whose elements have not. */
  readonly #walks: TreeWalk[] = [];
  /** See `Saver.finishHash`. */
  readonly #finishedHashes = new Set<number>();
  /** The keys that `finishKey` has saved, as latin1 text. */
  readonly #finishedKeys = new Set<string>();

  constructor(keyspace: Keyspace, db: number, revision: number, chunks: ChunkQueue) {
    this.keyspace = keyspace;
    this.revision = revision;
    this.#db = db;
    this.#chunks = chunks;
    this.#left = keyspace.records;
    keyspace.saver = this;
  }

  /**
   * Saves records until their cost (1 each, plus 1 per KiB) reaches `costMax` or none are left. Returns the
   * cost.
   */
  advance(costMax: number): number {
    let cost = 0;
    while (cost < costMax && !this.isDone)
      cost += this.#walks.length > 0 ? this.#addElements() : this.#addRecords(costMax - cost);
    return cost;
  }

  /** Adds the next elements of a large collection. Returns their cost. */
  #addElements(): number {
    const walk = this.#walks[0]!;
    const { pack } = walk;
    this.#chunks.addElements(walk, pack);
    if (!walk.next()) this.#walks.shift();
    return 1 + ((pack.end - pack.first) >>> 10);
  }

  /** Adds the next few records, and stops once they cost `costMax`. Returns their cost. */
  #addRecords(costMax: number): number {
    // Stop as soon as every record that existed at the start is saved. This also skips empty databases, which
    // most are.
    if (this.#left === 0) {
      this.#end();
      return 0;
    }
    const { keyspace, revision } = this;
    const { arena } = keyspace;
    const batch: number[] = [];
    const next = keyspace.walk(this.from, recordsPerBatch, (handle) => batch.push(handle));
    // Read all record headers first: they are far apart in memory, and the CPU can fetch them in parallel.
    const old = batch.filter((handle) => modifiedOf(arena, handle) <= revision);
    let cost = batch.length - old.length;
    for (let i = 0; i < old.length; i++) {
      // The cursor is a hash, so records with the same hash are added together.
      if (cost >= costMax && i > 0 && keyspace.hashOf(old[i]!) !== keyspace.hashOf(old[i - 1]!)) {
        this.from = keyspace.hashOf(old[i]!);
        return cost;
      }
      cost += this.#add(old[i]!);
    }
    this.from = next < 0 ? Number.POSITIVE_INFINITY : next;
    return cost;
  }

  #end(): void {
    this.isDone = true;
    this.from = Number.POSITIVE_INFINITY;
    assert(this.#left === 0, "an image holds every record once");
  }

  /** Adds a record and returns its cost. A large record is not copied: the chunk reads from its buffer. */
  #add(handle: number): number {
    const { arena } = this.keyspace;
    this.save(handle);
    return 1 + (recordLength(arena, handle) >>> 10);
  }

  hasLent(bytes: Buffer): boolean {
    return this.#chunks.hasLent(bytes);
  }

  finishHash(hash: number): void {
    if (hash < this.from) return;
    this.keyspace.walk(hash, 1, (handle, found) => {
      if (found === hash && modifiedOf(this.keyspace.arena, handle) <= this.revision) this.save(handle);
    });
    this.#finishedHashes.add(hash);
  }

  finishKey(handle: number): void {
    if (!isUnsaved(this, this.keyspace.store, handle)) return;
    this.save(handle);
    this.#finishedKeys.add(this.#keyOf(handle));
  }

  #keyOf(handle: number): string {
    const { arena } = this.keyspace;
    const start = keyStart(arena, handle);
    return bytesOf(arena, handle).toString("latin1", start, start + keyLength(arena, handle));
  }

  save(handle: number): boolean {
    const { arena } = this.keyspace;
    if (this.#finishedKeys.size > 0 && this.#finishedKeys.has(this.#keyOf(handle))) return false;
    if (this.#finishedHashes.size > 0 && this.#finishedHashes.has(this.keyspace.hashOf(handle))) return false;
    this.#left--;
    const isLarge = arena.isLarge(handle);
    if (isLarge) this.#chunks.addLarge(this.#db, arena, handle);
    else this.#chunks.add(this.#db, arena, handle);
    if (isTree(arena, handle)) this.#walks.push(new TreeWalk(this.#db, this.keyspace, handle));
    return isLarge;
  }
}

/** The part of an image that comes from the sessions. */
class SessionPart implements SessionSaver {
  readonly #sessions: Sessions;
  readonly #chunks: ChunkQueue;
  /** Sessions that existed when the image was made and are still to be saved. */
  readonly #left: Set<Session>;

  constructor(sessions: Sessions, chunks: ChunkQueue) {
    this.#sessions = sessions;
    this.#chunks = chunks;
    this.#left = new Set(sessions.all());
    sessions.saver = this;
  }

  /**
   * Saves sessions until their cost (1 each, plus 1 per KiB of replies) reaches `costMax`. Returns false if
   * some are left.
   */
  advance(costMax: number): boolean {
    let cost = 0;
    for (const session of this.#left) {
      if (cost >= costMax) return false;
      this.save(session);
      cost += 1 + (session.replyBytes >>> 10);
    }
    this.end();
    return true;
  }

  save(session: Session): void {
    if (this.#left.delete(session)) this.#chunks.addSession(session);
  }

  end(): void {
    this.#left.clear();
    if (this.#sessions.saver === this) this.#sessions.saver = undefined;
  }
}

/** Number of records whose headers are read in one batch. */
const recordsPerBatch = 16;

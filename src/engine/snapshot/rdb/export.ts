import { limits } from "../../../base/limits.ts";
import { slotCount } from "../../../protocol/key-slot.ts";
import { homeShard } from "../../../protocol/shard-map.ts";
import { encodeIndex, indexField, type SavedIndex } from "../../../rdb/file.ts";
import { type RdbVersion, redis7Version } from "../../../rdb/version.ts";
import { RdbBodyWriter } from "../../../rdb/write-body.ts";
import { slotOfRecord } from "../../state/shard/foreign-size.ts";
import type { Ownership } from "../../state/shard/ownership.ts";
import type { State } from "../../state/state.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { RecordSaver } from "../../storage/keys/saver.ts";
import { modifiedOf } from "../../storage/memory/record.ts";
import type { Hold } from "../../storage/trees/held-nodes.ts";
import { ExpiryTimes } from "./expiry-times.ts";
import { RdbQueue } from "./queue.ts";

/** The cursor over one keyspace. `db` is its number at the start, which SWAPDB may change. */
interface Cursor extends RecordSaver {
  readonly keyspace: Keyspace;
  readonly db: number;
  readonly hold: Hold;
  from: number;
}

/** The number of records whose headers are read in one batch. */
const recordsPerWalk = 16;
const noBytes: Buffer = Buffer.alloc(0);
const tooSlow =
  "the data changed faster than the client read the RDB file: try again with fewer writes, or use kvorum backup";

/**
 * The search indexes and keys of one shard at a point in time, as the body of an RDB file. It uses the same copy-on-write
 * as a `SnapshotImage`, but a client sets its pace. So any number may be open besides the image, and one that retains
 * too much memory fails instead of delaying writes.
 */
export class RdbExport {
  /** The oldest RDB version that can hold the keys. */
  readonly version: RdbVersion;
  readonly ownership: Ownership;
  /** The number of keys that have been visited, as a measure of progress. */
  keys = 0;
  readonly #state: State;
  readonly #revision: number;
  readonly #snapshotLoads: number;
  readonly #bytesMax: () => number;
  readonly #times: ExpiryTimes;
  readonly #queue: RdbQueue;
  readonly #cursors: readonly Cursor[];
  /** The indexes that `next` has not returned yet, in reverse order. */
  readonly #indexes: SavedIndex[];
  #hasOverflowed = false;

  /** Must not be called while a write is half applied. `bytesMax` returns the memory that may be retained. */
  constructor(state: State, bytesMax: () => number) {
    this.#state = state;
    this.#revision = state.revision;
    this.#snapshotLoads = state.settings.snapshotLoads;
    this.#bytesMax = bytesMax;
    this.ownership = state.shard.ownership;
    const isHome = this.ownership.shard === homeShard;
    const keyspaces = state.keyspaces.filter(({ db, records }) => records > 0 && (isHome || db === 0));
    this.version = keyspaces.some(({ expiring }) => expiring.size > 0) ? redis7Version : 9;
    this.#times = new ExpiryTimes(state);
    this.#queue = new RdbQueue(this.version, this.#times);
    this.#cursors = keyspaces.map((keyspace) => this.#attach(keyspace));
    const { all, aliases } = state.indexDefinitions;
    this.#indexes = all.map(({ name, words }) => ({ name, words, aliases: aliases.of(name) })).reverse();
  }

  /** Why the export must not continue, or "" if it may. */
  get failure(): string {
    const { revision, settings, shard } = this.#state;
    if (revision < this.#revision || settings.snapshotLoads !== this.#snapshotLoads)
      return "this member has replaced its data with a snapshot: try again";
    if (shard.ownership.first !== this.ownership.first || shard.ownership.last !== this.ownership.last)
      return "slots have moved to another shard: try again";
    return this.#hasOverflowed || this.#retainedBytes() > this.#bytesMax() ? tooSlow : "";
  }

  /** The bytes that writes have queued and `next` has not returned yet. */
  get backlogBytes(): number {
    return this.#queue.bytes;
  }

  /**
   * Does about a millisecond of work. Returns the next chunk, which may be empty, or undefined at the end. Must
   * not be called after a failure or while a write is half applied.
   */
  next(): Buffer | undefined {
    if (this.#indexes.length > 0) return this.#nextIndex();
    const queue = this.#queue;
    const cursor = this.#cursors.find(({ from }) => Number.isFinite(from));
    if (cursor === undefined) return queue.take();
    for (let left = limits.imageRecordsPerStep; left > 0 && !queue.hasChunks; left -= recordsPerWalk) {
      cursor.from = this.#walk(cursor);
      if (!Number.isFinite(cursor.from)) queue.flush();
    }
    return queue.take() ?? noBytes;
  }

  /** Releases the retained data. Must be called once. */
  close(): void {
    this.#times.close();
    for (const cursor of this.#cursors) {
      const { keyspace, hold } = cursor;
      keyspace.exports.splice(keyspace.exports.indexOf(cursor), 1);
      keyspace.nodes.endRead(hold);
      this.#state.databases.retireUnused(keyspace);
    }
  }

  /** Adds a batch of records, or fewer if they complete a chunk. Returns the next hash, or Infinity at the end. */
  #walk(cursor: Cursor): number {
    const { keyspace } = cursor;
    const batch: number[] = [];
    const next = keyspace.walk(cursor.from, recordsPerWalk, (handle) => batch.push(handle));
    // Read all record headers first: they are far apart in memory, and the CPU can fetch them in parallel.
    const old = batch.filter((handle) => modifiedOf(keyspace.arena, handle) <= this.#revision);
    for (let i = 0; i < old.length; i++) {
      // The cursor is a hash, so records with the same hash are added together.
      if (i > 0 && this.#queue.hasChunks && keyspace.hashOf(old[i]!) !== keyspace.hashOf(old[i - 1]!))
        return keyspace.hashOf(old[i]!);
      this.#add(cursor, old[i]!, false);
    }
    return next < 0 ? Number.POSITIVE_INFINITY : next;
  }

  #nextIndex(): Buffer {
    const writer = new RdbBodyWriter(this.version);
    writer.aux(indexField, encodeIndex(this.#indexes.pop()!));
    return writer.takeSection();
  }

  #attach(keyspace: Keyspace): Cursor {
    const cursor: Cursor = {
      keyspace,
      db: keyspace.db,
      hold: keyspace.nodes.beginRead(this.#revision),
      revision: this.#revision,
      from: 0,
      hasLent: (bytes) => this.#queue.borrows(bytes),
      save: (handle) => {
        this.#hasOverflowed ||= this.#queue.bytes > this.#bytesMax();
        return !this.#hasOverflowed && this.#add(cursor, handle, true);
      },
    };
    keyspace.exports.push(cursor);
    return cursor;
  }

  #add({ db, keyspace }: Cursor, handle: number, isReplaced: boolean): boolean {
    const { first, last } = this.ownership;
    this.keys++;
    if (db === 0 && last - first + 1 < slotCount) {
      // A split or merge leaves copies of another shard's keys here.
      const slot = slotOfRecord(keyspace, handle);
      if (slot < first || slot > last) return false;
    }
    return this.#queue.add(db, keyspace, handle, isReplaced);
  }

  #retainedBytes(): number {
    const { keyspaces, recordBytes } = this.#state;
    let nodeBytes = 0;
    let flushedBytes = 0;
    for (const { keyspace } of this.#cursors) {
      if (keyspaces.includes(keyspace)) nodeBytes += keyspace.nodes.heldBytes;
      else flushedBytes += keyspace.usedBytes;
    }
    // Flushed keys need additional memory only as far as new data replaces them.
    return this.#queue.bytes + nodeBytes + Math.min(flushedBytes, recordBytes);
  }
}

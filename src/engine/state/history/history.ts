import { limits } from "../../../base/limits.ts";
import { u48Max } from "../../../base/numbers.ts";
import { type Spend, stepsPerChangedKey } from "../../costs.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import {
  bytesOf,
  isCollection,
  keyLength,
  keyStart,
  modifiedOf,
  valueLength,
} from "../../storage/memory/record.ts";
import { Span } from "../../storage/trees/item.ts";
import { introducedIn } from "../../version.ts";
import { RowKey, readNumber, readText, textEnd } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import type { KeyRange } from "./key-range.ts";
import { KeyVersion } from "./key-version.ts";
import { skipped } from "./skipped-rows.ts";

/**
 * The MVCC history: stores earlier versions of keys, for reads at a past revision and for resuming watches.
 * Each database has its own history; `keep` enables it and `forget` compacts it. Example, where key a changes
 * from "x" to "y" at revision 7:
 *
 *     revision          5      6      7      now
 *     value of a        "x"    "x"    "y"    "y"     the current value is in the key's record
 *     table replaced                  "x"            a read at 5 or 6 uses what the next change replaced
 *     table changes                   a              lists the keys that each revision changed
 *
 * Each value is therefore stored once. A change costs two rows, or nothing if the database has no history.
 */
export class History {
  /** A bit set of the databases that have a history. It is checked before each change of a key. */
  kept = 0;
  /** Called when a key changes in a database that has a history. */
  wake: () => void = () => {};

  readonly #tables: Tables;
  readonly #context: ApplyContext;
  readonly #rows: Rows;
  /** The oldest readable revision of each database; 0 if it has no history. */
  readonly #oldest: number[] = Array.from({ length: limits.databases }, () => 0);
  /** The first revision whose changes are stored, by database. */
  readonly #firstKnown: number[] = Array.from({ length: limits.databases }, () => 0);
  /** A bit set of the databases that may still have rows of compacted changes, for `removeCompacted`. */
  #hasCompactedRows = 0;
  /** The revision of the last recorded change. `#changes` counts the changes in that revision so far. */
  #revision = 0;
  #changes = 0;

  constructor(store: Tables, context: ApplyContext) {
    this.#tables = store;
    this.#context = context;
    this.#rows = new Rows(store);
  }

  isKept(db: number): boolean {
    return ((this.kept >>> db) & 1) !== 0;
  }

  /** The oldest revision at which a database can be read; 0 if it has no history. */
  oldest(db: number): number {
    return this.#oldest[db]!;
  }

  /** The first revision whose changes are stored, and so the earliest at which a watch can start. */
  firstKnown(db: number): number {
    return this.#firstKnown[db]!;
  }

  /** Starts the history of a database with its current keys, at the revision of the running command. */
  keep(db: number): void {
    this.#begin(db, this.#context.revision - 1, this.#context.revision);
    this.wake();
  }

  /** Compacts the history before a revision. */
  forget(db: number, revision: number): void {
    this.#begin(db, revision, revision);
  }

  /** Compacts the history up to and including a revision. Keys can still be read at that revision. */
  forgetUpTo(db: number, revision: number): void {
    this.#begin(db, revision, revision + 1);
  }

  /** Discards the history up to and including the running write, whose changes are too many to record. */
  restart(db: number): void {
    this.forgetUpTo(db, this.#context.revision);
  }

  /** Sets the start of a history. `removeCompacted` removes the older rows incrementally. */
  #begin(db: number, oldest: number, firstKnown: number): void {
    const row = rowValue.clear().number(oldest).number(firstKnown);
    this.#tables.set(tables.kept, rowKey.clear().byte(db), row);
    this.#setStart(db, oldest, firstKnown);
  }

  #setStart(db: number, oldest: number, firstKnown: number): void {
    this.#oldest[db] = oldest;
    this.#firstKnown[db] = firstKnown;
    this.kept |= 1 << db;
    this.#hasCompactedRows |= 1 << db;
  }

  /**
   * Rebuilds the in-memory state (which databases have a history, and from which revision) from the system
   * tables, after a snapshot was loaded or a transaction undone.
   */
  reload(): void {
    this.kept = 0;
    this.#oldest.fill(0);
    this.#revision = 0;
    this.#hasCompactedRows = allDatabases;
    const rows = this.#rows;
    for (rows.seek(tables.kept, rowKey.clear()); rows.isAt(tables.kept); rows.next()) {
      const db = rows.readKey(found).bytes[found.from]!;
      rows.readValue(found);
      this.#setStart(db, readNumber(found, 0), readNumber(found, 6));
    }
  }

  /**
   * Saves the version of a record that is about to change or be removed. A value longer than
   * `limits.historyValueBytesMax` is not saved, and the history before this revision is compacted.
   */
  replaces(keyspace: Keyspace, handle: number): void {
    const { arena, db } = keyspace;
    // Readers never see intermediate states of a revision, so skip versions written by this revision.
    if (modifiedOf(arena, handle) === this.#context.revision) return;
    const start = keyStart(arena, handle);
    before.readRecord(keyspace, handle);
    const isTooLong = before.value.length > limits.historyValueBytesMax;
    if (isTooLong) before.value.to = before.value.from;
    this.#add(db, bytesOf(arena, handle), start, start + keyLength(arena, handle), before);
    if (isTooLong) this.forget(db, this.#context.revision);
  }

  /**
   * Records that all keys of a database are about to be removed. If they are too many or too large, the
   * history is discarded instead.
   */
  clears(keyspace: Keyspace, version: number): void {
    const isTooLarge =
      keyspace.records > limits.keysPerSlice || clearedBytes(keyspace, version) > clearedBytesMax;
    if (isTooLarge) this.restart(keyspace.db);
    else keyspace.walk(0, Number.POSITIVE_INFINITY, (handle) => this.replaces(keyspace, handle));
  }

  /** Records the creation of a key. */
  creates({ arena, db }: Keyspace, handle: number): void {
    const start = keyStart(arena, handle);
    before.exists = false;
    this.#add(db, bytesOf(arena, handle), start, start + keyLength(arena, handle), before);
  }

  #add(db: number, bytes: Buffer, from: number, to: number, version: KeyVersion): void {
    const { revision } = this.#context;
    rowKey.clear().byte(db).text(bytes, from, to).number(revision);
    // If the row exists, the key has already changed in this revision (removed and set again), which counts
    // as one change.
    if (!this.#tables.add(tables.replaced, rowKey, version.writeRow(rowValue))) return;
    if (revision !== this.#revision) this.#changes = 0;
    this.#revision = revision;
    rowKey
      .clear()
      .byte(db)
      .number(revision)
      .number(this.#changes++);
    this.#tables.add(tables.changes, rowKey, rowValue.clear().rest(bytes, from, to));
    this.removeCompacted(2);
    this.wake();
  }

  /** Reads a key as it was after all changes of `revision`, which must not be older than `oldest`. */
  readAt(keyspace: Keyspace, key: Span, revision: number, into: KeyVersion): void {
    const { bytes, from, to } = key;
    const rows = this.#rows;
    rowKey.clear().byte(keyspace.db).text(bytes, from, to);
    const prefixBytes = rowKey.length;
    rows.seek(tables.replaced, rowKey.number(revision + 1));
    if (rows.isAt(tables.replaced) && rows.readKey(found).beginsWith(rowKey, prefixBytes))
      into.readRow(rows.readValue(found));
    else into.readRecord(keyspace, keyspace.locate(bytes, from, to));
  }

  /** Reads the version of a key that its change at `revision` replaced. */
  readReplaced(db: number, { bytes, from, to }: Span, revision: number, into: KeyVersion): void {
    const rows = this.#rows;
    into.exists = false;
    if (rows.seek(tables.replaced, rowKey.clear().byte(db).text(bytes, from, to).number(revision)))
      into.readRow(rows.readValue(found));
  }

  /** Iterates over the changes of a database in order, from a revision on. */
  *changesFrom(db: number, revision: number): Iterable<{ readonly revision: number; readonly key: Buffer }> {
    const rows = new Rows(this.#tables);
    const from = new RowKey().byte(db);
    rows.seek(tables.changes, from.number(revision));
    for (; rows.isAt(tables.changes); rows.next()) {
      rows.readKey(found);
      if (found.bytes[found.from] !== db) return;
      yield { revision: readNumber(found, 1), key: rows.readValue(found).copy() };
    }
  }

  /** Iterates in key order over the keys of a range that have changed after a revision. */
  changedAfter(db: number, revision: number, range: KeyRange, spend: Spend): ChangedKeys {
    return new ChangedKeys(new Rows(this.#tables), db, revision, range, spend);
  }

  /**
   * The revision at the quantile `share` (0 to 1) of the changes in a database's history; 0 if there are
   * none.
   */
  revisionOfShare(db: number, share: number): number {
    const rows = this.#rows;
    const count = this.countChanges(db);
    if (count === 0) return 0;
    rows.seekRank(rows.rank + Math.min(count - 1, Math.floor(count * share)));
    return readNumber(rows.readKey(found), 1);
  }

  /** The number of changes in the history of a database. */
  countChanges(db: number): number {
    const rows = this.#rows;
    rows.seek(tables.changes, rowKey.clear().byte(db + 1));
    const end = rows.rank;
    rows.seek(tables.changes, rowKey.clear().byte(db));
    return end - rows.rank;
  }

  /**
   * Deletes the rows of up to `limit` compacted changes. It runs for two changes with each new change, and
   * for a few more with each log entry. All members therefore have the same rows, and old rows are deleted
   * faster than new ones arrive.
   */
  removeCompacted(limit: number): void {
    for (let removed = 0; this.#hasCompactedRows !== 0; ) {
      const db = 31 - Math.clz32(this.#hasCompactedRows & -this.#hasCompactedRows);
      while (removed < limit && this.#removeOldest(db)) removed++;
      if (removed === limit) return;
      this.#hasCompactedRows &= ~(1 << db);
    }
  }

  /** Deletes the oldest change of a database if it is compacted. Returns whether it did. */
  #removeOldest(db: number): boolean {
    const rows = this.#rows;
    rows.seek(tables.changes, rowKey.clear().byte(db));
    if (!rows.isAt(tables.changes) || rows.readKey(found).bytes[found.from] !== db) return false;
    const revision = readNumber(found, 1);
    if (this.isKept(db) && revision >= this.#firstKnown[db]!) return false;
    change.clear().rest(found.bytes, found.from, found.to);
    const { bytes, from, to } = rows.readValue(found);
    rowKey.clear().byte(db).text(bytes, from, to).number(revision);
    this.#tables.delete(tables.replaced, rowKey);
    this.#tables.delete(tables.changes, change);
    return true;
  }
}

/**
 * Iterates in key order over the keys that changed after a revision, with their versions at that revision.
 */
export class ChangedKeys {
  /** The current key; undefined after the last one. */
  key: Buffer | undefined;
  readonly version: KeyVersion = new KeyVersion();
  readonly #rows: Rows;
  readonly #db: number;
  readonly #revision: number;
  readonly #seek: RowKey = new RowKey();
  /** The exclusive upper bound of the row keys to scan. */
  readonly #end: RowKey;
  readonly #spend: Spend;

  constructor(rows: Rows, db: number, revision: number, { from, to }: KeyRange, spend: Spend) {
    this.#end = to === undefined ? new RowKey().byte(db + 1) : new RowKey().byte(db).text(to, 0, to.length);
    this.#spend = spend;
    this.#rows = rows;
    this.#db = db;
    this.#revision = revision;
    this.#rows.seek(tables.replaced, this.#seek.byte(db).text(from, 0, from.length));
    this.#find();
  }

  next(): void {
    const key = this.key!;
    this.#rows.seek(
      tables.replaced,
      this.#seek.clear().byte(this.#db).text(key, 0, key.length).number(u48Max),
    );
    this.#find();
  }

  /**
   * Finds the next key with a change after the revision. Its first such change holds the version that the key
   * had then.
   */
  #find(): void {
    this.key = undefined;
    const rows = this.#rows;
    while (rows.isAt(tables.replaced)) {
      skipped.rows++;
      rows.readKey(found);
      if (found.bytes.compare(this.#end.bytes, 0, this.#end.to, found.from, found.to) >= 0) return;
      this.#spend(stepsPerChangedKey + 8 * found.length);
      const end = textEnd(found, 1);
      if (readNumber(found, end) > this.#revision) {
        this.key = readText(found, 1);
        this.version.readRow(rows.readValue(found));
        return;
      }
      this.#seek.clear().rest(found.bytes, found.from, found.from + end);
      rows.seek(tables.replaced, this.#seek.number(this.#revision + 1));
    }
  }
}

/**
 * Returns the total bytes of a database's keys and string values. Under engine versions (rules for applying
 * log entries) before 8, returns their memory usage instead, which can differ between members.
 */
function clearedBytes(keyspace: Keyspace, version: number): number {
  const { arena } = keyspace;
  if (version < introducedIn.containment) return arena.usedBytes;
  let bytes = 0;
  keyspace.walk(0, Number.POSITIVE_INFINITY, (handle) => {
    bytes += keyLength(arena, handle) + (isCollection(arena, handle) ? 0 : valueLength(arena, handle));
  });
  return bytes;
}

/** Maximum bytes of keys and values that FLUSHDB copies to the history, which takes about 20 ms. */
const clearedBytesMax = 16_777_216;
const allDatabases: number = (1 << limits.databases) - 1;
const rowKey: RowKey = new RowKey();
const rowValue: RowKey = new RowKey();
const change: RowKey = new RowKey();
const found: Span = new Span();
const before: KeyVersion = new KeyVersion();

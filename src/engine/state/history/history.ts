import { limits } from "../../../base/limits.ts";
import { applyDelta } from "../../../json/delta.ts";
import { type Spend, uncounted } from "../../costs.ts";
import type { ReplicatedLimits } from "../../replicated-limits.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { PagePool } from "../../storage/memory/pages.ts";
import {
  isCollection,
  isEtcdKey,
  keyLength,
  modifiedOf,
  valueLength,
  versionOf,
} from "../../storage/memory/record.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { kindOf, kinds, stringLength } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { EngineRules } from "../../version.ts";
import { RowKey, readNumber } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import { DatabaseHistory } from "./database-history.ts";
import { KeyVersion, metadataBytes } from "./key-version.ts";

/** The parts of the state that the history uses. */
interface Parts {
  readonly tables: Tables;
  readonly pages: PagePool;
  readonly context: ApplyContext;
  readonly rules: EngineRules;
  readonly limits: ReplicatedLimits;
}

/**
 * The MVCC history: stores earlier versions of keys, for reads at a past revision and for resuming watches.
 * Each database has its own history; `keep` enables it, `forget` compacts it and `stop` disables it.
 *
 * The replicated state is the revision at which each history starts, and the changes from there on. Each member
 * frees compacted changes at its own pace, so no result may depend on them.
 */
export class History {
  /** Called when a key changes in a database that has a history. */
  wake: () => void = () => {};
  /** Called whenever the histories have grown by `growthBytes`. */
  onGrowth: () => void = () => {};

  readonly #parts: Parts;
  readonly #context: ApplyContext;
  /** 1 for each database that has a history. It is checked before each change of a key. */
  readonly #kept = new Uint8Array(limits.databasesMax);
  /** The recorded changes by database. Each element is created when it is first needed. */
  readonly #databases: (DatabaseHistory | undefined)[] = new Array(limits.databasesMax);
  /** The elements of `#databases` that exist. */
  readonly #used: DatabaseHistory[] = [];
  /** The oldest readable revision of each database; 0 if it has no history. */
  readonly #oldest: number[] = new Array(limits.databasesMax).fill(0);
  /** The first revision whose changes are stored, by database. */
  readonly #firstKnown: number[] = new Array(limits.databasesMax).fill(0);
  /** The databases that may still have compacted changes, for `removeCompacted`. */
  readonly #compacted = new Set<number>();
  /**
   * The number of new changes that `maintain` has not yet accounted for. Each makes it free two more
   * compacted ones.
   */
  #backlog = 0;
  #bytesUntilGrowth = growthBytes;
  /** The bytes of values that the current log entry has saved, and the part of them that `undo` would remove. */
  #entryBytes = 0;
  #undoableBytes = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#context = parts.context;
  }

  /** The memory that the histories of all databases use, in bytes. */
  get bytes(): number {
    let bytes = 0;
    for (const each of this.#used) bytes += each.bytes;
    return bytes;
  }

  get residentBytes(): number {
    let bytes = 0;
    for (const each of this.#used) bytes += each.residentBytes;
    return bytes;
  }

  /** The recorded changes of a database, including compacted ones that are not freed yet. */
  of(db: number): DatabaseHistory {
    return this.#databases[db] ?? this.#create(db);
  }

  #create(db: number): DatabaseHistory {
    const created = new DatabaseHistory(this.#parts.pages, this.#context);
    this.#databases[db] = created;
    this.#used.push(created);
    return created;
  }

  /** The memory that the history of one database uses, in bytes. */
  bytesOf(db: number): number {
    return this.#databases[db]?.bytes ?? 0;
  }

  /** The memory that the history of one database has allocated, in bytes. */
  residentBytesOf(db: number): number {
    return this.#databases[db]?.residentBytes ?? 0;
  }

  isKept(db: number): boolean {
    return this.#kept[db] === 1;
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

  /** Discards the history of a database, and stops recording its changes. */
  stop(db: number): void {
    this.of(db).edited.clear();
    this.#parts.tables.delete(tables.kept, rowKey.clear().byte(db));
    this.reload();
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
    this.of(db).edited.clear();
    this.forgetUpTo(db, this.#context.revision);
  }

  /** Sets the start of a history. `removeCompacted` frees the older changes incrementally. */
  #begin(db: number, oldest: number, firstKnown: number): void {
    const row = rowValue.clear().number(oldest).number(firstKnown);
    this.#parts.tables.set(tables.kept, rowKey.clear().byte(db), row);
    this.#setStart(db, oldest, firstKnown);
  }

  #setStart(db: number, oldest: number, firstKnown: number): void {
    this.#oldest[db] = oldest;
    this.#firstKnown[db] = firstKnown;
    this.#kept[db] = 1;
    this.#compacted.add(db);
  }

  /**
   * Rebuilds the in-memory state (which databases have a history, and from which revision) from the system
   * tables, after a snapshot was loaded or a transaction undone.
   */
  reload(): void {
    this.#kept.fill(0);
    this.#oldest.fill(0);
    this.#firstKnown.fill(0);
    for (const db of this.#databases.keys()) if (this.#databases[db]) this.#compacted.add(db);
    const rows = new Rows(this.#parts.tables);
    for (rows.seek(tables.kept, rowKey.clear()); rows.isAt(tables.kept); rows.next()) {
      const db = rows.readKey(found).bytes[found.from]!;
      rows.readValue(found);
      this.#setStart(db, readNumber(found, 0), readNumber(found, 6));
    }
  }

  /** Must be called before each log entry is applied. */
  beginEntry(): void {
    this.#entryBytes = 0;
  }

  /** Records the creation of a key. */
  creates({ arena, db }: Keyspace, handle: number): void {
    this.of(db).create(this.#context.revision, readKeyOf(arena, handle, key));
    this.#recorded(key.length);
  }

  /** Saves the version of a record that is about to change. `mayHaveLease` is false only if its key has no lease. */
  replaces(keyspace: Keyspace, handle: number, mayHaveLease: boolean): void {
    const { arena, db } = keyspace;
    const { revision } = this.#context;
    // Readers never see intermediate states of a revision, so skip versions written by this revision.
    if (modifiedOf(arena, handle) === revision) {
      this.#endEdits(keyspace, handle);
      return;
    }
    const valueBytes = valueLength(arena, handle);
    if (mayHaveLease || valueBytes > smallValueBytesMax || isCollection(arena, handle)) {
      this.#save(keyspace, handle, false);
      return;
    }
    this.of(db).appendOverwrite(revision, arena, handle);
    this.#savedValue(valueBytes);
    this.#recorded(keyLength(arena, handle) + metadataBytes + valueBytes);
  }

  /** Saves the version of a document that is about to be edited, usually as `delta`, which reverts the edit. */
  edits(keyspace: Keyspace, handle: number, delta: Buffer): void {
    const changes = this.of(keyspace.db);
    const isFirst = modifiedOf(keyspace.arena, handle) !== this.#context.revision;
    let deltas = isFirst ? undefined : changes.edited.deltasAt(this.#findEdited(keyspace, handle));
    if (!this.#keepsDelta(keyspace, handle, delta.length, deltas?.bytes ?? 0)) {
      this.replaces(keyspace, handle, true);
      return;
    }
    if (isFirst) {
      before.readRecord(keyspace, handle);
      if (this.#context.isUndoable) before.omitValue();
      else before.setValue(delta, true);
      this.#append(keyspace, handle, false);
      if (this.#context.isUndoable) deltas = changes.edited.begin();
    }
    if (deltas === undefined) return;
    deltas.push(delta);
    this.#savedValue(delta.length);
    this.#grown(delta.length);
  }

  /** Whether to save a delta of `bytes` instead of a document. The running revision has saved deltas of `earlierBytes`. */
  #keepsDelta({ arena }: Keyspace, handle: number, bytes: number, earlierBytes: number): boolean {
    const size = valueLength(arena, handle);
    if (!this.#parts.rules.documentDeltas || earlierBytes + bytes > size) return false;
    if (!this.#hasRoom()) return bytes <= smallValueBytesMax;
    // Save a whole version once the deltas add up to about its size, so that restoring one takes time in proportion to it.
    const interval = 2 ** (32 - Math.clz32(size / (bytes + deltaOverheadBytes)));
    return versionOf(arena, handle) % interval !== 0;
  }

  /** Returns the journal position of the running revision's change to a record, or -1 if it cannot have deltas. */
  #findEdited(keyspace: Keyspace, handle: number): number {
    const { arena, db } = keyspace;
    const changes = this.of(db);
    if (changes.edited.isEmpty || kindOf(arena, handle) !== kinds.json) return -1;
    return changes.find(keyspace, this.#context.revision, readKeyOf(arena, handle, key));
  }

  /** Saves the whole previous version of a document that the running transaction has edited, and now replaces or removes. */
  #endEdits(keyspace: Keyspace, handle: number): void {
    const position = this.#findEdited(keyspace, handle);
    if (position < 0) return;
    const { edited } = this.of(keyspace.db);
    const deltas = edited.deltasAt(position);
    if (deltas === undefined) return;
    before.readRecord(keyspace, handle);
    const value = this.#hasRoom() ? applyDelta(deltas.backward(), before.value.stored) : undefined;
    edited.end(position, value);
    this.#savedValue(value?.length ?? 0);
    this.#grown(value?.length ?? 0);
  }

  /** Saves the version of a record that is about to be removed. Without `mayBeLarge`, a large document is omitted. */
  removes(keyspace: Keyspace, handle: number, mayBeLarge: boolean = true): void {
    const { arena, db } = keyspace;
    const { revision } = this.#context;
    if (modifiedOf(arena, handle) === revision) {
      this.#endEdits(keyspace, handle);
      this.of(db).removeChanged(keyspace, revision, readKeyOf(arena, handle, key));
    } else this.#save(keyspace, handle, true, mayBeLarge);
  }

  /**
   * Records that all keys of a database are about to be removed. If they are too many or too large, the
   * history is discarded instead.
   */
  clears(keyspace: Keyspace): void {
    const { arena, records } = keyspace;
    let bytesLeft =
      records > limits.keysPerSlice ? -1 : clearedBytesMax - clearedBytes(keyspace, this.#parts.rules);
    if (bytesLeft < 0) this.restart(keyspace.db);
    else
      keyspace.walk(0, Number.POSITIVE_INFINITY, (handle) => {
        // Large documents are saved only while they fit beside the other values.
        const size = valueLength(arena, handle);
        if (size > limits.historyValueBytesMax && kindOf(arena, handle) === kinds.json) bytesLeft -= size;
        this.removes(keyspace, handle, bytesLeft >= 0);
      });
  }

  /**
   * Appends the version in a record to the journal. A value over `limits.historyValueBytesMax` is usually
   * omitted. Engine versions before 8 cannot mark it as omitted, and compact the history before this revision
   * instead.
   */
  #save(keyspace: Keyspace, handle: number, isRemoval: boolean, mayBeLarge: boolean = true): void {
    before.readRecord(keyspace, handle);
    if (
      before.value.storedLength > limits.historyValueBytesMax &&
      !this.#keepsLarge(keyspace, handle, mayBeLarge)
    ) {
      before.value.clear();
      if (this.#parts.rules.historyJournal) before.omitValue();
      else this.forget(keyspace.db, this.#context.revision);
    } else if (!this.#hasRoom() && this.#mayOmit(keyspace, handle, isRemoval)) before.omitValue();
    this.#append(keyspace, handle, isRemoval);
  }

  /** Appends the version in `before` to the journal, with the key of a record. */
  #append({ arena, db }: Keyspace, handle: number, isRemoval: boolean): void {
    this.#savedValue(before.value.storedLength);
    const { length } = before;
    before.write(
      this.of(db).append(this.#context.revision, isRemoval, readKeyOf(arena, handle, key), length),
    );
    this.#recorded(key.length + length);
  }

  /** Whether the current log entry may save another large value. */
  #hasRoom(): boolean {
    return this.#entryBytes <= this.#parts.limits.historyEntryBytesMax;
  }

  /**
   * Whether the value in `before` may be omitted once the log entry has saved more than
   * `limits.historyEntryBytesMax`. Keys written through the etcd API are exempt. So are small values, unless
   * they would leave a transaction too little memory to delete the other keys.
   */
  #mayOmit({ arena }: Keyspace, handle: number, isRemoval: boolean): boolean {
    const { rules, limits: current } = this.#parts;
    const isShortOfMemory =
      isRemoval && rules.freeMemoryBudgets && this.#undoableBytes > current.heldBytesMax * savedValuesShare;
    const isLarge = before.value.storedLength > (isShortOfMemory ? 0 : smallValueBytesMax);
    return isLarge && rules.historyJournal && !isEtcdKey(arena, handle);
  }

  /**
   * Whether to save a value over `limits.historyValueBytesMax`. etcd clients expect to read the earlier versions of their
   * keys, and the deltas of a document depend on its later versions.
   */
  #keepsLarge({ arena }: Keyspace, handle: number, keepsDocument: boolean): boolean {
    const { rules } = this.#parts;
    const isDocument = keepsDocument && rules.documentDeltas && kindOf(arena, handle) === kinds.json;
    return this.#hasRoom() && (isDocument || (rules.raisedEtcdLimits && isEtcdKey(arena, handle)));
  }

  /** The bytes of the values that the running transaction has saved. */
  get undoableBytes(): number {
    return this.#undoableBytes;
  }

  #savedValue(bytes: number): void {
    this.#entryBytes += bytes;
    if (this.#context.isUndoable) this.#undoableBytes += bytes;
  }

  #recorded(bytes: number): void {
    this.#backlog++;
    this.wake();
    this.#grown(bytes);
  }

  #grown(bytes: number): void {
    this.#bytesUntilGrowth -= bytes;
    if (this.#bytesUntilGrowth > 0) return;
    this.#bytesUntilGrowth = growthBytes;
    this.onGrowth();
  }

  /**
   * Reads a key as it was after all changes of `revision`, which must not be older than `oldest`. `spend` is charged for
   * restoring its value from deltas. With `keysOnly`, the value must not be used.
   */
  readAt(
    keyspace: Keyspace,
    name: Span,
    revision: number,
    into: KeyVersion,
    spend: Spend = uncounted,
    keysOnly: boolean = false,
  ): void {
    into.readRecord(keyspace, keyspace.locate(name.bytes, name.from, name.to));
    const steps = this.of(keyspace.db).rewind(keyspace, name, revision, into, uncounted, keysOnly);
    if (steps > 0) spend(steps);
  }

  /** The number of changes that a database's journal holds, including compacted ones that are not freed yet. */
  countChanges(db: number): number {
    const journal = this.#databases[db]?.journal;
    return journal === undefined ? 0 : journal.tail - journal.head;
  }

  /** Whether a key of a database has changed after `revision`, which must not be older than `oldest`. */
  hasChangesAfter(db: number, revision: number): boolean {
    const { journal } = this.of(db);
    return journal.seek(revision + 1) < journal.tail;
  }

  /** The revision at the quantile `share` (0 to 1) of the bytes in a database's journal; 0 if it is empty. */
  revisionOfShare(db: number, share: number): number {
    if (this.countChanges(db) === 0) return 0;
    const { journal } = this.of(db);
    return journal.at(journal.positionOfShare(share)).revision;
  }

  /**
   * Frees a few compacted changes, and two more for each recent change, so that they are freed faster than
   * new ones arrive. Then defragments the index of removals. Returns whether more work is left.
   */
  maintain(): boolean {
    const backlog = Math.min(this.#backlog, backlogPerStep);
    this.#backlog = this.#compacted.size === 0 ? 0 : this.#backlog - backlog;
    this.removeCompacted(freedPerStep + 2 * backlog);
    if (this.#compacted.size > 0) return true;
    for (const each of this.#used) if (each.removals.compact()) return true;
    return false;
  }

  /** Frees compacted changes, including up to `limit` removals per database. Other changes cost far less. */
  removeCompacted(limit: number): void {
    if (this.#context.isUndoable || this.#compacted.size === 0) return;
    for (const db of this.#compacted) {
      const first = this.isKept(db) ? this.#firstKnown[db]! : Number.POSITIVE_INFINITY;
      if (this.#databases[db]?.dropBefore(first, limit) !== false) this.#compacted.delete(db);
    }
  }

  /** Commits the running transaction. */
  commit(): void {
    this.#undoableBytes = 0;
    for (const each of this.#used) each.commit();
  }

  /** Removes the changes of the running transaction. */
  undo(): void {
    this.#entryBytes -= this.#undoableBytes;
    this.#undoableBytes = 0;
    for (const each of this.#used) each.undo();
  }

  /** Removes all recorded changes. */
  clear(): void {
    for (const each of this.#used) each.clear();
  }
}

/**
 * Returns the total bytes of a database's keys and of the values that its history saves. Under engine versions
 * before 8, returns their memory usage instead, which can differ between members.
 */
function clearedBytes(keyspace: Keyspace, rules: EngineRules): number {
  const { arena } = keyspace;
  if (!rules.exactFlushedBytes) return arena.usedBytes;
  let bytes = 0;
  keyspace.walk(0, Number.POSITIVE_INFINITY, (handle) => {
    before.readRecord(keyspace, handle);
    const { storedLength } = before.value;
    const isOmitted = storedLength > limits.historyValueBytesMax && !isEtcdKey(arena, handle);
    bytes += keyLength(arena, handle);
    if (!rules.flushIgnoresOmittedValues) bytes += Math.max(storedLength, stringLength(arena, handle));
    else if (!isOmitted) bytes += storedLength;
  });
  return bytes;
}

/** Maximum bytes of keys and values that FLUSHDB copies to the history, which takes about 20 ms. */
const clearedBytesMax = 16_777_216;
/** The number of compacted removals that `maintain` frees without a backlog, which takes about 50 µs. */
const freedPerStep = 32;
/** Limits the work of one `maintain` after a large write to about 5 ms. */
const backlogPerStep = 2_000;
/**
 * Values up to this size are always saved, since each is at most a few dozen times larger than the command
 * that replaces it.
 */
const smallValueBytesMax = 1_024;
/** The bytes that a delta counts for, in addition to its own, toward the next whole version of its document. */
const deltaOverheadBytes = 256;
/** The fraction of a transaction's memory budget above which the values of deleted keys are omitted. */
const savedValuesShare = 0.6;
/** The growth in bytes after which the size limit is checked again. */
const growthBytes = 65_536;
const rowKey: RowKey = new RowKey();
const rowValue: RowKey = new RowKey();
const found: Span = new Span();
const key: Span = new Span();
const before: KeyVersion = new KeyVersion();

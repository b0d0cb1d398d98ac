import { assert } from "../../base/assert.ts";
import { newerReleaseError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { Indexes } from "../indexes/indexes.ts";
import { limitsOf, type ReplicatedLimits } from "../replicated-limits.ts";
import { Accesses } from "../storage/keys/accesses.ts";
import type { ApplyContext } from "../storage/keys/apply-context.ts";
import { SegmentPool } from "../storage/keys/index-table.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { MemoryCounters } from "../storage/memory/counters.ts";
import { PagePool } from "../storage/memory/pages.ts";
import { modifiedOf } from "../storage/memory/record.ts";
import { defaultEncodingLimits, type FormLimits } from "../structures/collections/encodings.ts";
import { type EngineRules, engineVersionMax, rulesAt } from "../version.ts";
import { Changes } from "./changes.ts";
import { Databases } from "./databases.ts";
import { Eviction } from "./eviction/eviction.ts";
import { recordEtcdFlagStart } from "./eviction/unmarked-keys.ts";
import { Expiry } from "./expiry.ts";
import { History } from "./history/history.ts";
import { RangeCountCache } from "./history/range-count-cache.ts";
import { Definitions } from "./indexes/definitions.ts";
import { Leases } from "./leases.ts";
import { type LongArgument, LongArguments } from "./long-arguments/long-arguments.ts";
import { Returns } from "./returns/returns.ts";
import { Functions } from "./scripts/functions.ts";
import { GrowthLimit } from "./scripts/growth-limit.ts";
import { ScriptGrowth } from "./scripts/script-growth.ts";
import { ScriptTime } from "./scripts/script-time.ts";
import { Scripts } from "./scripts/scripts.ts";
import { ReplicatedCounts } from "./scripts/subscriber-counts.ts";
import { TransactionBudget } from "./scripts/transaction-budget.ts";
import { Sessions } from "./sessions/session.ts";
import { ShardState } from "./shard/shard-state.ts";
import { StoredSettings } from "./stored-settings.ts";
import { Tables } from "./tables/tables.ts";
import { Users } from "./users/users.ts";
import { endWaiters } from "./waiters/replies.ts";
import { Waiters } from "./waiters/waiters.ts";
import { WriteTimes } from "./write-times.ts";

/**
 * A snapshot in progress: a point-in-time view of the state that is being saved, sent, or hashed for a
 * consistency check.
 */
export interface ActiveSnapshot {
  /** Whether this snapshot is closed when another one begins. */
  readonly isBackground: boolean;
  readonly residentBytes: number;
  /** Whether the snapshot still has to read the buffer of this argument. */
  reads(argument: LongArgument): boolean;
  close(): void;
}

/**
 * The replicated state machine's data: databases, sessions, leases, history, users and scripts, with
 * one revision and one cluster time. It reads no clock, since each log entry carries its time. Fields marked
 * "Local" are not replicated.
 */
export class State {
  /** The revision of the last write that changed anything. */
  revision = 0;
  /** The rules of the current engine version. Setting `version` changes them. */
  rules: EngineRules = rulesAt(1);

  readonly context: ApplyContext & { readonly counters: MemoryCounters } = {
    now: Number.NEGATIVE_INFINITY,
    estimate: Number.NEGATIVE_INFINITY,
    leaseTimeMax: Number.POSITIVE_INFINITY,
    metOverdue: false,
    hidesAllExpired: false,
    wallAheadMs: 0,
    quietUntil: Number.NEGATIVE_INFINITY,
    revision: 0,
    isTight: false,
    isUndoable: false,
    isDryRun: false,
    counters: { movedRecords: 0, unmovedRecords: 0, droppedTrees: 0 },
  };
  readonly pages: PagePool;
  readonly segments: SegmentPool = new SegmentPool();
  readonly databases: Databases;
  /** The keys of each database, by database number. */
  readonly keyspaces: readonly Keyspace[];
  readonly expiry: Expiry;
  readonly sessions: Sessions;
  /** The system tables, which store leases, waiters, scripts and users. */
  readonly tables: Tables;
  /** Local: the history in a snapshot of format 5 to 7 that is being loaded, until `finishLoading` converts it. */
  readonly historyRows: Tables;
  /** Earlier versions of keys, for the databases that keep them. */
  readonly history: History;
  readonly leases: Leases;
  /** Blocked commands. */
  readonly waiters: Waiters;
  /** The popped elements that may be put back. */
  readonly returns: Returns;
  /** The script cache, for EVALSHA. */
  readonly scripts: Scripts;
  /** The time limit of scripts and transactions. */
  readonly scriptTime: ScriptTime;
  /** What the running transaction or script may still use. */
  readonly budget: TransactionBudget;
  /** How much data the scripts of the current log entry may add. */
  readonly growthLimit: GrowthLimit;
  readonly subscribers: ReplicatedCounts;
  readonly settings: StoredSettings;
  /** Function libraries, for FCALL. */
  readonly functions: Functions;
  readonly users: Users;
  readonly indexDefinitions: Definitions;
  /** Local: the content of the search indexes. */
  readonly indexes: Indexes;
  /** The slots that this shard owns. */
  readonly shard: ShardState;
  /** Large command arguments that are split across log entries and have not fully arrived yet. */
  readonly longArguments: LongArguments;

  /**
   * The reassembled large argument of the running command, if SET may adopt its buffer instead of copying it.
   */
  adoptedBuffer: LongArgument | undefined;
  /** Whether a long-running write is paused between time slices. Records must not move until it ends. */
  isWritingInSlices = false;
  /**
   * A bit set of the databases in which a write that is paused between time slices has changed some keys but
   * not all. Reads of these databases must wait until it ends. Databases whose numbers are equal modulo 32
   * share a bit.
   */
  partlyWritten = 0;
  /** Local: notifies listeners of changed keys. */
  readonly changes: Changes = new Changes();
  /** Local: cached key counts of ranges that etcd clients read page by page. */
  readonly listings: RangeCountCache = new RangeCountCache();
  /** Local: the memory that recent script calls have allocated. */
  readonly scriptGrowth: ScriptGrowth = new ScriptGrowth();
  /** Local: LRU and LFU statistics. */
  readonly accesses: Accesses = new Accesses();
  readonly writeTimes: WriteTimes = new WriteTimes();
  readonly eviction: Eviction = new Eviction(this, this.accesses);
  /** Local: the size thresholds that determine which encoding OBJECT ENCODING reports. */
  forms: Readonly<FormLimits> = defaultEncodingLimits;
  /** Local: the snapshot in progress, if any. The snapshot itself sets and clears this field. */
  image: ActiveSnapshot | undefined = undefined;
  /** Local: receives the lines that scripts log, with a level from 0 (debug) to 3 (warning). */
  onScriptLog: (level: number, message: string) => void = () => {};

  #version = 1;
  /** Number of scripts that the current log entry has run. */
  #scriptsRun = 0;
  /** Local: number of scripts that this member has run as reads. */
  #readScriptsRun = 0;

  constructor(hashKey: readonly [number, number], pages: PagePool = new PagePool()) {
    const { context } = this;
    this.pages = pages;
    this.tables = new Tables(pages, context);
    this.historyRows = new Tables(pages, context);
    this.history = new History(this);
    this.leases = new Leases(this.tables, context);
    this.returns = new Returns(this);
    this.waiters = new Waiters(this.tables, context, pages, this.returns);
    this.scripts = new Scripts(this.tables, this);
    this.scriptTime = new ScriptTime(this.tables, this);
    this.budget = new TransactionBudget(this.scriptTime, this);
    this.growthLimit = new GrowthLimit(this.tables, () => this.settings.followGrowth());
    this.subscribers = new ReplicatedCounts(this.tables);
    this.settings = new StoredSettings(this.tables, this);
    this.functions = new Functions(this.tables, this);
    this.users = new Users(this.tables, this.settings);
    this.indexDefinitions = new Definitions(this.tables);
    this.indexes = new Indexes(this);
    this.shard = new ShardState(this.tables, () => this.keyspaces[0]!, this);
    this.sessions = new Sessions(context, this, (id) => {
      this.users.sessionOwners.remove(id);
      this.shard.sessionEnded(id);
    });
    this.longArguments = new LongArguments(context, pages);
    this.databases = new Databases(this, hashKey);
    this.keyspaces = this.databases.keyspaces;
    this.expiry = new Expiry(this.keyspaces, this.leases, this.changes, this.shard);
  }

  /** Resident memory of the state, in bytes. */
  get residentBytes(): number {
    let bytes = this.pages.spareBytes + this.segments.spareBytes;
    bytes += this.sessions.residentBytes + this.accesses.residentBytes + this.tables.residentBytes;
    bytes += this.longArguments.residentBytes + this.history.residentBytes + this.indexes.residentBytes;
    for (const keyspace of this.keyspaces) bytes += keyspace.residentBytes;
    return bytes + (this.image?.residentBytes ?? 0);
  }

  /** Bytes of all records and sessions, which is about the size of a snapshot. */
  get recordBytes(): number {
    let bytes = this.sessions.residentBytes + this.tables.usedBytes + this.longArguments.residentBytes;
    for (const keyspace of this.keyspaces) bytes += keyspace.usedBytes;
    return bytes + this.history.bytes;
  }

  /** Bytes of `residentBytes` that are free for new records: the gaps left by deleted ones. */
  get gapBytes(): number {
    let bytes = this.pages.spareBytes + this.tables.residentBytes - this.tables.usedBytes;
    bytes += this.history.residentBytes - this.history.bytes + this.indexes.gapBytes;
    for (const keyspace of this.keyspaces) bytes += keyspace.gapBytes;
    return bytes;
  }

  /** The database that the etcd API serves: the setting `etcd-database`. */
  get etcdDatabase(): number {
    return this.settings.etcdDatabase;
  }

  /** The keys that etcd clients see. */
  get etcdKeyspace(): Keyspace {
    return this.keyspaces[this.settings.etcdDatabase]!;
  }

  /**
   * Whether FLUSHALL, SWAPDB and eviction must leave a database alone. That is the case for the etcd API's
   * database, unless it is database 0, which Redis clients use too.
   */
  isReservedForEtcd(db: number): boolean {
    return db !== 0 && db === this.settings.etcdDatabase;
  }

  /** Cluster time of the last applied log entry, in ms since 1970. */
  get now(): number {
    return this.context.now;
  }

  /**
   * The cluster time that the running command sees: that of the last log entry, or an estimate for a read.
   */
  get estimate(): number {
    return this.context.estimate;
  }

  /** Wall time minus cluster time, in ms. Keys set with EXAT or EXPIREAT expire by wall time. */
  get wallAheadMs(): number {
    return this.context.wallAheadMs;
  }

  /** Whether a transaction is running. All members execute it, and their replies must be the same. */
  get isInTransaction(): boolean {
    return this.context.isUndoable;
  }

  /** The limits for the engine version and the smallest member. Code that applies log entries reads them here. */
  get limits(): ReplicatedLimits {
    return this.rules.memoryBudgets ? this.settings.limits : limitsOf(this.version);
  }

  /**
   * Maximum size of a value in bytes. It is lower under engine versions that cannot split an argument across
   * log entries.
   */
  get valueBytesMax(): number {
    return this.rules.longArguments ? limits.valueBytesMax : this.limits.elementBytesMax;
  }

  /** Maximum size in bytes to which a string can grow. */
  get stringBytesMax(): number {
    return this.rules.chunkedStrings ? limits.stringBytesMax : this.valueBytesMax;
  }

  /**
   * The cluster time at which the next key, field, lease, session or partly received argument expires;
   * Infinity if none does.
   */
  get earliestDeadline(): number {
    const { sessions, leases, longArguments } = this;
    let earliest = Math.min(sessions.earliestDeadline, leases.earliest, longArguments.earliestDeadline);
    if (this.shard.isFrozenForMerge) return earliest;
    // Expired keys hide the next deadline, so a read at any later time needs a log entry that advances the time.
    if (this.shard.suspendsExpiry) return Math.min(earliest, this.now + 1);
    for (const keyspace of this.keyspaces) earliest = Math.min(earliest, keyspace.earliestDeadline);
    return earliest;
  }

  /** Whether any key, hash field or lease will expire. */
  get hasTtls(): boolean {
    const { leases, keyspaces } = this;
    return Number.isFinite(leases.earliest) || keyspaces.some((one) => Number.isFinite(one.earliestDeadline));
  }

  /** Whether anything expires at or before the cluster time `timeMs`. */
  isDue(timeMs: number): boolean {
    const { context } = this;
    if (context.quietUntil > timeMs) return false;
    context.quietUntil = this.earliestDeadline;
    return context.quietUntil <= timeMs;
  }

  /**
   * Caps `timeMs` at 1 ms before the earliest deadline, so that a read at the returned time finds nothing
   * expired.
   */
  quietTimeUpTo(timeMs: number): number {
    return this.isDue(timeMs) ? this.context.quietUntil - 1 : timeMs;
  }

  /**
   * Sets the offset of wall time from cluster time, after a clock adjustment. Returns false if wall time
   * would move back while a key with an absolute deadline has expired but is not yet removed, since that key
   * would reappear. The caller retries after `advance` has removed the key.
   */
  setWallAhead(wallAheadMs: number): boolean {
    const movesBackward = wallAheadMs < this.context.wallAheadMs;
    if (movesBackward && this.expiry.hasPendingByWallTime) return false;
    this.context.wallAheadMs = wallAheadMs;
    this.context.quietUntil = Number.NEGATIVE_INFINITY;
    return true;
  }

  /**
   * Advances cluster time to `now`, unless that is in the past. Removes up to `limit` expired keys, hash
   * fields, leases and sessions (sessions last, each kind in deadline order) and returns their number. Also
   * times out blocked commands and does one step of background work.
   */
  advance(now: number, limit: number): number {
    const { context } = this;
    if (now > context.now) context.now = now;
    context.estimate = context.now;
    context.revision = this.revision + 1;
    this.#scriptsRun = 0;
    this.budget.limitScriptPages(Number.POSITIVE_INFINITY);
    this.growthLimit.isOn = false;
    this.growthLimit.databases.isOn = false;
    this.subscribers.selected = undefined;
    this.history.beginEntry();
    const removed = this.isDue(context.now) ? this.expiry.remove(limit) : 0;
    if (removed > 0) this.revision++;
    if (this.changes.hasListeners) this.changes.flush(this.revision);
    this.writeTimes.record(this.revision, context.now);
    this.maintain();
    this.longArguments.expire();
    if (this.waiters.count > 0) {
      endWaiters(this, limit);
      this.waiters.flushIfShortOfPages();
    }
    if (this.returns.earliest <= context.now) this.returns.expire(limit);
    return removed + this.sessions.expire(limit - removed);
  }

  /**
   * Does a few microseconds of background work in one keyspace: defragments its memory or builds its ordered
   * index. No reply depends on it. It runs with each write, and on the replication layer's timer tick in case
   * there are no writes. Search indexes get about `indexSteps` to catch up. Returns whether it found any work.
   */
  maintain(indexSteps: number = limits.indexStepsPerSlice): boolean {
    if (this.isWritingInSlices) return true;
    const hadGarbage = this.tables.compact();
    const hadCompacted = this.history.maintain();
    const hadIndexed = !this.isInTransaction && this.indexes.maintain(indexSteps);
    return this.databases.maintain() || hadGarbage || hadCompacted || hadIndexed;
  }

  /** Makes the changes of the running transaction permanent. */
  commit(): void {
    this.growthLimit.commit();
    this.databases.commit();
    this.returns.commit();
    this.tables.commit();
    this.waiters.commit();
    this.history.commit();
  }

  /** Reverts the changes of the running transaction. */
  undo(): void {
    this.growthLimit.undo();
    this.databases.undo();
    this.history.undo();
    this.returns.undo();
    if (this.tables.undo()) this.reloadTables();
    if (this.waiters.hasReady) this.waiters.takeReady();
    this.changes.drop();
  }

  /** Runs `change` and undoes all that it did if it throws. Must not be called inside a transaction. */
  atomically(change: () => void): void {
    const { context } = this;
    context.isUndoable = true;
    try {
      change();
      this.commit();
    } catch (error) {
      this.undo();
      throw error;
    } finally {
      context.isUndoable = false;
    }
  }

  /**
   * Executes a dry run: a trial of a script or transaction, on this member only, which `dryRun` must roll
   * back. Its scripts log nothing, report no keyspace misses, and do not affect the random numbers of later
   * scripts.
   */
  unobserved<Result>(dryRun: () => Result): Result {
    const { changes, onScriptLog } = this;
    const { onMiss } = changes;
    const scriptsRun = this.#scriptsRun;
    const { growthLimit } = this;
    const wereOn = [growthLimit.isOn, growthLimit.databases.isOn] as const;
    growthLimit.isOn = growthLimit.databases.isOn = false;
    changes.onMiss = undefined;
    this.onScriptLog = () => {};
    const result = dryRun();
    changes.onMiss = onMiss;
    this.onScriptLog = onScriptLog;
    this.#scriptsRun = scriptsRun;
    [growthLimit.isOn, growthLimit.databases.isOn] = wereOn;
    return result;
  }

  /** The revision that last modified the key in bytes [from, to), which WATCH compares; 0 if the key does not exist. */
  revisionOf(db: number, key: Buffer, from: number = 0, to: number = key.length): number {
    const keyspace = this.keyspaces[db]!;
    const handle = keyspace.peek(key, from, to);
    return handle === 0 ? 0 : modifiedOf(keyspace.arena, handle);
  }

  /**
   * Returns the random seed of the next script. For a script that may write, it derives from the revision and
   * is the same on all members. A script that uses random numbers advances the revision, so the next script
   * gets a different seed.
   */
  nextScriptSeed(): number {
    const isWrite = this.isInTransaction;
    const count = isWrite ? this.#scriptsRun++ : ++this.#readScriptsRun;
    return Math.imul(this.revision + 1, 0x9e3779b1) ^ Math.imul(count, isWrite ? 0x85ebca6b : 0xc2b2ae35);
  }

  /** The reason why no further lease may be granted, or "" if one may. */
  get leaseRefusal(): string {
    const { leasesMax } = this.limits;
    if (!this.rules.isolatedLimits || this.leases.count < leasesMax) return "";
    return `too many leases: the limit is ${leasesMax}. Revoke some, or wait until they expire`;
  }

  /**
   * Opens a session that deduplicates a member's forwarded batches. Returns its ID, or 0 if too many are
   * open.
   */
  openSession(ttlMs: number): number {
    // Members are exempt from the limit. Each needs one session at a time, which expires within a minute.
    if (!(this.rules.isolatedLimits || this.sessions.openRefusal === "")) return 0;
    this.revision = this.shard.nextSessionId(this.revision);
    this.sessions.open(this.revision, ttlMs);
    return this.revision;
  }

  /**
   * The engine version: the version of the rules under which log entries are applied, so that members of
   * different releases get the same results. See version.ts.
   */
  get version(): number {
    return this.#version;
  }

  set version(version: number) {
    this.#version = version;
    this.rules = rulesAt(version);
    this.context.hidesAllExpired = this.rules.immediateExpiry;
  }

  /**
   * Applies all further entries under this engine version, unless it is lower than the current one. Throws KvorumError if this
   * release does not know the version. The member must then stop applying entries, since its state would diverge.
   */
  raiseVersion(version: number): void {
    if (version > engineVersionMax) {
      const versions = `engine version ${version}, and this one knows ${engineVersionMax}`;
      throw newerReleaseError(`this state (${versions})`);
    }
    if (!this.rules.markedEtcdKeys && rulesAt(version).markedEtcdKeys) recordEtcdFlagStart(this);
    this.version = Math.max(this.version, version);
    this.settings.reloadMemory();
    this.settings.onChange();
  }

  /**
   * Prepares an empty state for the chunks of a snapshot. `keys` is the number of keys in each database. Throws KvorumError if
   * an unknown engine version wrote the snapshot.
   */
  beginLoading(
    revision: number,
    timeMs: number,
    keys: readonly number[],
    version: number = 1,
    wallAheadMs: number = 0,
  ): void {
    assert(
      this.revision === 0 && keys.length <= limits.databasesMax,
      "a snapshot is loaded into an empty state",
    );
    this.settings.snapshotLoads++;
    this.databases.grow(keys.length);
    this.subscribers.reset();
    this.raiseVersion(version);
    this.context.wallAheadMs = wallAheadMs;
    this.revision = revision;
    this.advance(timeMs, 0);
    // Loaded records must get a lower revision than the first write, since undoing a write removes everything
    // with its revision.
    this.context.revision = revision;
    for (const [db, count] of keys.entries()) this.keyspaces[db]!.store.index.reserve(count);
  }

  /** Rebuilds everything that is derived from the system tables, after a snapshot was loaded or a transaction undone. */
  reloadTables(): void {
    this.history.reload();
    this.leases.reload();
    this.waiters.reload();
    this.returns.reload();
    this.scripts.reload();
    this.scriptTime.reload();
    this.growthLimit.reload();
    this.users.changes++;
    this.functions.reload();
    this.indexDefinitions.reload();
    for (const keyspace of this.keyspaces) if (this.history.isKept(keyspace.db)) keyspace.orderKeys();
    this.settings.reload();
    this.shard.deferredExpiry.reload();
    this.shard.sessionSlots.reload();
    this.shard.reload();
  }

  /** Empties the state, after a snapshot that was being loaded turned out to be damaged. */
  reset(): void {
    this.databases.reset();
    this.sessions.clear();
    this.tables.clear();
    this.subscribers.reset();
    this.waiters.clear();
    this.returns.clear();
    this.historyRows.clear();
    this.history.clear();
    this.reloadTables();
    this.longArguments.clear();
    this.revision = 0;
    this.version = 1;
    this.expiry.keys = 0;
    this.expiry.fields = 0;
    this.isWritingInSlices = false;
    this.partlyWritten = 0;
    this.context.now = Number.NEGATIVE_INFINITY;
    this.context.estimate = Number.NEGATIVE_INFINITY;
    this.context.wallAheadMs = 0;
  }
}

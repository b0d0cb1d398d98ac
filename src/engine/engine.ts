import { assert } from "../base/assert.ts";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { Arguments } from "../protocol/arguments.ts";
import { keyPositions, keySpecsOf } from "../protocol/commands/keys.ts";
import type { Command } from "../protocol/commands/row.ts";
import { commandOf } from "../protocol/commands/table.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import { changeNamesById, commandsById, handlersById, isTransactionById } from "./commands/index.ts";
import { Eviction } from "./eviction/eviction.ts";
import { noteMarksBegin } from "./eviction/unmarked-keys.ts";
import { Branch } from "./executor/branch.ts";
import { Demand, pagesAmple, pagesReserved } from "./executor/demand.ts";
import type { Execution, Slice } from "./executor/execution.ts";
import { endWaiters, serveWaiters } from "./executor/serving.ts";
import { applyTransaction } from "./executor/transaction.ts";
import { forEachWithin } from "./executor/within.ts";
import { requestWork } from "./executor/work.ts";
import { Functions } from "./scripts/functions.ts";
import type { Image } from "./snapshot/image.ts";
import { type ChangeNames, Changes, expiry } from "./state/changes.ts";
import { History } from "./state/history/history.ts";
import { Listings } from "./state/history/listings.ts";
import { Leases } from "./state/leases.ts";
import { type LongArgument, LongArguments } from "./state/long-arguments/long-arguments.ts";
import { ScriptTime } from "./state/scripts/script-time.ts";
import { Scripts } from "./state/scripts/scripts.ts";
import { Sessions } from "./state/sessions/session.ts";
import { Tables } from "./state/tables/tables.ts";
import { Users } from "./state/users/users.ts";
import type { Waiter } from "./state/waiters/waiter.ts";
import { Waiters } from "./state/waiters/waiters.ts";
import { WriteTimes } from "./state/write-times.ts";
import { Accesses } from "./storage/keys/accesses.ts";
import { Databases } from "./storage/keys/databases.ts";
import { SegmentPool } from "./storage/keys/index-table.ts";
import type { Keyspace } from "./storage/keys/keyspace.ts";
import type { Moment, Shared } from "./storage/keys/shared.ts";
import { PagePool } from "./storage/memory/pages.ts";
import { createdOf, modifiedOf } from "./storage/memory/record.ts";
import { type FormLimits, usualForms } from "./structures/collections/forms.ts";
import { broughtBy, engineVersionMax } from "./version.ts";

/**
 * The deterministic state machine: sixteen databases, one revision, one time. The same commands with the same times give the
 * same state and the same replies on every member. So the engine reads no clock: each entry brings its time.
 */
export class Engine {
  /** The revision of the last write that changed anything. */
  revision = 0;
  /** The engine version by which entries are applied, so that members of two releases do the same: version.ts. */
  version = 1;
  /** Number of expired keys that were removed since the start. */
  expiredKeys = 0;
  /** Number of expired fields of hashes that were removed since the start. */
  expiredFields = 0;
  /** Number of keys that were removed since the start because memory was full. */
  evictedKeys = 0;

  readonly databases: Databases;
  /** The keys of each database. */
  readonly keyspaces: readonly Keyspace[];
  /** Long arguments of which parts have come. */
  readonly longArguments: LongArguments;
  /** The long argument of the command that runs, if SET may keep its memory. */
  gift: LongArgument | undefined;
  /** Tells listeners which keys change. */
  readonly changes: Changes = new Changes();
  /** What IF has decided in the running transaction. */
  readonly branch: Branch = new Branch();
  readonly sessions: Sessions;
  /** What the engine notes besides keys. */
  readonly tables: Tables;
  /** What keys were before they changed, for the databases that keep it. */
  readonly history: History;
  readonly leases: Leases;
  /** Ranges that clients of etcd read in pages. */
  readonly listings: Listings = new Listings();
  /** Commands that wait for a key. */
  readonly waiters: Waiters;
  /** The scripts that clients may run by their names. */
  readonly scripts: Scripts;
  /** How long scripts may take. */
  readonly scriptTime: ScriptTime;
  /** The functions that clients may call. */
  readonly functions: Functions;
  /** Takes what scripts write to the log of this node, with a level from 0 (debug) to 3 (warning). Not part of the state. */
  onScriptLog: (level: number, message: string) => void = () => {};
  readonly users: Users;
  /** What this node knows about the use of keys. Not part of the state. */
  readonly accesses: Accesses = new Accesses();
  readonly writeTimes: WriteTimes = new WriteTimes();
  readonly eviction: Eviction = new Eviction(this, this.accesses);
  /** By which limits this node names the forms of collections. Not part of the state. */
  forms: Readonly<FormLimits> = usualForms;
  /** The image that is being taken for a snapshot. The image sets and clears this field. */
  image: Image | undefined = undefined;

  readonly #shared: { -readonly [Part in keyof Shared]: Shared[Part] };
  readonly #execution: Running;
  readonly #moment: Moment = {
    now: Number.NEGATIVE_INFINITY,
    estimate: Number.NEGATIVE_INFINITY,
    metOverdue: false,
    wallAheadMs: 0,
    quietUntil: Number.NEGATIVE_INFINITY,
    revision: 0,
    isTight: false,
    isUndoable: false,
  };
  readonly #demand = new Demand();
  /** A long write goes on in slices: records must stay where it has found them. */
  #isWriting = false;
  /** The running transaction is undone in any case: `staysInBounds`. */
  #isTrial = false;
  /** Takes the replies of such a transaction. */
  readonly #nowhere = new ReplyWriter();
  /** A command carries out another one: waiters are served when both are done. */
  #isWithin = false;
  /** Scripts that the present entry has run. */
  #scriptsRun = 0;
  /** Scripts that this member has run as reads. Not part of the state. */
  #readsDrawn = 0;
  /** The database at which `tidy` looked last. */
  #looksAt = 0;
  /** The database in which `tidy` last found something to do. */
  #tidies = 0;

  constructor(hashKey: readonly [number, number], pages: PagePool = new PagePool()) {
    this.tables = new Tables(pages, this.#moment);
    this.history = new History(this.tables, this.#moment);
    this.leases = new Leases(this.tables, this.#moment);
    this.waiters = new Waiters(this.tables, this.#moment);
    this.scripts = new Scripts(this.tables);
    this.scriptTime = new ScriptTime(this.tables);
    this.functions = new Functions(this.tables);
    this.users = new Users(this.tables);
    this.sessions = new Sessions(this.#moment, this.users.sessionOwners);
    this.longArguments = new LongArguments(this.#moment);
    this.#shared = {
      pages,
      segments: new SegmentPool(),
      hashKey,
      moment: this.#moment,
      changes: this.changes,
      accesses: this.accesses,
      history: this.history,
      leases: this.leases,
      waiters: this.waiters,
    };
    this.databases = new Databases(this.#shared);
    this.keyspaces = this.databases.keyspaces;
    this.#execution = new Running(this);
    this.#nowhere.muted = true;
  }

  /** Bytes of memory that all keys and sessions take, which the operating system counts, too. */
  get residentBytes(): number {
    let bytes = this.#shared.pages.spareBytes + this.#shared.segments.spareBytes;
    bytes += this.sessions.residentBytes + this.accesses.residentBytes + this.tables.residentBytes;
    bytes += this.longArguments.residentBytes;
    for (const keyspace of this.keyspaces) bytes += keyspace.residentBytes;
    return bytes + (this.image?.residentBytes ?? 0);
  }

  /** Bytes of all records and sessions: about the size of a snapshot. */
  get recordBytes(): number {
    let bytes = this.sessions.residentBytes + this.tables.usedBytes + this.longArguments.residentBytes;
    for (const { arena, nodes } of this.keyspaces) bytes += arena.usedBytes + nodes.usedBytes;
    return bytes;
  }

  /** Bytes of `residentBytes` that are free for new records: gaps that deleted ones have left. */
  get gapBytes(): number {
    let bytes = this.#shared.pages.spareBytes + this.tables.residentBytes - this.tables.usedBytes;
    for (const { arena, nodes } of this.keyspaces)
      bytes += arena.residentBytes - arena.usedBytes + nodes.residentBytes - nodes.usedBytes;
    return bytes;
  }

  /** Whether memory is nearly used up, so that gaps are closed sooner. */
  set isTight(isTight: boolean) {
    this.#moment.isTight = isTight;
  }

  /** Whether a key, a field, a lease, a session or a long argument ends up to this cluster time. */
  isDue(timeMs: number): boolean {
    const moment = this.#moment;
    if (moment.quietUntil > timeMs) return false;
    moment.quietUntil = this.earliestDeadline;
    return moment.quietUntil <= timeMs;
  }

  /** `timeMs`, or the last ms before the earliest deadline if that comes first. A read at that time meets nothing overdue. */
  quietTimeUpTo(timeMs: number): number {
    return this.isDue(timeMs) ? this.#moment.quietUntil - 1 : timeMs;
  }

  /** The earliest of their deadlines, in cluster time; Infinity where there is none. */
  get earliestDeadline(): number {
    const { sessions, leases, longArguments } = this;
    let earliest = Math.min(sessions.earliestDeadline, leases.earliest, longArguments.earliestDeadline);
    for (const keyspace of this.keyspaces) earliest = Math.min(earliest, keyspace.earliestDeadline);
    return earliest;
  }

  /** Cluster time of the last entry, in ms since 1970. */
  get now(): number {
    return this.#moment.now;
  }

  /** Whether a transaction runs: all members carry it out, and their replies must be the same. */
  get isInTransaction(): boolean {
    return this.#moment.isUndoable;
  }

  /** Time as the running command sees it: that of the last entry, or a read's estimate. */
  get estimate(): number {
    return this.#moment.estimate;
  }

  /** The longest value. Members of a release without long arguments cannot hold one over limits.elementBytesMax. */
  get valueBytesMax(): number {
    return this.version < broughtBy.longArguments ? limits.elementBytesMax : limits.valueBytesMax;
  }

  /** Wall time minus cluster time, in ms. Keys with EXAT or EXPIREAT end by wall time: deadline.ts. */
  get wallAheadMs(): number {
    return this.#moment.wallAheadMs;
  }

  /**
   * Follows a correction of wall time. Refuses one that goes back while an expired key still waits to be removed, since
   * that key would come back: then the result is false, and the caller asks again when `advance` has removed the key.
   */
  setWallAhead(wallAheadMs: number): boolean {
    const goesBack = wallAheadMs < this.#moment.wallAheadMs;
    if (goesBack && this.keyspaces.some(({ hasDuePoint }) => hasDuePoint)) return false;
    this.#moment.wallAheadMs = wallAheadMs;
    this.#moment.quietUntil = Number.NEGATIVE_INFINITY;
    return true;
  }

  /**
   * Begins to load a snapshot into a new engine: sets its revision and time, and makes room for the number of keys of
   * each database. The records follow with loadChunk. Throws KvorumError if a later engine version wrote the snapshot.
   */
  begin(
    revision: number,
    timeMs: number,
    keys: readonly number[],
    version: number = 1,
    wallAheadMs: number = 0,
  ): void {
    assert(this.revision === 0 && keys.length <= limits.databases, "a state begins in a new engine");
    this.raiseVersion(version);
    this.#moment.wallAheadMs = wallAheadMs;
    this.revision = revision;
    this.advance(timeMs, 0);
    // What is loaded is older than the first write, which may be undone.
    this.#moment.revision = revision;
    for (const [db, count] of keys.entries()) this.keyspaces[db]!.reserve(count);
  }

  /** Sets the cluster's hash key, which a new member learns late. Only for an engine without keys. */
  rekey(hashKey: readonly [number, number]): void {
    this.#shared.hashKey = hashKey;
    for (const keyspace of this.keyspaces) keyspace.rekey(hashKey);
  }

  /** The rows of the tables have become others: a snapshot was loaded, or a transaction undone. */
  reloadTables(): void {
    this.history.reload();
    this.leases.reload();
    this.waiters.reload();
    this.scripts.reload();
    this.scriptTime.reload();
    this.users.changes++;
    this.functions.reload();
    for (const keyspace of this.keyspaces) if (this.history.isKept(keyspace.db)) keyspace.orderKeys();
  }

  /** An empty engine in which elements have the same order as here. */
  twin(): Engine {
    return new Engine(this.keyspaces[0]!.hashKey);
  }

  /** Makes the engine empty again, after a snapshot that was being loaded proved to be damaged. */
  reset(): void {
    this.databases.reset();
    this.sessions.clear();
    this.tables.clear();
    this.reloadTables();
    this.longArguments.clear();
    this.revision = 0;
    this.version = 1;
    this.expiredKeys = 0;
    this.expiredFields = 0;
    this.#isWriting = false;
    this.#moment.now = Number.NEGATIVE_INFINITY;
    this.#moment.estimate = Number.NEGATIVE_INFINITY;
    this.#moment.wallAheadMs = 0;
  }

  /** Opens a session for a node, which numbers its batches in it. Returns the id, or 0 where too many are open. */
  openSession(ttlMs: number): number {
    if (this.sessions.openRefusal !== "") return 0;
    this.revision++;
    this.sessions.open(this.revision, ttlMs);
    return this.revision;
  }

  /**
   * Applies all further entries by this engine version. A lower one than today's changes nothing. Throws KvorumError if
   * this program does not know the version: it must apply nothing more, since its state would differ from the others'.
   */
  raiseVersion(version: number): void {
    if (version > engineVersionMax) {
      const versions = `engine version ${version}, and this one knows ${engineVersionMax}`;
      throw new KvorumError("ERR", `a newer kvorum wrote this state (${versions}): start that one`);
    }
    if (this.version < broughtBy.containment && version >= broughtBy.containment) noteMarksBegin(this);
    this.version = Math.max(this.version, version);
  }

  /**
   * Sets cluster time, which never goes back. Removes up to `most` expired keys, fields of hashes, leases and sessions: sessions last,
   * and each in the order of their deadlines. Returns how many were removed. Gives back some memory of deleted records, too.
   */
  advance(now: number, most: number): number {
    const moment = this.#moment;
    if (now > moment.now) moment.now = now;
    moment.estimate = moment.now;
    moment.revision = this.revision + 1;
    this.#scriptsRun = 0;
    const removed = this.isDue(moment.now) ? this.#expire(most) : 0;
    if (removed > 0) this.revision++;
    if (this.tables.count > 0) this.history.tidy(changesForgottenPerEntry);
    if (this.changes.isHeard) this.changes.flush(this.revision);
    this.writeTimes.note(this.revision, moment.now);
    this.tidy();
    this.longArguments.expire();
    if (this.waiters.count > 0) endWaiters(this, most);
    return removed + this.sessions.expire(most - removed);
  }

  /** Removes up to `most` keys, fields of hashes and leases that have expired, and returns how many. */
  #expire(most: number): number {
    let removed = 0;
    let tidied = 0;
    while (removed < most) {
      const first = this.#firstToExpire();
      const fields = first.removeExpiredFields(most - removed);
      if (fields === 0) {
        if (!first.removeExpired()) break;
        this.expiredKeys++;
      }
      this.expiredFields += fields;
      removed += fields || 1;
      if (tidied < tidiedPerAdvance) tidied += first.tidy();
    }
    if (this.changes.isHeard) this.changes.namedBy(leaseEnded);
    // A lease and each of its keys have rows in two tables, so they count twice.
    for (let ended = 1; ended > 0 && removed < most; removed += 2 * ended)
      ended = this.leases.expireFirst(this.keyspaces);
    return removed;
  }

  /**
   * Gives back memory of deleted records, in one keyspace a call: a few microseconds, next to nothing without gaps. Also goes on to
   * bring keys into order, where something has asked for ranges.
   * Changes no reply. The replica's tick calls this, since writes, which also tidy up, may have stopped.
   */
  tidy(): void {
    if (this.#isWriting) return;
    this.tables.tidy();
    this.#looksAt = (this.#looksAt + 1) % limits.databases;
    if (this.keyspaces[this.#looksAt]!.tidyTurn()) this.#tidies = this.#looksAt;
    else this.keyspaces[this.#tidies]!.tidyTurn();
  }

  /**
   * Carries out one command and writes its reply. A long one returns a slice instead, which writes the reply later: see
   * Execution.slice.
   */
  execute(command: Command, args: Arguments, db: number, out: ReplyWriter): Slice | undefined {
    const x = this.#execution;
    if (isTransactionById[command.id]) {
      const before = out.length;
      if (!this.transaction(out, (step) => step(command, args, db))) {
        out.truncate(before);
        out.error(this.scriptTime.reason);
      }
      return undefined;
    }
    this.#moment.revision = this.revision + 1;
    this.#moment.metOverdue = false;
    x.maySlice = true;
    const { misses } = out;
    this.#run(command, args, db, out);
    if (this.changes.onMiss !== undefined && out.misses > misses) this.#tellMisses(command.isWrite);
    const { slice } = x;
    if (x.changed) this.#finishWrite(db);
    if (this.waiters.hasReady) this.#serveWaiters();
    return slice;
  }

  /** Gives what keys have got to commands that wait, unless a command is still being carried out. */
  #serveWaiters(): void {
    if (this.waiters.hasReady && !this.#isWithin && !this.#isWriting) serveWaiters(this);
  }

  /**
   * Carries out a command that has waited, for one of its keys. Returns false, and has changed and answered nothing, if the key
   * has nothing for it.
   */
  serve({ args, db }: Waiter, key: number, out: ReplyWriter): boolean {
    const x = this.#execution;
    this.#moment.revision = this.revision + 1;
    x.maySlice = false;
    const command = commandOf(args);
    this.#prepare(command, args, db, out);
    const serve = commandsById[command.id]?.serve;
    assert(serve !== undefined, "a command that waits can be served");
    // Nothing undoes the command, so it must not stop halfway.
    x.workLeft = Number.POSITIVE_INFINITY;
    const isServed = serve(x, key);
    x.workLeft = limits.transactionWorkMax;
    if (x.changed) this.#finishWrite(db);
    return isServed;
  }

  /**
   * Makes the slices of a long write: all its steps together are one transaction, which ends with the last one. `step` returns true
   * when it has done that.
   */
  sliceOfWrite(x: Execution, step: () => boolean): Slice {
    const by = this.#execution.out;
    return () => {
      const moment = this.#moment;
      // Commands that read may have run since the last slice.
      moment.revision = this.revision + 1;
      if (this.changes.isHeard) this.changes.namedBy(changeNamesById[x.command.id]!);
      this.accesses.isShared = false;
      this.#isWriting = true;
      moment.isUndoable = true;
      const isDone = step();
      if (isDone) this.#commit();
      moment.isUndoable = false;
      if (!isDone) return false;
      this.#isWriting = false;
      if (x.changed) this.#finishWrite(x.db, by);
      this.#serveWaiters();
      return true;
    };
  }

  /**
   * Carries out a read at an estimated time, which may be ahead of the last entry. Returns false if the read met a key
   * that has expired by the estimate and not by the entries. The caller then drops the reply, and repeats the read after
   * an entry of that time. A long read returns a slice instead, as `execute` does; its slices see the time of the last entry.
   */
  read(command: Command, args: Arguments, db: number, out: ReplyWriter, estimate: number): boolean | Slice {
    const x = this.#execution;
    const moment = this.#moment;
    if (estimate > moment.now) moment.estimate = estimate;
    moment.metOverdue = false;
    x.maySlice = true;
    const { misses } = out;
    this.#run(command, args, db, out);
    assert(!x.changed, "a read changes nothing");
    if (this.changes.onMiss !== undefined && out.misses > misses && !moment.metOverdue)
      this.#tellMisses(false);
    moment.estimate = moment.now;
    return moment.metOverdue ? false : (x.slice ?? true);
  }

  /**
   * Carries out several commands as one transaction with one revision. `run` calls `step` for each command, and stops
   * when `step` returns false. A transaction is undone as a whole if its scripts take more work than `scriptTime` allows, or
   * its other commands more than `limits.transactionWorkMax`: then the result is false, and no key has changed.
   */
  transaction(
    out: ReplyWriter,
    run: (step: (command: Command, args: Arguments, db: number) => boolean) => unknown,
  ): boolean {
    const x = this.#execution;
    const moment = this.#moment;
    const isBounded = this.#isTrial || this.version >= broughtBy.boundedTransactions;
    const workMax = isBounded ? limits.transactionWorkMax : Number.POSITIVE_INFINITY;
    moment.revision = this.revision + 1;
    moment.isUndoable = true;
    x.maySlice = false;
    const drawn = x.draws;
    // Spread the revision over all bits: else the next transaction would draw nearly the same keys.
    x.draws = Math.imul(this.revision, 0x9e3779b1);
    /** The database of each command that changed something. */
    const changes: number[] = [];
    const { scriptTime } = this;
    let workLeft = workMax;
    let scriptWorkLeft = scriptTime.steps;
    scriptTime.begin();
    run((command, args, db) => {
      const isScript = isTransactionById[command.id];
      x.workLeft = isScript ? scriptWorkLeft : workLeft;
      const { misses } = out;
      this.#run(command, args, db, out);
      if (this.changes.onMiss !== undefined && out.misses > misses) this.#tellMisses(true);
      if (x.changed) changes.push(db);
      if (isScript) scriptWorkLeft -= x.work + requestWork(command, args);
      else workLeft -= x.work + requestWork(command, args);
      return workLeft >= 0 && scriptWorkLeft >= 0;
    });
    x.draws = drawn;
    x.workLeft = limits.transactionWorkMax;
    const isDone = workLeft >= 0 && scriptWorkLeft >= 0;
    if (isDone && !this.#isTrial) this.#commit();
    else this.#undo();
    moment.isUndoable = false;
    if (scriptWorkLeft < 0) scriptTime.undone(moment.now);
    if (!isDone || this.#isTrial || changes.length === 0) {
      this.changes.messages.end(isDone && !this.#isTrial);
      return isDone;
    }
    this.revision++;
    if (this.changes.isHeard) this.changes.flush(this.revision, out);
    this.changes.messages.end(true);
    for (const db of changes) this.keyspaces[db]!.tidy();
    this.#serveWaiters();
    return true;
  }

  /**
   * Whether a write may be proposed, since it will take no more work than it may. Members that go by an earlier engine version
   * carry out a transaction however long it takes. So while there may be some, the member that a client has sent the
   * transaction to tries it first, and undoes it.
   */
  staysInBounds(command: Command, args: Arguments): boolean {
    if (this.version >= broughtBy.boundedTransactions) return true;
    if (command.carriesAt !== undefined) {
      const inner = new Arguments();
      inner.takeRest(args, command.carriesAt);
      return this.staysInBounds(commandOf(inner), inner);
    }
    if (command.route !== "transaction") return true;
    this.#isTrial = true;
    const isDone = applyTransaction(this, args, this.#nowhere, () => {});
    this.#isTrial = false;
    return isDone;
  }

  /** Carries out changes of one command, which are undone as a whole if `change` throws. Not for use within a transaction. */
  atomically(change: () => void): void {
    const moment = this.#moment;
    moment.isUndoable = true;
    try {
      change();
      this.#commit();
    } catch (error) {
      this.#undo();
      throw error;
    } finally {
      moment.isUndoable = false;
    }
  }

  #commit(): void {
    this.databases.commit();
    this.tables.commit();
  }

  #undo(): void {
    this.databases.undo();
    if (this.tables.undo()) this.reloadTables();
    if (this.waiters.hasReady) this.waiters.takeReady();
    this.changes.drop();
  }

  /**
   * Carries out the command inside SESSION ID: a write, or EXEC with its whole transaction. Only the inner command takes
   * a revision. Its reply goes to `out`, at once or with the last of the slices that are returned.
   */
  executeWithin(command: Command, args: Arguments, out: ReplyWriter): Slice | undefined {
    const x = this.#execution;
    const { command: outerCommand, args: outerArgs, out: outerOut, db } = x;
    const wasWithin = this.#isWithin;
    let slice: Slice | undefined;
    this.#isWithin = true;
    if (command.route === "transaction") applyTransaction(this, args, out, refuseLocal);
    else slice = this.execute(command, args, db, out);
    this.#isWithin = wasWithin;
    x.command = outerCommand;
    x.args = outerArgs;
    x.out = outerOut;
    x.db = db;
    x.keyspace = this.keyspaces[db]!;
    x.changed = false;
    x.slice = undefined;
    return slice;

    function refuseLocal({ fullName }: Command): void {
      out.error(`ERR '${fullName}' is a connection's own affair, and cannot be numbered`);
    }
  }

  /** Whether commands of the engine may be carried out: all members know them. */
  has({ id }: Command): boolean {
    const known = commandsById[id];
    return known !== undefined && (known.since ?? 1) <= this.version;
  }

  /** Carries out a command for another one that runs: a script, or KVORUM AS. Returns how many of `steps` it took. */
  executeInside(
    command: Command,
    args: Arguments,
    db: number,
    out: ReplyWriter,
    steps: number = this.#execution.workLeft,
  ): number {
    const x = this.#execution;
    const { command: outerCommand, args: outerArgs, out: outerOut, db: outerDb, changed, work, workLeft } = x;
    x.workLeft = steps;
    this.#run(command, args, db, out);
    const taken = x.work + requestWork(command, args);
    x.command = outerCommand;
    x.args = outerArgs;
    x.out = outerOut;
    x.db = outerDb;
    x.keyspace = this.keyspaces[outerDb]!;
    x.changed ||= changed;
    x.work = work;
    x.workLeft = workLeft;
    return taken;
  }

  /**
   * A number from which the next script draws its chance. For a script that may write it is the same on all members. It follows from the
   * revision: a script that draws takes one, so that the next script draws something else.
   */
  drawSeed(): number {
    const isWrite = this.isInTransaction;
    const count = isWrite ? this.#scriptsRun++ : ++this.#readsDrawn;
    return Math.imul(this.revision + 1, 0x9e3779b1) ^ Math.imul(count, isWrite ? 0x85ebca6b : 0xc2b2ae35);
  }

  /** The modified revision of a key, which WATCH remembers; 0 where the key is absent. */
  revisionOf(db: number, key: Buffer): number {
    const keyspace = this.keyspaces[db]!;
    const handle = keyspace.peek(key, 0, key.length);
    return handle === 0 ? 0 : modifiedOf(keyspace.arena, handle);
  }

  /** Whether so few pages are left that commands which add data must be refused. */
  get isAlmostFull(): boolean {
    const { pages } = this.#shared;
    return pages.leastLeft < pagesReserved(pages);
  }

  /**
   * Whether there is room for the most that a command, or EXEC with its whole transaction, may need. The proposer asks
   * before it appends the command to the log, since an entry is always carried out. `promised` counts the pages for
   * entries that are proposed and not carried out yet.
   *
   * Commands that may be refused when memory is short leave a reserve to the others (EXPIRE, RENAME …). Commands that
   * take no room (DEL, FLUSHALL …) are always admitted.
   */
  hasRoomFor(command: Command, args: Arguments, promised = 0): boolean {
    const { pages } = this.#shared;
    if (pages.leastLeft - promised >= pagesAmple(pages)) return true;
    const demand = this.#demand;
    demand.clear();
    forEachWithin(command, args, (each, its) => {
      const room = commandsById[each.id]?.room;
      if (room !== undefined) demand.add(room, each, its);
    });
    const reserved = demand.grows ? pagesReserved(pages) : 0;
    return demand.pages === 0 || pages.leastLeft - promised - reserved >= demand.pages;
  }

  #run(command: Command, args: Arguments, db: number, out: ReplyWriter): void {
    const x = this.#execution;
    const handler = handlersById[command.id];
    assert(handler !== undefined, "only commands of the engine come here");
    this.#prepare(command, args, db, out);
    out.begins(command, args);
    handler(x);
    // A reply that is dropped does not go on.
    if (this.#moment.metOverdue && x.slice !== undefined) {
      x.slice(true);
      x.slice = undefined;
    }
    if (x.slice === undefined) out.ends(command, args);
    else x.slice = out.goesOn(command, args, x.slice);
  }

  /** Tells which keys the last command wanted to read and did not find. */
  #tellMisses(isShared: boolean): void {
    const { command, args, db, keyspace } = this.#execution;
    for (const spec of keySpecsOf(command).filter(({ use }) => /^RO|access/.test(use)))
      for (const at of keyPositions(spec, args, 0) ?? []) {
        const handle = keyspace.peek(args.bytes, args.start[at]!, args.end[at]!);
        // A command that wanted the old value, such as GETSET, may have made the key since.
        if (handle === 0 || createdOf(keyspace.arena, handle) === this.#moment.revision)
          this.changes.onMiss!({ db, key: args.copyOf(at), isShared });
      }
  }

  /** Fills `#execution` for a command, and returns what the engine knows of it. */
  #prepare(command: Command, args: Arguments, db: number, out: ReplyWriter): void {
    const x = this.#execution;
    x.command = command;
    x.args = args;
    x.out = out;
    x.db = db;
    x.keyspace = this.keyspaces[db]!;
    x.changed = false;
    x.slice = undefined;
    x.work = 0;
    out.bulkBytes = 0;
    if (this.changes.isHeard) this.changes.namedBy(changeNamesById[command.id]!);
    this.accesses.isShared = !command.isWrite;
  }

  #finishWrite(db: number, by: ReplyWriter = this.#execution.out): void {
    this.revision++;
    if (this.changes.isHeard) this.changes.flush(this.revision, by);
    this.keyspaces[db]!.tidy();
  }

  #firstToExpire(): Keyspace {
    let first = this.keyspaces[0]!;
    for (const keyspace of this.keyspaces) {
      if (keyspace.earliestDeadline < first.earliestDeadline) first = keyspace;
    }
    return first;
  }
}

/** The one Execution of an engine, reused for every command. */
class Running implements Execution {
  readonly engine: Engine;
  readonly scratch: ReplyWriter = new ReplyWriter();
  command!: Command;
  args!: Arguments;
  out!: ReplyWriter;
  keyspace!: Keyspace;
  db = 0;
  maySlice = true;
  draws = 0;
  work = 0;
  workLeft: number = limits.transactionWorkMax;
  changed = false;
  slice: Slice | undefined = undefined;

  constructor(engine: Engine) {
    this.engine = engine;
  }

  get now(): number {
    return this.engine.estimate;
  }
}

/** The event for keys that go with their lease. */
const leaseEnded: ChangeNames = { set: "set", removed: expiry };
/** Changes from before a history that one `advance` may remove: about 0.1 ms. */
const changesForgottenPerEntry = 32;
/** Bytes of records that one `advance` may move to give memory back: under a millisecond. */
const tidiedPerAdvance = 1 << 20;

import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { numberedArguments } from "../../protocol/commands/families/session.ts";
import { keyPositions, keySpecsOf } from "../../protocol/commands/keys.ts";
import { commandOf, execCommand } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { State } from "../state/state.ts";
import type { Waiter } from "../state/waiters/waiter.ts";
import type { Served, Shares } from "../state/waiters/waiter-state.ts";
import type { ApplyContext } from "../storage/keys/apply-context.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { Demand, pagesAmple, pagesReserved, scriptPagesMaxOf } from "../storage/memory/demand.ts";
import { createdOf } from "../storage/memory/record.ts";
import { rulesAt } from "../version.ts";
import { applyTransaction } from "./apply-transaction.ts";
import { serveWaiters } from "./blocked/serving.ts";
import { Branch } from "./branch.ts";
import { canOutgrowRequest, runWithinDatabaseLimit } from "./database-limits.ts";
import type { Attempt, EngineCommand } from "./engine-command.ts";
import type { CommandTable, Execution, NestedExecutor, Slice } from "./execution.ts";
import { LegacyWriteMemory } from "./legacy-write-memory.ts";
import { forEachNested } from "./nested-commands.ts";
import { slotRefusal } from "./slot-check.ts";
import { heldWork, isCostly, isCostlyInTransaction, requestWork } from "./work.ts";
import { WriteMemory } from "./write-memory.ts";

/** Executes one command of a transaction. Returns false once the transaction is over its work limit. */
export type TransactionStep = (command: Command, args: Arguments, db: number) => boolean;

/** Executes commands and transactions against a State: calls their handlers, assigns revisions and enforces work limits. */
export class Executor implements NestedExecutor {
  readonly state: State;
  readonly table: CommandTable;
  readonly branch: Branch = new Branch();
  costlySteps = 0;

  readonly #context: ApplyContext;
  readonly #execution: ReusedExecution;
  readonly #writeMemory = new WriteMemory();
  readonly #legacyWriteMemory = new LegacyWriteMemory();
  /** The time limit of the running transaction if it is a dry run, which is always undone. See `finishesWithin`. */
  #dryRunMs: number | undefined;
  /** Receives the replies of a dry run. */
  readonly #discarded = new ReplyWriter();
  /**
   * Whether a wrapper command is executing its inner command. Blocked commands are served after both finish.
   */
  #isNested = false;

  constructor(state: State, table: CommandTable) {
    this.state = state;
    this.table = table;
    this.#context = state.context;
    this.#execution = new ReusedExecution(state, this);
    this.#discarded.muted = true;
  }

  /**
   * Executes one command and writes its reply. A long command instead returns a slice function, which the
   * caller calls repeatedly until it has written the reply.
   */
  execute(command: Command, args: Arguments, db: number, out: ReplyWriter): Slice | undefined {
    const x = this.#execution;
    const { state } = this;
    if (state.shard.isActive && this.refusesSlots(command, args, db, out)) return undefined;
    const { databases } = state.growthLimit;
    const needsRollback = databases.isOn && canOutgrowRequest(command) && databases.needsRollback(db);
    if (this.table.isTransactionById[command.id] || needsRollback) {
      const before = out.length;
      if (!this.transaction(out, (step) => step(command, args, db))) {
        out.truncate(before);
        out.error(state.budget.error);
      }
      return undefined;
    }
    this.#context.revision = state.revision + 1;
    x.maySlice = true;
    const { misses } = out;
    this.#run(command, args, db, out);
    if (state.changes.onMiss !== undefined && out.misses > misses) this.#reportMisses(command.isWrite);
    const { slice } = x;
    if (isCostly[command.id]) this.costlySteps += x.work;
    if (x.changed) this.#finishWrite(db);
    if (state.waiters.hasReady) this.serveWaiters();
    return slice;
  }

  /**
   * Executes a read at `estimate`, the estimated current cluster time, which may be ahead of the last log entry.
   * Returns false if it found a key that has expired according to the estimate but not the log. It then leaves
   * no reply and no statistics, and the caller retries after an entry with that time is applied. A long read
   * returns a slice function, as in `execute`; its slices see the time of the last entry (see `runInSlices`).
   */
  read(command: Command, args: Arguments, db: number, out: ReplyWriter, estimate: number): boolean | Slice {
    const x = this.#execution;
    const context = this.#context;
    if (this.state.shard.isActive && this.refusesSlots(command, args, db, out)) return true;
    if (estimate > context.now) context.estimate = estimate;
    context.hidesAllExpired = true;
    x.maySlice = true;
    const { length, hits, misses } = out;
    this.#run(command, args, db, out);
    assert(!x.changed, "a read changes nothing");
    const isOverdue: boolean = context.metOverdue;
    if (this.state.changes.onMiss !== undefined && out.misses > misses && !isOverdue)
      this.#reportMisses(false);
    context.estimate = context.now;
    context.metOverdue = false;
    context.hidesAllExpired = this.state.rules.immediateExpiry;
    if (!isOverdue) return x.slice === undefined || this.#hidingAllExpired(x.slice);
    out.truncate(length);
    out.hits = hits;
    out.misses = misses;
    return false;
  }

  /**
   * Like `read`, for a read that cannot wait for the log: the keys and fields that have expired by `timeMs` are missing.
   * Leases stay, because only a leader can end them, and it extends them after an outage.
   */
  readAhead(command: Command, args: Arguments, db: number, out: ReplyWriter, timeMs: number): true | Slice {
    const rest = this.#at(timeMs, () => this.read(command, args, db, out, timeMs));
    assert(rest !== false, "a read at the time of the state finds no key that is about to be removed");
    return rest === true || ((isGone) => this.#at(timeMs, () => rest(isGone)));
  }

  /** Runs a read as if a log entry had the time `timeMs`. */
  #at<T>(timeMs: number, read: () => T): T {
    const context = this.#context;
    const { now } = context;
    context.leaseTimeMax = Math.max(now, Math.min(timeMs, this.state.leases.earliest - 1));
    context.now = context.estimate = Math.max(now, timeMs);
    const result = read();
    context.now = context.estimate = now;
    context.leaseTimeMax = Number.POSITIVE_INFINITY;
    return result;
  }

  /** Wraps the slices of a read, so that they see no expired key under any engine version. */
  #hidingAllExpired(slice: Slice): Slice {
    return (isGone) => {
      this.#context.hidesAllExpired = true;
      const isDone = slice(isGone);
      this.#context.hidesAllExpired = this.state.rules.immediateExpiry;
      return isDone;
    };
  }

  /** Replies with an error, and returns true, if this shard does not serve the keys of a command or transaction. */
  refusesSlots(command: Command, args: Arguments, db: number, out: ReplyWriter): boolean {
    const refusal = slotRefusal(this.state, command, args, db);
    if (refusal !== "") out.refuse(refusal);
    return refusal !== "";
  }

  /**
   * Executes several commands as one transaction with one revision. `run` calls `step` for each command and
   * stops when it returns false. Rolls back and returns false if they exceed `State.budget`.
   */
  transaction(out: ReplyWriter, run: (step: TransactionStep) => unknown): boolean {
    const x = this.#execution;
    const context = this.#context;
    const { state } = this;
    const { budget, changes } = state;
    const isDryRun = this.#dryRunMs !== undefined;
    const isBounded = isDryRun || state.rules.boundedTransactions;
    context.revision = state.revision + 1;
    context.isUndoable = true;
    context.isDryRun = isDryRun;
    x.maySlice = false;
    const savedDraws = x.draws;
    const { pageStepsLeft } = budget;
    // Hash the revision, or consecutive transactions would pick nearly the same random keys.
    x.draws = Math.imul(state.revision, 0x9e3779b1);
    /** The database of each command that changed something. */
    const changedDbs: number[] = [];
    budget.begin(context.now, false, isBounded, this.#dryRunMs);
    run((command, args, db) => {
      const isScript = this.table.isTransactionById[command.id] === true;
      x.workLeft = budget.stepsLeft(isScript);
      const { misses } = out;
      this.#run(command, args, db, out);
      if (changes.onMiss !== undefined && out.misses > misses) this.#reportMisses(true);
      const steps = x.work + requestWork(command, args);
      // An aborted script has infinite steps, and is charged after the rollback.
      if ((isScript || isCostlyInTransaction[command.id]) && Number.isFinite(steps))
        this.costlySteps += steps;
      const hasTime = budget.spend(steps, this.#extraWork(), isScript);
      if (!x.changed) return hasTime;
      changedDbs.push(db);
      return hasTime && (isScript || this.#charge(command, args, steps));
    });
    if (budget.limitsMemory) this.#memory.clear();
    x.draws = savedDraws;
    x.workLeft = limits.transactionWorkMax;
    if (state.growthLimit.databases.isOn) budget.error ||= state.growthLimit.databases.refusal;
    const isDone = budget.error === "";
    const isCommitted = isDone && !isDryRun;
    if (isCommitted) state.commit();
    else {
      state.undo();
      budget.pageStepsLeft = pageStepsLeft;
    }
    context.isUndoable = false;
    context.isDryRun = false;
    if (!isDone && !isDryRun) this.costlySteps += budget.recordAbort(out);
    if (!isCommitted || changedDbs.length === 0) {
      changes.messages.end(isCommitted);
      return isDone;
    }
    state.revision++;
    if (changes.hasListeners) changes.flush(state.revision, out);
    changes.messages.end(true);
    for (const db of changedDbs) state.keyspaces[db]!.defragment();
    this.serveWaiters();
    return true;
  }

  /** See `Blocking.serve`. */
  serve(waiter: Waiter, key: number, out: ReplyWriter, shares?: Shares): Attempt {
    const x = this.#execution;
    this.#context.revision = this.state.revision + 1;
    x.maySlice = false;
    const { serve } = this.#prepareBlocked(waiter, out);
    assert(serve !== undefined, "a blocking command has a serve function");
    // There is no rollback here, so the command must not stop halfway.
    x.workLeft = Number.POSITIVE_INFINITY;
    const attempt = serve(x, key, shares);
    x.workLeft = limits.transactionWorkMax;
    if (x.changed) this.#finishWrite(waiter.db);
    return attempt;
  }

  /** See `Blocking.share`. */
  shareOf(waiter: Waiter, key: number, reserved: number): number {
    return this.#prepareBlocked(waiter).share!(this.#execution, key, reserved);
  }

  /** See `Blocking.checkpoint`. */
  checkpointOf(waiter: Waiter, keys: readonly number[]): Buffer | undefined {
    return this.#prepareBlocked(waiter).checkpoint?.(this.#execution, keys);
  }

  undo(waiter: Waiter<Served>): boolean {
    const x = this.#execution;
    const { state } = this;
    const held = state.waiters.held.commandOf(waiter);
    if (held.reply.isError) return true;
    const { command, args, db, out, changed } = x;
    const isUndone = this.#prepareBlocked(waiter).undo!(x, held);
    if (x.changed) state.waiters.presence.restored(state.revision + 1, state.waiters.hasReady);
    if (x.changed && !state.isInTransaction) {
      this.#finishWrite(waiter.db);
      this.#context.revision = state.revision + 1;
      x.changed = false;
    }
    x.bind(command, args, db, out);
    x.changed ||= changed;
    return isUndone;
  }

  redirect(args: Arguments, db: number): void {
    const x = this.#execution;
    x.bind(x.command, args, db, x.out);
  }

  /** Binds the execution to a blocked command, and returns its registration. */
  #prepareBlocked({ args, db }: Waiter, out: ReplyWriter = this.#discarded): EngineCommand {
    const command = commandOf(args);
    this.#prepare(command, args, db, out);
    return this.table.commandsById[command.id]!;
  }

  sliceOfWrite(x: Execution, step: () => boolean): Slice {
    const by = this.#execution.out;
    return () => {
      const { state } = this;
      const context = this.#context;
      // Set up the write's context again, since reads may have changed it after the last slice.
      context.revision = state.revision + 1;
      if (state.changes.hasListeners) state.changes.setEventNames(this.table.changeNamesById[x.command.id]!);
      state.accesses.isShared = false;
      state.isWritingInSlices = true;
      context.isUndoable = true;
      const isDone = step();
      if (isDone) state.commit();
      context.isUndoable = false;
      if (!isDone) return false;
      state.isWritingInSlices = false;
      if (isCostly[x.command.id]) this.costlySteps += x.work;
      if (x.changed) this.#finishWrite(x.db, by);
      this.serveWaiters();
      return true;
    };
  }

  executeWithin(command: Command, args: Arguments, out: ReplyWriter): Slice | undefined {
    const x = this.#execution;
    const { command: outerCommand, args: outerArgs, out: outerOut, db } = x;
    const wasNested = this.#isNested;
    let slice: Slice | undefined;
    this.#isNested = true;
    if (command.route === "transaction") applyTransaction(this, args, out, refuseLocal);
    else slice = this.execute(command, args, db, out);
    this.#isNested = wasNested;
    x.bind(outerCommand, outerArgs, db, outerOut);
    x.changed = false;
    x.slice = undefined;
    return slice;

    function refuseLocal({ fullName }: Command): void {
      out.countedError(`ERR '${fullName}' is a connection's own affair, and cannot be numbered`);
    }
  }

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
    if (this.state.budget.pageStepsLeft === Number.POSITIVE_INFINITY) this.#run(command, args, db, out);
    else this.#runWithinPages(command, args, db, out);
    let stepsUsed = x.work + requestWork(command, args);
    if (
      x.changed &&
      stepsUsed <= steps &&
      !this.table.isTransactionById[command.id] &&
      !this.#charge(command, args, stepsUsed)
    )
      stepsUsed = Number.POSITIVE_INFINITY;
    stepsUsed += this.#extraWork();
    x.bind(outerCommand, outerArgs, outerDb, outerOut);
    x.changed ||= changed;
    x.work = work;
    x.extraWork = 0;
    x.workLeft = workLeft;
    return stepsUsed;
  }

  has({ id }: Command): boolean {
    const known = this.table.commandsById[id];
    return known !== undefined && (known.since ?? 1) <= this.state.version;
  }

  isDefined({ id, queuedSince = 1 }: Command): boolean {
    return (this.table.commandsById[id]?.since ?? queuedSince) <= this.state.version;
  }

  /**
   * Whether a script or transaction finishes within `ms` of counted time (the deterministic estimate of CPU
   * time), according to a dry run that is rolled back. True for any other command. A dry run allocates real pages,
   * so a write must have passed `hasRoomFor`.
   */
  finishesWithin(ms: number, command: Command, args: Arguments, db: number): boolean {
    if (command.numbered !== undefined)
      return this.finishesWithin(ms, command.numbered, numberedArguments(args), db);
    const isScript = this.table.isTransactionById[command.id];
    if (!isScript && command !== execCommand) return true;
    const { budget } = this.state;
    const { pageStepsLeft } = budget;
    budget.limitScriptPages(this.scriptPagesMax);
    const out = this.#discarded;
    this.#dryRunMs = ms;
    const isDone = this.state.unobserved(() =>
      isScript
        ? this.transaction(out, (step) => step(command, args, db))
        : applyTransaction(this, args, out, () => {}),
    );
    this.#dryRunMs = undefined;
    budget.pageStepsLeft = pageStepsLeft;
    return isDone;
  }

  /**
   * The pages that the scripts of a new log entry may allocate. Unless it is Infinity, a caller of `hasRoomFor`
   * must enforce it with `TransactionBudget.limitScriptPages`.
   */
  get scriptPagesMax(): number {
    const { version, pages } = this.state;
    return rulesAt(version).scriptPageLimits ? scriptPagesMaxOf(pages) : Number.POSITIVE_INFINITY;
  }

  /** Whether so few memory pages are free that commands that add data must be rejected. */
  get isAlmostFull(): boolean {
    const { pages } = this.state;
    return pages.leastLeft < pagesReserved(pages);
  }

  /**
   * Whether enough memory pages are free for the worst case of a command or a whole transaction. The proposer
   * checks this before it appends to the log, since a log entry cannot be rejected. `promised` is the number
   * of pages reserved for entries that are proposed but not yet applied.
   *
   * Commands that may be rejected when memory is low leave a reserve for the others (EXPIRE, RENAME …).
   * Commands that allocate nothing (DEL, FLUSHALL …) are always admitted.
   */
  hasRoomFor(command: Command, args: Arguments, promised = 0): boolean {
    const { pages } = this.state;
    if (pages.leastLeft - promised >= pagesAmple(pages)) return true;
    const demand = new Demand(this.scriptPagesMax);
    forEachNested(command, args, (each, innerArgs) => {
      const allocates = this.table.commandsById[each.id]?.allocates;
      if (allocates !== undefined) demand.add(allocates, each, innerArgs);
    });
    const reserved = demand.reservedIn(pages);
    return demand.pages === 0 || pages.leastLeft - promised - reserved >= demand.pages;
  }

  /** The `Execution.extraWork` of the last command, if the engine version counts it. */
  #extraWork(): number {
    return this.state.rules.generalLimits ? this.#execution.extraWork : 0;
  }

  /** Charges the running transaction for the memory of a write that took `steps`. Returns false if it holds too much. */
  #charge(command: Command, args: Arguments, steps: number): boolean {
    const { state } = this;
    if (!state.isInTransaction) return true;
    const { allocates } = this.table.commandsById[command.id]!;
    if (!state.budget.charge(heldWork(command, args, steps, allocates))) return false;
    return !state.budget.limitsMemory || this.#memory.charge(this.#execution, steps, allocates);
  }

  get #memory(): WriteMemory | LegacyWriteMemory {
    return this.state.rules.freeMemoryBudgets ? this.#writeMemory : this.#legacyWriteMemory;
  }

  /** Executes a command of a script whose pages are limited. If it needs too many, its work counts as infinite. */
  #runWithinPages(command: Command, args: Arguments, db: number, out: ReplyWriter): void {
    const x = this.#execution;
    const { budget } = this.state;
    const { allocates } = this.table.commandsById[command.id]!;
    if (allocates === "none" || allocates === "script" || !this.state.isInTransaction) {
      this.#run(command, args, db, out);
      return;
    }
    let steps = requestWork(command, args);
    if (steps <= budget.pageStepsLeft) {
      x.workLeft = Math.min(x.workLeft, budget.pageStepsLeft);
      this.#run(command, args, db, out);
      steps += x.work;
    }
    if (!budget.chargePages(heldWork(command, args, steps, allocates))) x.work = Number.POSITIVE_INFINITY;
  }

  #run(command: Command, args: Arguments, db: number, out: ReplyWriter): void {
    const x = this.#execution;
    const handler = this.table.handlersById[command.id];
    assert(handler !== undefined, "only engine commands reach the executor");
    this.#prepare(command, args, db, out);
    this.state.shard.usage.observe(command, args, db);
    out.observer?.onStart(command, args, db);
    if (this.#context.isUndoable && this.state.growthLimit.databases.isOn) runWithinDatabaseLimit(x, handler);
    else handler(x);
    if (this.#context.metOverdue) {
      // The read found an expired key and will be retried (see `read`), so cancel the remaining slices.
      x.slice?.(true);
      x.slice = undefined;
      out.observer?.onCancel();
    } else if (x.slice === undefined) out.observer?.onEnd(command, args);
    else x.slice = out.observer?.wrapSlices(command, args, x.slice) ?? x.slice;
  }

  #prepare(command: Command, args: Arguments, db: number, out: ReplyWriter): void {
    const x = this.#execution;
    const { changes, accesses } = this.state;
    x.bind(command, args, db, out);
    x.changed = false;
    x.slice = undefined;
    x.work = 0;
    x.extraWork = 0;
    out.bulkBytes = 0;
    if (changes.hasListeners) changes.setEventNames(this.table.changeNamesById[command.id]!);
    accesses.isShared = !command.isWrite;
  }

  #finishWrite(db: number, by: ReplyWriter = this.#execution.out): void {
    const { state } = this;
    state.revision++;
    if (state.changes.hasListeners) state.changes.flush(state.revision, by);
    state.keyspaces[db]!.defragment();
  }

  /** Serves the blocked commands whose keys are ready, unless a command is still executing. */
  serveWaiters(): void {
    const { state } = this;
    if (state.waiters.hasReady && !this.#isNested && !state.isWritingInSlices) serveWaiters(this);
  }

  /** Reports the keys that the last command tried to read and did not find. */
  #reportMisses(isShared: boolean): void {
    const { command, args, db, keyspace } = this.#execution;
    for (const spec of keySpecsOf(command).filter(({ use }) => /^RO|access/.test(use)))
      for (const at of keyPositions(spec, args, 0) ?? []) {
        const handle = keyspace.peek(args.bytes, args.start[at]!, args.end[at]!);
        // A key created in this revision was a miss too: a command such as GETSET reads the key and then
        // creates it.
        if (handle === 0 || createdOf(keyspace.arena, handle) === this.#context.revision)
          this.state.changes.onMiss!({ db, key: args.copyOf(at), isShared });
      }
  }
}

/** The one Execution of an executor, reused for every command to avoid an allocation. */
class ReusedExecution implements Execution {
  readonly state: State;
  readonly executor: NestedExecutor;
  readonly scratch: ReplyWriter = new ReplyWriter();
  command!: Command;
  args!: Arguments;
  out!: ReplyWriter;
  keyspace!: Keyspace;
  db = 0;
  maySlice = true;
  draws = 0;
  work = 0;
  extraWork = 0;
  workLeft: number = limits.transactionWorkMax;
  changed = false;
  slice: Slice | undefined = undefined;

  constructor(state: State, executor: NestedExecutor) {
    this.state = state;
    this.executor = executor;
  }

  get now(): number {
    return this.state.estimate;
  }

  bind(command: Command, args: Arguments, db: number, out: ReplyWriter): void {
    this.command = command;
    this.args = args;
    this.out = out;
    this.db = db;
    this.keyspace = this.state.keyspaces[db]!;
  }
}

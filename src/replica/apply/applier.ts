import { limits } from "../../base/limits.ts";
import { isQuick } from "../../engine/commands/index.ts";
import { stepsPerMs } from "../../engine/costs.ts";
import type { Engine } from "../../engine/engine.ts";
import { applyTransaction } from "../../engine/executor/apply-transaction.ts";
import { BatchReader } from "../../engine/executor/batch.ts";
import type { Slice } from "../../engine/executor/execution.ts";
import { takeJoinedCommand } from "../../engine/executor/joined-write.ts";
import { loggedName, skipCommand } from "../../engine/executor/skipped-command.ts";
import type { Admission, Carryover, Interruption } from "../../engine/state/sessions/session.ts";
import { decodeEngineVersion } from "../../engine/version.ts";
import type { SkippedCommand } from "../../log/directory/skipped-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { asRead, commandOf } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import type { Entry } from "../../raft/types.ts";
import type { Origin } from "../contract.ts";
import { Hold } from "../hold.ts";
import type { WaitingClients } from "../waiting/waiting-clients.ts";
import { type Batch, deferredReply } from "../write/batch.ts";
import { decodeSessionEntry } from "../write/session-entry.ts";
import { ApplyError } from "./apply-error.ts";
import { decodeWallAhead } from "./wall-time-entry.ts";

/**
 * Applies committed entries to the engine, in order. Replies are written only for entries that this node
 * proposed, to the clients ("callers") that wait for them. Throws ApplyError if the engine throws.
 */
export class Applier {
  /** Whether the last entry ended before its last command, because its commands took too long. */
  isInterrupted = false;
  /** The steps that the costly commands of the current entry may still take. */
  #stepsLeft = 0;
  readonly #engine: Engine;
  readonly #clock: Clock;
  readonly #onSession: (id: number, label: string) => void;
  readonly #waiting: WaitingClients | undefined;
  readonly #reader = new BatchReader();
  /** Sink for replies that no caller waits for. */
  readonly #dropped = new ReplyWriter();
  /** When the current time slice ends, in monotonic ms. */
  #untilMs = 0;
  /**
   * The continuation of a command that needs several time slices. No other command is applied until it is
   * done.
   */
  #continuation: Slice | undefined;
  /** Receives the reply of the command in `#continuation`. */
  #continuationOut: ReplyWriter = this.#dropped;
  /** The partial reply of the command in `#continuation`, if the replies of its batch are buffered. */
  #continuationReply: Buffer[] = [];
  /** Whether the command in `#continuation` is a read, which is not in the log. */
  #isContinuationRead = false;
  /** 1-based position of the current write in its entry. */
  #position = 0;
  readonly #skipped: readonly SkippedCommand[];
  /** Positions of the commands to skip in the current entry. */
  #skippedHere: readonly number[] = [];

  /**
   * `onSession` is called for each session that a node opens. `waiting` is absent during recovery, when there
   * are no clients.
   */
  constructor(
    engine: Engine,
    clock: Clock,
    skipped: readonly SkippedCommand[] = [],
    onSession: (id: number, label: string) => void = () => {},
    waiting?: WaitingClients,
  ) {
    this.#engine = engine;
    this.#clock = clock;
    this.#skipped = skipped;
    this.#onSession = onSession;
    this.#waiting = waiting;
    this.#dropped.muted = true;
  }

  /** Drops the partly applied command, because a snapshot replaces the state. */
  forget(): void {
    this.#continuation = undefined;
    this.#continuationReply = [];
  }

  /** Begins a time slice of limits.applyMsPerTurn. Returns its start, in monotonic ms. */
  beginTurn(): number {
    const nowMs = this.#clock.monotonicMs();
    this.#untilMs = nowMs + limits.applyMsPerTurn;
    return nowMs;
  }

  /** The attempt that continues the last entry. It may wrap around, since any copy can continue a batch safely. */
  get nextAttempt(): number {
    return (this.#reader.attempt % 255) + 1;
  }

  get isTurnOver(): boolean {
    return this.#clock.monotonicMs() >= this.#untilMs;
  }

  /** Returns a batch entry's session ID (0 if it has none) and its sequence number in that session. */
  numberOf({ payload }: Entry): { readonly session: number; readonly sequence: number } {
    this.#reader.begin(payload);
    return this.#reader;
  }

  /**
   * Applies a whole entry and discards its replies. Throws KvorumError and changes nothing if the entry
   * raises the engine version (the version of the rules for applying entries) to one that this release does
   * not support.
   */
  applyEntry(entry: Entry): void {
    const { kind, payload } = entry;
    if (kind === entryKinds.session) outsideCommands(() => this.#openSession(entry));
    if (kind === entryKinds.engineVersion) this.#engine.raiseVersion(decodeEngineVersion(payload));
    if (kind === entryKinds.wallTime) outsideCommands(() => this.#correctWallTime(entry));
    if (kind === entryKinds.commands || kind === entryKinds.time) this.applyBatchEntry(entry);
  }

  /**
   * Starts applying an entry and discards its replies. Returns false if the time slice ended first. Call
   * `resume` to continue.
   */
  beginEntry(entry: Entry): boolean {
    if (entry.kind === entryKinds.commands || entry.kind === entryKinds.time)
      return this.admit(entry) !== "apply" || this.resume();
    this.applyEntry(entry);
    return true;
  }

  /** Continues the current entry in a new time slice. Returns whether it is fully applied. */
  resume(): boolean {
    const reader = this.#reader;
    if (!this.#runContinuation()) return false;
    for (let item = 1; this.#readNext() && !this.#interruptIfDue(); item++) {
      this.#writeWithoutClient(reader.command, reader.args, reader.db);
      if (!this.#runContinuation() || this.#isTurnOverAfter(item, reader.command)) return false;
    }
    this.#carryOver();
    return true;
  }

  /**
   * Applies a whole batch and discards its replies, provided that its sequence number is the next one in its
   * session. Returns the result of the sequence number check.
   */
  applyBatchEntry(entry: Entry): Admission {
    const admission = this.admit(entry);
    const reader = this.#reader;
    while (admission === "apply" && this.#readNext() && !this.#interruptIfDue()) {
      this.#writeWithoutClient(reader.command, reader.args, reader.db);
      while (this.#continuation !== undefined && !this.#runSlice(this.#continuation));
      this.#continuation = undefined;
    }
    if (admission === "apply") this.#carryOver();
    return admission;
  }

  /**
   * Advances the engine's clock to a batch's timestamp, then checks whether the batch has the next sequence
   * number of its session.
   */
  admit({ kind, payload, index, term }: Entry): Admission {
    if (this.#skipped.length > 0)
      this.#skippedHere = this.#skipped
        .filter((one) => one.index === index && one.term === term)
        .map(({ position }) => position);
    this.#begin(payload, term, kind === entryKinds.time);
    const { session, sequence } = this.#reader;
    if (session === 0) return "apply";
    const interruption = this.#engine.sessions.interruptionOf(session, sequence);
    if (interruption !== undefined && !this.#continueFrom(interruption)) return "duplicate";
    const carryover = this.#engine.sessions.carryoverOf(session, sequence);
    if (carryover !== undefined) this.#inherit(carryover);
    return this.#engine.sessions.admit(session, sequence);
  }

  /**
   * Applies a batch of this node's clients and writes its replies, from its next item until the time slice
   * ends. Returns whether the batch is done or interrupted. Clients that already got a disk failure error get
   * no second reply.
   */
  applyBatch(batch: Batch): boolean {
    if (!batch.isBegun && !batch.isReadOnly && !batch.isAdmitted)
      this.#begin(batch.payload, batch.term, batch.writes === 0);
    if (!batch.isBegun && batch.tracedMs > 0) batch.committedMs = this.#clock.monotonicMs();
    batch.isBegun = true;
    while (batch.next < batch.count) {
      const item = batch.next;
      // The writes of a refused batch are not in its entry, so other members cannot interrupt it.
      if (this.#stepsLeft < 0 && !batch.isRead(item) && batch.refusal === undefined && this.#interruptIfDue())
        break;
      const origin = batch.isDone ? noOrigin : batch.origins[item]!;
      const isTurnOver = this.#applyItem(batch, item, origin);
      if (this.#continuation !== undefined) return false;
      batch.next++;
      const isAnswered = !this.#registerIfBlocked(batch.isDone ? undefined : origin, batch);
      if (!isAnswered && batch.replies !== undefined) batch.replies[item] = deferredReply;
      if (isAnswered && !origin.isGone && batch.replies === undefined) origin.answered();
      if (isTurnOver && batch.next < batch.count) return false;
    }
    if (batch.isAdmitted) this.#carryOver();
    this.#reader.args.release();
    return true;
  }

  /** Completes the time-sliced read of `batch` without yielding, if one is running. */
  completeRead(batch: Batch): void {
    if (this.#continuation === undefined || !this.#isContinuationRead) return;
    this.#untilMs = Number.POSITIVE_INFINITY;
    this.#finishItem(batch);
    const origin = batch.origins[batch.next++]!;
    if (!origin.isGone && batch.replies === undefined) origin.answered();
  }

  /** Called before a write. Ends the entry, and returns true, if it has used up its steps. */
  #interruptIfDue(): boolean {
    if (this.#stepsLeft >= 0 || this.#continuation !== undefined) return false;
    const { sessions, budget, rules } = this.#engine;
    const { session, sequence } = this.#reader;
    this.isInterrupted =
      rules.interruptedBatches &&
      sessions.interrupt(session, sequence, [
        this.nextAttempt,
        this.#position,
        budget.pageStepsLeft,
        this.#burstTime(),
      ]);
    return this.isInterrupted;
  }

  /** Charges the work of a completed batch to the next one, which may have been proposed before that work was known. */
  #carryOver(): void {
    const { sessions, rules, now } = this.#engine;
    const { session, sequence, attempt } = this.#reader;
    const spentMs = Math.floor(limits.entryWorkMsMax - this.#stepsLeft / stepsPerMs);
    if (rules.interruptedBatches && (spentMs > 0 || attempt > 0))
      sessions.carryOver(session, sequence + 1, [now + spentMs, this.#burstTime()]);
  }

  /** Deducts the work of earlier batches that exceeds the time between their entries and this one. */
  #inherit([busyUntil, burstTime]: Carryover): void {
    const { scriptTime, now } = this.#engine;
    this.#stepsLeft -= Math.max(0, busyUntil - now) * stepsPerMs;
    if (this.#reader.attempt > 0) scriptTime.burstTime = burstTime;
  }

  /** The `ScriptTime.burstTime` for the commands that are proposed again after this entry. */
  #burstTime(): number {
    const { scriptTime, now } = this.#engine;
    return scriptTime.isReduced(now, false) ? Math.min(now, scriptTime.burstTime) : Number.POSITIVE_INFINITY;
  }

  /** Skips the commands that earlier entries have executed, but restores their limits. Returns false for a stale copy. */
  #continueFrom([attempt, position, pageStepsLeft, burstTime]: Interruption): boolean {
    const reader = this.#reader;
    if (reader.attempt !== attempt) return false;
    while (this.#position < position && this.#readNext()) {
      if (!entrySettings.includes(reader.command.fullName)) this.#position++;
      else this.#writeWithoutClient(reader.command, reader.args, reader.db);
    }
    this.#engine.budget.pageStepsLeft = pageStepsLeft;
    this.#engine.scriptTime.burstTime = burstTime;
    return true;
  }

  #openSession({ payload, term }: Entry): void {
    const { ttlMs, label } = decodeSessionEntry(payload);
    this.#begin(payload, term, false);
    const id = this.#engine.openSession(ttlMs);
    if (id > 0) this.#onSession(id, label);
  }

  /**
   * Applies an entry that changes the offset between the wall clock and cluster time (the timestamps in the
   * log). The engine ignores a change that would revive expired keys, and the leader retries after they are
   * removed.
   */
  #correctWallTime({ payload, term }: Entry): void {
    this.#begin(payload, term, true);
    this.#engine.setWallAhead(decodeWallAhead(payload));
  }

  #begin(payload: Buffer, term: number, isTime: boolean): void {
    this.#reader.begin(payload);
    this.#position = 0;
    this.#stepsLeft = limits.entryWorkMsMax * stepsPerMs;
    this.isInterrupted = false;
    this.#engine.scriptTime.burstTime = Number.POSITIVE_INFINITY;
    const { presence } = this.#engine.waiters;
    presence.isReordered = this.#reader.attempt > 0 || this.#engine.sessions.hasInterruptions;
    presence.begin(this.#engine.rules.confirmedDelivery ? term : 0);
    try {
      this.#engine.advance(this.#reader.timeMs, isTime ? limits.expiredPerTick : limits.expiredPerEntry);
    } catch (error) {
      throw new ApplyError(error);
    }
    presence.proposer = this.#reader.session;
    presence.revision = this.#engine.revision;
  }

  /** Applies or continues one item of a batch. Returns whether the time slice has ended. */
  #applyItem(batch: Batch, item: number, origin: Origin): boolean {
    if (this.#continuation !== undefined) return this.#finishItem(batch);
    const isRead = batch.isRead(item);
    const bytes = isRead ? batch.reads : batch.payload;
    const offset = batch.offsetOf(item);
    const { args } = this.#reader;
    readWholeCommand(bytes, offset + 1, args);
    if (!isRead) this.#reader.prefetch(this.#engine.keyspaces[bytes[offset]!]!);
    const command = isRead ? asRead(commandOf(args), args) : commandOf(args);
    // A read-only command in the log, such as the EVAL_RO that stores its script, must run on every member.
    if (isRead && command.route === "read" && origin.isGone) {
      batch.replies?.push(none);
      return false;
    }
    const out = origin.isGone ? this.#dropped : origin.out;
    const before = out.length;
    if (!isRead && batch.refusal !== undefined) out.error(batch.refusal);
    else if (isRead) this.#read(command, args, bytes[offset]!, out, origin, batch);
    else this.#write(command, args, bytes[offset]!, out, origin);
    if (this.#continuation !== undefined) return this.#finishItem(batch, before);
    if (batch.replies !== undefined) batch.replies.push(out.cut(before));
    return this.#isTurnOverAfter(item, command);
  }

  /**
   * Continues a time-sliced command of `batch`. `before` is the offset in the output buffer at which its new
   * reply bytes start. Returns whether the time slice has ended.
   */
  #finishItem(batch: Batch, before: number = this.#continuationOut.length): boolean {
    const out = this.#continuationOut;
    out.willBeCut = batch.replies !== undefined || batch.isDone;
    const isDone = this.#runContinuation();
    if (out.willBeCut) this.#continuationReply.push(out.cut(before));
    out.willBeCut = false;
    if (isDone) {
      const reply = Buffer.concat(this.#continuationReply.splice(0));
      batch.replies?.push(reply);
    }
    return this.isTurnOver;
  }

  /** Continues the command in `#continuation` until the time slice ends. Returns whether it is done. */
  #runContinuation(): boolean {
    while (this.#continuation !== undefined) {
      if (this.#runSlice(this.#continuation)) this.#continuation = undefined;
      else if (this.isTurnOver) return false;
    }
    return true;
  }

  /** Reads the next command of the entry. Returns false after the last one. */
  #readNext(): boolean {
    try {
      if (!this.#reader.next()) return false;
      this.#reader.prefetch(this.#engine.keyspaces[this.#reader.db]!);
      return true;
    } catch (error) {
      throw new ApplyError(error);
    }
  }

  /** Executes the next slice of a time-sliced command. Returns whether the command is done. */
  #runSlice(rest: Slice): boolean {
    const { executor } = this.#engine;
    executor.costlySteps = 0;
    try {
      const isDone = rest();
      if (!this.#isContinuationRead) this.#stepsLeft -= executor.costlySteps;
      return isDone;
    } catch (error) {
      throw this.#isContinuationRead ? error : this.#commandFailed(error);
    }
  }

  #commandFailed(error: unknown): ApplyError {
    return new ApplyError(error, this.#position, loggedName(this.#reader.args));
  }

  #isTurnOverAfter(item: number, command: Command): boolean {
    return ((item & (commandsPerClockCheck - 1)) === 0 || !isQuick(command)) && this.isTurnOver;
  }

  /**
   * If the command that was just applied has blocked (such as BLPOP), registers its client as waiting and
   * returns true. Its reply then comes later. A blocking command whose slots were refused has no reply yet either.
   */
  #registerIfBlocked(origin: Origin | undefined, batch?: Batch): boolean {
    const { waiters } = this.#engine;
    const { refusal } = waiters;
    if (refusal !== undefined) {
      waiters.refusal = undefined;
      if (origin !== undefined) this.#waiting?.refuse({ origin, batch }, refusal);
      return true;
    }
    if (waiters.begun === 0) return false;
    this.#waiting?.begun(waiters.begun, origin, batch);
    waiters.begun = 0;
    return true;
  }

  /**
   * Applies a write that no client waits for, unless the operator excluded it with `kvorum skip`. Excluded
   * commands predate the last restart and have no clients, so no other method needs to check for them.
   */
  #writeWithoutClient(command: Command, args: Arguments, db: number): void {
    if (this.#skippedHere.length > 0 && this.#skippedHere.includes(this.#position + 1)) {
      this.#position++;
      takeJoinedCommand(this.#engine.longArguments, command, args);
      skipCommand(this.#engine, args);
      return;
    }
    this.#write(command, args, db, this.#dropped, noOrigin);
    this.#registerIfBlocked(undefined);
  }

  #write(logged: Command, args: Arguments, db: number, out: ReplyWriter, origin: Origin): void {
    this.#position++;
    const before = out.length;
    const { executor } = this.#engine;
    executor.costlySteps = 0;
    try {
      const command = takeJoinedCommand(this.#engine.longArguments, logged, args);
      if (command.route === "transaction") {
        applyTransaction(executor, args, out, (c, a) => origin.perform(c, a));
      } else {
        this.#continuation = executor.execute(command, args, db, out);
        this.#continuationOut = out;
        this.#isContinuationRead = false;
      }
      this.#stepsLeft -= executor.costlySteps;
    } catch (error) {
      // The client gets an error instead of a partial reply.
      out.truncate(before);
      throw this.#commandFailed(error);
    }
  }

  /**
   * Executes a queued read as of the time when its batch was sealed (closed to new commands), so that TTLs
   * and idle times advance even without writes. That time is capped just before the next key expiry, so the
   * read never finds an expired key. A time-sliced read delays the entries after it.
   */
  #read(command: Command, args: Arguments, db: number, out: ReplyWriter, origin: Origin, batch: Batch): void {
    if (command.route === "local" || command.route === "transaction") {
      origin.perform(command, args);
      return;
    }
    const rest = this.#engine.executor.read(
      command,
      args,
      db,
      out,
      this.#engine.quietTimeUpTo(batch.sealedAtMs),
    );
    if (typeof rest !== "function") return;
    this.#continuation = rest;
    this.#isContinuationRead = true;
    this.#continuationOut = out;
  }
}

/** Runs a step of an entry that has no commands, and converts what it throws to ApplyError. */
function outsideCommands(step: () => void): void {
  try {
    step();
  } catch (error) {
    throw error instanceof ApplyError ? error : new ApplyError(error);
  }
}

/** The idempotent commands whose effect lasts until the end of their log entry. */
const entrySettings: readonly string[] = ["kvorum|scriptgrowth", "kvorum|subscribers"];

const none: Buffer = Buffer.alloc(0);

/** Number of fast commands between two checks of the clock. */
const commandsPerClockCheck = 64;

/** A placeholder origin for commands that no local client waits for. It ignores all replies. */
export const noOrigin: Origin = {
  out: new ReplyWriter(),
  hold: new Hold(() => {}),
  isGone: true,
  isWaiting: false,
  perform() {},
  answered() {},
  progressed() {},
};

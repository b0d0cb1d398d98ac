import { limits } from "../../base/limits.ts";
import { isQuick } from "../../engine/commands/index.ts";
import { stepsPerMs } from "../../engine/costs.ts";
import type { Engine } from "../../engine/engine.ts";
import { BatchReader } from "../../engine/executor/batch.ts";
import type { Slice } from "../../engine/executor/execution.ts";
import { takeJoinedCommand } from "../../engine/executor/joined-write.ts";
import { loggedName, skipCommand } from "../../engine/executor/skipped-command.ts";
import type { Admission, Carryover, Interruption } from "../../engine/state/sessions/session.ts";
import { decodeEngineVersion } from "../../engine/version.ts";
import type { SkippedCommand } from "../../log/directory/skipped-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Clock } from "../../platform/clock.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { asRead, commandOf } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Entry } from "../../raft/types.ts";
import type { Origin } from "../contract.ts";
import { indexing } from "../errors.ts";
import { executeReadBeforeExpiry, executeWrite, isPerformedByOrigin, noOrigin } from "../execute.ts";
import { expireBatch } from "../tick.ts";
import type { WaitingClients } from "../waiting/waiting-clients.ts";
import { type Batch, deferredReply } from "../write/batch.ts";
import { decodeSessionEntry } from "../write/session-entry.ts";
import { ApplyError } from "./apply-error.ts";
import { decodeWallAhead } from "./wall-time-entry.ts";

/** A command that needs several time slices. No other command is applied until it is done. */
interface SlicedCommand {
  readonly slice: Slice;
  /** Receives the reply. */
  readonly out: ReplyWriter;
  /** Whether it is a read, which is not in the log. */
  readonly isRead: boolean;
  /** The reply so far, if the replies of its batch are buffered. */
  readonly parts: Buffer[];
}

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
  #sliced: SlicedCommand | undefined;
  /** The arguments of a read that is executed between the writes. */
  readonly #readArgs = new Arguments();
  /** 1-based position of the current write in its entry. */
  #position = 0;
  /** The term of the last entry with a time. */
  #term = 0;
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
    engine.accesses.pauseDecay(engine.now);
  }

  /** Drops the partly applied command, because a snapshot replaces the state. */
  forget(): void {
    this.#sliced = undefined;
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

  /** The session ID (0 if there is none) and the sequence number of the batch that `admit` was last called for. */
  get number(): { readonly session: number; readonly sequence: number } {
    return this.#reader;
  }

  /**
   * Applies a whole entry and discards its replies. Throws KvorumError and changes nothing if the entry raises
   * the engine version to one that this release does not support.
   */
  applyEntry(entry: Entry): void {
    const { kind, payload } = entry;
    if (kind === entryKinds.session) outsideCommands(() => this.#openSession(entry));
    if (kind === entryKinds.engineVersion) this.#engine.raiseVersion(decodeEngineVersion(payload));
    if (kind === entryKinds.wallTime) outsideCommands(() => this.#correctWallTime(entry));
    if ((kind !== entryKinds.commands && kind !== entryKinds.time) || this.admit(entry) !== "apply") return;
    this.#untilMs = Number.POSITIVE_INFINITY;
    this.resume();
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

  /**
   * Applies the commands of the admitted entry until the time slice ends. Returns whether the entry is done or
   * interrupted. If it is this node's, the origins of `receiver` get the replies, unless that batch has already failed.
   */
  resume(receiver?: Batch): boolean {
    const reader = this.#reader;
    if (this.#sliced !== undefined && !this.#finishCommand(receiver, this.#sliced.out)) return false;
    for (let count = 1; ; count++) {
      const batch = receiver?.isDone === false && receiver.next < receiver.count ? receiver : undefined;
      const origin = batch === undefined ? noOrigin : batch.origins[batch.next]!;
      const out = origin.isGone ? this.#dropped : origin.out;
      const before = out.length;
      let command: Command | undefined;
      if (batch?.isRead(batch.next)) command = this.#read(batch, origin);
      // The writes of a refused batch are not in its entry, so each gets the error without being read.
      else if (batch?.refusal !== undefined) out.error(batch.refusal);
      else if (!this.#readNext() || this.#interruptIfDue()) break;
      else command = this.#write(origin, out);
      if (!this.#finishCommand(batch, out, before)) return false;
      const isCheckDue = count % commandsPerClockCheck === 0 || (command !== undefined && !isQuick(command));
      const hasNext = reader.hasNext || (batch !== undefined && batch.next < batch.count);
      if (isCheckDue && hasNext && this.isTurnOver) return false;
    }
    this.#carryOver();
    return true;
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

  /** Whether the current command is a read that runs in time slices, whose reply may be partly sent. */
  get isReading(): boolean {
    return this.#sliced?.isRead === true;
  }

  /** Completes the command that runs in time slices without yielding, if there is one. */
  completeCommand(receiver: Batch | undefined): void {
    if (this.#sliced === undefined) return;
    this.#untilMs = Number.POSITIVE_INFINITY;
    this.#finishCommand(receiver, this.#sliced.out);
  }

  /** Called before a write. Ends the entry, and returns true, if it has used up its steps. */
  #interruptIfDue(): boolean {
    if (this.#stepsLeft >= 0) return false;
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
      if (!reader.command.lastsForEntry) this.#position++;
      else this.#write(noOrigin, this.#dropped);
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
   * Applies an entry that changes the offset between the wall clock and cluster time. The engine ignores a
   * change that would revive expired keys, and the leader retries after they are removed.
   */
  #correctWallTime({ payload, term }: Entry): void {
    this.#begin(payload, term, true);
    this.#engine.setWallAhead(decodeWallAhead(payload));
  }

  #begin(payload: Buffer, term: number, isTime: boolean): void {
    this.#reader.begin(payload);
    if (term !== this.#term) this.#beginTerm(term);
    this.#position = 0;
    this.#stepsLeft = limits.entryWorkMsMax * stepsPerMs;
    this.isInterrupted = false;
    this.#engine.scriptTime.burstTime = Number.POSITIVE_INFINITY;
    const { presence } = this.#engine.waiters;
    const isReordered = this.#reader.attempt > 0 || this.#engine.sessions.hasInterruptions;
    presence.beginEntry(this.#engine.rules.confirmedDelivery ? term : 0, isReordered);
    try {
      if (isTime) expireBatch(this.#engine, this.#clock, this.#reader.timeMs);
      else this.#engine.advance(this.#reader.timeMs, limits.expiredPerEntry);
    } catch (error) {
      throw new ApplyError(error);
    }
    this.#engine.indexes.noteWrites(payload.length);
    presence.beginCommands(this.#reader.session, this.#engine.revision);
  }

  /** The time between two terms may be downtime, so LFU counters do not decay in it. */
  #beginTerm(term: number): void {
    const { accesses, now } = this.#engine;
    this.#term = term;
    accesses.pauseDecay(now);
    accesses.resumeDecay(this.#reader.timeMs);
  }

  /**
   * Continues the current command until the time slice ends, and returns false if that is not enough. Otherwise hands
   * its reply, whose new bytes start at offset `before` of `out`, to the next item of `receiver`.
   */
  #finishCommand(receiver: Batch | undefined, out: ReplyWriter, before: number = out.length): boolean {
    const batch = receiver?.isDone === false ? receiver : undefined;
    const isBuffered = batch?.replies === "buffered";
    const sliced = this.#sliced;
    if (sliced !== undefined) {
      // If the client has received a timeout since the command began, the reply is removed from its output.
      out.willBeCut = isBuffered || batch === undefined;
      const isDone = this.#runSlices(sliced);
      if (out.willBeCut) sliced.parts.push(out.cut(before));
      out.willBeCut = false;
      if (!isDone) return false;
      this.#sliced = undefined;
    }
    const origin = batch?.origins[batch.next++];
    const reply = isBuffered
      ? sliced === undefined
        ? out.cut(before)
        : Buffer.concat(sliced.parts)
      : undefined;
    const isBlocked = this.#registerIfBlocked(origin, batch);
    if (reply !== undefined) batch!.buffered.push(isBlocked ? deferredReply : reply);
    else if (!isBlocked && origin?.isGone === false) origin.answered();
    return true;
  }

  /** Continues a time-sliced command until the time slice ends. Returns whether it is done. */
  #runSlices({ slice, isRead, out }: SlicedCommand): boolean {
    const { executor } = this.#engine;
    try {
      do {
        executor.costlySteps = 0;
        const isDone = isRead ? this.#continueRead(slice, out) : slice();
        if (!isRead) this.#stepsLeft -= executor.costlySteps;
        if (isDone) return true;
      } while (!this.isTurnOver);
      return false;
    } catch (error) {
      throw isRead ? error : this.#commandFailed(error);
    }
  }

  /** Runs one slice of a read. A query that meets a build which was not predicted fails, because all entries would wait for it. */
  #continueRead(slice: Slice, out: ReplyWriter): boolean {
    let isDone = false;
    const readiness = this.#engine.indexes.readinessDuring(() => {
      isDone = slice();
    });
    if (isDone || readiness === "ready") return isDone;
    slice(true);
    out.error(indexing);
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

  #commandFailed(error: unknown): ApplyError {
    return new ApplyError(error, this.#position, loggedName(this.#reader.args));
  }

  /**
   * If the command that was just applied has blocked (such as BLPOP), registers its client as waiting and
   * returns true. Its reply then comes later. A blocking command whose slots were refused has no reply yet either.
   */
  #registerIfBlocked(origin: Origin | undefined, batch: Batch | undefined): boolean {
    const outcome = this.#engine.waiters.call.takeOutcome();
    if (outcome.name === "replied") return false;
    if (outcome.name === "blocked") this.#waiting?.begun(outcome.id, origin, batch);
    else if (origin !== undefined) this.#waiting?.refuse({ origin, batch }, outcome.error);
    return true;
  }

  /** Applies the command that the reader is at, unless the operator has excluded it with `kvorum skip`. Returns it. */
  #write(origin: Origin, out: ReplyWriter): Command {
    const { command: logged, args, db } = this.#reader;
    const { executor, longArguments } = this.#engine;
    const before = out.length;
    this.#position++;
    executor.costlySteps = 0;
    try {
      const command = takeJoinedCommand(longArguments, logged, args);
      // Excluded commands predate the last restart, so no client waits for them.
      if (this.#skippedHere.length > 0 && this.#skippedHere.includes(this.#position))
        skipCommand(this.#engine, args);
      else {
        const slice = executeWrite(executor, command, args, db, origin, out);
        if (slice !== undefined) this.#sliced = { slice, out, isRead: false, parts: [] };
        this.#stepsLeft -= executor.costlySteps;
      }
      return logged;
    } catch (error) {
      // The client gets an error instead of a partial reply.
      out.truncate(before);
      throw this.#commandFailed(error);
    }
  }

  /**
   * Executes the next item of a batch, which is a read, at the time when the batch was sealed. Returns its command.
   * If it turns out to need time slices, it delays the entries after it.
   */
  #read(batch: Batch, origin: Origin): Command {
    const args = this.#readArgs;
    const db = batch.readAt(batch.next, args);
    const command = asRead(commandOf(args), args);
    if (!origin.isGone || isPerformedByOrigin(command)) {
      const slice = executeReadBeforeExpiry(this.#engine, command, args, db, origin, batch.sealedAtMs);
      if (slice !== true) this.#sliced = { slice, out: origin.out, isRead: true, parts: [] };
    }
    return command;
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

/** Number of fast commands between two checks of the clock. */
const commandsPerClockCheck = 64;

import { limits } from "../../base/limits.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { execCommand } from "../../protocol/commands/table.ts";
import type { PushMessage } from "../../protocol/push-message.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Tracker } from "../../pubsub/tracker.ts";
import type { Monitors } from "../monitors.ts";
import type { Server } from "../server.ts";
import { reachesThreshold } from "../stats/command-log.ts";
import type { Stats } from "../stats/stats.ts";
import type { ClientState } from "./client-state.ts";
import type { Connection } from "./connection.ts";

/**
 * The reply buffer of a client. It also records command statistics: calls, errors, and the duration of
 * commands that may be slow. Every executed command passes through here, whether it runs immediately, later
 * or in a transaction.
 */
export class ClientReplies extends ReplyWriter {
  readonly #server: Server;
  readonly #stats: Stats;
  readonly #monitors: Monitors;
  readonly #connection: Connection;
  /** Total reply bytes that server-handled commands such as INFO have written in the running transaction. */
  ownReplyBytes = 0;
  /** The ID of the session in which a link numbers its commands; 0 for other connections. */
  linkSession = 0;
  /**
   * Whether the engine has written the reply to a queued command, and the replica has neither reported it with
   * `answered` nor taken it back. The engine must not begin another command of this client until then.
   */
  hasUnclaimedReply = false;
  #isInTransaction = false;
  /** Whether the running command's key accesses are excluded from LRU/LFU tracking (CLIENT NO-TOUCH). */
  #mutesAccesses = false;
  /** The nesting depth of running commands, whose replies may be incomplete. */
  #depth = 0;
  /**
   * Whether a long-running read is writing its reply in time slices. Short commands of the same client may
   * run in between.
   */
  #isInSlices = false;
  /** Push messages and other output that wait until the current reply is complete. */
  #held: (PushMessage | (() => void))[] = [];
  /** Bytes of the held push messages. */
  heldBytes = 0;
  /**
   * The sampling weight of the running command's duration (how many commands it represents); 0 if it is not
   * timed.
   */
  #timing = 0;
  #startMs = 0;
  #errorsBefore = 0;
  /** Whether the running command has blocked. */
  #isBlocking = false;
  /** The engine's copy of the blocked command's arguments, if it has made one. */
  #blockedArgs: Arguments | undefined;
  /** Completes the statistics of the command whose reply is outstanding. */
  #onAnswered: (() => void) | undefined;
  /** The running script of a client with CLIENT TRACKING. */
  #script: Command | undefined;
  /** Total bytes passed to the client's stream. */
  sentBytes = 0;
  /** The value of `#writtenBytes` when the running command began. */
  #writtenBefore = 0;
  #transactionStartMs = 0;
  /** The connection state before the transaction, for rolling back. */
  #before: Pick<ClientState, "db" | "replyMode"> & { readonly protocol: number; readonly muted: boolean } = {
    db: 0,
    replyMode: "on",
    protocol: 2,
    muted: false,
  };

  constructor(connection: Connection) {
    super(connection.server.outputPool);
    this.#server = connection.server;
    this.#stats = connection.server.stats;
    this.#monitors = connection.server.monitors;
    this.#connection = connection;
  }

  /**
   * The size at which a reply stops growing. A low `maxmemory-clients` reduces it, because a larger reply
   * would disconnect the client anyway.
   */
  protected override get bytesMax(): number {
    const { clientBytesMax } = this.#server.settings;
    const bytesMin = this.#server.ownLimits.outputBytesMax / 4;
    return Math.min(limits.outputBytesMax, Math.max(clientBytesMax, bytesMin));
  }

  override get isForClient(): boolean {
    return true;
  }

  protected override get mayLend(): boolean {
    return !this.#isInTransaction && !this.#connection.speaksText;
  }

  override error(text: string): void {
    super.error(text);
    this.#stats.noteError(text);
  }

  override refuse(text: string): void {
    const encoded = this.#connection.state.port.encodeRefusal?.(text);
    if (encoded === undefined) {
      this.error(text);
      return;
    }
    this.errors++;
    this.raw(encoded);
    this.#stats.noteError(text);
  }

  /** Sends a push message, immediately or after the reply that is being written. */
  override pushMessage(message: PushMessage): void {
    if (this.#depth === 0 && !this.#isInTransaction && !this.#isInSlices) {
      super.pushMessage(message);
      return;
    }
    this.#held.push(message);
    this.heldBytes += message.length;
  }

  /** Writes output that is not a reply, immediately or after the reply that is being written. */
  between(write: () => void): void {
    if (this.#depth === 0 && !this.#isInTransaction && !this.#isInSlices) write();
    else this.#held.push(write);
  }

  /** Whether the running command is part of a script or transaction that may still be rolled back. */
  get isWithinAnother(): boolean {
    return this.#isInTransaction || this.#depth > 1;
  }

  /** Calls `action` when the running transaction commits, and never if it is rolled back. */
  afterReply(action: () => void): void {
    this.#server.replica.store.events.messages.whenCommitted(action);
  }

  /** Writes the held output after a reply, unless an enclosing reply is still incomplete. */
  #release(): void {
    if (this.#depth > 0 || this.#isInTransaction || this.#isInSlices) return;
    const held = this.#held;
    this.#held = [];
    this.heldBytes = 0;
    for (const one of held) {
      if (typeof one === "function") one();
      else this.pushMessage(one);
    }
  }

  /** Whether this is the SESSION ID that a link has added. The command within it is recorded by itself. */
  #isLinkPrefix(command: Command, args: Arguments): boolean {
    return command.prefix === "session" && this.linkSession > 0 && args.integer(2) === this.linkSession;
  }

  override begins(command: Command, args: Arguments): void {
    if (this.hasUnclaimedReply) this.#connection.rejectSurplusReply();
    if (this.#isLinkPrefix(command, args)) return;
    this.#depth++;
    const { tracker, noTouch } = this.#connection.state;
    if (noTouch) this.#muteAccesses(true);
    if (tracker?.isOn) this.#trackKeys(tracker, command, args);
    // Monitors see a script before the commands that it runs.
    if (this.#monitors.isActive && command.script !== undefined) this.#showScript(command, args);
    this.#errorsBefore = this.errors;
    this.#writtenBefore = this.#writtenBytes();
    this.#timing = this.#server.timingOf(command, args);
    if (this.#timing > 0) this.#startMs = this.#server.clock.monotonicMs();
  }

  override ends(command: Command, args: Arguments): void {
    if (this.#isLinkPrefix(command, args)) return;
    this.#depth--;
    if (this.#mutesAccesses) this.#muteAccesses(false);
    if (this.#connection.isWaiting && command.route !== "local" && this.#writtenBytes() > this.#writtenBefore)
      this.#completeReply();
    // An internal command wraps the one that the client sent, which is recorded by itself.
    if (command.isInternal === undefined) this.#record(command, args);
    if (this.#held.length > 0) this.#release();
  }

  override cancels(): void {
    this.#depth--;
    this.#script = undefined;
    if (this.#mutesAccesses) this.#muteAccesses(false);
  }

  #completeReply(): void {
    this.hasUnclaimedReply = this.#depth === 0 && !this.#isInTransaction;
  }

  override truncate(length: number): void {
    super.truncate(length);
    this.hasUnclaimedReply = false;
  }

  #record(command: Command, args: Arguments): void {
    this.#count(command);
    this.#logIfLarge(command, args, this.#writtenBytes() - this.#writtenBefore);
    this.#script = undefined;
    if (this.#monitors.isActive) this.#show(command, args);
    if (this.#isBlocking) this.#recordWhenUnblocked(command, args);
    else if (this.#timing > 0) {
      const spentMs = this.#server.clock.monotonicMs() - this.#startMs;
      this.#server.noteTime(this.#connection, command, args, spentMs, this.#timing);
    }
  }

  override blocks(copy: Arguments | undefined): void {
    this.#blockedArgs = copy;
    this.#isBlocking = true;
  }

  /** Postpones the duration and outcome of a blocked command until it completes. The wait is not included. */
  #recordWhenUnblocked(command: Command, args: Arguments): void {
    this.#isBlocking = false;
    const { errors } = this;
    const timing = this.#timing;
    const savedArgs = timing > 0 ? (this.#blockedArgs ?? args.copy()) : undefined;
    this.#blockedArgs = undefined;
    const spentMs = timing > 0 ? this.#server.clock.monotonicMs() - this.#startMs : 0;
    this.#onAnswered = () => {
      if (this.errors !== errors) this.#stats.failed[command.id]!++;
      if (savedArgs !== undefined)
        this.#server.noteTime(this.#connection, command, savedArgs, spentMs, timing);
    };
  }

  /** Called when no replies are outstanding. Completes the statistics of a command that replied later. */
  answered(): void {
    const record = this.#onAnswered;
    this.#onAnswered = undefined;
    record?.();
  }

  /** Tracks the keys of a read-only command for CLIENT TRACKING, also if a script calls it. */
  #trackKeys(tracker: Tracker, command: Command, args: Arguments): void {
    if (!tracker.tracksReads) return;
    if (command.script !== undefined) this.#script = command;
    else if (command.flags.includes("readonly")) {
      const isInWrite = this.#isInTransaction || this.#script?.isLogged === true;
      this.#server.tracking.reads(tracker, command, args, isInWrite);
    }
  }

  override rejectedInScript(command: Command | undefined, error: string): void {
    if (command !== undefined) this.#stats.rejected[command.id]!++;
    this.#stats.noteError(error);
  }

  override ranInScript(command: Command, args: Arguments, db: number, error: string | undefined): void {
    this.#stats.calls[command.id]!++;
    if (error !== undefined) {
      this.#stats.failed[command.id]!++;
      this.#stats.noteError(error);
    }
    const { tracker } = this.#connection.state;
    if (tracker?.isOn) this.#trackKeys(tracker, command, args);
    if (this.#monitors.isActive)
      this.#monitors.show(command, args, { db, remoteAddress: "lua" }, this.#server.clock.wallMs());
  }

  override continuesInSlices(
    command: Command,
    args: Arguments,
    slice: (isGone?: boolean) => boolean,
  ): (isGone?: boolean) => boolean {
    if (this.#isLinkPrefix(command, args)) return slice;
    const { clock } = this.#server;
    const savedArgs = args.copy();
    this.#depth--;
    if (this.#mutesAccesses) this.#muteAccesses(false);
    this.#isInSlices = true;
    let spentMs = clock.monotonicMs() - this.#startMs;
    let replyBytes = this.#writtenBytes() - this.#writtenBefore;
    return (isGone) => {
      const writtenBefore = this.#writtenBytes();
      const startMs = clock.monotonicMs();
      this.#errorsBefore = this.errors;
      if (this.length > limits.outputHighWaterBytes && this.mayLend) this.setAside();
      const isDone = slice(isGone);
      spentMs += clock.monotonicMs() - startMs;
      replyBytes += this.#writtenBytes() - writtenBefore;
      if (isDone) {
        this.#count(command);
        this.#logIfLarge(command, savedArgs, replyBytes);
        this.#recordDuration(command, savedArgs, spentMs);
        this.#show(command, savedArgs);
        this.#isInSlices = false;
        this.#completeReply();
        if (this.#held.length > 0) this.#release();
      }
      return isDone;
    };
  }

  /**
   * Suspends the accounting of a local command until it has replied (see `answered`). Copies the arguments,
   * since their buffer is reused.
   */
  endsLater(command: Command, args: Arguments): void {
    const savedArgs = args.copy();
    this.#depth--;
    if (this.#mutesAccesses) this.#muteAccesses(false);
    const { clock } = this.#server;
    const spentMs = clock.monotonicMs() - this.#startMs;
    this.#onAnswered = () => {
      this.#depth++;
      // Exclude the wait from the duration, because it blocks no other client. DEBUG SLEEP is the exception,
      // since it simulates a slow command.
      if (!command.fullName.startsWith("debug")) this.#startMs = clock.monotonicMs() - spentMs;
      this.ends(command, savedArgs);
    };
  }

  override beginsTransaction(): void {
    super.beginsTransaction();
    this.#isInTransaction = true;
    this.ownReplyBytes = 0;
    const { db, replyMode } = this.#connection.state;
    this.#before = { db, replyMode, protocol: this.protocol, muted: this.muted };
    this.#transactionStartMs = this.#server.clock.monotonicMs();
  }

  /**
   * Restores the connection state from before the transaction, which SELECT, HELLO or CLIENT REPLY may have
   * changed.
   */
  override undoesTransaction(): void {
    super.undoesTransaction();
    this.#connection.late.execReply = undefined;
    const { db, replyMode, protocol, muted } = this.#before;
    this.#connection.state.db = db;
    this.#connection.state.replyMode = replyMode;
    this.protocol = protocol;
    this.muted = muted;
    this.#held = this.#held.filter((one) => typeof one !== "function");
  }

  override exceededBudget(): void {
    this.#server.throttle.recordAbort(this.#connection);
  }

  override endsTransaction(item: Arguments): void {
    this.#isInTransaction = false;
    this.#stats.calls[execCommand.id]!++;
    this.#recordDuration(execCommand, item, this.#server.clock.monotonicMs() - this.#transactionStartMs);
    this.#show(execCommand, execAlone);
    if (this.#held.length > 0) this.#release();
    this.#connection.late.execReply?.detach(this.transactionAt);
  }

  #muteAccesses(isMuted: boolean): void {
    // Keep access tracking off while an enclosing script is still running.
    this.#mutesAccesses = isMuted || this.#depth > 0;
    this.#server.replica.store.eviction.accesses.isMuted = this.#mutesAccesses;
  }

  #show(command: Command, args: Arguments): void {
    if (this.#monitors.isActive && !command.flags.includes("skip_monitor"))
      this.#monitors.show(command, args, this.#connection.state, this.#server.clock.wallMs());
  }

  #showScript(command: Command, args: Arguments): void {
    this.#monitors.show(command, args, this.#connection.state, this.#server.clock.wallMs());
  }

  #count({ id }: Command): void {
    this.#stats.calls[id]!++;
    if (this.errors !== this.#errorsBefore) this.#stats.failed[id]!++;
  }

  /** Total bytes of output, sent or pending. */
  #writtenBytes(): number {
    return this.sentBytes + this.length + this.lentBytes;
  }

  #logIfLarge(command: Command, args: Arguments, replyBytes: number): void {
    const { settings, commandLogs } = this.#server;
    if (reachesThreshold(args.to - args.from, settings.largeRequestBytes))
      commandLogs["large-request"].add(args.to - args.from, command, args, this.#connection.state);
    if (reachesThreshold(replyBytes, settings.largeReplyBytes))
      commandLogs["large-reply"].add(replyBytes, command, args, this.#connection.state);
  }

  #recordDuration(command: Command, args: Arguments, spentMs: number): void {
    this.#server.noteTime(this.#connection, command, args, spentMs, 1);
  }
}

/** The plain EXEC that monitors see at the end of a transaction, instead of the encoded transaction. */
const execAlone: Arguments = encodeArguments([Buffer.from("exec")]);

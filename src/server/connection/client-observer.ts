import { limits } from "../../base/limits.ts";
import { isQuick } from "../../engine/commands/index.ts";
import { forEachNested } from "../../engine/executor/nested-commands.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import {
  CommandObserver,
  type Requirement,
  type Slice,
  type UserCursors,
} from "../../protocol/command-observer.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { execCommand } from "../../protocol/commands/table.ts";
import { Invalidation } from "../../pubsub/invalidation.ts";
import { addReadKeys } from "../../pubsub/tracked-reads.ts";
import type { Tracker } from "../../pubsub/tracker.ts";
import type { Monitors } from "../monitors.ts";
import type { Server } from "../server.ts";
import { reachesThreshold } from "../stats/command-log.ts";
import type { Stats } from "../stats/stats.ts";
import type { UserUsage } from "../stats/user-stats.ts";
import type { ClientState } from "./client-state.ts";
import type { Connection } from "./connection.ts";
import type { ClientReplies } from "./replies.ts";

/**
 * Observes every command of a client, whether it runs immediately, later or in a transaction. It records statistics,
 * feeds MONITOR and CLIENT TRACKING, and restores the connection's state after a rollback.
 */
export class ClientObserver extends CommandObserver {
  readonly #out: ClientReplies;
  readonly #server: Server;
  readonly #stats: Stats;
  readonly #monitors: Monitors;
  readonly #connection: Connection;
  /**
   * Whether the engine has written the reply to a queued command, and the replica has neither reported it with
   * `answered` nor taken it back. The engine must not begin another command of this client until then.
   */
  hasUnclaimedReply = false;
  isInTransaction = false;
  /** Whether the running command's key accesses are excluded from LRU/LFU tracking (CLIENT NO-TOUCH). */
  #mutesAccesses = false;
  /** The nesting depth of running commands, whose replies may be incomplete. */
  #depth = 0;
  /**
   * Whether a reply continues in a later event loop iteration: that of a command in time slices, or of an EXEC that
   * waits for asynchronous work. Short commands of the same client may run in between.
   */
  #isIncomplete = false;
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
  /** The value of `#writtenBytes` when the running command began. */
  #writtenBefore = 0;
  /** The database of the last command, and the counts of `#out` that `Stats.keyReads` already includes. */
  #db = 0;
  #collectedHits = 0;
  #collectedMisses = 0;
  /** The user who is charged for commands, and that user's statistics. */
  #userName: string = defaultUser;
  #user: UserUsage;
  #transactionStartMs = 0;
  /** The offset in the reply buffer at which the reply to the running transaction starts. */
  #transactionAt = 0;
  /** The connection state before the transaction, for rolling back. */
  #before: Pick<ClientState, "db" | "replyMode"> & { readonly protocol: number; readonly muted: boolean } = {
    db: 0,
    replyMode: "on",
    protocol: 2,
    muted: false,
  };

  constructor(connection: Connection, out: ClientReplies) {
    super();
    this.#out = out;
    this.#server = connection.server;
    this.#stats = connection.server.stats;
    this.#monitors = connection.server.monitors;
    this.#connection = connection;
    this.#user = this.#stats.users.of(defaultUser);
  }

  /** Whether the running command is part of a script or transaction that may still be rolled back. */
  get isWithinAnother(): boolean {
    return this.isInTransaction || this.#depth > 1;
  }

  /** Whether a reply is being written, which no other output may interrupt. */
  get isReplying(): boolean {
    return this.#depth > 0 || this.isInTransaction || this.#isIncomplete;
  }

  /** Adds the client's latest hits and misses to their database. Doing that for each command would slow down GET. */
  collectKeyReads(): void {
    const { hits, misses } = this.#out;
    this.#stats.noteKeyReads(this.#db, hits - this.#collectedHits, misses - this.#collectedMisses);
    this.#collectedHits = hits;
    this.#collectedMisses = misses;
  }

  #switchTo(db: number, user: string): void {
    this.collectKeyReads();
    this.#db = db;
    this.#userName = user;
    this.#user = this.#stats.users.of(user);
  }

  onError(text: string): void {
    this.#stats.noteError(text);
  }

  /** Closes the connection after a reply that no command awaits, which the client would take for that of its next one. */
  rejectSurplusReply(): void {
    if (this.#connection.isGone) return;
    const { remoteAddress, lastCommand } = this.#connection.state;
    this.#server.logger.error(
      `client ${remoteAddress} is disconnected because a command was answered twice (last command: ${lastCommand}): please report this bug`,
    );
    this.#connection.close("now");
  }

  /** Whether this is the SESSION ID that a link has added. The command within it is recorded by itself. */
  #isLinkPrefix(command: Command, args: Arguments): boolean {
    return command.prefix === "session" && this.#connection.link?.isOwnPrefix(args) === true;
  }

  override onStart(command: Command, args: Arguments, db: number): void {
    if (this.hasUnclaimedReply) this.rejectSurplusReply();
    this.#out.isHolding = true;
    if (this.#isLinkPrefix(command, args)) return;
    this.#depth++;
    const { tracker, noTouch, user } = this.#connection.state;
    if (db !== this.#db || user !== this.#userName) this.#switchTo(db, user);
    if (noTouch) this.#muteAccesses(true);
    if (tracker?.isOn) this.#trackKeys(tracker, command, args);
    // Monitors see a script before the commands that it runs.
    if (this.#monitors.isActive && command.script !== undefined) this.#showScript(command, args);
    this.#errorsBefore = this.#out.errors;
    this.#writtenBefore = this.#writtenBytes();
    this.#timing = this.#timingOf(command, args);
    if (this.#timing > 0) this.#startMs = this.#server.clock.monotonicMs();
  }

  override onEnd(command: Command, args: Arguments): void {
    if (this.#isLinkPrefix(command, args)) return;
    this.#depth--;
    if (this.#mutesAccesses) this.#muteAccesses(false);
    if (this.#connection.isWaiting && command.route !== "local" && this.#writtenBytes() > this.#writtenBefore)
      this.#completeReply();
    // An internal command wraps the one that the client sent, which is recorded by itself.
    if (command.isInternal === undefined) this.#record(command, args);
  }

  override onCancel(): void {
    this.#depth--;
    this.#script = undefined;
    if (this.#mutesAccesses) this.#muteAccesses(false);
  }

  #completeReply(): void {
    this.hasUnclaimedReply = this.#depth === 0 && !this.isInTransaction;
  }

  #record(command: Command, args: Arguments): void {
    this.#count(command);
    const replyBytes = this.#writtenBytes() - this.#writtenBefore;
    this.#logIfLarge(command, args, replyBytes);
    this.#script = undefined;
    if (this.#monitors.isActive) this.#show(command, args);
    if (this.#isBlocking) this.#recordWhenUnblocked(command, args);
    else if (this.#timing > 0) {
      const spentMs = this.#server.clock.monotonicMs() - this.#startMs;
      this.#recordCost(command, args, spentMs, replyBytes, this.#timing);
    }
  }

  override onBlock(copy: Arguments | undefined): void {
    this.#blockedArgs = copy;
    this.#isBlocking = true;
  }

  /** Postpones the duration and outcome of a blocked command until it completes. The wait is not included. */
  #recordWhenUnblocked(command: Command, args: Arguments): void {
    this.#isBlocking = false;
    const { errors } = this.#out;
    const timing = this.#timing;
    const writtenBefore = this.#writtenBytes();
    const savedArgs = timing > 0 ? (this.#blockedArgs ?? args.copyToKeep()) : undefined;
    this.#blockedArgs = undefined;
    const spentMs = timing > 0 ? this.#server.clock.monotonicMs() - this.#startMs : 0;
    this.#onAnswered = () => {
      if (this.#out.errors !== errors) this.#stats.failed[command.id]!++;
      if (savedArgs !== undefined)
        this.#recordCost(command, savedArgs, spentMs, this.#writtenBytes() - writtenBefore, timing);
    };
  }

  /** Called when no replies are outstanding. Completes the statistics of a command that replied later. */
  answered(): void {
    // A write in time slices never ends if a snapshot replaces the data.
    this.#isIncomplete = false;
    const record = this.#onAnswered;
    this.#onAnswered = undefined;
    record?.();
  }

  /** Tracks the keys of a read-only command for CLIENT TRACKING, also if a script calls it. */
  #trackKeys(tracker: Tracker, command: Command, args: Arguments): void {
    if (command.numbered !== undefined) this.#invalidateReads(tracker, command, args);
    else if (command.script !== undefined) this.#script = command;
    else if (command.flags.includes("readonly")) {
      this.#out.hasCacheableReply = true;
      if (!tracker.tracksReads) return;
      const isInWrite = this.isInTransaction || this.#script?.isLogged === true;
      this.#server.tracking.reads(tracker, command, args, isInWrite);
    }
  }

  /** Invalidates the keys that SESSION ID reads. Its reply must not be cached, because a retry gets a stored one. */
  #invalidateReads(tracker: Tracker, command: Command, args: Arguments): void {
    if (!tracker.tracksReads && !tracker.isBroadcast) return;
    const keys: string[] = [];
    forEachNested(command, args, (inner, innerArgs) => addReadKeys(keys, inner, innerArgs));
    if (keys.length === 0) return;
    this.#out.hasCacheableReply = true;
    tracker.sendInvalidation(new Invalidation(keys));
  }

  override refusalOfRead(command: Command, args: Arguments): string {
    const { access, replica } = this.#server;
    // Only database 0 has indexes.
    return access.refusalOf(this.#connection, command, args, 0, replica.store.indexes);
  }

  override cursors(): UserCursors {
    return this.#server.cursors.of(this.#connection.state.user);
  }

  override onScriptRejection(command: Command | undefined, error: string): void {
    if (command !== undefined) this.#stats.rejected[command.id]!++;
    this.#stats.noteError(error);
  }

  override onScriptCommand(command: Command, args: Arguments, db: number, error: string | undefined): void {
    this.#stats.calls[command.id]!++;
    this.#user.calls++;
    if (error !== undefined) {
      this.#stats.failed[command.id]!++;
      this.#stats.noteError(error);
    }
    const { tracker } = this.#connection.state;
    if (tracker?.isOn) this.#trackKeys(tracker, command, args);
    if (this.#monitors.isActive)
      this.#monitors.show(command, args, { db, remoteAddress: "lua" }, this.#server.clock.wallMs());
  }

  override onScriptReads(db: number, hits: number, misses: number): void {
    this.#stats.noteKeyReads(db, hits, misses);
  }

  override explain(requirement: Requirement): string {
    const obstacle =
      this.#server.replica.obstacleTo?.(requirement) ??
      `'${requirement.what}' needs a newer release on all members: finish the upgrade`;
    return ` (${obstacle.replace(/^ERR /, "")})`;
  }

  override wrapSlices(command: Command, args: Arguments, slice: Slice): Slice {
    if (this.#isLinkPrefix(command, args)) return slice;
    const { clock } = this.#server;
    const savedArgs = args.copy();
    this.#depth--;
    if (this.#mutesAccesses) this.#muteAccesses(false);
    this.#isIncomplete = true;
    let spentMs = clock.monotonicMs() - this.#startMs;
    let replyBytes = this.#writtenBytes() - this.#writtenBefore;
    return (isGone) => {
      const writtenBefore = this.#writtenBytes();
      const startMs = clock.monotonicMs();
      this.#errorsBefore = this.#out.errors;
      this.#out.isHolding = true;
      if (this.#out.length > limits.outputHighWaterBytes && this.#out.mayLend) this.#out.setAside();
      const isDone = slice(isGone);
      spentMs += clock.monotonicMs() - startMs;
      replyBytes += this.#writtenBytes() - writtenBefore;
      if (isDone) {
        this.#count(command);
        this.#logIfLarge(command, savedArgs, replyBytes);
        this.#recordCost(command, savedArgs, spentMs, replyBytes, 1);
        this.#show(command, savedArgs);
        this.#isIncomplete = false;
        this.#completeReply();
      }
      return isDone;
    };
  }

  /**
   * Suspends the accounting of a local command until it has replied (see `answered`). Copies the arguments,
   * since their buffer is reused.
   */
  onDefer(command: Command, args: Arguments): void {
    const savedArgs = args.copyToKeep();
    this.#depth--;
    if (this.#mutesAccesses) this.#muteAccesses(false);
    const { clock } = this.#server;
    const spentMs = clock.monotonicMs() - this.#startMs;
    this.#onAnswered = () => {
      this.#depth++;
      // Exclude the wait from the duration, because it blocks no other client. DEBUG SLEEP is the exception,
      // since it simulates a slow command.
      if (!command.fullName.startsWith("debug")) this.#startMs = clock.monotonicMs() - spentMs;
      this.onEnd(command, savedArgs);
    };
  }

  override onTransactionStart(): void {
    this.#transactionAt = this.#out.length;
    this.isInTransaction = true;
    this.#out.isHolding = true;
    this.#out.ownReplyBytes = 0;
    const { db, replyMode } = this.#connection.state;
    this.#before = { db, replyMode, protocol: this.#out.protocol, muted: this.#out.muted };
    this.#transactionStartMs = this.#server.clock.monotonicMs();
  }

  /**
   * Restores the connection state from before the transaction, which SELECT, HELLO or CLIENT REPLY may have
   * changed.
   */
  override onRollback(): void {
    this.#connection.late.execReply = undefined;
    const { db, replyMode, protocol, muted } = this.#before;
    this.#connection.state.db = db;
    this.#connection.state.replyMode = replyMode;
    this.#out.protocol = protocol;
    this.#out.muted = muted;
    this.#out.discardHeldLines();
  }

  override onBudgetExceeded(): void {
    this.#server.throttle.recordAbort(this.#connection);
  }

  override onTransactionEnd(item: Arguments): void {
    this.isInTransaction = false;
    this.#stats.calls[execCommand.id]!++;
    this.#user.calls++;
    this.#recordDuration(execCommand, item, this.#server.clock.monotonicMs() - this.#transactionStartMs);
    this.#show(execCommand, execAlone);
    const { execReply } = this.#connection.late;
    if (execReply === undefined) return;
    this.#isIncomplete = true;
    execReply.detach(this.#transactionAt);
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
    this.#user.calls++;
    if (this.#out.errors !== this.#errorsBefore) this.#stats.failed[id]!++;
  }

  /** Total bytes of output, sent or pending. */
  #writtenBytes(): number {
    return this.#out.sentBytes + this.#out.length + this.#out.lentBytes;
  }

  #logIfLarge(command: Command, args: Arguments, replyBytes: number): void {
    const { settings, commandLogs } = this.#server;
    if (reachesThreshold(args.to - args.from, settings.largeRequestBytes))
      commandLogs["large-request"].add(args.to - args.from, command, args, this.#connection.state);
    if (reachesThreshold(replyBytes, settings.largeReplyBytes))
      commandLogs["large-reply"].add(replyBytes, command, args, this.#connection.state);
  }

  /**
   * Decides whether to time a command. Returns the sampling weight (how many commands the measurement
   * represents), or 0 to skip timing. Reading the clock is a noticeable cost for small, fast commands, so
   * these are sampled unless the slow log, LATENCY or HOTKEYS needs each of them.
   */
  #timingOf(command: Command, args: Arguments): number {
    if (!isQuick(command) || this.#server.settings.timesFastCommands) return 1;
    if (args.count > limits.quickArgumentsMax || args.to - args.from > limits.quickBytesMax) return 1;
    const { hotKeys, calls } = this.#stats;
    return hotKeys?.isActive ? 1 : this.#user.sampleWeight(command, calls[command.id]!);
  }

  /** Like `#recordDuration`, and also charges the user and the keys. EXEC is not charged, because its commands are. */
  #recordCost(command: Command, args: Arguments, spentMs: number, replyBytes: number, times: number): void {
    this.#recordDuration(command, args, spentMs, times);
    this.#user.spentMs += spentMs * times;
    const { hotKeys } = this.#stats;
    if (hotKeys?.isActive) hotKeys.addCommand(command, args, spentMs, replyBytes);
  }

  /**
   * Records that a command took `spentMs`, for INFO, the slow log and LATENCY. The sample represents `times`
   * commands.
   */
  #recordDuration(command: Command, args: Arguments, spentMs: number, times: number = 1): void {
    const { settings, clock } = this.#server;
    this.#connection.spent(spentMs);
    const micros = Math.round(spentMs * 1000);
    this.#stats.noteTime(command, spentMs, times, settings.tracksLatency);
    if (reachesThreshold(micros, settings.slowlogMicros))
      this.#server.commandLogs.slow.add(micros, command, args, this.#connection.state);
    this.#server.latency.noteCommand(clock, micros, command, settings.latencyThresholdMs);
  }
}

/** The plain EXEC that monitors see at the end of a transaction, instead of the encoded transaction. */
const execAlone: Arguments = encodeArguments([Buffer.from("exec")]);

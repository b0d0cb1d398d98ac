import { limits } from "../../base/limits.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";
import { committing } from "../../protocol/commands/table.ts";
import type { PushMessage } from "../../protocol/push-message.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Monitors } from "../monitors.ts";
import type { Server } from "../server.ts";
import type { Stats } from "../stats/stats.ts";
import type { ClientState } from "./client-state.ts";
import type { Connection } from "./connection.ts";

/**
 * Writes the replies to a client, and counts the commands that they answer: calls, errors, and the time of those that may be
 * slow. Every command passes here when it is carried out, at once or later, alone or in a transaction.
 */
export class ClientReplies extends ReplyWriter {
  readonly #server: Server;
  readonly #stats: Stats;
  readonly #monitors: Monitors;
  readonly #connection: Connection;
  /** Bytes that local commands such as INFO have answered in the transaction that is carried out. */
  ownReplyBytes = 0;
  #isInTransaction = false;
  /** The running command does not count as a use of its keys: CLIENT NO-TOUCH. */
  #mutesUses = false;
  /** Commands that are being carried out, one within the other: their replies may be unfinished. */
  #depth = 0;
  /** A long read writes its reply in slices. Short commands of the same client may be carried out in between. */
  #isInSlices = false;
  /** What waits for the end of the reply that is being written. */
  #held: (PushMessage | (() => void))[] = [];
  /** Bytes of the messages that wait. */
  heldBytes = 0;
  /** For how many commands the time of the one that runs now stands; 0: it is not timed. */
  #timing = 0;
  #startMs = 0;
  #errorsBefore = 0;
  #transactionStartMs = 0;
  /** How the connection answered before the transaction. */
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

  protected override get mayLend(): boolean {
    return !this.#isInTransaction && !this.#connection.speaksText;
  }

  override error(text: string): void {
    super.error(text);
    this.#stats.noteError(text);
  }

  /** Sends a message that answers no command: at once, or behind the reply that is being written. */
  override pushMessage(message: PushMessage): void {
    if (this.#depth === 0 && !this.#isInTransaction && !this.#isInSlices) {
      super.pushMessage(message);
      return;
    }
    this.#held.push(message);
    this.heldBytes += message.body.length;
  }

  /** Writes what answers no command: at once, or behind the reply that is being written. */
  between(write: () => void): void {
    if (this.#depth === 0 && !this.#isInTransaction && !this.#isInSlices) write();
    else this.#held.push(write);
  }

  /** Whether the command that runs is a part of another one, or of a transaction, which may still be undone. */
  get isWithinAnother(): boolean {
    return this.#isInTransaction || this.#depth > 1;
  }

  /** Calls `action` when the running transaction is carried out, and not at all if it is undone. */
  afterReply(action: () => void): void {
    this.#server.replica.store.events.messages.whenCommitted(action);
  }

  /** A reply is complete: goes on with what waited for it, unless another reply around it is not complete. */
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

  override begins(command: Command, args: Arguments): void {
    this.#depth++;
    const { tracker, noTouch } = this.#connection.state;
    if (noTouch) this.#muteUses(true);
    if (tracker?.isOn) this.#server.tracking.reads(tracker, command, args);
    // People who watch see a script in front of its commands.
    if (this.#monitors.areThere && command.script !== undefined) this.#showScript(command, args);
    this.#errorsBefore = this.errors;
    this.#timing = this.#server.timingOf(command, args);
    if (this.#timing > 0) this.#startMs = this.#server.clock.monotonicMs();
  }

  override ends(command: Command, args: Arguments): void {
    this.#count(command);
    this.#depth--;
    if (this.#mutesUses) this.#muteUses(false);
    if (this.#monitors.areThere) this.#show(command, args);
    if (this.#timing > 0) {
      const spentMs = this.#server.clock.monotonicMs() - this.#startMs;
      this.#server.noteTime(this.#connection, command, args, spentMs, this.#timing);
    }
    if (this.#held.length > 0) this.#release();
  }

  override ranInScript(command: Command, args: Arguments, db: number, hasFailed: boolean): void {
    this.#stats.calls[command.id]!++;
    if (hasFailed) this.#stats.failed[command.id]!++;
    const { tracker } = this.#connection.state;
    if (tracker?.isOn) this.#server.tracking.reads(tracker, command, args);
    if (this.#monitors.areThere)
      this.#monitors.show(command, args, { db, remoteAddress: "lua" }, this.#server.clock.wallMs());
  }

  override goesOn(
    command: Command,
    args: Arguments,
    slice: (isGone?: boolean) => boolean,
  ): (isGone?: boolean) => boolean {
    const { clock } = this.#server;
    const kept = args.copy();
    this.#depth--;
    if (this.#mutesUses) this.#muteUses(false);
    this.#isInSlices = true;
    let spentMs = clock.monotonicMs() - this.#startMs;
    return (isGone) => {
      const startMs = clock.monotonicMs();
      this.#errorsBefore = this.errors;
      if (this.length > limits.outputHighWaterBytes && this.mayLend) this.setAside();
      const isDone = slice(isGone);
      spentMs += clock.monotonicMs() - startMs;
      if (isDone) {
        this.#count(command);
        this.#note(command, kept, spentMs);
        this.#show(command, kept);
        this.#isInSlices = false;
        if (this.#held.length > 0) this.#release();
      }
      return isDone;
    };
  }

  /** For a local command that answers later: returns what to call then. Copies the arguments, whose buffer is reused. */
  endsLater(command: Command, args: Arguments): () => void {
    const kept = args.copy();
    this.#depth--;
    if (this.#mutesUses) this.#muteUses(false);
    const { clock } = this.#server;
    const spentMs = clock.monotonicMs() - this.#startMs;
    return () => {
      this.#depth++;
      // The wait holds up nobody else, so it does not count. That of DEBUG SLEEP does: it stands for a slow command.
      if (!command.fullName.startsWith("debug")) this.#startMs = clock.monotonicMs() - spentMs;
      this.ends(command, kept);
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

  /** Answers as before the transaction, in case it had SELECT, HELLO or CLIENT REPLY. */
  override undoesTransaction(): void {
    super.undoesTransaction();
    const { db, replyMode, protocol, muted } = this.#before;
    this.#connection.state.db = db;
    this.#connection.state.replyMode = replyMode;
    this.protocol = protocol;
    this.muted = muted;
    this.#held = this.#held.filter((one) => typeof one !== "function");
  }

  override endsTransaction(item: Arguments): void {
    this.#isInTransaction = false;
    this.#stats.calls[committing.id]!++;
    this.#note(committing, item, this.#server.clock.monotonicMs() - this.#transactionStartMs);
    this.#show(committing, execAlone);
    if (this.#held.length > 0) this.#release();
  }

  #muteUses(isMuted: boolean): void {
    // A script goes on after each of its commands.
    this.#mutesUses = isMuted || this.#depth > 0;
    this.#server.replica.store.eviction.accesses.isMuted = this.#mutesUses;
  }

  #show(command: Command, args: Arguments): void {
    if (this.#monitors.areThere && !command.flags.includes("skip_monitor"))
      this.#monitors.show(command, args, this.#connection.state, this.#server.clock.wallMs());
  }

  #showScript(command: Command, args: Arguments): void {
    this.#monitors.show(command, args, this.#connection.state, this.#server.clock.wallMs());
  }

  #count({ id }: Command): void {
    this.#stats.calls[id]!++;
    if (this.errors !== this.#errorsBefore) this.#stats.failed[id]!++;
  }

  #note(command: Command, args: Arguments, spentMs: number): void {
    this.#server.noteTime(this.#connection, command, args, spentMs, 1);
  }
}

/** A transaction is one item of the log. To people who watch, its end is the word that the client has sent. */
const execAlone: Arguments = encodeArguments([Buffer.from("exec")]);

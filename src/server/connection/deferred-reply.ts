import { assert } from "../../base/assert.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { type BlockingTimerParts, blockingTimer } from "../long-timer.ts";
import { type Answer, IncompleteReply } from "./incomplete-reply.ts";

/** The part of a connection that `DeferredReply` uses. */
interface Connection {
  readonly server: BlockingTimerParts;
  readonly out: ReplyWriter;
  readonly isGone: boolean;
  readonly isWaiting: boolean;
  readonly mayAnswerLater: boolean;
  answered(): void;
}

/**
 * Lets a command that the server handles itself, such as WAIT, reply later: after a delay, when asynchronous
 * work is done, or when it is unblocked. Only its own connection waits, for one command at a time. If the
 * connection closes first, there is no reply.
 */
export class DeferredReply {
  /** The reply to the running EXEC, if `when` has deferred any of its elements. */
  execReply: IncompleteReply | undefined = undefined;
  readonly #connection: Connection;
  readonly #clock: Clock;
  /** Makes subsequent commands wait until `answered` is called. */
  readonly #onDefer: () => void;
  #timer: Timer | undefined;
  /** Writes the reply of the blocked command; undefined while none is blocked. */
  #onUnblock: (() => void) | undefined;
  /** Called when the command stops blocking: by its event, the timeout, CLIENT UNBLOCK or a disconnect. */
  #release: () => void = nothing;

  constructor(connection: Connection, clock: Clock, onDefer: () => void) {
    this.#onDefer = onDefer;
    this.#clock = clock;
    this.#connection = connection;
  }

  /** Whether the client is in a blocking command that CLIENT UNBLOCK can end. */
  get isBlocked(): boolean {
    return this.#onUnblock !== undefined;
  }

  /** Whether the client is in such a command, and that has a timeout. */
  get hasTimeout(): boolean {
    return this.isBlocked && this.#timer !== undefined;
  }

  /** Replies after `delayMs`. CLIENT UNBLOCK has no effect on this. */
  after(delayMs: number, answer: () => void): void {
    this.#begin();
    this.#timer = this.#clock.after(delayMs, () => this.#end(answer));
  }

  /** Replies when `work` settles. In a transaction, the remaining commands run now, and the reply to EXEC waits. */
  when(work: Promise<void>, answer: Answer): void {
    if (!this.#connection.mayAnswerLater) {
      this.execReply ??= new IncompleteReply(this.#connection.out);
      this.execReply.defer(work, answer);
      return;
    }
    this.#begin();
    work.then(
      () => this.#end(() => answer(undefined)),
      (failure: Error) => this.#end(() => answer(failure)),
    );
  }

  /**
   * Defers `execReply` once the replication layer has answered EXEC, which is the last outstanding command. Drops it
   * if that layer has replied with an error instead, such as UNDER_REPLICATED.
   */
  continueExec(): void {
    const reply = this.execReply;
    if (reply === undefined) return;
    const isReplaced = reply.takeError();
    if (this.#connection.isWaiting) return;
    this.execReply = undefined;
    if (!isReplaced) this.when(reply.settled, () => reply.write());
  }

  /**
   * Blocks the client. `onUnblock` writes the reply after `timeoutMs` (0 means never) or when unblocked
   * earlier. `release` is called when blocking ends for any reason.
   */
  block(timeoutMs: number, onUnblock: () => void, release: () => void = nothing): void {
    this.#begin();
    this.#onUnblock = onUnblock;
    this.#release = release;
    this.#timer =
      timeoutMs > 0 ? blockingTimer(this.#connection.server, timeoutMs, () => this.unblock()) : undefined;
  }

  /**
   * Unblocks the client with `answer`, by default the timeout reply. Returns false if no command is blocked.
   */
  unblock(answer: (() => void) | undefined = this.#onUnblock): boolean {
    if (this.#onUnblock === undefined || answer === undefined) return false;
    this.cancel();
    this.#end(answer);
    return true;
  }

  /** Whether the command that blocked with `onUnblock` is still blocked. */
  isBlockedWith(onUnblock: () => void): boolean {
    return this.#onUnblock === onUnblock;
  }

  /** Unblocks the command that blocked with `onUnblock`. Does nothing if it is no longer the blocked one. */
  unblockFrom(onUnblock: () => void, answer: () => void = onUnblock): void {
    if (this.isBlockedWith(onUnblock)) this.unblock(answer);
  }

  /** Stops blocking without a reply. */
  cancel(): void {
    this.#onUnblock = undefined;
    this.#timer?.cancel();
    this.#release();
    this.#release = nothing;
  }

  #begin(): void {
    assert(!this.isBlocked, "a blocked client executes no further command");
    this.#onDefer();
  }

  #end(answer: () => void): void {
    if (this.#connection.isGone) return;
    answer();
    this.#connection.answered();
  }
}

function nothing(): void {}

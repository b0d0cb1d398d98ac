import { assert } from "../../base/assert.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import { longTimer } from "../long-timer.ts";

/** What a late reply needs from its connection. */
interface Connection {
  readonly isGone: boolean;
  answersLater(): void;
  answered(): void;
}

/**
 * Lets a local command answer later: after a delay, when some work is done, or when the event comes for which it blocks.
 * Only its own connection waits, for one command at a time. If the connection closes first, there is no answer.
 */
export class LateAnswer {
  readonly #connection: Connection;
  readonly #clock: Clock;
  #timer: Timer | undefined;
  /** Writes the reply of the blocked command. Undefined while none blocks. */
  #onUnblock: (() => void) | undefined;
  /** Called when the blocking ends: by the event, the timeout, CLIENT UNBLOCK, or a closed connection. */
  #release: () => void = nothing;

  constructor(connection: Connection, clock: Clock) {
    this.#clock = clock;
    this.#connection = connection;
  }

  /** Whether a command blocks that CLIENT UNBLOCK can end. */
  get isBlocked(): boolean {
    return this.#onUnblock !== undefined;
  }

  /** Answers after `delayMs`. CLIENT UNBLOCK does not shorten that. */
  after(delayMs: number, answer: () => void): void {
    this.#begin();
    this.#timer = this.#clock.after(delayMs, () => this.#end(answer));
  }

  /** Answers when `work` is done or has failed. */
  when(work: Promise<void>, answer: (failure: Error | undefined) => void): void {
    this.#begin();
    work.then(
      () => this.#end(() => answer(undefined)),
      (failure: Error) => this.#end(() => answer(failure)),
    );
  }

  /** Blocks: calls `onUnblock` to answer after `timeoutMs` (0: never), or when unblocked before. Then calls `release`. */
  block(timeoutMs: number, onUnblock: () => void, release: () => void = nothing): void {
    this.#begin();
    this.#onUnblock = onUnblock;
    this.#release = release;
    if (timeoutMs > 0) this.#timer = longTimer(this.#clock, timeoutMs, () => this.unblock());
  }

  /** Ends the blocking with `answer`, by default the one of the timeout. False: no command blocks. */
  unblock(answer: (() => void) | undefined = this.#onUnblock): boolean {
    if (this.#onUnblock === undefined || answer === undefined) return false;
    this.cancel();
    this.#end(answer);
    return true;
  }

  /** Whether the blocking that was begun with `onUnblock` still lasts. */
  isBlockedWith(onUnblock: () => void): boolean {
    return this.#onUnblock === onUnblock;
  }

  /** Ends the blocking that was begun with `onUnblock`, with `answer`. Does nothing if another command blocks by now. */
  unblockFrom(onUnblock: () => void, answer: () => void = onUnblock): void {
    if (this.isBlockedWith(onUnblock)) this.unblock(answer);
  }

  /** Ends the blocking without an answer. */
  cancel(): void {
    this.#onUnblock = undefined;
    this.#timer?.cancel();
    this.#release();
    this.#release = nothing;
  }

  #begin(): void {
    assert(!this.isBlocked, "a blocked client executes no further command");
    this.#connection.answersLater();
  }

  #end(answer: () => void): void {
    if (this.#connection.isGone) return;
    answer();
    this.#connection.answered();
  }
}

function nothing(): void {}

import type { Timer } from "../../platform/clock.ts";
import type { Connection } from "./connection.ts";

/**
 * Lets a local command answer later: after a delay, when some work is done, or when the event comes for which it blocks.
 * Only its own connection waits, for one command at a time. If the connection closes first, there is no answer.
 */
export class LateAnswer {
  readonly #connection: Connection;
  #timer: Timer | undefined;
  /** Writes the reply of the blocked command. Undefined while none blocks. */
  #onUnblock: (() => void) | undefined;
  /** Called when the blocking ends: by the event, the timeout, CLIENT UNBLOCK, or a closed connection. */
  #release: () => void = nothing;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Whether a command blocks that CLIENT UNBLOCK can end. */
  get isBlocked(): boolean {
    return this.#onUnblock !== undefined;
  }

  /** Answers after `delayMs`. CLIENT UNBLOCK does not shorten that. */
  after(delayMs: number, answer: () => void): void {
    this.#begin();
    this.#timer = this.#connection.server.clock.after(delayMs, () => this.#end(answer));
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
    if (timeoutMs > 0) this.#unblockAfter(timeoutMs);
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
    this.#connection.answersLater();
  }

  #end(answer: () => void): void {
    if (this.#connection.isGone) return;
    answer();
    this.#connection.answered();
  }

  /** Starts timers in a row for a long timeout: Redis' timeouts have 63 bits, a timer of Node.js takes 31. */
  #unblockAfter(timeoutMs: number): void {
    const { clock } = this.#connection.server;
    this.#timer = clock.after(Math.min(timeoutMs, timerMsMax), () => {
      if (timeoutMs > timerMsMax) this.#unblockAfter(timeoutMs - timerMsMax);
      else this.unblock();
    });
  }
}

function nothing(): void {}

/** The longest delay of a timer of Node.js. With a longer one it would fire at once. */
const timerMsMax = 2 ** 31 - 1;

import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import { RequestWriter } from "../../protocol/request-encoder.ts";
import { sessionsFull } from "./outcome.ts";

/**
 * A write's session and sequence number. All attempts at a write use the same one, so that the server applies
 * it only once.
 */
export interface WriteNumber {
  readonly session: WriteSession;
  readonly sequence: number;
}

/**
 * The client side of a write session, which lets the server deduplicate retried writes
 * (docs/guides/sessions.md). It tracks which sequence numbers are outstanding. In this example, * marks
 * finished writes; 5 and 7 are outstanding, so `low` stays at 5:
 *
 *     low              next
 *      ▼                ▼
 *      5  6* 7  8* 9* 10
 */
export class WriteSession {
  readonly id: number | bigint;
  /** The encoded arguments `SESSION ID id`, which prefix each write in the session. */
  readonly words: Buffer;
  #next = 1;
  #low = 1;
  /** A ring buffer, indexed by sequence number, that flags the finished writes between `low` and `next`. */
  readonly #isOver = new Uint8Array(limits.sessionRepliesMax);
  #lastUseMs: number;

  constructor(id: number | bigint, nowMs: number) {
    this.id = id;
    const writer = new RequestWriter(64);
    for (const word of ["SESSION", "ID", id]) writer.argument(word, 0);
    this.words = Buffer.from(writer.written);
    this.#lastUseMs = nowMs;
  }

  /** The lowest outstanding sequence number, or the next one to be assigned if none is outstanding. */
  get low(): number {
    return this.#low;
  }

  get isIdle(): boolean {
    return this.#low === this.#next;
  }

  /** Whether the session has been idle for so long that it could expire before a new write finishes. */
  isOld(nowMs: number): boolean {
    return this.isIdle && nowMs - this.#lastUseMs > sessionTtlMs / 2;
  }

  /**
   * Allocates the next sequence number. Returns undefined if the window from `low` to `next` is full, since
   * the server keeps only `limits.sessionRepliesMax` replies per session.
   */
  take(nowMs: number): WriteNumber | undefined {
    if (this.#next - this.#low >= this.#isOver.length) return undefined;
    this.#lastUseMs = nowMs;
    const sequence = this.#next++;
    this.#isOver[sequence % this.#isOver.length] = 0;
    return { session: this, sequence };
  }

  /** Marks a write as finished. It will not be sent again. */
  release(sequence: number): void {
    this.#isOver[sequence % this.#isOver.length] = 1;
    while (this.#low < this.#next && this.#isOver[this.#low % this.#isOver.length] === 1) this.#low++;
  }
}

/** An unused session expires after this time, which is longer than a write is usually retried. */
export const sessionTtlMs = 300_000;
/** The interval at which a client asks for a session again while the server has too many. */
const reopenMs = 1_000;

/** A session that is being opened. There is no timeout, because the waiting writes have their own. */
export interface Opening {
  /**
   * The session ID, or undefined if the server does not support sessions. Rejects if opening fails, or after
   * `giveUp`.
   */
  readonly id: Promise<number | bigint | undefined>;
  /** Why the last attempt to open the session failed. */
  readonly lastError: Error | undefined;
  /** Whether the session was opened in another shard than the one that it is for. Valid once `id` has resolved. */
  readonly isGuest?: boolean;
  giveUp(): void;
}
type OpenSession = () => Opening;

/** A write that needs a sequence number. */
export interface NumberedWrite {
  number: WriteNumber | undefined;
  /** Whether the write is queued for a sequence number. */
  isQueued: boolean;
}

/**
 * Assigns sequence numbers to writes. The first write opens a session, as does the next write after the
 * server has lost it. Writes are queued while a session is being opened or its window is full;
 * `limits.clientOperationsMax` bounds that queue. Opening is abandoned if all waiting writes finish first.
 */
export class WriteNumbering<W extends NumberedWrite> {
  readonly #open: OpenSession;
  readonly #nowMs: () => number;
  /** Called when a write has been assigned a sequence number, or does not need one. */
  readonly #ready: (write: W) => void;
  /** Called for each queued write if the session cannot be opened. */
  readonly #failed: (write: W, error: Error) => void;
  /**
   * The writes waiting for a number. Cancelled writes are removed lazily, and never outnumber the waiting
   * ones.
   */
  #queue = new Fifo<W>();
  /** Number of writes in the queue that are still waiting. */
  #waiting = 0;
  #session: WriteSession | undefined;
  #opening: Opening | undefined;
  /** Until this time, writes get no sequence numbers, because the server lacks sessions or has too many. */
  #unnumberedUntilMs: number = Number.NEGATIVE_INFINITY;
  #isGuest = false;

  constructor(
    open: OpenSession,
    nowMs: () => number,
    ready: (write: W) => void,
    failed: (write: W, error: Error) => void,
  ) {
    this.#open = open;
    this.#nowMs = nowMs;
    this.#ready = ready;
    this.#failed = failed;
  }

  get current(): WriteSession | undefined {
    return this.#session;
  }

  /** Whether the current session was opened in another shard. */
  get isGuest(): boolean {
    return this.#isGuest && this.#session !== undefined;
  }

  /** Assigns a sequence number to a write and calls `ready`, synchronously if possible. */
  number(write: W): void {
    if (this.#waiting === 0 && this.#assign(write)) {
      this.#ready(write);
      return;
    }
    write.isQueued = true;
    this.#waiting++;
    this.#queue.push(write);
  }

  /** The error of the last failed attempt to open a session, which explains why writes are queued. */
  get lastError(): Error | undefined {
    return this.#opening?.lastError;
  }

  /** Removes a write from the queue, if it is queued. */
  leave(write: W): void {
    if (!write.isQueued) return;
    this.#left(write);
    if (this.#waiting === 0) this.#giveUp();
    if (this.#queue.size > 2 * this.#waiting) this.#compact();
  }

  /** Marks the write with this number as finished, and serves any queued writes. */
  release({ session, sequence }: WriteNumber): void {
    session.release(sequence);
    if (this.#queue.size > 0) this.#serve();
  }

  /** Stops using a session for new writes, for example because the server no longer knows it. */
  lost(session: WriteSession): void {
    if (session === this.#session) this.#session = undefined;
  }

  /** Tries to assign a sequence number. Returns false if the write has to wait. */
  #assign(write: W): boolean {
    const nowMs = this.#nowMs();
    if (nowMs < this.#unnumberedUntilMs) return true;
    if (this.#session?.isOld(nowMs)) this.#session = undefined;
    if (this.#session === undefined) this.#openOne();
    write.number = this.#session?.take(nowMs);
    return write.number !== undefined;
  }

  #openOne(): void {
    if (this.#opening !== undefined) return;
    const opening = this.#open();
    this.#opening = opening;
    opening.id.then(
      (id) => {
        if (opening === this.#opening) this.#opened(id);
      },
      (error: Error) => {
        if (opening !== this.#opening) return;
        if (sessionsFull.test(error.message)) this.#opened(undefined, reopenMs);
        else this.#failAll(error);
      },
    );
  }

  /** Serves the queued writes. Without an `id`, the next attempt to open a session follows after `retryMs`. */
  #opened(id: number | bigint | undefined, retryMs: number = Number.POSITIVE_INFINITY): void {
    this.#isGuest = this.#opening?.isGuest === true;
    this.#opening = undefined;
    if (id === undefined) this.#unnumberedUntilMs = this.#nowMs() + retryMs;
    else this.#session = new WriteSession(id, this.#nowMs());
    this.#serve();
  }

  #giveUp(): void {
    const opening = this.#opening;
    this.#opening = undefined;
    opening?.giveUp();
  }

  #failAll(error: Error): void {
    this.#opening = undefined;
    const queue = this.#queue;
    this.#queue = new Fifo();
    for (let write = queue.shift(); write !== undefined; write = queue.shift()) {
      if (!write.isQueued) continue;
      this.#left(write);
      this.#failed(write, error);
    }
  }

  #serve(): void {
    for (let write = this.#queue.peek(); write !== undefined; write = this.#queue.peek()) {
      if (write.isQueued && !this.#assign(write)) return;
      this.#queue.shift();
      if (!write.isQueued) continue;
      this.#left(write);
      // The write may finish within this call and release its number, which re-enters #serve.
      this.#ready(write);
    }
  }

  #left(write: W): void {
    write.isQueued = false;
    this.#waiting--;
  }

  /** Removes cancelled writes from the queue. */
  #compact(): void {
    const queue = this.#queue;
    this.#queue = new Fifo();
    for (let write = queue.shift(); write !== undefined; write = queue.shift())
      if (write.isQueued) this.#queue.push(write);
  }
}

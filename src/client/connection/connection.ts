import { formatAddress } from "../../base/address.ts";
import type { Applied } from "../../base/errors.ts";
import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { ConnectHandler, Dialer, DialledStream, TlsOptions } from "../../platform/net/net-connect.ts";
import { realMicrotask } from "../../platform/real-time.ts";
import type { Reply } from "../../protocol/reply.ts";
import { BROKEN, type BulkForm, PARTIAL, PUSH, ReplyDecoder } from "../../protocol/reply-decoder.ts";
import { type RequestArgument, RequestWriter } from "../../protocol/request-encoder.ts";
import { ConnectionError, socketFailure, withApplied } from "../errors.ts";
import { Deadlines } from "../operations/deadlines.ts";
import { Call, heartbeat, type PendingRequest } from "../operations/pending-request.ts";
import { type Credentials, handshake } from "./handshake.ts";

export interface ConnectionOptions extends Credentials {
  readonly host: string;
  readonly port: number;
  /** Whether bulk strings are decoded as strings or as Buffers. */
  readonly bulkForm: BulkForm;
  /** The timeout for connecting, including the handshake. */
  readonly connectMs: number;
  /** The default timeout for calls, or 0 for none. */
  readonly callMs: number;
  /**
   * The connection is closed if replies are pending and no data arrives for this long. Disabled if absent.
   */
  readonly silenceMs?: number;
  /**
   * If true, `silenceMs` applies only while the oldest pending command is a heartbeat or an abandoned
   * call. Used for connections that may run blocking commands.
   */
  readonly isPatient?: boolean;
  /**
   * Called when `silenceMs` has passed. If it resolves with true, the server is busy and not dead, and the
   * connection waits for another `silenceMs`.
   */
  readonly isServerPaused?: (() => Promise<boolean>) | undefined;
  /** The idle time after which the connection gets a heartbeat. Disabled if absent. */
  readonly heartbeatMs?: number;
  /** The TLS options. If absent, the connection is unencrypted. */
  readonly tls?: TlsOptions | undefined;
  /** Called for RESP3 push messages. */
  readonly onPush?: (items: readonly Reply[]) => void;
  /**
   * Called once when the connection closes, if its handshake had completed. `error` is undefined after
   * `close()`.
   */
  readonly onClosed?: (error: ConnectionError | undefined) => void;
}

export interface CallOptions {
  /**
   * Whether this reply's bulk strings are decoded as strings or as Buffers. Defaults to the connection's
   * setting.
   */
  readonly bulkForm?: BulkForm | undefined;
  /** The timeout for this call, or 0 for none. */
  readonly deadlineMs?: number;
  /**
   * Aborts the call, which then rejects with `KvClientError` ABORTED. The server may still execute the
   * command.
   */
  readonly signal?: AbortSignal | undefined;
}

export interface ClientEnvironment {
  readonly dialer: Dialer;
  readonly clock: Clock;
  /** The name of this machine; "localhost" by default. */
  readonly host?: string;
}

const keepAliveMs = 60_000;
const outputBytes = 16_384;
/** The interval of the liveness check, which detects read timeouts and sends heartbeats. */
const watchMs = 100;
/**
 * The longest wait for a busy server. Without it, a broken connection would go undetected for as long as
 * other clients keep the server busy.
 */
const pausedMsMax = 4 * limits.hungCommandMsMin;

/** Opens a connection and performs the handshake. Rejects with `ConnectionError`. */
export async function connect(options: ConnectionOptions, outside: ClientEnvironment): Promise<Connection> {
  const connection = dialled(options, outside);
  await connection.introduce();
  return connection;
}

/**
 * Starts opening a connection. The caller must then call `introduce` to perform the handshake, and may
 * destroy the connection at any time. Throws `ConnectionError` for unusable options, such as an invalid TLS
 * key.
 */
export function dialled(options: ConnectionOptions, outside: ClientEnvironment): Connection {
  try {
    return new Connection(options, outside);
  } catch (error) {
    throw socketFailure(formatAddress(options), error as Error, false);
  }
}

export type { Connection };

/**
 * A connection to one server. Commands are pipelined: those issued in the same tick go out in one write, and
 * replies arrive in command order. Each `PendingRequest` (the sender of one or more commands) receives either all its
 * replies, including error replies, or one `ConnectionError` that says whether its commands may have been
 * executed.
 *
 * The path of a command (top) and of its waiter (bottom):
 *
 *     send() ─┬─► #output ── microtask ──► stream ──► server
 *             └─► #waiting ── its reply ──► waiter.answered()
 */
class Connection {
  /** "HOST:PORT" of the server. */
  readonly address: string;
  /** The negotiated RESP version. It is 2 if the server does not support HELLO 3. */
  protocol: 2 | 3 = 3;
  /**
   * Whether the connection is lent to a caller of `acquire`. No heartbeat is sent then, since it could
   * land between the caller's MULTI and EXEC.
   */
  isLent = false;

  readonly #options: ConnectionOptions;
  readonly #clock: Clock;
  readonly #stream: DialledStream;
  readonly #decoder: ReplyDecoder;
  /**
   * The state only moves forward. Commands are accepted until "closing", and replies are delivered until
   * "closed".
   */
  #state: "connecting" | "open" | "closing" | "closed" = "connecting";
  /**
   * Whether the handshake has completed. Until then, a failure rejects `introduce` instead of calling
   * `onClosed`.
   */
  #isIntroduced = false;
  /** Why the connection was closed. */
  #reason: ConnectionError | undefined;
  /** One entry per pending reply, in command order: the waiter that will receive it. */
  readonly #waiting = new Fifo<PendingRequest>();
  readonly #output = new RequestWriter(outputBytes);
  /** Number of entries at the end of #waiting whose commands are still in #output. */
  #unsent = 0;
  readonly #deadlines: Deadlines;
  #watch: Timer | undefined;
  /**
   * The number of liveness checks since the connection last made progress: it received or sent bytes, or its
   * queue became non-empty.
   */
  #quietChecks = 0;
  #queuedBytes = 0;
  #isCheckingPause = false;
  /** How long the connection has waited for a busy server since it last received data. */
  #pausedMs = 0;
  /** Extra time allowed beyond `silenceMs` while the replies to very large commands are pending. */
  #longMs = 0;
  readonly #gone = Promise.withResolvers<void>();

  constructor(options: ConnectionOptions, { dialer, clock }: ClientEnvironment) {
    this.#options = options;
    this.#clock = clock;
    this.address = formatAddress(options);
    this.#decoder = new ReplyDecoder(options.bulkForm);
    this.#deadlines = new Deadlines(clock);
    const { host, port, tls } = options;
    this.#stream = dialer.connect({ host, port, tls, keepAliveMs, handler: this.#handler() });
  }

  async introduce(): Promise<void> {
    const { connectMs } = this.#options;
    const timer = this.#clock.after(connectMs, () => this.destroy(this.#timeout(connectMs, "no")));
    try {
      this.protocol = await handshake((args) => this.call(args, { deadlineMs: 0 }), this.#options);
      // The server may have closed the connection right after its last reply.
      if (!this.isOpen) throw this.#reason ?? new ConnectionError("CLOSED", `${this.address} closed`);
      this.#isIntroduced = true;
      this.#watch = this.#clock.every(watchMs, () => this.#checkLiveness());
    } catch (error) {
      // Only the handshake was sent, so no caller's command can have been executed.
      const failure = withApplied(error as ConnectionError, "no");
      this.destroy(failure);
      throw failure;
    } finally {
      timer.cancel();
    }
  }

  /** Number of pending replies. */
  get inFlight(): number {
    return this.#waiting.size;
  }

  /** Whether all pending commands were issued in this tick, so that the server has received none of them. */
  get isCollecting(): boolean {
    return this.#unsent === this.#waiting.size;
  }

  /** The request that gets the next reply. */
  get oldest(): PendingRequest | undefined {
    return this.#waiting.peek();
  }

  /** Whether the connection accepts commands. */
  get isOpen(): boolean {
    return this.#state === "open";
  }

  /**
   * Sends the commands that the waiter encodes. If they are not accepted, returns an error without notifying
   * the waiter. Propagates errors thrown by `encode`.
   */
  send(waiter: PendingRequest): ConnectionError | undefined {
    if (this.#state === "closing" || this.#state === "closed") {
      return new ConnectionError("CLOSED", `the connection to ${this.address} is closed`);
    }
    const output = this.#output;
    const before = output.length;
    let count = 0;
    try {
      count = waiter.encode(output);
    } finally {
      if (count === 0) output.truncate(before);
    }
    if (!this.#hasRoom(count)) {
      output.truncate(before);
      return new ConnectionError("BUSY", `too many calls are pending for ${this.address}: call again later`);
    }
    if (before === 0) realMicrotask(() => this.#flush());
    if (this.#waiting.size === 0) this.#quietChecks = 0;
    this.#unsent += count;
    for (let i = 0; i < count; i++) this.#waiting.push(waiter);
    return undefined;
  }

  /** Sends one command. Resolves with the server's reply, rejects with ConnectionError. */
  call(args: readonly RequestArgument[], options: CallOptions = {}): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const { callMs } = this.#options;
      const { deadlineMs = callMs, bulkForm = this.#options.bulkForm, signal } = options;
      const call = new Call(args, bulkForm, resolve, reject);
      const refusal = this.send(call);
      if (refusal !== undefined) {
        reject(refusal);
        return;
      }
      if (signal !== undefined) call.abortOn(signal);
      if (deadlineMs > 0)
        call.expiresAfter(deadlineMs, this.#deadlines, () => this.#timeout(deadlineMs, "maybe"));
    });
  }

  /** Stops accepting commands, waits for pending replies, then closes the connection. */
  close(): Promise<void> {
    if (this.#state !== "closed") this.#state = "closing";
    this.#endWhenIdle();
    return this.#gone.promise;
  }

  /** Closes the connection immediately and fails all pending commands with `error`. */
  destroy(error: ConnectionError): void {
    this.#enterClosed(error);
    this.#stream.destroy();
  }

  #hasRoom(count: number): boolean {
    // An idle connection accepts a call of any size, or a large transaction could never be sent.
    if (this.#waiting.size === 0) return true;
    const unsentBytes = this.#stream.unsentBytes + this.#output.length;
    return this.#waiting.size + count <= limits.callsWaitingMax && unsentBytes <= limits.callBytesUnsentMax;
  }

  #flush(): void {
    const { length } = this.#output;
    if (length === 0) return;
    this.#unsent = 0;
    if (length > limits.wholeArgumentBytesMax)
      this.#longMs = Math.max(this.#longMs, length / limits.longBytesPerMs);
    const isSent = this.#stream.write(this.#output.written);
    this.#output.clear(!isSent);
  }

  #handler(): ConnectHandler {
    return {
      connected: () => {
        if (this.#state === "connecting") this.#state = "open";
      },
      received: (buffer, length) => this.#receive(buffer, length),
      drained: () => {},
      ended: () => this.destroy(new ConnectionError("CLOSED", `${this.address} closed the connection`)),
      closed: (error) => this.#streamClosed(error),
    };
  }

  #receive(buffer: Buffer, length: number): boolean {
    this.#quietChecks = 0;
    this.#pausedMs = 0;
    this.#decoder.push(buffer, length);
    while (this.#state !== "closed") {
      const first = this.#waiting.peek();
      if (first !== undefined) this.#decoder.bulkForm = first.bulkForm;
      const found = this.#decoder.next();
      if (found === PARTIAL) return true;
      if (found === BROKEN) this.#giveUp(this.#decoder.error);
      else if (found === PUSH) this.#options.onPush?.(this.#decoder.value as readonly Reply[]);
      else this.#answer(this.#decoder.value);
    }
    return false;
  }

  /** Delivers a reply to the oldest waiter. */
  #answer(reply: Reply): void {
    const waiter = this.#waiting.shift();
    if (waiter === undefined) {
      this.#giveUp("a reply came without a command");
      return;
    }
    if (this.#waiting.size === 0) this.#longMs = 0;
    waiter.answered(reply);
    this.#endWhenIdle();
  }

  #endWhenIdle(): void {
    if (this.#state === "closing" && this.#waiting.every(({ isOver }) => isOver)) this.#stream.end();
  }

  /**
   * Detects a dead server: closes the connection if pending replies time out, and sends a heartbeat if it is idle.
   */
  #checkLiveness(): void {
    this.#endWhenIdle();
    // Progress in sending a large value over a slow link counts as activity.
    const { queuedBytes } = this.#stream;
    if (queuedBytes < this.#queuedBytes) this.#quietChecks = 0;
    this.#queuedBytes = queuedBytes;
    this.#quietChecks++;
    const quietMs = (this.#quietChecks - 1) * watchMs;
    const { silenceMs = Number.POSITIVE_INFINITY, heartbeatMs = Number.POSITIVE_INFINITY } = this.#options;
    if (this.#waiting.size > 0) {
      if (this.#options.isPatient === true && !this.#waiting.peek()!.isOver) return;
      if (quietMs >= silenceMs + this.#longMs) void this.#endUnlessPaused(silenceMs);
    } else if (quietMs >= heartbeatMs && this.#state === "open" && !this.isLent)
      // The heartbeat must use the connection's `bulkForm`, because push messages are decoded with the `bulkForm`
      // of the oldest pending command.
      this.send({ ...heartbeat, bulkForm: this.#options.bulkForm });
  }

  /** Closes a connection whose replies are overdue, unless the server is busy with a long command. */
  async #endUnlessPaused(silenceMs: number): Promise<void> {
    const { isServerPaused } = this.#options;
    if (this.#isCheckingPause) return;
    if (isServerPaused !== undefined && this.#pausedMs < pausedMsMax) {
      this.#isCheckingPause = true;
      const checks = this.#quietChecks;
      const isPaused = await isServerPaused();
      this.#isCheckingPause = false;
      // A reply has arrived meanwhile.
      if (this.#quietChecks < checks) return;
      if (isPaused) {
        this.#pausedMs += this.#quietChecks * watchMs;
        this.#quietChecks = 0;
        return;
      }
    }
    this.destroy(this.#timeout(silenceMs, "no"));
  }

  #giveUp(reason: string): void {
    this.destroy(new ConnectionError("BROKEN", `${this.address} does not speak RESP: ${reason}`));
  }

  #timeout(ms: number, applied: Applied): ConnectionError {
    const cause = this.#stream.isResolving ? ": its name has not resolved; check DNS" : "";
    return new ConnectionError("TIMEOUT", `${this.address} did not answer within ${ms} ms${cause}`, applied);
  }

  #streamClosed(error: Error | undefined): void {
    if (error !== undefined)
      this.#enterClosed(socketFailure(this.address, error, this.#state !== "connecting"));
    else
      this.#enterClosed(
        this.#waiting.size > 0 ? new ConnectionError("CLOSED", `${this.address} closed`) : undefined,
      );
  }

  /** Enters the "closed" state. Every way of closing goes through here. */
  #enterClosed(error: ConnectionError | undefined): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#reason = error;
    this.#watch?.cancel();
    if (error !== undefined) this.#failAll(error);
    if (this.#isIntroduced) this.#options.onClosed?.(error);
    this.#gone.resolve();
  }

  #failAll(error: ConnectionError): void {
    const sent = this.#waiting.size - this.#unsent;
    // If the connection was never opened, nothing was sent, even if the stream had accepted it.
    const ofSent = withApplied(error, error.code === "UNREACHABLE" ? "no" : "maybe");
    const ofUnsent = withApplied(error, "no");
    const { size } = this.#waiting;
    let last: PendingRequest | undefined;
    for (let i = 0; i < size; i++) {
      const waiter = this.#waiting.shift()!;
      // A waiter's queue entries are adjacent. Notify it only once.
      if (waiter !== last) waiter.failed(i < sent ? ofSent : ofUnsent);
      last = waiter;
    }
    this.#unsent = 0;
    this.#output.clear(false);
  }
}

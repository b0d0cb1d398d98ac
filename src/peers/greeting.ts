import { limits } from "../base/limits.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import type { Stream, StreamHandler } from "../platform/net/net.ts";
import type { ConnectHandler, DialledStream } from "../platform/net/net-connect.ts";
import { type AuthorizationResult, Handshake } from "./handshake.ts";
import type { Hello } from "./hello.ts";
import type { ClusterSecrets } from "./secrets.ts";

export interface HandshakeConnectionParts {
  readonly own: Hello;
  readonly secrets: ClusterSecrets;
  readonly clock: Clock;
  authorize(theirs: Hello, secret: string): AuthorizationResult;
  /**
   * Called when the handshake is done, with the secret that both sides have proven. Returns the handler that
   * takes over the connection.
   */
  opened(stream: Stream, theirs: Hello, secret: string): StreamHandler;
  /** Called once, instead of `opened`, if the handshake fails. */
  failed(failure: HandshakeFailure): void;
}

/** The end of the reason for rejecting a node that is still founding or joining a cluster. */
export const noClusterYet = "belongs to no cluster yet";

/** The end of the reason for rejecting a member of another Raft group. */
export const otherShard = "are members of different shards";

/** Returns the log level for a failed handshake. Failures are normal while a cluster or shard is being founded. */
export function logLevelOf(reason: string): "debug" | "info" {
  return reason.endsWith(noClusterYet) || reason.endsWith(otherShard) ? "debug" : "info";
}

export interface HandshakeFailure {
  readonly reason: string;
  /** Whether the connection was refused (ECONNREFUSED), which means that no process is listening. */
  readonly isRefusal: boolean;
  /** Whether the peer has rejected this node. */
  readonly isRejected: boolean;
  /** The peer's Hello message, if it was received. */
  readonly theirs: Hello | undefined;
}

type HandshakeStream = Stream & Pick<DialledStream, "isResolving">;

/**
 * Runs the handshake on a connection between members, then passes the connection to the handler that
 * `HandshakeConnectionParts.opened` returns.
 */
export class HandshakeConnection implements ConnectHandler {
  readonly #parts: HandshakeConnectionParts;
  readonly #handshake: Handshake;
  #timer: Timer;
  /** The monotonic time at which the connection was established or the last line was processed. */
  #progressMs: number | undefined;
  #stream: HandshakeStream | undefined;
  /** Handshake text to send once the stream is connected. */
  #unsent = "";
  #pending: Buffer = Buffer.alloc(0);
  #isProcessing = false;
  #nextHandler: StreamHandler | undefined;
  #isFinished = false;

  constructor(role: "dialer" | "acceptor", parts: HandshakeConnectionParts) {
    this.#parts = parts;
    const { own, secrets } = parts;
    this.#timer = this.#startTimer(limits.peerGreetingMsMax);
    this.#handshake = new Handshake(role, {
      own,
      secrets,
      authorize: (theirs, secret) => parts.authorize(theirs, secret),
      sendLine: (line) => this.#sendLine(line),
    });
  }

  /** Attaches the stream, which is either accepted or still connecting. */
  use(stream: HandshakeStream): this {
    this.#stream = stream;
    return this;
  }

  /** Aborts the handshake without calling `failed`. */
  cancel(): void {
    this.#isFinished = true;
    this.#timer.cancel();
    this.#stream?.destroy();
  }

  connected(): void {
    this.#progressMs = this.#parts.clock.monotonicMs();
    this.#stream!.write(Buffer.from(this.#unsent));
    this.#unsent = "";
  }

  received(buffer: Buffer, length: number): boolean {
    if (this.#nextHandler !== undefined) return this.#nextHandler.received(buffer, length);
    if (this.#isFinished) return true;
    this.#pending = Buffer.concat([this.#pending, buffer.subarray(0, length)]);
    if (!this.#isProcessing) void this.#processLines();
    return true;
  }

  drained(): void {
    this.#nextHandler?.drained();
  }

  ended(): void {
    if (this.#nextHandler !== undefined) this.#nextHandler.ended();
    else this.#fail("it closed the connection");
  }

  closed(error: Error | undefined): void {
    if (this.#nextHandler !== undefined) {
      this.#nextHandler.closed(error);
      return;
    }
    const isRefusal = (error as NodeJS.ErrnoException | undefined)?.code === "ECONNREFUSED";
    this.#fail(
      isRefusal ? "nothing listens there" : (error?.message ?? "it closed the connection"),
      isRefusal,
    );
  }

  /** Each step needs an event loop iteration on both sides, so a busy node may take longer as long as it makes progress. */
  #startTimer(delayMs: number): Timer {
    const { clock } = this.#parts;
    return clock.after(delayMs, () => {
      const leftMs = (this.#progressMs ?? -Infinity) + limits.peerGreetingMsMax - clock.monotonicMs();
      if (leftMs >= 1) this.#timer = this.#startTimer(leftMs);
      else if (this.#stream?.isResolving)
        this.#fail(`its name did not resolve within ${limits.peerGreetingMsMax} ms; check DNS`);
      else this.#fail(`the handshake made no progress for ${limits.peerGreetingMsMax} ms`);
    });
  }

  async #processLines(): Promise<void> {
    this.#isProcessing = true;
    const handshake = this.#handshake;
    while (!this.#isFinished && !handshake.isDone && handshake.refusal === undefined) {
      const end = this.#pending.indexOf(10);
      if (end < 0 || end > limits.peerLineBytesMax) break;
      const line = this.#pending.toString("utf8", 0, end);
      this.#pending = this.#pending.subarray(end + 1);
      await handshake.take(line);
      this.#progressMs = this.#parts.clock.monotonicMs();
    }
    this.#isProcessing = false;
    if (this.#isFinished) return;
    if (handshake.refusal !== undefined)
      this.#fail(
        handshake.isRefusedByThem ? `it rejected this node: ${handshake.refusal}` : handshake.refusal,
      );
    else if (handshake.isDone) this.#handOver();
    else if (this.#pending.length > limits.peerLineBytesMax)
      this.#fail("it does not speak the protocol of members");
  }

  #handOver(): void {
    this.#isFinished = true;
    this.#timer.cancel();
    this.#nextHandler = this.#parts.opened(this.#stream!, this.#handshake.theirs!, this.#handshake.secret!);
    const rest = this.#pending;
    this.#pending = Buffer.alloc(0);
    if (rest.length > 0 && !this.#nextHandler.received(rest, rest.length)) this.#stream!.pause();
  }

  #sendLine(line: string): void {
    if (this.#stream === undefined) this.#unsent += `${line}\n`;
    else this.#stream.write(Buffer.from(`${line}\n`));
  }

  #fail(reason: string, isRefusal = false): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#timer.cancel();
    // Use `end` rather than `destroy`, so that the rejection reason is still sent.
    this.#stream?.end();
    const { theirs, isRefusedByThem: isRejected } = this.#handshake;
    this.#parts.failed({ reason, isRefusal, isRejected, theirs });
  }
}

import type { Clock, Timer } from "../../platform/clock.ts";
import { likelyProtocol, type Protocol, ProtocolDetector } from "../../protocol/protocol-detector.ts";

/**
 * Detects the protocol of a connection that starts with inline commands. After 50 ms without input, the
 * client is assumed to be waiting for a reply. Multiple lines suggest a program, which may pause between
 * them, so the timeout is 50 ms per line, up to 500 ms. If lines keep arriving, the protocol is decided after
 * one second.
 */
export class BufferingDetector {
  readonly #detector: ProtocolDetector;
  readonly #clock: Clock;
  readonly #onWait: () => void;
  #timer: Timer | undefined;
  /** Timer ticks since the first line arrived. */
  #ticks = 0;
  /** Timer ticks since the last input. */
  #idleTicks = 0;

  /** `onWait` is called once, when the client appears to be waiting for a reply to the buffered lines. */
  constructor(isUnauthenticated: () => boolean, clock: Clock, onWait: () => void) {
    this.#detector = new ProtocolDetector(isUnauthenticated);
    this.#clock = clock;
    this.#onWait = onWait;
  }

  /** The offset after the PING line, once `next` has returned "ping". */
  get position(): number {
    return this.#detector.position;
  }

  /**
   * Returns the protocol, "ping" for a PING that both protocols answer identically, or undefined if more
   * input is needed.
   */
  next(bytes: Buffer, at: number, end: number): Protocol | "ping" | undefined {
    const found = this.#detector.next(bytes, at, end);
    if (found !== undefined) return found;
    if (this.#ticks > ticksMax) return likelyProtocol(bytes, at, end);
    this.#idleTicks = 0;
    if (this.#detector.lineCount > 0) this.#timer ??= this.#clock.every(tickMs, () => this.#tick());
    return undefined;
  }

  /** Stops the timer, because the protocol is known or the connection is closed. */
  cancel(): void {
    this.#timer?.cancel();
  }

  /**
   * Checks the idle timeout. It spans two ticks per line, so that input that arrived while the event loop was
   * blocked is read before it expires.
   */
  #tick(): void {
    this.#ticks++;
    if (++this.#idleTicks < 2 * Math.min(this.#detector.lineCount, countedLinesMax)) return;
    this.cancel();
    this.#onWait();
  }
}

const tickMs = 25;
const countedLinesMax = 10;
const ticksMax = 40;

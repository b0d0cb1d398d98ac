import type { Clock, Timer } from "../../platform/clock.ts";
import { likelyProtocol, Opening, type Protocol } from "../../protocol/opening.ts";

/**
 * Detects the protocol of a connection that starts with inline commands. After 50 ms without input, the
 * client is assumed to be waiting for a reply. Several lines at once come from a program, which may pause
 * between them, so the timeout is 50 ms per line, up to half a second. If lines keep arriving, the protocol
 * is decided after one second.
 */
export class FirstLines {
  readonly #opening: Opening;
  readonly #clock: Clock;
  readonly #onWait: () => void;
  #timer: Timer | undefined;
  /** Timer ticks since the first line arrived. */
  #looks = 0;
  /** Timer ticks since the last input. */
  #quietLooks = 0;

  /** `onWait` is called once, when the client appears to be waiting for a reply to the buffered lines. */
  constructor(isStranger: () => boolean, clock: Clock, onWait: () => void) {
    this.#opening = new Opening(isStranger);
    this.#clock = clock;
    this.#onWait = onWait;
  }

  /** The offset after the PING line, once `next` has returned "ping". */
  get position(): number {
    return this.#opening.position;
  }

  /**
   * Returns the protocol, "ping" for a PING that both protocols answer identically, or undefined if more
   * input is needed.
   */
  next(bytes: Buffer, at: number, end: number): Protocol | "ping" | undefined {
    const found = this.#opening.next(bytes, at, end);
    if (found !== undefined) return found;
    if (this.#looks > looksMax) return likelyProtocol(bytes, at, end);
    this.#quietLooks = 0;
    if (this.#opening.lineCount > 0) this.#timer ??= this.#clock.every(lookMs, () => this.#look());
    return undefined;
  }

  /** Stops the timer, because the protocol is known or the connection is closed. */
  cancel(): void {
    this.#timer?.cancel();
  }

  /**
   * Waits two ticks per line: if the event loop was blocked, input that arrived meanwhile is read between the
   * two.
   */
  #look(): void {
    this.#looks++;
    if (++this.#quietLooks < 2 * Math.min(this.#opening.lineCount, patientLines)) return;
    this.cancel();
    this.#onWait();
  }
}

const lookMs = 25;
const patientLines = 10;
const looksMax = 40;

import type { PeerMessage } from "../../src/peers/message.ts";
import { peerText } from "./peer-text.ts";

/** A raw trace event. It is formatted only when it is read. */
interface Moment {
  readonly atMs: number;
  readonly text: string;
  readonly message: PeerMessage | undefined;
}

/**
 * The trace of a run: a hash of all events, which shows whether two runs are identical, and the last lines
 * for debugging.
 */
export class Trace {
  /** Called with every line as it is produced. This is slow and meant for debugging a single seed. */
  onLine: ((line: string) => void) | undefined;
  #nowMs = 0;
  readonly #last: Moment[] = [];
  readonly #linesMax: number;
  #count = 0;
  #low = 0x811c9dc5;
  #high = 0x2545f491;

  constructor(linesMax = 2_000) {
    this.#linesMax = linesMax;
  }

  /** The hash of all events so far, as 16 hexadecimal digits. */
  get hash(): string {
    return hex(this.#high) + hex(this.#low);
  }

  /** The last lines, the oldest first. */
  get lines(): string[] {
    const start = this.#count % this.#linesMax;
    const inOrder = [...this.#last.slice(start), ...this.#last.slice(0, start)];
    return inOrder.map(lineOf);
  }

  /** Records the start of an event. */
  time(atMs: number): void {
    this.#nowMs = atMs;
    float[0] = atMs;
    this.mix(floatBits[0]!);
    this.mix(floatBits[1]!);
  }

  /** Mixes a 32-bit value into the hash. */
  mix(value: number): void {
    const low = Math.imul(this.#low ^ value, 0x9e3779b1);
    this.#low = low ^ (low >>> 15);
    const high = Math.imul(this.#high + (value ^ low), 0x85ebca6b);
    this.#high = high ^ (high >>> 13);
  }

  /** Records a human-readable line. */
  note(text: string): void {
    for (let i = 0; i < text.length; i++) this.mix(text.charCodeAt(i));
    this.#keep({ atMs: this.#nowMs, text, message: undefined });
  }

  /** Records what happened to a message. `crc` is the checksum of its bytes. */
  message(what: string, message: PeerMessage, crc: number): void {
    this.mix(crc);
    this.#keep({ atMs: this.#nowMs, text: what, message });
  }

  #keep(moment: Moment): void {
    this.#last[this.#count++ % this.#linesMax] = moment;
    this.onLine?.(lineOf(moment));
  }
}

const float = new Float64Array(1);
const floatBits = new Uint32Array(float.buffer);

function hex(word: number): string {
  return (word >>> 0).toString(16).padStart(8, "0");
}

/** `   12034.512 n1 > n2 VOTE_REQUEST term=6 candidate=n1`. */
function lineOf({ atMs, text, message }: Moment): string {
  const words = message === undefined ? text : `${message.from} ${text} ${message.to} ${peerText(message)}`;
  return `${atMs.toFixed(3).padStart(11)} ${words}`;
}

import type { Duplex } from "node:stream";
import { valueBytes } from "./set-batch.ts";

export interface LaneRequest {
  readonly bytes: Buffer;
  readonly kind: "set" | "get";
  /** The time at which the request was scheduled to be sent, even if it was sent later. */
  readonly intendedMs: number;
}

const plus = 43;
const minus = 45;
const dollar = 36;
/** The first byte and length of a correct reply. All keys exist and all values have the same size. */
const answers = {
  set: { firstByte: plus, bytes: "+OK\r\n".length },
  get: { firstByte: dollar, bytes: `$${valueBytes}\r\n\r\n`.length + valueBytes },
} as const;

/** The maximum number of outstanding requests per connection, enough for minutes of any realistic load. */
const waitingMax = 1 << 16;

/** One connection of an open-loop load: requests are sent without waiting for earlier replies. */
export class Lane {
  readonly #socket: Duplex;
  readonly #onAnswer: (latencyMs: number) => void;
  /** A ring buffer of the scheduled times of outstanding requests. */
  readonly #intendedMs: Float64Array = new Float64Array(waitingMax);
  readonly #isGet: Uint8Array = new Uint8Array(waitingMax);
  #sent = 0;
  #answered = 0;
  /** Bytes remaining in the partially received reply. */
  #bytesLeft = 0;

  constructor(socket: Duplex, onAnswer: (latencyMs: number) => void) {
    this.#socket = socket;
    this.#onAnswer = onAnswer;
    socket.on("data", (chunk: Buffer) => this.#receive(chunk, performance.now()));
  }

  get isIdle(): boolean {
    return this.#sent === this.#answered;
  }

  send({ bytes, kind, intendedMs }: LaneRequest): void {
    if (this.#sent - this.#answered === waitingMax) throw new Error("the server does not answer");
    const place = this.#sent++ % waitingMax;
    this.#intendedMs[place] = intendedMs;
    this.#isGet[place] = kind === "get" ? 1 : 0;
    this.#socket.write(bytes);
  }

  #receive(chunk: Buffer, nowMs: number): void {
    let at = 0;
    while (at < chunk.length) {
      if (this.#bytesLeft === 0) this.#bytesLeft = this.#begin(chunk, at);
      const taken = Math.min(this.#bytesLeft, chunk.length - at);
      at += taken;
      this.#bytesLeft -= taken;
      if (this.#bytesLeft === 0) this.#onAnswer(nowMs - this.#intendedMs[this.#answered++ % waitingMax]!);
    }
  }

  /** Validates the reply that starts at offset `at` and returns its length. */
  #begin(chunk: Buffer, at: number): number {
    const answer = this.#isGet[this.#answered % waitingMax] === 1 ? answers.get : answers.set;
    const isMiss = chunk[at] === dollar && chunk[at + 1] === minus;
    if (this.isIdle || chunk[at] !== answer.firstByte || isMiss) {
      throw new Error(`an unexpected answer: ${JSON.stringify(chunk.toString("latin1", at, at + 200))}`);
    }
    return answer.bytes;
  }
}

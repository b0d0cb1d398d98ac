import type { BufferPool } from "../../base/memory/buffer-pool.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Protocol } from "../../protocol/protocol-detector.ts";
import { RequestDecoder } from "../../protocol/request-decoder.ts";
import { TextRequestDecoder } from "../../protocol/text.ts";
import { InputBuffer } from "./input-buffer.ts";
import { BufferingDetector } from "./protocol-detector.ts";

const STAR = 42;

export interface InputParts {
  readonly clock: Clock;
  readonly pool: BufferPool;
  /** The protocol of a client that starts with inline commands: the setting `inline-protocol`. */
  readonly inlineProtocol: Protocol | "auto";
  /** Whether the client still has to authenticate. */
  readonly isUnauthenticated: () => boolean;
  /** Called when the client turns out to use kvorum's line-based text protocol rather than Redis'. */
  readonly onText: (decoder: TextRequestDecoder) => void;
  /** Called for a PING before the protocol is known: both protocols answer it with the same bytes. */
  readonly onPing: () => void;
  /** Called when the protocol is decided without new input, so that the buffered lines can be executed. */
  readonly onOpened: () => void;
}

/** Buffers a client's unprocessed input and detects its protocol. */
export class Input {
  readonly kept: InputBuffer;
  /** Undefined until the client's protocol is known. */
  decoder: RequestDecoder | TextRequestDecoder | undefined;
  readonly #parts: InputParts;
  /** Detects the protocol of a connection that does not start with `*`, the first byte of a RESP command. */
  #detector: BufferingDetector | undefined;

  constructor(parts: InputParts) {
    this.#parts = parts;
    this.kept = new InputBuffer(parts.pool);
  }

  /** The memory for the argument offsets of the command being decoded. */
  get argumentOffsetsBytes(): number {
    return this.decoder?.args.offsetsBytes ?? 0;
  }

  /** Appends bytes [from, to) to the input buffer. Returns true if the buffer had to grow. */
  keep(buffer: Buffer, from: number, to: number): boolean {
    return this.kept.add(buffer, from, to, this.decoder?.wanted ?? 0);
  }

  /** Discards the first `count` bytes of the input buffer, whose commands were accepted. */
  drop(count: number): void {
    this.kept.drop(count);
    if (this.decoder instanceof RequestDecoder) this.decoder.release();
  }

  /**
   * Detects the protocol from the first bytes, answering any PING meanwhile. Returns the offset of the first
   * unprocessed byte.
   */
  open(bytes: Buffer, at: number, end: number): number {
    let p = at;
    while (p < end) {
      const { inlineProtocol, isUnauthenticated, clock, onPing } = this.#parts;
      const known = bytes[p] === STAR ? "redis" : inlineProtocol;
      if (known !== "auto") {
        this.#selectProtocol(known);
        break;
      }
      this.#detector ??= new BufferingDetector(isUnauthenticated, clock, () => this.endDetection());
      const found = this.#detector.next(bytes, p, end);
      if (found === undefined) break;
      if (found !== "ping") {
        this.#selectProtocol(found);
        break;
      }
      onPing();
      p = this.#detector.position;
    }
    return p;
  }

  /**
   * Ends protocol detection because the client is waiting for a reply or has closed its side. Lines that are
   * valid in both protocols are treated as the text protocol.
   */
  endDetection(): void {
    if (this.decoder !== undefined || this.kept.length === 0) return;
    this.#selectProtocol("text");
    this.#parts.onOpened();
  }

  /** Releases the buffer and timer of a closed connection. */
  clear(): void {
    this.#detector?.cancel();
    this.kept.clear();
  }

  #selectProtocol(protocol: Protocol): void {
    this.#detector?.cancel();
    this.#detector = undefined;
    if (protocol === "redis") {
      this.decoder = new RequestDecoder(this.#parts.isUnauthenticated);
      return;
    }
    const decoder = new TextRequestDecoder();
    this.decoder = decoder;
    this.#parts.onText(decoder);
  }
}

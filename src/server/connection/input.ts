import type { Clock } from "../../platform/clock.ts";
import type { Protocol } from "../../protocol/opening.ts";
import { RequestDecoder } from "../../protocol/request-decoder.ts";
import { TextDecoder } from "../../protocol/text.ts";
import { FirstLines } from "./first-lines.ts";
import { KeptBytes } from "./kept-bytes.ts";

const STAR = 42;

export interface InputParts {
  readonly clock: Clock;
  /** The protocol of a client that begins with lines: the setting `inline-protocol`. */
  readonly inlineProtocol: Protocol | "auto";
  /** Whether the client has still to give its password. */
  readonly isStranger: () => boolean;
  /** Called when the client turns out to speak the text protocol. */
  readonly onText: (decoder: TextDecoder) => void;
  /** Called for a PING before the protocol is known: both protocols answer it with the same bytes. */
  readonly onPing: () => void;
  /** Called when the protocol is decided without new bytes: the kept lines can be carried out. */
  readonly onOpened: () => void;
}

/** Holds the bytes of a client that are not processed yet, and finds out in which protocol to read them. */
export class Input {
  readonly kept: KeptBytes = new KeptBytes();
  /** Undefined until the client's protocol is known. */
  decoder: RequestDecoder | TextDecoder | undefined;
  readonly #parts: InputParts;
  /** Finds out the protocol of a connection that does not begin with `*`, the first byte of a RESP command. */
  #firstLines: FirstLines | undefined;

  constructor(parts: InputParts) {
    this.#parts = parts;
  }

  /** Memory for the positions of the arguments of the command that is being decoded. */
  get argumentsRoomBytes(): number {
    return this.decoder?.args.roomBytes ?? 0;
  }

  /** Copies bytes [from, to) to those that are kept. True: the buffer had to grow. */
  keep(buffer: Buffer, from: number, to: number): boolean {
    return this.kept.add(buffer, from, to, this.decoder?.wanted ?? 0);
  }

  /** Looks for the client's protocol in its first bytes. Returns the position of the first byte that is not answered. */
  open(bytes: Buffer, at: number, end: number): number {
    let p = at;
    while (p < end) {
      const { inlineProtocol, isStranger, clock, onPing } = this.#parts;
      const known = bytes[p] === STAR ? "redis" : inlineProtocol;
      if (known !== "auto") {
        this.#speak(known);
        break;
      }
      this.#firstLines ??= new FirstLines(isStranger, clock, () => this.endFirstLines());
      const found = this.#firstLines.next(bytes, p, end);
      if (found === undefined) break;
      if (found !== "ping") {
        this.#speak(found);
        break;
      }
      onPing();
      p = this.#firstLines.position;
    }
    return p;
  }

  /** The client waits for an answer, or sends no more: lines that both protocols know are read as the text protocol. */
  endFirstLines(): void {
    if (this.decoder !== undefined || this.kept.length === 0) return;
    this.#speak("text");
    this.#parts.onOpened();
  }

  /** Frees everything: the connection is gone. */
  clear(): void {
    this.#firstLines?.cancel();
    this.kept.clear();
  }

  #speak(protocol: Protocol): void {
    this.#firstLines?.cancel();
    this.#firstLines = undefined;
    if (protocol === "redis") {
      this.decoder = new RequestDecoder(this.#parts.isStranger);
      return;
    }
    const decoder = new TextDecoder();
    this.decoder = decoder;
    this.#parts.onText(decoder);
  }
}

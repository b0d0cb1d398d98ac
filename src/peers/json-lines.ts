import { limits } from "../base/limits.ts";
import type { Stream, StreamHandler } from "../platform/net/net.ts";

export type JsonObject = { readonly [field: string]: unknown };

export interface LineListener {
  /** Called for each line. `value` is undefined if the line is not a JSON object. */
  received(value: JsonObject | undefined): void;
  /** Called once, unless `end` was called first. */
  closed(reason: string): void;
}

const LF = 10;

/** Exchanges JSON objects over a stream, one per line. */
export class JsonLines implements StreamHandler {
  readonly #stream: Stream;
  readonly #listener: LineListener;
  /** The received part of the current line, and its size. */
  #chunks: Buffer[] = [];
  #bytes = 0;
  #isOpen = true;

  constructor(stream: Stream, listener: LineListener) {
    this.#stream = stream;
    this.#listener = listener;
  }

  send(value: JsonObject): void {
    if (this.#isOpen) this.#stream.write(Buffer.from(`${JSON.stringify(value)}\n`));
  }

  /** Closes the stream after the lines that were sent. */
  end(): void {
    if (this.#isOpen) this.#stream.end();
    this.#isOpen = false;
  }

  destroy(reason: string): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#stream.destroy();
    this.#listener.closed(reason);
  }

  received(buffer: Buffer, length: number): boolean {
    for (let rest = buffer.subarray(0, length); this.#isOpen && rest.length > 0;) {
      const chunk = Buffer.from(rest.subarray(0, rest.indexOf(LF) + 1 || rest.length));
      rest = rest.subarray(chunk.length);
      this.#chunks.push(chunk);
      this.#bytes += chunk.length;
      if (this.#bytes > limits.peerAnswerBytesMax) this.destroy("its message is too long");
      else if (chunk.at(-1) === LF) this.#endLine();
    }
    return true;
  }

  drained(): void {}

  ended(): void {
    this.closed(undefined);
  }

  closed(error: Error | undefined): void {
    this.destroy(error?.message ?? "it closed the connection");
  }

  #endLine(): void {
    const line = Buffer.concat(this.#chunks).toString();
    this.#chunks = [];
    this.#bytes = 0;
    this.#listener.received(parseObject(line));
  }
}

function parseObject(text: string): JsonObject | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? (value as JsonObject) : undefined;
  } catch {
    return undefined;
  }
}

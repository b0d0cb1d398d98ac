import assert from "node:assert/strict";
import type { Socket } from "node:net";

/** Encodes a POST request with a JSON body, or a GET request if there is none. `headers` end with CRLF. */
export function request(path: string, body?: unknown, headers = ""): string {
  const start = `${path} HTTP/1.1\r\nhost: localhost\r\n${headers}`;
  if (body === undefined) return `GET ${start}\r\n`;
  const text = JSON.stringify(body);
  return `POST ${start}content-type: application/json\r\ncontent-length: ${text.length}\r\n\r\n${text}`;
}

/** An HTTP/1.1 connection whose responses are searched as text. */
export class HttpClient {
  readonly socket: Socket;
  #text = "";
  #wake = (): void => {};

  constructor(socket: Socket) {
    this.socket = socket.on("close", () => this.#wake());
    socket.on("data", (part) => {
      this.#text += part.toString("latin1");
      this.#wake();
    });
  }

  /** Sends `text`, and consumes the input up to the first match of `expected`, which it returns. */
  async exchange(text: string, expected: RegExp): Promise<string> {
    if (text !== "") this.socket.write(text);
    const timeout = setTimeout(() => this.socket.destroy(), 60_000);
    while (!expected.test(this.#text) && !this.socket.destroyed)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    clearTimeout(timeout);
    const match = expected.exec(this.#text) ?? assert.fail(`expected ${expected}: ${this.#text.slice(-500)}`);
    this.#text = this.#text.slice(match.index + match[0].length);
    return match[0];
  }
}

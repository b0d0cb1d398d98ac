import { once } from "node:events";
import net from "node:net";
import type { Reply } from "../../src/protocol/reply.ts";
import { REPLY, ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";

/** Sends commands to a server, one at a time, and returns the replies with bulk strings as bytes. */
export class ReplyClient {
  readonly #socket: net.Socket;
  readonly #decoder = new ReplyDecoder("bytes");

  private constructor(socket: net.Socket) {
    this.#socket = socket;
  }

  static async connect(port: number): Promise<ReplyClient> {
    const socket = net.connect({ port, host: "127.0.0.1", noDelay: true });
    await once(socket, "connect");
    return new ReplyClient(socket);
  }

  async call(...words: readonly (string | Buffer)[]): Promise<Reply> {
    this.#socket.write(encodeRequest(words));
    while (this.#decoder.next() !== REPLY) {
      const [chunk] = (await once(this.#socket, "data")) as [Buffer];
      this.#decoder.push(chunk);
    }
    return this.#decoder.value;
  }

  close(): void {
    this.#socket.destroy();
  }
}

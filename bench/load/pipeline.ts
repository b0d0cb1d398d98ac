import type { Socket } from "node:net";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import { REPLY, ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import { connect } from "./connect.ts";

/** A connection that sends many commands at once and reads their replies, for loads whose speed is not measured. */
export class Pipeline {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<Buffer>;
  readonly #decoder = new ReplyDecoder("text");

  private constructor(socket: Socket) {
    this.#socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  static async open(port: number): Promise<Pipeline> {
    return new Pipeline(await connect(port));
  }

  /** Sends commands with ASCII arguments and returns their replies. Throws on an error reply. */
  async call(commands: readonly (readonly string[])[]): Promise<Reply[]> {
    let text = "";
    for (const words of commands) {
      text += `*${words.length}\r\n`;
      for (const word of words) text += `$${word.length}\r\n${word}\r\n`;
    }
    this.#socket.write(text, "latin1");
    const replies: Reply[] = [];
    while (replies.length < commands.length) {
      const chunk = await this.#chunks.next();
      if (chunk.done) throw new Error("the server has closed the connection");
      this.#decoder.push(chunk.value);
      while (this.#decoder.next() === REPLY) replies.push(this.#decoder.value);
    }
    const error = replies.find((reply) => reply instanceof ReplyError);
    if (error !== undefined) throw new Error(`the server has refused a command: ${error.message}`);
    return replies;
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}

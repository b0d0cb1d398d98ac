import { once } from "node:events";
import net from "node:net";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import { PUSH, REPLY, ReplyDecoder } from "../../../src/protocol/reply-decoder.ts";
import { encodeRequest, type RequestArgument } from "../../../src/protocol/request-encoder.ts";

/** The timeout for expected replies. It allows for a busy machine. */
const timeoutMs = 60_000;
const star = 0x2a;

/** A client that sends any bytes, valid or not, and exposes what it receives. */
export class RawClient {
  readonly socket: net.Socket;
  /** Received replies that the test has not consumed yet. Errors are strings such as "-ERR …". */
  readonly #replies: Reply[] = [];
  readonly #decoder = new ReplyDecoder("text");
  #text = "";
  #bytesReceived = 0;
  /** Whether the connection uses the text protocol instead of RESP. The first byte sent decides. */
  #isText: boolean | undefined;
  #isClosed = false;
  #wake: () => void = () => {};

  constructor(socket: net.Socket) {
    this.socket = socket;
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      this.#isClosed = true;
      this.#wake();
    });
  }

  /** Connects to a TCP port, or to the path of a Unix domain socket. */
  static async connect(port: number | string, host: string = "127.0.0.1"): Promise<RawClient> {
    const socket = net.connect(typeof port === "string" ? { path: port } : { port, host });
    await once(socket, "connect");
    return new RawClient(socket);
  }

  /** Like `connect`, for a client that returns all bulk strings as buffers. */
  static async connectForBytes(port: number): Promise<RawClient> {
    const client = await RawClient.connect(port);
    client.#decoder.bulkForm = "bytes";
    return client;
  }

  get bytesReceived(): number {
    return this.#bytesReceived;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  send(bytes: string | Buffer): void {
    const buffer = typeof bytes === "string" ? Buffer.from(bytes, "latin1") : bytes;
    this.#isText ??= buffer[0] !== star;
    this.socket.write(buffer);
  }

  /** Sends one command and resolves with its reply. */
  async call(...args: readonly RequestArgument[]): Promise<Reply> {
    this.send(encodeRequest(args));
    return this.reply();
  }

  /** Sends several commands in one write and resolves with their replies. */
  pipeline(commands: readonly (readonly RequestArgument[])[]): Promise<Reply[]> {
    this.send(Buffer.concat(commands.map((args) => encodeRequest(args))));
    return this.replies(commands.length);
  }

  /** Like `call`, for a command that replies with a binary string. */
  async callForBytes(...args: readonly RequestArgument[]): Promise<Buffer> {
    this.#decoder.bulkForm = "bytes";
    const reply = await this.call(...args);
    this.#decoder.bulkForm = "text";
    if (!Buffer.isBuffer(reply)) throw new Error(`expected a bulk string, got ${reply}`);
    return reply;
  }

  /** The next reply of a RESP connection. */
  async reply(): Promise<Reply> {
    await this.until(() => this.#replies.length > 0, "a reply");
    return this.#replies.shift()!;
  }

  async replies(count: number): Promise<Reply[]> {
    await this.until(() => this.#replies.length >= count, `${count} replies`);
    return this.#replies.splice(0, count);
  }

  /** The number of received replies that the test has not consumed yet. */
  get buffered(): number {
    return this.#replies.length;
  }

  /** Removes and returns all buffered replies. */
  take(): Reply[] {
    return this.#replies.splice(0);
  }

  /** The next line of a text connection. */
  async line(): Promise<string> {
    await this.until(() => this.#text.includes("\n"), "a line");
    const end = this.#text.indexOf("\n");
    const line = this.#text.slice(0, end);
    this.#text = this.#text.slice(end + 1);
    return line;
  }

  /** Waits until the server closes the connection, and returns the remaining RESP replies or text. */
  async rest(): Promise<{ readonly replies: Reply[]; readonly text: string }> {
    await this.until(() => this.#isClosed, "a close", true);
    return { replies: this.#replies.splice(0), text: this.#text };
  }

  /**
   * Waits until `condition` is true. Throws on timeout, or if the connection closes and `closes` is false.
   */
  async until(condition: () => boolean, what: string, closes: boolean = false): Promise<void> {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.#wake();
    }, timeoutMs);
    while (!condition()) {
      if (isLate || (this.#isClosed && !closes)) {
        clearTimeout(timer);
        throw new Error(`waited in vain for ${what}: ${this.#state()}`);
      }
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    clearTimeout(timer);
  }

  [Symbol.dispose](): void {
    this.socket.destroy();
  }

  #receive(chunk: Buffer): void {
    this.#bytesReceived += chunk.length;
    if (this.#isText) {
      this.#text += chunk.toString("latin1");
    } else {
      this.#decoder.push(chunk);
      for (
        let found = this.#decoder.next();
        found === REPLY || found === PUSH;
        found = this.#decoder.next()
      ) {
        this.#replies.push(plain(this.#decoder.value));
      }
    }
    this.#wake();
  }

  #state(): string {
    const { error } = this.#decoder;
    const seen = this.#isText ? this.#text.slice(-200) : JSON.stringify(this.#replies.slice(-3));
    return `${this.#isClosed ? "closed" : "open"}, ${this.#bytesReceived} bytes received, last ${seen} ${error}`;
  }
}

/** Converts errors to their wire format, so that replies can be compared as plain values. */
function plain(reply: Reply): Reply {
  if (reply instanceof ReplyError) return `-${reply.message}`;
  return Array.isArray(reply) ? reply.map(plain) : reply;
}

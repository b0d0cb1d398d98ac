import { Fifo } from "../base/fifo.ts";
import { limits } from "../base/limits.ts";
import type { Stream } from "../platform/net/net.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import { BROKEN, PUSH, REPLY, ReplyDecoder } from "../protocol/reply-decoder.ts";
import { encodeRequest, type RequestArgument } from "../protocol/request-encoder.ts";
import type { ServerContext } from "../server/context.ts";
import { HttpError } from "./http-error.ts";
import { InnerStream } from "./inner-stream.ts";

interface Waiting {
  resolve(reply: Reply): void;
  reject(error: Error): void;
}

/** The dashboard's in-process client, which decodes the replies of an `InnerStream`. */
export class InnerClient {
  /** Receives the replies that no `call` waits for: those to `send`, and the output of MONITOR. */
  onReply: ((reply: Reply) => void) | undefined;
  readonly #pushed: (message: readonly Reply[]) => void;
  readonly #stream: InnerStream | undefined;
  readonly #decoder = new ReplyDecoder("bytes");
  readonly #waiting = new Fifo<Waiting>();
  /** The number of reply bytes received since the last `call`, or since the last message to `onReply`. */
  #replyBytes = 0;
  #end: Error | undefined;
  /** The error with which the node rejected this connection, if any. */
  #refusal: HttpError | undefined;
  #whenClosed: (why: Error) => void = () => {};

  /**
   * `from` is the connection that the HTTP request arrived on. `pushed` receives push messages. With
   * `spansShards`, the client reaches all shards even with `redirect moved`, which a browser cannot follow.
   */
  constructor(
    server: ServerContext,
    from: Stream,
    pushed: (message: readonly Reply[]) => void,
    {
      spansShards = false,
      isPolling = false,
    }: { readonly spansShards?: boolean; readonly isPolling?: boolean } = {},
  ) {
    this.#pushed = pushed;
    const receiver = {
      write: (bytes: Buffer) => this.#receive(bytes),
      unsentBytes: 0,
      closed: () => this.close(),
    };
    this.#stream = new InnerStream(server, from, receiver, {
      ignoresRedirects: spansShards,
      addressesOneMember: true,
      isPolling,
    });
  }

  /** Executes commands in order. Rejects if the connection closes before all replies have arrived. */
  call(commands: readonly (readonly RequestArgument[])[]): Promise<readonly Reply[]> {
    const replies = commands.map(
      () =>
        new Promise<Reply>((resolve, reject) => {
          if (this.#end === undefined) this.#waiting.push({ resolve, reject });
          else reject(this.#end);
        }),
    );
    this.#replyBytes = 0;
    this.send(commands);
    return Promise.all(replies);
  }

  /** Sends commands without waiting for their replies. */
  send(commands: readonly (readonly RequestArgument[])[]): void {
    this.#stream!.send(Buffer.concat(commands.map(encodeRequest)));
  }

  /** Whether the node has not yet read all commands that were sent. */
  get hasBacklog(): boolean {
    return this.#stream!.hasBacklog;
  }

  /** See `InnerStream.unblock`. */
  unblock(): void {
    this.#stream!.unblock();
  }

  /** Closes the connection and rejects all pending commands with `why`. */
  close(why: Error = this.#refusal ?? ended): void {
    if (this.#end !== undefined) return;
    this.#end = why;
    for (let one = this.#waiting.shift(); one !== undefined; one = this.#waiting.shift()) one.reject(why);
    // A node that rejects the client closes it before the constructor has stored the stream.
    this.#stream?.close();
    this.#whenClosed(why);
  }

  /** Calls `action` when the connection closes, or immediately if it is already closed. */
  whenClosed(action: (why: Error) => void): void {
    if (this.#end === undefined) this.#whenClosed = action;
    else action(this.#end);
  }

  #receive(bytes: Buffer): boolean {
    this.#replyBytes += bytes.length;
    const expectsReply = this.#waiting.size > 0 || this.onReply !== undefined;
    if (expectsReply && this.#replyBytes > limits.httpReplyBytesMax) {
      this.close(tooLong);
      return true;
    }
    this.#decoder.push(bytes);
    for (;;) {
      const found = this.#decoder.next();
      if (found === REPLY) this.#take(this.#decoder.value);
      else if (found === PUSH) this.#pushed(this.#decoder.value as readonly Reply[]);
      else {
        if (found === BROKEN) this.close(new Error(this.#decoder.error));
        return true;
      }
      if (this.onReply !== undefined) this.#replyBytes = 0;
    }
  }

  #take(reply: Reply): void {
    const waiting = this.#waiting.shift();
    if (waiting !== undefined) waiting.resolve(reply);
    else if (this.onReply !== undefined) this.onReply(reply);
    // An error that arrives before any request means that the client limit has been reached.
    else if (reply instanceof ReplyError)
      this.#refusal = new HttpError(503, reply.message.replace(/^[A-Z]+ /, ""));
  }
}

const ended = new HttpError(503, "the node has ended the connection");
const tooLong = new HttpError(
  413,
  `the replies have more than ${limits.httpReplyBytesMax} bytes: ask for less`,
);

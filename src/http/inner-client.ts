import { Fifo } from "../base/fifo.ts";
import { limits } from "../base/limits.ts";
import type { Stream, StreamHandler } from "../platform/net/net.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import { BROKEN, PUSH, REPLY, ReplyDecoder } from "../protocol/reply-decoder.ts";
import { encodeRequest, type RequestArgument } from "../protocol/request-encoder.ts";
import type { ServerContext } from "../server/context.ts";
import { HttpError } from "./http-error.ts";

interface Waiting {
  resolve(reply: Reply): void;
  reject(error: Error): void;
}

/**
 * An in-process client without a socket. The node treats it like any other client: ACL permissions and all
 * limits apply, and it appears in CLIENT LIST. An HTTP request can therefore do exactly what a Redis client
 * can.
 */
export class InnerClient implements Stream {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly certifiedName: string | undefined;
  readonly unsentBytes = 0;
  readonly ignoresRedirects: boolean;
  readonly addressesOneMember = true;
  /** Receives the replies that no `call` waits for: those to `send`, and the output of MONITOR. */
  onReply: ((reply: Reply) => void) | undefined;
  readonly #server: ServerContext;
  readonly #pushed: (message: readonly Reply[]) => void;
  readonly #handler: StreamHandler;
  readonly #decoder = new ReplyDecoder("bytes");
  readonly #waiting = new Fifo<Waiting>();
  #unread: Buffer = nothing;
  #isPaused = false;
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
    { spansShards = false }: { readonly spansShards?: boolean } = {},
  ) {
    this.ignoresRedirects = spansShards;
    this.#server = server;
    this.#pushed = pushed;
    this.remoteAddress = from.remoteAddress;
    this.localAddress = from.localAddress;
    this.certifiedName = from.certifiedName;
    this.#handler = server.accept(this);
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
    if (this.#end !== undefined) return;
    this.#unread = Buffer.concat([this.#unread, ...commands.map(encodeRequest)]);
    this.#feed();
  }

  /** Whether the node has not yet read all commands that were sent. */
  get hasBacklog(): boolean {
    return this.#unread.length > 0;
  }

  /** Closes the connection and rejects all pending commands with `why`. */
  close(why: Error = this.#refusal ?? ended): void {
    if (this.#end !== undefined) return;
    this.#end = why;
    this.#unread = nothing;
    for (let one = this.#waiting.shift(); one !== undefined; one = this.#waiting.shift()) one.reject(why);
    // Defer the notification, because the server-side connection may be in the middle of processing a
    // command.
    this.#server.clock.nextTurn(() => this.#handler.closed(undefined));
    this.#whenClosed(why);
  }

  /** Calls `action` when the connection closes, or immediately if it is already closed. */
  whenClosed(action: (why: Error) => void): void {
    if (this.#end === undefined) this.#whenClosed = action;
    else action(this.#end);
  }

  write(bytes: Buffer): boolean {
    if (this.#end !== undefined) return true;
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

  writeAll(parts: readonly Buffer[]): boolean {
    for (const part of parts) this.write(part);
    return true;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    // Defer delivery: like a real socket, never deliver bytes from within a call made by the connection
    // handler.
    if (this.#unread.length > 0) this.#server.clock.nextTurn(() => this.#feed());
  }

  end(): void {
    this.close();
  }

  destroy(): void {
    this.close();
  }

  #take(reply: Reply): void {
    const waiting = this.#waiting.shift();
    if (waiting !== undefined) waiting.resolve(reply);
    else if (this.onReply !== undefined) this.onReply(reply);
    // An error that arrives before any request means that the client limit has been reached.
    else if (reply instanceof ReplyError)
      this.#refusal = new HttpError(503, reply.message.replace(/^[A-Z]+ /, ""));
  }

  /** Delivers request bytes in socket-sized chunks until the handler applies backpressure. */
  #feed(): void {
    while (this.#unread.length > 0 && !this.#isPaused) {
      const part = this.#unread.subarray(0, limits.turnBytesMax);
      this.#unread = this.#unread.subarray(part.length);
      if (!this.#handler.received(part, part.length)) this.#isPaused = true;
    }
  }
}

const nothing = Buffer.alloc(0);
const ended = new HttpError(503, "the node has ended the connection");
const tooLong = new HttpError(
  413,
  `the replies have more than ${limits.httpReplyBytesMax} bytes: ask for less`,
);

import { limits } from "../base/limits.ts";
import type { Stream, StreamHandler } from "../platform/net/net.ts";
import { unblockLocal, unblockWaiting } from "../server/commands/client/client.ts";
import type { ClientContext, ServerContext } from "../server/context.ts";

/** Receives what the node sends to an `InnerStream`. `write` and `unsentBytes` are those of a `Stream`. */
export interface Receiver extends Pick<Stream, "write" | "unsentBytes"> {
  /** Called once if the node closes the connection. `isAborted` means that unsent bytes may be discarded. */
  closed(isAborted: boolean): void;
}

export type InnerOptions = Pick<Stream, "ignoresRedirects" | "addressesOneMember" | "isPolling">;

/**
 * A client connection without a socket. The node treats it like any other: ACL permissions and all limits apply, and
 * it appears in CLIENT LIST. An HTTP request can therefore do exactly what a Redis client can.
 */
export class InnerStream implements Stream {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly certifiedName: string | undefined;
  readonly ignoresRedirects: boolean;
  readonly addressesOneMember: boolean;
  readonly isPolling: boolean;
  readonly #server: ServerContext;
  readonly #receiver: Receiver;
  readonly #handler: StreamHandler & ClientContext;
  #unread: Buffer = nothing;
  #isPaused = false;
  #isClosed = false;
  #isUnblocking = false;

  /** `from` is the connection that the HTTP request arrived on. A node that rejects the client calls `receiver` at once. */
  constructor(server: ServerContext, from: Stream, receiver: Receiver, options: InnerOptions) {
    this.#server = server;
    this.#receiver = receiver;
    this.remoteAddress = from.remoteAddress;
    this.localAddress = from.localAddress;
    this.certifiedName = from.certifiedName;
    this.ignoresRedirects = options.ignoresRedirects === true;
    this.addressesOneMember = options.addressesOneMember === true;
    this.isPolling = options.isPolling === true;
    this.#handler = server.accept(this);
  }

  /** Sends encoded commands to the node, which keeps the buffer until it has read them. */
  send(commands: Buffer): void {
    if (this.#isClosed) return;
    this.#unread = this.hasBacklog ? Buffer.concat([this.#unread, commands]) : commands;
    this.#feed();
  }

  /** Whether the node has not yet read all commands that were sent. */
  get hasBacklog(): boolean {
    return this.#unread.length > 0;
  }

  /**
   * Call this before commands that may publish. The returned function, called after their replies, waits until all
   * members have delivered the messages, or have timed out. It returns undefined if nothing was published.
   */
  trackMessages(): () => Promise<void> | undefined {
    const { messages } = this.#server;
    const { published } = messages;
    return () =>
      this.#handler.state.routing?.whenDelivered?.() ??
      (messages.published === published ? undefined : messages.whenDelivered());
  }

  /** Tells the node that the receiver has no unsent bytes. */
  drained(): void {
    if (!this.#isClosed) this.#handler.drained();
  }

  /** Ends a blocking command as if it had timed out, so that the commands after it are executed. */
  unblock(): void {
    const client = this.#handler;
    if (this.#isClosed || this.#isUnblocking || unblockLocal(client, false) || !client.mayWait) return;
    this.#isUnblocking = true;
    void unblockWaiting(client, false).then(() => {
      this.#isUnblocking = false;
    });
  }

  /** Lets the node send its pending replies and messages, and then close the connection. */
  closeWhenAnswered(): void {
    if (!this.#isClosed) this.#handler.close("whenAnswered");
  }

  /** Closes the connection. The node learns of it in the next event loop iteration, since it may be executing a command. */
  close(): void {
    if (this.#markClosed()) this.#server.clock.nextTurn(() => this.#handler.closed(undefined));
  }

  /** Closes the connection and tells the node at once, before it executes another command. Never call it during one. */
  disconnect(): void {
    if (this.#markClosed()) this.#handler.closed(undefined);
  }

  get unsentBytes(): number {
    return this.#isClosed ? 0 : this.#receiver.unsentBytes;
  }

  write(bytes: Buffer): boolean {
    return this.#isClosed || this.#receiver.write(bytes);
  }

  writeAll(parts: readonly Buffer[]): boolean {
    return parts.map((part) => this.write(part)).every(Boolean);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    // Like a real socket, never deliver bytes from within a call made by the connection handler.
    if (this.hasBacklog) this.#server.clock.nextTurn(() => this.#feed());
  }

  end(): void {
    this.#closeByNode(false);
  }

  destroy(): void {
    this.#closeByNode(true);
  }

  #closeByNode(isAborted: boolean): void {
    if (this.#isClosed) return;
    this.close();
    this.#receiver.closed(isAborted);
  }

  /** Returns false if the connection was closed already. */
  #markClosed(): boolean {
    if (this.#isClosed) return false;
    this.#isClosed = true;
    this.#unread = nothing;
    return true;
  }

  /** Delivers request bytes in socket-sized chunks until the handler applies backpressure. */
  #feed(): void {
    while (this.hasBacklog && !this.#isPaused) {
      const unread = this.#unread;
      const isLast = unread.length <= limits.turnBytesMax;
      this.#unread = isLast ? nothing : unread.subarray(limits.turnBytesMax);
      if (!this.#handler.received(unread, isLast ? unread.length : limits.turnBytesMax))
        this.#isPaused = true;
    }
  }
}

const nothing = Buffer.alloc(0);

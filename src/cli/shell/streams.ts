import type { ConnectionError } from "../../client/errors.ts";
import type { ReplyError } from "../../protocol/reply.ts";
import type { Target } from "../../remote/target.ts";
import { type MessagePrinter, StreamConnection } from "./stream-connection.ts";

/**
 * The subscriptions and MONITOR of a shell. They use a second connection, which is open only while messages
 * are expected, so the first one remains available for all other commands.
 */
export class Streams {
  readonly #print: MessagePrinter;
  readonly #onLost: (error: ConnectionError) => void;
  #connection: StreamConnection | undefined;
  /** The `closed` promise of the current or the last connection. */
  #closed: StreamConnection["closed"] | undefined;
  #isSending = false;

  /** `onLost` is called if the connection is lost while no command is pending on it. */
  constructor(print: MessagePrinter, onLost: (error: ConnectionError) => void = () => {}) {
    this.#print = print;
    this.#onLost = onLost;
  }

  /** Why messages are expected, or undefined if none are. */
  get mode(): StreamConnection["mode"] {
    return this.#connection?.mode;
  }

  /**
   * Sends a stream command, connecting to `address` first if necessary, and prints its confirmations. Resolves
   * with the server's error if it rejects the command. Rejects with `ConnectionError`.
   */
  async send(address: string, target: Target, words: readonly Buffer[]): Promise<ReplyError | undefined> {
    this.#connection ??= this.#connect(address, target);
    this.#isSending = true;
    try {
      return await this.#connection.send(words);
    } finally {
      this.#isSending = false;
      if (this.mode === undefined) this.close();
    }
  }

  /** Resolves when no more messages are expected. Rejects with `ConnectionError` if the connection is lost. */
  async ended(): Promise<void> {
    const error = await this.#closed;
    if (error !== undefined) throw error;
  }

  /** Ends all subscriptions and MONITOR. */
  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  #connect(address: string, target: Target): StreamConnection {
    const connection = new StreamConnection(address, target, this.#print);
    this.#closed = connection.closed;
    void connection.closed.then((error) => {
      if (error === undefined) return;
      this.#connection = undefined;
      if (!this.#isSending) this.#onLost(error);
    });
    return connection;
  }
}

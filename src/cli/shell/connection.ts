import { type Address, parseAddressOrPath } from "../../base/address.ts";
import { isRead } from "../../client/api/call.ts";
import { KvClientError } from "../../client/errors.ts";
import { nameOf } from "../../client/options/options.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { refuseStreams } from "../streams.ts";
import type { Target } from "../target.ts";
import { dial, type ServerConnection } from "./server-connection.ts";
import { upper } from "./words.ts";

/** Receives notices that are not command replies, such as a lost connection. */
export interface ShellEvents {
  notice(text: string): void;
}

/**
 * The shell's connection. All commands share it, because some depend on connection state (MULTI, WAIT,
 * CLIENT). If it is lost, the next command reconnects to any cluster member with the same database and user.
 */
export class ShellConnection {
  #target: Target;
  readonly #events: ShellEvents;
  #line: ServerConnection | undefined;
  #connecting = new AbortController();
  /** Whether MULTI has begun a transaction on this connection. */
  #inTransaction = false;
  #isWaiting = false;
  #isInterrupted = false;
  /** The "HOST:PORT" addresses of the cluster's members, as known when the last connection closed. */
  #members: readonly string[] = [];

  constructor(target: Target, events: ShellEvents) {
    this.#target = target;
    this.#events = events;
  }

  /** The prompt, such as "127.0.0.1:6379[3](TX)> " in database 3 within a transaction. */
  get prompt(): string {
    if (this.#line === undefined) return "not connected> ";
    const db = this.#target.db === 0 ? "" : `[${this.#target.db}]`;
    return `${this.#line.address}${db}${this.#inTransaction ? "(TX)" : ""}> `;
  }

  usePassword(password: string): void {
    this.#target = { ...this.#target, password };
  }

  /**
   * Connects if necessary, and resolves with the server's address. Rejects with `ConnectionError`, or with
   * `KvClientError` ABORTED if interrupted. `credentials` override the remembered ones for this attempt.
   */
  async connect(credentials?: Credentials): Promise<string> {
    this.#line ??= await this.#dial(credentials);
    return this.#line.address;
  }

  async #dial(credentials: Credentials | undefined): Promise<ServerConnection> {
    this.#connecting = new AbortController();
    const { signal } = this.#connecting;
    const target = { ...this.#target, ...credentials, addresses: this.#addresses };
    const line = await dial(target, { callMs: 0, onLost: (error) => this.#lost(error), signal });
    if (signal.aborted) {
      line.destroy("interrupted");
      throw new KvClientError("ABORTED", "interrupted");
    }
    // Discover the members in the background, so that the shell can fail over if this server is lost.
    void line.client.connect().catch(() => {});
    return line;
  }

  /** Sends a command and resolves with its reply. Reconnects first if the connection was lost. */
  async run(words: readonly Buffer[]): Promise<Reply> {
    refuseStreams(words);
    this.#isInterrupted = false;
    const isInTransaction = this.#inTransaction;
    try {
      return await this.#send(words);
    } catch (error) {
      if (isInTransaction || this.#isInterrupted || !isHarmlessLoss(error, words)) throw error;
    }
    return this.#send(words);
  }

  /** Abandons the command that is waiting for a reply, if any, by closing the connection. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.#connecting.abort();
    if (this.#isWaiting) this.#leave("interrupted");
  }

  async close(): Promise<void> {
    const line = this.#line;
    this.#line = undefined;
    await line?.close();
  }

  /** Addresses to try: those that the user gave, in their order, then other known members. */
  get #addresses(): readonly Address[] {
    const { addresses } = this.#target;
    const named = new Set(addresses.map((address) => nameOf(address)));
    const others = this.#members.filter((name) => !named.has(name));
    return [...addresses, ...others.map((name) => parseAddressOrPath(name)!)];
  }

  async #send(words: readonly Buffer[]): Promise<Reply> {
    // A login command reconnects with its own credentials, because the remembered ones may be rejected.
    if (this.#line === undefined)
      this.#events.notice(`connected to ${await this.connect(credentialsOf(words))} again`);
    this.#isWaiting = true;
    try {
      const reply = await this.#line!.call(words);
      this.#follow(words, reply);
      return reply;
    } finally {
      this.#isWaiting = false;
    }
  }

  #lost({ message }: Error): void {
    this.#leave(message);
    if (!this.#isWaiting) this.#events.notice(`${message}; the next command reconnects`);
  }

  #leave(reason: string): void {
    this.#members = this.#line?.client.nodes ?? this.#members;
    this.#line?.destroy(reason);
    this.#line = undefined;
    if (this.#inTransaction) this.#events.notice("the transaction is lost with the connection");
    this.#inTransaction = false;
  }

  /**
   * Tracks the selected database, the user and the transaction state, for the prompt and for reconnecting.
   */
  #follow(words: readonly Buffer[], reply: Reply): void {
    const name = upper(words[0]);
    if (name === "EXEC" || name === "DISCARD") this.#inTransaction = false;
    if (name === "RESET" && reply === "RESET") this.#reset();
    if (reply instanceof ReplyError || reply === "QUEUED") return;
    this.#target = { ...this.#target, ...credentialsOf(words) };
    if (reply !== "OK") return;
    if (name === "MULTI") this.#inTransaction = true;
    if (name === "SELECT") this.#target = { ...this.#target, db: Number(words[1]) };
  }

  #reset(): void {
    this.#inTransaction = false;
    this.#target = { ...this.#target, db: 0, username: undefined, password: undefined };
  }
}

type Credentials = Pick<Target, "username" | "password">;

/** Returns the credentials of AUTH or HELLO … AUTH, or undefined if the command has none. */
function credentialsOf(words: readonly Buffer[]): Credentials | undefined {
  const name = upper(words[0]);
  if (name === "AUTH" && words.length === 2) return { username: undefined, password: String(words[1]) };
  let at = name === "HELLO" ? 2 : 0;
  // HELLO's only other option is SETNAME, which takes one argument.
  while (name === "HELLO" && upper(words[at]) === "SETNAME") at += 2;
  if (upper(words[at]) !== "AUTH" || at + 2 >= words.length) return undefined;
  return { username: String(words[at + 1]), password: String(words[at + 2]) };
}

/**
 * Whether the error is a lost connection and the command is safe to retry, because it was never sent or is a
 * read.
 */
function isHarmlessLoss(error: unknown, words: readonly Buffer[]): boolean {
  if (!(error instanceof KvClientError) || error.code !== "CLOSED") return false;
  return error.applied === "no" || isRead(words);
}

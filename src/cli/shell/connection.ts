import { type Address, parseAddressOrPath } from "../../base/address.ts";
import { isRead } from "../../client/api/call.ts";
import { KvClientError } from "../../client/errors.ts";
import { outcomeOf } from "../../client/operations/outcome.ts";
import { nameOf } from "../../client/options/options.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { dial, type ServerConnection } from "../../remote/server-connection.ts";
import type { Target } from "../../remote/target.ts";
import { ConnectionState, type Credentials, credentialsOf } from "./connection-state.ts";
import { isStreamCommand, refuseUnsupported } from "./stream-commands.ts";
import type { MessagePrinter } from "./stream-connection.ts";
import { Streams } from "./streams.ts";
import { upper } from "./words.ts";

/** Receives the output that is not a command's reply. */
export interface ShellEvents {
  /** Reports an event such as a lost connection. */
  notice(text: string): void;
  /** Prints the output of subscriptions and MONITOR. */
  readonly messages?: MessagePrinter;
}

/** A stale map names an ancestor of the owner, whose member names the next, so a command may need several. */
const redirectsMax = 8;

/**
 * The shell's connection. All commands except stream commands share it, because some depend on connection state (MULTI, WAIT,
 * CLIENT). If it is lost, the next command reconnects to any cluster member with the same database and user.
 */
export class ShellConnection {
  readonly #state: ConnectionState;
  readonly #streams: Streams;
  readonly #events: ShellEvents;
  #line: ServerConnection | undefined;
  #connecting = new AbortController();
  #isWaiting = false;
  #isInterrupted = false;
  /** The "HOST:PORT" addresses of the cluster's members, as known when the last connection closed. */
  #members: readonly string[] = [];

  constructor(target: Target, events: ShellEvents) {
    this.#state = new ConnectionState(target);
    this.#streams = new Streams(events.messages ?? (async () => {}), (error) => this.#streamLost(error));
    this.#events = events;
  }

  /** The prompt, such as "127.0.0.1:6379[3](TX)> " in database 3 within a transaction. */
  get prompt(): string {
    if (this.#line === undefined) return "not connected> ";
    const { target, isInTransaction } = this.#state;
    const db = target.db === 0 ? "" : `[${target.db}]`;
    const mode = isInTransaction ? "TX" : this.#streams.mode;
    return `${this.#line.address}${db}${mode === undefined ? "" : `(${mode})`}> `;
  }

  /** Whether there are subscriptions or MONITOR is active. */
  get isStreaming(): boolean {
    return this.#streams.mode !== undefined;
  }

  usePassword(password: string): void {
    this.#state.target = { ...this.#state.target, password };
  }

  /**
   * Connects if necessary, and resolves with the server's address. Rejects with `ConnectionError`, or with
   * `KvClientError` ABORTED if interrupted. `credentials` override the remembered ones for this attempt.
   */
  async connect(credentials?: Credentials): Promise<string> {
    this.#line ??= await this.#dial(credentials);
    return this.#line.address;
  }

  async #dial(credentials: Credentials | undefined, addresses = this.#addresses): Promise<ServerConnection> {
    this.#connecting = new AbortController();
    const { signal } = this.#connecting;
    const target = { ...this.#state.target, ...credentials, addresses };
    const line = await dial(target, { callMs: 0, onLost: (error) => this.#lost(error), signal });
    if (signal.aborted) {
      line.destroy("interrupted");
      throw new KvClientError("ABORTED", "interrupted");
    }
    // Discover the members in the background, so that the shell can fail over if this server is lost.
    void line.client.connect().catch(() => {});
    return line;
  }

  /**
   * Sends a command and resolves with its reply, or with undefined if the reply has gone to `messages`.
   * Reconnects first if the connection was lost.
   */
  async run(words: readonly Buffer[]): Promise<Reply | undefined> {
    const { isInTransaction, watch } = this.#state;
    refuseUnsupported(words, isInTransaction);
    this.#isInterrupted = false;
    if (isStreamCommand(words)) return this.#streams.send(await this.#reconnect(), this.#state.target, words);
    if (upper(words[0]) === "RESET") this.#streams.close();
    if (isInTransaction && (watch === "lost" || watch === "failed") && upper(words[0]) === "EXEC") {
      await this.#send([Buffer.from("DISCARD")]);
      const cause = watch === "lost" ? "was lost with the connection" : "has failed";
      return new ReplyError(
        `EXECABORT Transaction discarded because of: WATCH ${cause}, so begin again with WATCH`,
      );
    }
    try {
      return await this.#send(words).catch((error: unknown) => {
        if (isInTransaction || this.#isInterrupted || !isHarmlessLoss(error, words)) throw error;
        return this.#send(words);
      });
    } catch (error) {
      if (!isInTransaction) this.#state.trackWatch(words);
      if (this.#line === undefined) this.#loseWatch();
      throw error;
    }
  }

  /** Ends subscriptions and MONITOR. Abandons the command that is waiting for a reply by closing the connection. */
  interrupt(): void {
    this.#streams.close();
    this.#isInterrupted = true;
    this.#connecting.abort();
    if (this.#isWaiting) this.#leave("interrupted");
  }

  async close(): Promise<void> {
    const line = this.#line;
    this.#line = undefined;
    this.#streams.close();
    await line?.close();
  }

  /** Addresses to try: those that the user gave, in their order, then other known members. */
  get #addresses(): readonly Address[] {
    const { addresses } = this.#state.target;
    const named = new Set(addresses.map((address) => nameOf(address)));
    const others = this.#members.filter((name) => !named.has(name));
    return [...addresses, ...others.map((name) => parseAddressOrPath(name)!)];
  }

  /** Connects if the connection was lost, and resolves with the server's address. */
  async #reconnect(credentials?: Credentials): Promise<string> {
    if (this.#line === undefined)
      this.#events.notice(`connected to ${await this.connect(credentials)} again`);
    return this.#line!.address;
  }

  async #send(words: readonly Buffer[]): Promise<Reply> {
    // A login command reconnects with its own credentials, because the remembered ones may be rejected.
    if (this.#line === undefined) await this.#reconnect(credentialsOf(words));
    this.#isWaiting = true;
    try {
      let reply = await this.#line!.call(words);
      for (let hops = 0; hops < redirectsMax && (await this.#follows(reply)); hops++)
        reply = await this.#line!.call(words);
      this.#state.track(words, reply);
      return reply;
    } finally {
      this.#isWaiting = false;
    }
  }

  /**
   * Moves the connection to the node that a MOVED reply of a sharded cluster names, and returns true. A transaction
   * or WATCH would not survive that, so the reply is then shown instead.
   */
  async #follows(reply: Reply): Promise<boolean> {
    const outcome = reply instanceof ReplyError && reply.code === "MOVED" ? outcomeOf(reply) : undefined;
    const address = outcome?.type === "elsewhere" ? outcome.leader : undefined;
    if (address === undefined || this.#state.isInTransaction || this.#state.watch !== "none") return false;
    const previous = this.#line!;
    const status = await previous.call(["KVORUM", "STATUS"]);
    if (!(status instanceof Map) || ![...status.keys()].some((name) => String(name) === "shards"))
      return false;
    this.#line = await this.#dial(undefined, [address]);
    previous.destroy("redirected");
    this.#events.notice(`redirected to ${this.#line.address}`);
    return true;
  }

  #lost({ message }: Error): void {
    this.#leave(message);
    if (!this.#isWaiting) this.#events.notice(`${message}; the next command reconnects`);
  }

  #leave(reason: string): void {
    this.#members = this.#line?.client.nodes ?? this.#members;
    this.#line?.destroy(reason);
    this.#line = undefined;
    if (this.#state.isInTransaction) {
      this.#events.notice("the transaction is lost with the connection");
      this.#state.isInTransaction = false;
      this.#state.watch = "none";
    }
    this.#loseWatch();
  }

  #loseWatch(): void {
    if (this.#state.watch === "none" || this.#state.watch === "lost") return;
    this.#state.watch = "lost";
    this.#events.notice(
      "WATCH is lost with the connection: the next EXEC fails, unless you send UNWATCH first",
    );
  }

  #streamLost({ message }: Error): void {
    this.#events.notice(`${message}; no more messages will arrive`);
  }
}

/**
 * Whether the error is a lost connection and the command is safe to retry, because it was never sent or is a
 * read.
 */
function isHarmlessLoss(error: unknown, words: readonly Buffer[]): boolean {
  if (!(error instanceof KvClientError) || error.code !== "CLOSED") return false;
  return error.applied === "no" || isRead(words);
}

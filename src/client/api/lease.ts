import { type Clock, sleep } from "../../platform/clock.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { LeaseRoute } from "../cluster/lease-route.ts";
import type { ClientNode } from "../cluster/node.ts";
import type { Connection } from "../connection/connection.ts";
import { answeredError, ConnectionError, KvClientError } from "../errors.ts";
import { lower } from "../operations/definitions.ts";
import { commandError } from "../operations/failed-call.ts";
import { aborted, withTimeout } from "../operations/timeout.ts";
import { optionsOfLease } from "../options/operation-options.ts";
import { changesConnection, isRead } from "./call.ts";
import type { ReadOptions } from "./runner.ts";

interface LeaseParts {
  /** The default timeout for calls, or 0 for none. */
  readonly timeoutMs: number;
  /** Undefined if the caller has chosen the node, so that the connection stays there. */
  readonly route: LeaseRoute | undefined;
  readonly clock: Clock;
  /** Takes a connection from a node's pool. Rejects with `KvClientError`. */
  readonly connect: (node: ClientNode) => Promise<Connection>;
  /** Called after each write that was applied. */
  readonly wrote: (node: ClientNode) => void;
}

type SendOptions = Pick<ReadOptions, "as" | "timeout" | "signal">;

/** The delay and the number of retries while a split moves a command's keys. A split is canceled after 3 s. */
const splitRetryMs = 25;
const splitRetriesMax = 200;

/**
 * A dedicated connection to one node, held from `acquire()` until `release()`. Use it for WATCH, MULTI and
 * other commands that change connection state. Failed commands are not retried. In a sharded cluster, the
 * connection moves to the shard of a command's keys, unless it was acquired with `node` or has state.
 */
export class Lease {
  readonly #parts: LeaseParts;
  #node: ClientNode;
  #connection: Connection;
  /** The move to another shard that is in progress. Later commands wait for it, in order. */
  #moving: Promise<void> | undefined;
  /** The reply to the last command, which arrives after all earlier ones. */
  #lastReply: Promise<Reply> | undefined;
  #isDirty = false;
  #isReleased = false;

  constructor(node: ClientNode, connection: Connection, parts: LeaseParts) {
    this.#node = node;
    this.#connection = connection;
    this.#parts = parts;
  }

  /** "HOST:PORT" of the node. */
  get address(): string {
    return this.#connection.address;
  }

  /** Whether the connection is open and has not been released. */
  get isOpen(): boolean {
    return !this.#isReleased && this.#connection.isOpen;
  }

  /**
   * Sends one command and resolves with its reply. Rejects with `KvClientError`, including for error replies.
   */
  call(...words: readonly RequestArgument[]): Promise<Reply> {
    return this.send(words);
  }

  /** Sends one command like `call`, with options. The default `timeout` is the client's. */
  async send(words: readonly RequestArgument[], options: SendOptions = {}): Promise<Reply> {
    try {
      return await this.#send(words, options);
    } catch (error) {
      throw commandError(error, words);
    }
  }

  async #send(words: readonly RequestArgument[], options: SendOptions): Promise<Reply> {
    optionsOfLease.check(options);
    const { route, clock } = this.#parts;
    for (let retries = 0; ; retries++) {
      while (this.#moving !== undefined) await this.#moving.catch(() => {});
      this.#refuseIfEnded(options);
      if (route?.mayMove && route.leadsAway(words, this.#node)) await this.#moveFor(words, route, options);
      const mayRetry = route?.mayMove === true && retries < splitRetriesMax;
      const [node, pending] = [this.#node, this.#call(words, options)];
      const reply = await pending;
      const error = reply instanceof ReplyError ? answeredError(reply, false) : undefined;
      // Treat anything but a known read, such as EXEC, as a write. Writes are tracked so that stale reads see
      // them, and a wrong guess only costs one extra query.
      if (!isRead(words) && (error === undefined || error.applied === "yes")) this.#parts.wrote(node);
      if (error === undefined) return reply;
      if (!(await route?.isSplitRefusal(words, error, node)) || !mayRetry) throw error;
      // The refusal has aborted a transaction, which only a move begins again.
      if (error.code === "TRYAGAIN" && route.isInMulti) throw error;
      if (error.code === "TRYAGAIN") await sleep(clock, splitRetryMs);
      // A retry must not follow a command that the caller has sent after this one.
      if (pending !== this.#lastReply || this.#moving !== undefined) throw error;
      route.refused();
      // The server would abort the next transaction because of the failed WATCH.
      if (isWatch(words)) this.#call(["UNWATCH"], {}).catch(() => {});
    }
  }

  #refuseIfEnded({ signal }: SendOptions): void {
    if (this.#isReleased) throw new KvClientError("CLOSED", "the connection was released");
    if (signal?.aborted) throw aborted(signal);
  }

  #call(words: readonly RequestArgument[], options: SendOptions): Promise<Reply> {
    const { as, timeout = this.#parts.timeoutMs, signal } = options;
    if (changesConnection(words)) this.#isDirty = true;
    this.#parts.route?.track(words);
    this.#lastReply = this.#connection
      .call(words, { deadlineMs: timeout, bulkForm: as, signal })
      .catch((error: unknown) => {
        // A reply is still outstanding, so the connection cannot be reused.
        this.#isDirty = true;
        if (!(error instanceof ConnectionError)) throw error;
        throw new KvClientError(error.code, error.message, error.applied, { cause: error });
      });
    return this.#lastReply;
  }

  #moveFor(words: readonly RequestArgument[], route: LeaseRoute, options: SendOptions): Promise<void> {
    const failed = (error: unknown): never => {
      // EXEC must not execute a transaction that lacks this command.
      if (route.isInMulti || isWatch(words)) this.release();
      throw error;
    };
    this.#moving = this.#move(words, route, options)
      .catch(failed)
      .finally(() => {
        this.#moving = undefined;
      });
    return this.#moving;
  }

  /** Replaces the connection with one to the shard of a command's keys, once all replies have arrived. */
  async #move(words: readonly RequestArgument[], route: LeaseRoute, options: SendOptions): Promise<void> {
    const { clock, connect, timeoutMs } = this.#parts;
    await this.#lastReply?.catch(() => {});
    const connecting = route
      .targetOf(words)
      .then(async (node) => ({ node, connection: await connect(node) }));
    const limits = { clock, timeoutMs: options.timeout ?? timeoutMs, signal: options.signal };
    const { node, connection } = await withTimeout(connecting, limits, (late) =>
      late.node.pool.release(late.connection),
    );
    if (this.#isReleased) node.pool.release(connection);
    this.#refuseIfEnded({});
    this.#node.pool.release(this.#connection, this.#isDirty);
    [this.#node, this.#connection, this.#isDirty] = [node, connection, false];
    if (route.isInMulti) await this.#call(["MULTI"], {});
  }

  /**
   * Returns the connection to the pool, or closes it if a command has changed its state (SELECT, WATCH, …).
   */
  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#node.pool.release(this.#connection, this.#isDirty);
  }

  [Symbol.dispose](): void {
    this.release();
  }
}

function isWatch(words: readonly RequestArgument[]): boolean {
  return lower(words[0]) === "watch";
}

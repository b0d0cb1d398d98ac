import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import { stayAwake } from "../../platform/awake.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Connection } from "../connection/connection.ts";
import { answeredError, ConnectionError, isTransientError, KvClientError } from "../errors.ts";
import { aborts } from "../operations/aborts.ts";
import { commandError } from "../operations/failed-call.ts";
import { asConfigured, type Consistency } from "../options/consistency.ts";
import type { Listener, Listening } from "../pubsub/listening.ts";
import type { Coordinator, KeyRecord } from "./keys.ts";

export type RawChange = readonly [
  revision: number,
  key: Buffer,
  state: KeyRecord | null,
  before: KeyRecord | null,
];

/** A batch of changes that contains only complete revisions. A watch resumes after `revision`. */
export interface PushedChanges {
  readonly revision: number;
  readonly changes: readonly RawChange[];
}

type Client = Listening & Pick<Coordinator, "signal" | "until" | "monotonicMs">;

/** Lets all watches of a client share one connection to one member, which pushes their changes (WATCHKEYS). */
export class SharedWatches {
  readonly #client: Client;
  #line: WatchLine | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Starts a watch on the keys that `range` selects (see `rangeWords`), for the changes after revision `since`, or from now if that is undefined. Once it
   * resolves, the database is recording history. Rejects if the member rejects the watch or fails, or if the
   * signal aborts.
   */
  async open(
    range: readonly RequestArgument[],
    since: number | undefined,
    signal: AbortSignal,
  ): Promise<ChangeFeed> {
    if (this.#line === undefined || this.#line.isClosed) this.#line = new WatchLine(this.#client);
    const words = ["WATCHKEYS", ...range, ...(since === undefined ? [] : ["SINCE", since])];
    const feed = new ChangeFeed(this.#line, words, signal);
    this.#line.add(feed, words);
    // Until the connection is open, nothing else keeps the process alive.
    const awake = stayAwake();
    // The first batch has no changes, only the revision at which the watch begins.
    const begin = await feed.next().finally(() => awake.cancel());
    if (this.#client.signal.aborted)
      throw commandError(new KvClientError("CLOSED", "the client is closed"), words);
    if (begin === undefined)
      throw commandError(new KvClientError("ABORTED", "the watch was aborted before it started"), words);
    feed.begunAt = begin.revision;
    return feed;
  }
}

/** Buffers the changes pushed for one watch until its consumer reads them. */
class ChangeFeed implements Disposable {
  /** The watch ID assigned by the member, or 0 until the member has replied. */
  id = 0;
  /** The revision after which the member sends changes. */
  begunAt = 0;
  readonly #line: WatchLine;
  readonly #words: readonly RequestArgument[];
  readonly #signal: AbortSignal;
  readonly #unread = new Fifo<PushedChanges>();
  #unreadBytes = 0;
  #isOver = false;
  #failure: Error | undefined;
  #wake: () => void = () => {};

  constructor(line: WatchLine, words: readonly RequestArgument[], signal: AbortSignal) {
    this.#words = words;
    this.#line = line;
    this.#signal = signal;
    if (signal.aborted) this.#isOver = true;
    else aborts.add(this, signal);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * Resolves with the next batch, or with undefined if the feed was aborted or ended because its consumer was
   * too slow. If the member failed, rejects after the buffered batches.
   */
  async next(): Promise<PushedChanges | undefined> {
    while (this.#unread.size === 0 && !this.#isOver)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    const batch = this.#unread.shift();
    if (batch !== undefined) this.#unreadBytes -= bytesOf(batch);
    else if (this.#failure !== undefined) throw commandError(this.#failure, this.#words);
    return batch;
  }

  /**
   * Buffers a batch. A slow consumer must not stall the shared connection, so its feed ends instead, and a
   * new feed catches up from the member's history.
   */
  take(batch: PushedChanges): void {
    if (this.#unreadBytes > limits.outputHighWaterBytes) this.end();
    else {
      this.#unread.push(batch);
      this.#unreadBytes += bytesOf(batch);
      this.#wake();
    }
  }

  end(failure?: Error): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#failure = failure;
    aborts.remove(this, this.#signal);
    this.#line.remove(this);
    this.#wake();
  }

  abort(): void {
    this.end();
  }

  [Symbol.dispose](): void {
    this.end();
  }
}

/** One connection and the watches on it. If it fails, all of them fail and restart on a new connection. */
class WatchLine implements Listener {
  readonly bulkForm = "bytes";
  readonly consistency: Consistency = asConfigured;
  readonly #client: Client;
  readonly #opening: Promise<void>;
  readonly #end = new AbortController();
  readonly #feeds = new Set<ChangeFeed>();
  readonly #byId = new Map<number, ChangeFeed>();
  #connection: Connection | undefined;
  #lastUseMs = 0;

  constructor(client: Client) {
    this.#client = client;
    aborts.add(this, client.signal);
    this.#opening = this.#open().catch((error: Error) => this.#close(error));
  }

  get isClosed(): boolean {
    return this.#end.signal.aborted;
  }

  add(feed: ChangeFeed, words: readonly RequestArgument[]): void {
    if (feed.isOver) return;
    this.#feeds.add(feed);
    void this.#opening.then(() => {
      if (!feed.isOver) this.#send(feed, words);
    });
  }

  remove(feed: ChangeFeed): void {
    this.#feeds.delete(feed);
    this.#lastUseMs = this.#client.monotonicMs();
    if (this.#byId.delete(feed.id)) this.#unwatch(feed.id);
  }

  pushed([kind, id, ...rest]: readonly Reply[]): void {
    const feed = this.#byId.get(id as number);
    if (feed === undefined) return;
    if (String(kind) === "unwatchkeys") this.#refused(feed, new ReplyError(String(rest[0])));
    else feed.take({ revision: rest[0] as number, changes: rest[1] as unknown as readonly RawChange[] });
  }

  /** Called when the client is closed or the connection has been idle. */
  abort(): void {
    this.#close(new KvClientError("CLOSED", "the client is closed"));
  }

  async #open(): Promise<void> {
    const broken = (error?: ConnectionError): void =>
      this.#close(new KvClientError("CLOSED", error?.message ?? "the member has closed the connection"));
    this.#connection = await this.#client.listen(this, broken);
    if (this.isClosed) this.#connection.destroy(unused());
    else void this.#closeWhenIdle();
  }

  /**
   * Sends WATCHKEYS. The reply is handled synchronously rather than with a promise, because the first changes
   * may arrive directly after it.
   */
  #send(feed: ChangeFeed, words: readonly RequestArgument[]): void {
    const failed = ({ code, message }: ConnectionError): void => feed.end(new KvClientError(code, message));
    const refusal = this.#connection!.send({
      bulkForm: this.bulkForm,
      isOver: false,
      encode(writer) {
        writer.command(words);
        return 1;
      },
      answered: (reply) =>
        reply instanceof ReplyError ? this.#refused(feed, reply) : this.#begun(feed, reply),
      failed,
    });
    if (refusal !== undefined) failed(refusal);
  }

  #begun(feed: ChangeFeed, reply: Reply): void {
    const [id, revision] = [...(reply as ReadonlyMap<Reply, Reply>).values()] as [number, number];
    if (feed.isOver) {
      this.#unwatch(id);
      return;
    }
    feed.id = id;
    this.#byId.set(id, feed);
    feed.take({ revision, changes: [] });
  }

  /**
   * Handles a rejected watch. A transient error closes the whole connection, because the member cannot serve
   * the other watches either.
   */
  #refused(feed: ChangeFeed, reply: ReplyError): void {
    const error = answeredError(reply, false);
    if (isTransientError(error)) this.#close(error);
    else feed.end(error);
  }

  #unwatch(id: number): void {
    if (!this.isClosed) this.#connection!.call(["UNWATCHKEYS", id]).catch(() => {});
  }

  async #closeWhenIdle(): Promise<void> {
    const client = this.#client;
    while (!this.isClosed) {
      await client.until(client.monotonicMs() + idleMs, this.#end.signal);
      if (this.#feeds.size === 0 && client.monotonicMs() - this.#lastUseMs >= idleMs) this.abort();
    }
  }

  #close(error: Error): void {
    if (this.isClosed) return;
    this.#end.abort();
    aborts.remove(this, this.#client.signal);
    for (const feed of this.#feeds) feed.end(error);
    this.#connection?.destroy(unused());
  }
}

function unused(): ConnectionError {
  return new ConnectionError("CLOSED", "no watch uses the connection any more");
}

function bytesOf({ changes }: PushedChanges): number {
  let bytes = bytesOfObjects;
  for (const [, key, state, before] of changes)
    bytes += bytesOfObjects + key.length + (state?.[1].length ?? 0) + (before?.[1].length ?? 0);
  return bytes;
}

/** The approximate memory overhead of a change's arrays and Buffers, excluding their contents. */
const bytesOfObjects = 256;
/** How long the connection stays open without a watch. Lock waits often come in quick succession. */
const idleMs = 5_000;

import { systemClock } from "../../platform/clock.ts";
import { systemDialer } from "../../platform/net/net-connect.ts";
import { systemRandom } from "../../platform/random.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { type ConsumeOptions, Consumer, type Task } from "../coordination/consumer.ts";
import { Election } from "../coordination/election.ts";
import { grantLease, type KeyLease, type LeaseOptions } from "../coordination/key-lease.ts";
import { KeyListing, type KeyRangeOptions } from "../coordination/listing.ts";
import { type ConfigOptions, LiveConfig } from "../coordination/live-config.ts";
import { type QueueOptions, type Turn, takeTurn } from "../coordination/queue.ts";
import { type Instance, Service } from "../coordination/service.ts";
import { KeyWatch, type WatchOptions } from "../coordination/watch.ts";
import type { KvClientStats } from "../operations/telemetry.ts";
import {
  optionsOfConfig,
  optionsOfConsume,
  optionsOfKeyLease,
  optionsOfKeyRange,
  optionsOfQueue,
  optionsOfSubscribe,
  optionsOfWatch,
} from "../options/operation-options.ts";
import { type KvClientOptions, settingsOf } from "../options/options.ts";
import { type SubscribeOptions, Subscription } from "../pubsub/subscription.ts";
import { anyCommand } from "./call.ts";
import type { Value } from "./commands.ts";
import { ClientCore } from "./core.ts";
import type { KvClientEvent, Listener } from "./events.ts";
import { Keyspace, type OperationOptions, type ReadOptions } from "./keyspace.ts";
import type { AcquireOptions, Lease } from "./lease.ts";
import type { AnyFields } from "./stream.ts";

type Addresses = NonNullable<KvClientOptions["addresses"]>;

/**
 * A client of a kvorum cluster. It sends writes to the leader, and reads to all members. When the leader fails, operations wait for
 * the next one. A write that has to be sent again is applied only once.
 *
 *     const client = new KvClient(["10.0.0.1:6379", "10.0.0.2:6379"]);
 *     await client.set("greeting", "hello");
 *     await client.get("greeting");    // "hello"
 *     await client.close();
 *
 * The client connects by itself when it is created (with `lazyConnect`: at the first operation), and again after a failure. It
 * emits no `error` event: failed operations reject with a KvClientError.
 */
export class KvClient extends Keyspace {
  readonly #core: ClientCore;

  /**
   * Takes the addresses of some or all members ("HOST:PORT"), options, or both. Throws KvClientError ERR for an option that is wrong
   * or unknown.
   */
  constructor(options?: Addresses | KvClientOptions);
  constructor(addresses: Addresses, options?: KvClientOptions);
  constructor(given?: Addresses | KvClientOptions, options?: KvClientOptions) {
    const outside = { dialer: systemDialer, clock: systemClock };
    const core = new ClientCore(settingsOf(given, options), outside, () => systemRandom.uint32() / 2 ** 32);
    super(core, "");
    this.#core = core;
  }

  /**
   * Resolves when the cluster can be used and the pool has its `min` connections. Calling this is optional: it shows a wrong address
   * or password at once. Rejects with KvClientError: UNREACHABLE, CLOSED, or the server's code if it refuses the client (WRONGPASS,
   * NOAUTH).
   */
  connect(): Promise<void> {
    return this.#core.connect();
  }

  /**
   * Sends any command, such as `client.call("GETRANGE", "key", 0, 9)`, and resolves with its reply. Rejects with ERR for commands
   * that change their connection (MULTI, SELECT) or block it (BLPOP, WAIT): use `acquire` for them.
   */
  call(...words: readonly RequestArgument[]): Promise<Reply> {
    return this.send(words);
  }

  /** Sends any command like `call`, with options. */
  async send(words: readonly RequestArgument[], options?: ReadOptions): Promise<Reply> {
    return this.#core.run(anyCommand(words, options?.as ?? "text"), options);
  }

  /**
   * A connection to the leader, or to the node in the options, that only the caller uses until it is released. Rejects with
   * KvClientError: BUSY if all `pool.maxOpen` connections stay in use for too long, UNREACHABLE if no node can be reached, TIMEOUT or
   * ABORTED by the options, CLOSED if the client is closed, or the server's code if it refuses the client.
   */
  acquire(options?: AcquireOptions): Promise<Lease> {
    return this.#core.acquire(options);
  }

  /**
   * Goes through the changes of all keys that begin with `prefix`, for as long as the loop runs:
   *
   *     for await (const change of client.watch("flags/")) console.log(change.key, change.value);
   *
   * It begins at once; `ready` resolves when it tells all that changes from then on.
   *
   * It goes on through failures without a gap. If that is not possible, since the server has forgotten the changes meanwhile, it fails
   * with COMPACTED; with `initial` it tells the present keys first, and after a gap what has become different.
   */
  watch(prefix: string, options: WatchOptions & { readonly as: "bytes" }): KeyWatch<Buffer>;
  watch(prefix: string, options?: WatchOptions): KeyWatch;
  watch(prefix: string, options: WatchOptions = {}): KeyWatch<string | Buffer> {
    optionsOfWatch.check(options);
    return new KeyWatch(this.#core, prefix, options);
  }

  /**
   * Hears what is published to a channel, or to several, at whatever member:
   *
   *     for await (const { channel, message } of client.subscribe("news")) console.log(message);
   *
   * It begins at once; `ready` resolves when the client has subscribed. When its member fails, it goes on at another one. Messages are
   * not kept: those of that moment are lost. Use `watch` where nothing may be missed.
   */
  subscribe(
    channels: string | readonly string[],
    options: SubscribeOptions & { readonly as: "bytes" },
  ): Subscription<Buffer>;
  subscribe(channels: string | readonly string[], options?: SubscribeOptions): Subscription;
  subscribe(
    channels: string | readonly string[],
    options: SubscribeOptions = {},
  ): Subscription<string> | Subscription<Buffer> {
    optionsOfSubscribe.check(options);
    return new Subscription<string>(
      this.#core,
      typeof channels === "string" ? [channels] : channels,
      options,
    );
  }

  /**
   * Works on the entries of a stream together with all programs that name the same group: each entry goes to one of them.
   *
   *     for await (const mail of client.consume<Mail>("mails", "senders")) {
   *       await send(mail.fields);
   *       await mail.done();
   *     }
   *
   * An entry whose program has died comes again at another one. So it may come twice, and is never lost. The group begins with the first
   * entry of the stream.
   */
  consume<T extends { readonly [F in keyof T]: Value } = AnyFields>(
    stream: string,
    group: string,
    options: ConsumeOptions = {},
  ): AsyncGenerator<Task<T>, void, undefined> {
    optionsOfConsume.check(options);
    const name = systemRandom.bytes(8).toString("hex");
    return new Consumer<T>(this.#core, stream, group, name, options).tasks();
  }

  /** Sends a message to the subscribers of a channel at all members. Resolves with how many subscriptions it reaches. */
  publish(channel: string, message: Value, options?: OperationOptions): Promise<number> {
    return this.#core.run({ kind: "plain", words: ["PUBLISH", channel, message], convert: Number }, options);
  }

  /**
   * Goes through the keys that begin with `prefix`, in the order of their bytes, and fetches them page by page:
   *
   *     for await (const { key, value } of client.range("users/")) …
   *
   * All pages show one revision. In a database that nobody has watched yet, the loop fails with COMPACTED if keys change before their page
   * is fetched: see the options `history` and `at`.
   */
  range(prefix: string, options: KeyRangeOptions & { readonly as: "bytes" }): KeyListing<Buffer>;
  range(prefix: string, options?: KeyRangeOptions): KeyListing;
  range(prefix: string, options: KeyRangeOptions = {}): KeyListing<string | Buffer> {
    optionsOfKeyRange.check(options);
    return new KeyListing(this.#core, prefix, options);
  }

  /**
   * Begins to own keys that are deleted when this program dies:
   *
   *     await using lease = await client.lease({ ttl: 10_000 });
   *     await lease.set("workers/7", "busy");
   *
   * The client renews the lease by itself. `lease.signal` is aborted if it is lost.
   */
  lease(options: LeaseOptions = {}): Promise<KeyLease> {
    optionsOfKeyLease.check(options);
    return grantLease(this.#core, options);
  }

  /**
   * Waits until no other program holds the lock of this name, and takes it:
   *
   *     await using lock = await client.lock("report");
   *     await writeReport({ fence: lock.token, signal: lock.signal });
   *
   * With `wait` it resolves with null if the lock is not free within so many ms. A lock ends by itself `ttl` ms after its program has
   * died.
   */
  lock(name: string, options?: QueueOptions & { readonly wait?: undefined }): Promise<Turn>;
  lock(name: string, options: QueueOptions): Promise<Turn | null>;
  lock(name: string, options: QueueOptions = {}): Promise<Turn | null> {
    optionsOfQueue.check(options);
    return takeTurn(this.#core, name, "", options);
  }

  /** The election in which one of many programs becomes the leader: `await client.election("scheduler").campaign("host-7")`. */
  election(name: string): Election {
    return new Election(this.#core, name);
  }

  /** The running instances of a service, which programs register and others follow. */
  service<T extends Instance = Instance>(name: string): Service<T> {
    return new Service(this.#core, name);
  }

  /**
   * Reads the configuration below a prefix, and keeps it up to date:
   *
   *     const config = await client.config("app/", { schema });
   *     config.current.limits.burst;
   */
  config<T = Record<string, unknown>>(
    prefix: string,
    options: ConfigOptions<T> = {},
  ): Promise<LiveConfig<T>> {
    optionsOfConfig.check(options);
    return LiveConfig.open(this.#core, prefix, options);
  }

  /** Calls `listener` for each event of this type. Returns a function that removes the listener. */
  on<E extends KvClientEvent>(event: E, listener: Listener<E>): () => void {
    return this.#core.events.on(event, listener);
  }

  /** Counters of the client's operations, errors and retries. */
  get stats(): KvClientStats {
    return this.#core.stats;
  }

  /** "HOST:PORT" of the leader, undefined while none is known. */
  get leader(): string | undefined {
    return this.#core.leader;
  }

  /** "HOST:PORT" of all known members. */
  get nodes(): readonly string[] {
    return this.#core.nodes;
  }

  /** Accepts no more operations, waits until the others are finished, and closes all connections. */
  close(): Promise<void> {
    return this.#core.close();
  }

  /** Closes all connections at once. Unfinished operations reject with CLOSED. */
  destroy(reason: string = "the client was destroyed"): void {
    this.#core.destroy(reason);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

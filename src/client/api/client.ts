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
} from "../options/coordination-options.ts";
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
 * A client for a kvorum cluster. It sends writes to the leader and reads to any member. If the leader fails,
 * operations wait for the new leader. A retried write is applied only once.
 *
 *     const client = new KvClient(["10.0.0.1:6379", "10.0.0.2:6379"]);
 *     await client.set("greeting", "hello");
 *     await client.get("greeting");    // "hello"
 *     await client.close();
 *
 * The client connects when it is created (with `lazyConnect`, on the first operation) and reconnects after a
 * failure. It emits no `error` event: failed operations reject with `KvClientError`.
 */
export class KvClient extends Keyspace {
  readonly #core: ClientCore;

  /**
   * Accepts the addresses ("HOST:PORT") of some or all members, options, or both. Throws `KvClientError` ERR
   * for an invalid or unknown option.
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
   * Resolves when the cluster is usable and the pool has its `min` connections. Calling this is optional, but
   * reveals a wrong address or password immediately. Rejects with `KvClientError`: UNREACHABLE, CLOSED, or
   * the server's error code if it rejects the client (WRONGPASS, NOAUTH).
   */
  connect(): Promise<void> {
    return this.#core.connect();
  }

  /**
   * Sends any command, such as `client.call("GETRANGE", "key", 0, 9)`, and resolves with its reply. Rejects
   * with ERR for commands that change connection state (MULTI, SELECT) or block (BLPOP, WAIT). Use `acquire`
   * for those.
   */
  call(...words: readonly RequestArgument[]): Promise<Reply> {
    return this.send(words);
  }

  /** Sends any command like `call`, with options. */
  async send(words: readonly RequestArgument[], options?: ReadOptions): Promise<Reply> {
    return this.#core.run(anyCommand(words, options?.as ?? "text"), options);
  }

  /**
   * Acquires a dedicated connection to the leader, or to the node given in the options. The caller must
   * release it. Rejects with `KvClientError`: BUSY if all `pool.maxOpen` connections stay in use for too
   * long, UNREACHABLE if no node can be reached, TIMEOUT or ABORTED according to the options, CLOSED if the
   * client is closed, or the server's error code if it rejects the client.
   */
  acquire(options?: AcquireOptions): Promise<Lease> {
    return this.#core.acquire(options);
  }

  /**
   * Iterates over the changes to all keys that start with `prefix`, until the loop is exited:
   *
   *     for await (const change of client.watch("flags/")) console.log(change.key, change.value);
   *
   * The watch starts immediately. Every change made after `ready` resolves is delivered.
   *
   * After a failure, the watch resumes without missing changes. If the server has compacted them in the
   * meantime, it fails with COMPACTED. With `initial`, it first delivers the existing keys, and after such a
   * gap it delivers the differences instead of failing.
   */
  watch(prefix: string, options: WatchOptions & { readonly as: "bytes" }): KeyWatch<Buffer>;
  watch(prefix: string, options?: WatchOptions): KeyWatch;
  watch(prefix: string, options: WatchOptions = {}): KeyWatch<string | Buffer> {
    optionsOfWatch.check(options);
    return new KeyWatch(this.#core, prefix, options);
  }

  /**
   * Subscribes to one or more Pub/Sub channels. Messages published on any member are delivered:
   *
   *     for await (const { channel, message } of client.subscribe("news")) console.log(message);
   *
   * The subscription starts immediately, and `ready` resolves once it is active. If its member fails, it
   * moves to another one. Messages are not stored, so those published during the switch are lost. Use `watch`
   * if nothing may be missed.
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
   * Consumes a stream as a member of a consumer group. Each entry goes to one consumer in the group:
   *
   *     for await (const mail of client.consume<Mail>("mails", "senders")) {
   *       await send(mail.fields);
   *       await mail.done();
   *     }
   *
   * Delivery is at least once: if a consumer dies, its unfinished entries are redelivered to another. A new
   * group starts at the first entry of the stream.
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

  /**
   * Publishes a message to a channel's subscribers on all members. Resolves with the number of subscriptions
   * reached.
   */
  publish(channel: string, message: Value, options?: OperationOptions): Promise<number> {
    return this.#core.run({ kind: "plain", words: ["PUBLISH", channel, message], convert: Number }, options);
  }

  /**
   * Iterates over the keys that start with `prefix` in bytewise order, fetching them page by page:
   *
   *     for await (const { key, value } of client.range("users/")) …
   *
   * All pages are read at the same revision. A database keeps no history until it is first watched; without
   * history, the loop fails with COMPACTED if keys change before their page is fetched. See the `history` and
   * `at` options.
   */
  range(prefix: string, options: KeyRangeOptions & { readonly as: "bytes" }): KeyListing<Buffer>;
  range(prefix: string, options?: KeyRangeOptions): KeyListing;
  range(prefix: string, options: KeyRangeOptions = {}): KeyListing<string | Buffer> {
    optionsOfKeyRange.check(options);
    return new KeyListing(this.#core, prefix, options);
  }

  /**
   * Creates a lease, whose keys are deleted if this process dies:
   *
   *     await using lease = await client.lease({ ttl: 10_000 });
   *     await lease.set("workers/7", "busy");
   *
   * The client renews the lease automatically. `lease.signal` is aborted if the lease is lost.
   */
  lease(options: LeaseOptions = {}): Promise<KeyLease> {
    optionsOfKeyLease.check(options);
    return grantLease(this.#core, options);
  }

  /**
   * Acquires the distributed lock `name`, waiting until it is free:
   *
   *     await using lock = await client.lock("report");
   *     await writeReport({ fence: lock.token, signal: lock.signal });
   *
   * With the `wait` option, resolves with null if the lock is not free within `wait` milliseconds. A lock
   * expires `ttl` milliseconds after its holder dies.
   */
  lock(name: string, options?: QueueOptions & { readonly wait?: undefined }): Promise<Turn>;
  lock(name: string, options: QueueOptions): Promise<Turn | null>;
  lock(name: string, options: QueueOptions = {}): Promise<Turn | null> {
    optionsOfQueue.check(options);
    return takeTurn(this.#core, name, "", options);
  }

  /** Returns the leader election with this name: `await client.election("scheduler").campaign("host-7")`. */
  election(name: string): Election {
    return new Election(this.#core, name);
  }

  /** Returns the service discovery registry with this name, for registering and watching instances. */
  service<T extends Instance = Instance>(name: string): Service<T> {
    return new Service(this.#core, name);
  }

  /**
   * Loads the configuration stored under a key prefix and keeps it up to date:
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

  /** The leader's "HOST:PORT", or undefined while no leader is known. */
  get leader(): string | undefined {
    return this.#core.leader;
  }

  /** The "HOST:PORT" addresses of all known members. */
  get nodes(): readonly string[] {
    return this.#core.nodes;
  }

  /** Stops accepting operations, waits for pending ones to finish, and closes all connections. */
  close(): Promise<void> {
    return this.#core.close();
  }

  /** Closes all connections immediately. Pending operations reject with CLOSED. */
  destroy(reason: string = "the client was destroyed"): void {
    this.#core.destroy(reason);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

import { type ConsumeOptions, Consumer, type Task } from "../coordination/consumer.ts";
import { Election } from "../coordination/election.ts";
import { grantLease, type KeyLease, type LeaseOptions } from "../coordination/key-lease.ts";
import { type Coordinator, withPrefix } from "../coordination/keys.ts";
import { KeyListing, type KeyRangeOptions } from "../coordination/listing.ts";
import { type ConfigOptions, LiveConfig } from "../coordination/live-config.ts";
import { type QueueOptions, type Turn, takeTurn } from "../coordination/queue.ts";
import { type Instance, Service } from "../coordination/service.ts";
import { KeyWatch, type WatchOptions } from "../coordination/watch.ts";
import { type HeldLock, withLock } from "../coordination/with-lock.ts";
import { KvClientError } from "../errors.ts";
import { type JobHandler, Worker, type WorkerOptions } from "../jobs/worker.ts";
import type { GetOrSetOptions, Loader } from "../loading/load.ts";
import {
  optionsOfConfig,
  optionsOfConsume,
  optionsOfKeyLease,
  optionsOfKeyRange,
  optionsOfQueue,
  optionsOfSubscribe,
  optionsOfWatch,
  optionsOfWorker,
} from "../options/coordination-options.ts";
import { type SubscribeOptions, Subscription } from "../pubsub/subscription.ts";
import type { Bulk, Key, Value } from "./commands.ts";
import type { ClientCore } from "./core.ts";
import { type AsBytes, Keyspace } from "./keyspace.ts";
import { nested, type Prefix, prefixed } from "./prefix.ts";
import type { OperationOptions } from "./runner.ts";
import type { AnyFields } from "./stream.ts";

/**
 * A client, or a view of it from `prefix`. In addition to the key operations of `Keyspace`, it has everything
 * that cannot be part of a transaction: watches, ranges, leases, locks and Pub/Sub.
 *
 * A view adds its prefix to every key, lock name and channel that it is given, and removes it from those that
 * it returns. It shares the client's connections and ends with the client.
 */
export class Namespace extends Keyspace {
  readonly #core: ClientCore;
  readonly #coordinator: Coordinator;

  constructor(core: ClientCore, prefix: Prefix) {
    super(core, prefix);
    this.#core = core;
    this.#coordinator = withPrefix(core, prefix);
  }

  /** Returns a view that prepends `prefix` to every name: `client.prefix("app:").get("a")` reads "app:a". */
  override prefix(prefix: Prefix): Namespace {
    return new Namespace(this.#core, nested(this.#coordinator.prefix, prefix));
  }

  /**
   * Resolves with "PONG" when a member replies, and rejects with TIMEOUT if none does. A member also replies
   * without a quorum, so read a key to check that the cluster is available.
   */
  ping(options?: OperationOptions): Promise<string> {
    return this.#core.ping(options);
  }

  /**
   * Reads a value. If the key does not exist, one caller in the cluster runs `loader` and stores its result, and all
   * callers resolve with it:
   *
   *     const page = await client.getOrSet("page:home", () => render("home"), { ttl: 60_000 });
   *
   * Concurrent calls of one client share the first call's loader, and also its error. Another client takes over if
   * the loader fails or its process dies. A value that was set in the meantime is returned instead of overwritten. If
   * the result cannot be stored, as in a full store, it is still returned, and the client emits one process warning.
   */
  getOrSet(key: Key, loader: Loader, options: GetOrSetOptions & AsBytes): Promise<Buffer>;
  getOrSet(key: Key, loader: Loader, options?: GetOrSetOptions): Promise<string>;
  getOrSet(key: Key, loader: Loader, options: GetOrSetOptions = {}): Promise<Bulk> {
    return this.#core.loads.getOrSet(prefixed(this.#coordinator.prefix, key), loader, options);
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
  watch(prefix: Key, options: WatchOptions & { readonly as: "bytes" }): KeyWatch<Buffer>;
  watch(prefix: Key, options?: WatchOptions): KeyWatch;
  watch(prefix: Key, options: WatchOptions = {}): KeyWatch<string | Buffer> {
    optionsOfWatch.check(options);
    return new KeyWatch(this.#coordinator, prefix, options);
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
      this.#coordinator.prefix,
      typeof channels === "string" ? [channels] : channels,
      options,
    );
  }

  /**
   * Processes the jobs of a stream (see `jobs`) as a worker in a consumer group:
   *
   *     await client.consume<Mail>("mails", "senders", (job) => send(job.payload), { signal });
   *
   * A job is finished when the handler returns. If the handler throws or the worker dies, the job is retried,
   * and after its last attempt it moves to the dead-letter stream. Resolves when `signal` is aborted or the
   * client is closed, and the running jobs have ended.
   */
  consume<T = unknown>(
    stream: Key,
    group: string,
    handler: JobHandler<T>,
    options?: WorkerOptions<T>,
  ): Promise<void>;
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
    stream: Key,
    group: string,
    options?: ConsumeOptions,
  ): AsyncGenerator<Task<T>, void, undefined>;
  consume<T>(
    stream: Key,
    group: string,
    third: JobHandler<T> | ConsumeOptions = {},
    options: WorkerOptions<T> = {},
  ): Promise<void> | AsyncGenerator<Task<T>, void, undefined> {
    if (typeof third === "function") {
      optionsOfWorker.check(options);
      return new Worker(this.#coordinator, stream, group, third, options).run();
    }
    optionsOfConsume.check(third);
    return new Consumer<T>(this.#coordinator, stream, group, third).tasks();
  }

  /**
   * Publishes a message to a channel's subscribers on all members. Resolves with the number of subscriptions
   * reached.
   */
  publish(channel: string, message: Value, options?: OperationOptions): Promise<number> {
    const words = ["PUBLISH", prefixed(this.#coordinator.prefix, channel), message];
    return this.#core.run({ kind: "plain", words, convert: Number }, options);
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
  range(prefix: Key, options: KeyRangeOptions & { readonly as: "bytes" }): KeyListing<Buffer>;
  range(prefix: Key, options?: KeyRangeOptions): KeyListing;
  range(prefix: Key, options: KeyRangeOptions = {}): KeyListing<string | Buffer> {
    optionsOfKeyRange.check(options);
    return new KeyListing(this.#coordinator, prefix, options);
  }

  /**
   * Creates a lease, whose keys are deleted if this process dies:
   *
   *     const lease = await client.lease({ ttl: 10_000 });
   *     await lease.set("workers/7", "busy");
   *     await lease.release();
   *
   * The client renews the lease automatically. `lease.signal` is aborted if the lease is lost.
   */
  lease(options: LeaseOptions = {}): Promise<KeyLease> {
    optionsOfKeyLease.check(options);
    return grantLease(this.#coordinator, options);
  }

  /**
   * Acquires the distributed lock `name`, waiting until it is free. The caller must release it, so prefer
   * `withLock` for work that fits in one function.
   *
   * With the `wait` option, resolves with null if the lock is not free within `wait` milliseconds. A lock
   * expires `ttl` milliseconds after its holder dies.
   */
  lock(name: string, options?: QueueOptions & { readonly wait?: undefined }): Promise<Turn>;
  lock(name: string, options: QueueOptions): Promise<Turn | null>;
  lock(name: string, options: QueueOptions = {}): Promise<Turn | null> {
    optionsOfQueue.check(options);
    return takeTurn(this.#coordinator, name, "", options);
  }

  /**
   * Calls `callback` while holding the distributed lock `name`, and resolves with its result. The lock is
   * released whether the callback returns or throws:
   *
   *     await client.withLock("report", ({ token, signal }) => writeReport({ fence: token, signal }));
   *
   * `signal` is aborted if the lock is lost. `withLock` then waits for the callback and rejects with NOLEASE,
   * as it does if the cluster cannot confirm afterwards that the lock was held throughout. With the `wait`
   * option, it rejects with TIMEOUT if the lock is not free in time. Locks are not reentrant.
   */
  async withLock<T>(
    name: string,
    callback: (lock: HeldLock) => T | PromiseLike<T>,
    options: QueueOptions = {},
  ): Promise<T> {
    if (typeof callback !== "function")
      throw new KvClientError("ERR", "withLock: expected a function: withLock(name, callback, options)");
    optionsOfQueue.check(options);
    return withLock(this.#coordinator, name, callback, options);
  }

  /** Returns the leader election with this name: `await client.election("scheduler").campaign("host-7")`. */
  election(name: string): Election {
    return new Election(this.#coordinator, name);
  }

  /** Returns the service discovery registry with this name, for registering and watching instances. */
  service<T extends Instance = Instance>(name: string): Service<T> {
    return new Service(this.#coordinator, name);
  }

  /**
   * Loads the configuration in the JSON document `name` and in the keys under that prefix, and keeps it up to date:
   *
   *     const config = await client.config("app", { schema });
   *     config.current.limits.burst;
   *     await config.set("limits/burst", 50);
   *
   * A name with a trailing slash, such as "app/", does not include the document "app".
   */
  config<T = Record<string, unknown>, Input = unknown>(
    name: string,
    options: ConfigOptions<T, Input> = {},
  ): Promise<LiveConfig<T, Input>> {
    optionsOfConfig.check(options);
    return LiveConfig.open(this.#coordinator, name, options);
  }
}

import { stayAwake } from "../../platform/awake.ts";
import { finishesWithin } from "../../platform/retry.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { LeaseRoute } from "../cluster/lease-route.ts";
import type { ClientNode } from "../cluster/node.ts";
import { type ClientShard, ClientShards } from "../cluster/shards.ts";
import { homeSlot, slotOfCommand } from "../cluster/slots.ts";
import type { ClientEnvironment, Connection } from "../connection/connection.ts";
import type { Coordinator } from "../coordination/keys.ts";
import { SharedWatches } from "../coordination/shared-watches.ts";
import {
  answeredError,
  ConnectionError,
  isPermanentRefusal,
  KvClientError,
  refusedError,
} from "../errors.ts";
import type { Origin } from "../jobs/consumer-name.ts";
import { SharedLoads } from "../loading/shared-loads.ts";
import { aborts } from "../operations/aborts.ts";
import { ask } from "../operations/ask.ts";
import type { OperationKind } from "../operations/definitions.ts";
import { Dispatcher } from "../operations/dispatcher.ts";
import { commandError, forCommand, transactionError } from "../operations/failed-call.ts";
import { Operation, ownerOf, TransactionOperation } from "../operations/operation.ts";
import { livenessQuery } from "../operations/pending-request.ts";
import { type Opening, sessionTtlMs } from "../operations/session.ts";
import { type KvClientStats, Telemetry } from "../operations/telemetry.ts";
import { aborted, waitAwake, withTimeout } from "../operations/timeout.ts";
import {
  asConfigured,
  type Consistency,
  type ConsistencyOptions,
  readConsistency,
  writeConsistency,
} from "../options/consistency.ts";
import { optionsOfAcquire, optionsOfKind } from "../options/operation-options.ts";
import { addressIn, checkCall, nameOf, type Settings } from "../options/options.ts";
import type { Listener, Listening } from "../pubsub/listening.ts";
import { ReadCache } from "../pubsub/read-cache.ts";
import { type Command, lastRevision, results } from "./commands.ts";
import { Events } from "./events.ts";
import { Lease } from "./lease.ts";
import type { Prefix } from "./prefix.ts";
import type { AcquireOptions, OperationOptions } from "./runner.ts";

/** How long `close` waits for the server to confirm the end of the session. */
const closeSessionMs = 500;
/** The minimum and maximum time that `connect` waits to learn which members are reachable. */
const discoveryMsMin = 100;
const discoveryMsMax = 1_000;

/** The implementation behind `KvClient`. It owns the client's components and runs commands as operations. */
export class ClientCore implements Coordinator, Listening {
  readonly prefix: Prefix = "";
  readonly origin: Origin;
  readonly events: Events = new Events();
  readonly watches: SharedWatches = new SharedWatches(this);
  readonly loads: SharedLoads;
  readonly #settings: Settings;
  readonly #environment: ClientEnvironment;
  readonly #random: () => number;
  /** The client-side read cache, or undefined if caching is disabled. */
  readonly #cache: ReadCache | undefined;
  readonly #shards: ClientShards;
  readonly #dispatcher: Dispatcher;
  readonly #telemetry: Telemetry;
  readonly #readConsistency: Consistency;
  readonly #writeConsistency: Consistency;
  #closing: Promise<void> | undefined;
  #isClosed = false;
  readonly #end = new AbortController();

  constructor(settings: Settings, environment: ClientEnvironment, random: () => number) {
    this.origin = { host: environment.host ?? "localhost", client: settings.name };
    this.#settings = settings;
    this.#environment = environment;
    this.#random = random;
    this.loads = new SharedLoads(this, environment.clock);
    this.#telemetry = new Telemetry(environment.clock, settings.database);
    this.#shards = new ClientShards(settings, environment, random, this.events);
    this.#readConsistency = readConsistency(settings.consistency);
    this.#writeConsistency = writeConsistency(settings.consistency);
    this.#dispatcher = new Dispatcher({
      settings,
      environment,
      random,
      shards: this.#shards,
      telemetry: this.#telemetry,
      openSession: (shard) => this.#openSession(shard),
    });
    if (settings.caches) this.#cache = this.#createCache();
    if (!settings.isLazy) void this.#shards.home.cluster.refresh();
  }

  get stats(): KvClientStats {
    const { operations, errors, retries } = this.#telemetry;
    return { operations, errors, retries, pending: this.#dispatcher.pending };
  }

  isOwnError(error: Error): boolean {
    return ownerOf(error) === this.#dispatcher;
  }

  get leader(): string | undefined {
    return this.#shards.home.cluster.leader?.name;
  }

  get nodes(): readonly string[] {
    return this.#shards.all.flatMap(({ cluster }) => cluster.nodes.map(({ name }) => name));
  }

  run<T>(command: Command<T>, options: OperationOptions | undefined): Promise<T> {
    return this.#cache === undefined
      ? this.#run(command, options)
      : this.#runCached(this.#cache, command, options);
  }

  async #runCached<T>(
    cache: ReadCache,
    command: Command<T>,
    options: OperationOptions | undefined,
  ): Promise<T> {
    if (command.kind === "read") {
      try {
        if (options !== undefined) (command.takes ?? optionsOfKind.read).check(options);
        const reply = await cache.read(command, options);
        return reply === undefined ? this.#run(command, options) : command.convert(reply);
      } catch (error) {
        throw commandError(error, command.words);
      }
    }
    try {
      return await this.#run(command, options);
    } finally {
      cache.wrote(command);
    }
  }

  #run<T>(command: Command<T>, options: OperationOptions | undefined): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      try {
        if (options !== undefined) (command.takes ?? optionsOfKind[command.kind]).check(options);
        const consistency = this.#consistencyOf(command.kind, options);
        const done = resolve as (value: unknown) => void;
        this.#start(new Operation(this.#dispatcher, command, consistency, done, reject), options);
      } catch (error) {
        reject(commandError(error, command.words));
      }
    });
  }

  runAll(list: readonly Command<unknown>[], options: OperationOptions | undefined): Promise<unknown[]> {
    const all = this.#runAll(list, options);
    const cache = this.#cache;
    if (cache === undefined) return all;
    return all.finally(() => {
      for (const command of list) cache.wrote(command);
    });
  }

  #runAll(list: readonly Command<unknown>[], options: OperationOptions | undefined): Promise<unknown[]> {
    const commands = list.map(({ words }) => words);
    // Nested loops are ten times as fast as `Array.prototype.flat`.
    const words: Command<unknown>["words"][number][] = [];
    for (const command of commands) for (const word of command) words.push(word);
    const all: Command<unknown[]> = {
      kind: "write",
      words,
      bulkForm: list.some(({ bulkForm }) => bulkForm === "bytes") ? "bytes" : "text",
      convert: (reply) => results(reply, list),
      revisionIn: (reply) => lastRevision(reply, list),
      extendsTimeout: list[0]?.extendsTimeout,
    };
    return new Promise((resolve, reject) => {
      try {
        optionsOfKind.write.check(options);
        const consistency = this.#consistencyOf("write", options);
        const done = resolve as (value: unknown) => void;
        this.#start(
          new TransactionOperation(this.#dispatcher, all, consistency, done, reject, commands),
          options,
        );
      } catch (error) {
        reject(transactionError(error, commands));
      }
    });
  }

  async ping(options: OperationOptions | undefined): Promise<string> {
    forCommand(["PING"], () => this.#refuseIfClosed());
    // PING is not a read: its reply does not show that the node has applied this client's writes.
    return this.#run({ kind: "harmless", words: ["PING"], convert: String }, options);
  }

  async connect(): Promise<void> {
    this.#refuseIfClosed();
    await this.#discoverAwake();
    const healthy = this.#shards.all.flatMap(({ cluster }) => cluster.healthy);
    const { leader } = this.#shards.home.cluster;
    const node = healthy.find((one) => one === leader) ?? healthy[0] ?? leader;
    if (node === undefined) throw this.#unreachableError();
    await this.#verifyAccess(node);
    await Promise.all(healthy.map((one) => one.pool.warmUp())).catch(rethrown);
  }

  async acquire(options: AcquireOptions = {}): Promise<Lease> {
    optionsOfAcquire.check(options);
    checkCall(options);
    this.#refuseIfClosed();
    const { node, timeout: timeoutMs = 0, signal } = options;
    if (signal?.aborted) throw aborted(signal);
    const lease = this.#lend(node === undefined ? undefined : nameOf(addressIn("node", node)));
    return withTimeout(lease, { clock: this.#environment.clock, timeoutMs, signal }, (late) =>
      late.release(),
    );
  }

  async #lend(name: string | undefined): Promise<Lease> {
    if (name !== undefined) return this.#lendAt(this.#shards.node(name), undefined);
    // The client may learn only from this attempt that the leader has failed.
    const failures = new Map<ClientNode, KvClientError>();
    for (;;) {
      const node = await this.#leaderOrOther();
      if (failures.has(node)) throw failures.get(node);
      try {
        return await this.#lendAt(node, new LeaseRoute(this.#shards, this.#settings.database));
      } catch (error) {
        const hasAlternative = this.nodes.length > failures.size + 1;
        if (!(error instanceof KvClientError) || node.breaker.isClosed || !hasAlternative) throw error;
        failures.set(node, error);
      }
    }
  }

  async #lendAt(node: ClientNode, route: LeaseRoute | undefined): Promise<Lease> {
    const connect = (to: ClientNode): Promise<Connection> => to.pool.acquire().catch(rethrown);
    return new Lease(node, await connect(node), {
      timeoutMs: this.#settings.timeoutMs,
      route,
      clock: this.#environment.clock,
      connect,
      wrote: (at) => {
        this.#dispatcher.wrote(at);
        this.#cache?.clear();
      },
    });
  }

  async #leaderOrOther(): Promise<ClientNode> {
    const { home } = this.#shards;
    if (home.cluster.isLeaderless || home.cluster.isLeaderUntested) await this.#discoverAwake();
    const node = this.#shards.forwarderTo(home) ?? home.cluster.preferred;
    if (node === undefined) throw this.#unreachableError();
    return node;
  }

  /**
   * Discovers the members and which of them are reachable. Waits at most four times as long as the first
   * reply took, because behind NAT the addresses that servers report may never respond.
   */
  async #discover(): Promise<void> {
    const { clock } = this.#environment;
    const startMs = clock.monotonicMs();
    await this.#shards.home.cluster.refresh();
    this.#refuseIfClosed();
    const tookMs = clock.monotonicMs() - startMs;
    const waitMs = Math.min(discoveryMsMax, Math.max(discoveryMsMin, 4 * tookMs));
    const discovered = Promise.all(this.#shards.all.map(({ cluster }) => cluster.discovered()));
    await finishesWithin(clock, waitMs, discovered);
    this.#refuseIfClosed();
  }

  /** Like `#discover`, for a call that the application awaits. */
  async #discoverAwake(): Promise<void> {
    await waitAwake(this.#discover(), this.signal);
    this.#refuseIfClosed();
  }

  /** Opens a connection for push messages to a randomly chosen member. */
  async listen(listener: Listener, closed: (error?: ConnectionError) => void): Promise<Connection> {
    this.#refuseIfClosed();
    const { slot } = listener;
    const shard = (): ClientShard => this.#shards.ownerOf(slot ?? homeSlot);
    if (!this.#shards.isKnown || shard().cluster.healthy.length === 0) await this.#discover();
    const { healthy, candidates } = shard().cluster;
    const forwarder = slot === undefined ? this.#shards.forwarderTo(shard()) : undefined;
    const node = healthy[Math.floor(this.#random() * healthy.length)] ?? forwarder ?? candidates[0];
    if (node === undefined) throw this.#unreachableError();
    return node.listen(listener, closed).catch(rethrown);
  }

  get signal(): AbortSignal {
    return this.#end.signal;
  }

  async pause(ms: number, signal: AbortSignal = this.signal): Promise<void> {
    const awake = stayAwake();
    await this.until(this.monotonicMs() + ms, signal);
    awake.cancel();
  }

  until(timeMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal.aborted) return resolve();
      const timer = this.#environment.clock.after(Math.max(0, timeMs - this.monotonicMs()), done);
      const waiting = { abort: done };
      aborts.add(waiting, signal);
      function done(): void {
        timer.cancel();
        aborts.remove(waiting, signal);
        resolve();
      }
    });
  }

  monotonicMs(): number {
    return this.#environment.clock.monotonicMs();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#end.abort();
    this.#closing ??= this.#close();
    return this.#closing;
  }

  destroy(message: string): void {
    this.#isClosed = true;
    this.#end.abort();
    this.#dispatcher.destroy(message);
    this.#shards.destroy(new ConnectionError("CLOSED", message));
  }

  /**
   * Throws if the node rejects this client. Also sends a command, because a server without HELLO does not
   * reject a client until then.
   */
  async #verifyAccess(node: ClientNode): Promise<void> {
    const lane = node.lane(asConfigured);
    const error = await lane.open();
    this.#refuseIfClosed();
    if (error !== undefined && isPermanentRefusal(error)) throw refusedError(error, false);
    if (error !== undefined) throw this.#unreachableError(error);
    const reply = await this.#shards.home.cluster
      .askAt(node, lane, (at) => ask(at, lane.protocol === 2 ? ["PING"] : livenessQuery))
      .catch(rethrown);
    if (reply instanceof ReplyError && reply.code === "NOAUTH") throw answeredError(reply, false);
  }

  #refuseIfClosed(): void {
    if (this.#isClosed) throw new KvClientError("CLOSED", "the client is closed");
  }

  async #close(): Promise<void> {
    await this.#dispatcher.close();
    await Promise.all(this.#shards.all.map((shard) => this.#closeSession(shard)));
    await this.#shards.close();
  }

  /**
   * Closes the session that deduplicates retried writes. The server would otherwise keep it until it expires.
   */
  async #closeSession(shard: ClientShard): Promise<void> {
    const id = this.#dispatcher.sessionIdIn(shard);
    const node = shard.cluster.leader;
    if (id === undefined || !node?.breaker.isClosed || !node.lane(asConfigured).isOpen) return;
    const closeRequest = ask(node.lane(asConfigured), ["SESSION", "CLOSE", id]).catch(() => {});
    await finishesWithin(this.#environment.clock, closeSessionMs, closeRequest);
  }

  #start(operation: Operation, options: OperationOptions | undefined): void {
    this.#shards.home.cluster.wake();
    if (options !== undefined) checkCall(options);
    this.#dispatcher.start(operation, options?.timeout ?? this.#settings.timeoutMs, options?.signal);
  }

  /** Returns the consistency for one call. Options that the call omits default to the client's. */
  #consistencyOf(kind: OperationKind, options: ConsistencyOptions | undefined): Consistency {
    const isRead = kind === "read";
    const own = isRead ? this.#readConsistency : this.#writeConsistency;
    if (options === undefined) return own;
    const { consistency, r, maxLag, w } = options;
    if (!isRead) return w === undefined ? own : writeConsistency(options);
    if (consistency === undefined && r === undefined && maxLag === undefined) return own;
    return readConsistency({ ...this.#settings.consistency, ...options });
  }

  #openSession(shard: ClientShard): Opening {
    const shards = this.#shards;
    const command: Command<Reply> = {
      kind: "harmless",
      words: ["SESSION", "OPEN", sessionTtlMs],
      convert: (reply) => reply,
    };
    let operation!: Operation;
    const id = new Promise<unknown>((resolve, reject) => {
      operation = new Operation(this.#dispatcher, command, this.#writeConsistency, resolve, reject);
      operation.slot = shard.first;
      operation.isInternal = true;
      this.#dispatcher.start(operation, 0, undefined);
    });
    return {
      id: id.catch(noneWhereUnknown) as Promise<number | bigint | undefined>,
      get lastError(): Error | undefined {
        return operation.lastError;
      },
      get isGuest(): boolean {
        return shards.isSharded && !shards.ownerOf(shard.first).cluster.has(operation.node!);
      },
      giveUp: () => operation.fail(new KvClientError("ABORTED", "no write needs a session any more")),
    };
  }

  #createCache(): ReadCache {
    const shards = this.#shards;
    const cache = new ReadCache(this, this.signal, this.#environment.clock, {
      firstSlotOf: (words) =>
        shards.isSharded
          ? shards.ownerOf(slotOfCommand(words, this.#settings.database) ?? homeSlot).first
          : homeSlot,
      flushed: (slot) => void shards.ownerOf(slot).cluster.refresh(),
    });
    shards.onChange = () => cache.clear();
    return cache;
  }

  #unreachableError(cause?: ConnectionError): KvClientError {
    const names = this.nodes.join(", ");
    return new KvClientError("UNREACHABLE", `none of ${names} can be reached`, "no", { cause });
  }
}

/** Rethrows a `ConnectionError` as the `KvClientError` that callers expect. */
function rethrown(error: unknown): never {
  if (!(error instanceof ConnectionError)) throw error;
  if (isPermanentRefusal(error)) throw refusedError(error, false);
  throw new KvClientError(error.code, error.message, error.applied, { cause: error });
}

/**
 * Returns undefined if the error means that the server does not support sessions. Rethrows any other error.
 */
function noneWhereUnknown(error: unknown): undefined {
  if (error instanceof KvClientError && /^ERR unknown command/i.test(error.message)) return;
  throw error;
}

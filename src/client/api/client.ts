import { hostname } from "node:os";
import { systemClock } from "../../platform/clock.ts";
import { systemDialer } from "../../platform/net/net-connect.ts";
import { systemRandom } from "../../platform/random.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { forCommand } from "../operations/failed-call.ts";
import type { KvClientStats } from "../operations/telemetry.ts";
import { type KvClientOptions, settingsOf } from "../options/options.ts";
import { anyCommand } from "./call.ts";
import { ClientCore } from "./core.ts";
import type { KvClientEvent, Listener } from "./events.ts";
import type { Lease } from "./lease.ts";
import { Namespace } from "./namespace.ts";
import type { AcquireOptions, ReadOptions } from "./runner.ts";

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
export class KvClient extends Namespace {
  readonly #core: ClientCore;

  /**
   * Accepts the addresses ("HOST:PORT") of some or all members, options, or both. Throws `KvClientError` ERR
   * for an invalid or unknown option.
   */
  constructor(options?: Addresses | KvClientOptions);
  constructor(addresses: Addresses, options?: KvClientOptions);
  constructor(given?: Addresses | KvClientOptions, options?: KvClientOptions) {
    const outside = { dialer: systemDialer, clock: systemClock, host: hostname() };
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
    const command = forCommand(words, () => anyCommand(words, options?.as ?? "text"));
    return this.#core.run(command, options);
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

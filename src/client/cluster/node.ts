import { type Address, formatAddress } from "../../base/address.ts";
import type { Reply } from "../../protocol/reply.ts";
import { type ClientEnvironment, type Connection, dialled } from "../connection/connection.ts";
import { Lane, type Open } from "../connection/lane.ts";
import { ConnectionPool } from "../connection/pool.ts";
import { chooseQueryLane } from "../connection/query-lanes.ts";
import { ConnectionError, isPermanentRefusal } from "../errors.ts";
import { ask } from "../operations/ask.ts";
import { Breaker } from "../operations/breaker.ts";
import { livenessQuery } from "../operations/pending-request.ts";
import type { Consistency } from "../options/consistency.ts";
import { asConfigured, internalQueries, linearizable } from "../options/consistency.ts";
import type { Settings } from "../options/options.ts";
import type { Listener } from "../pubsub/listening.ts";
import { responseMs } from "./pause-check.ts";

export interface NodeParts {
  readonly settings: Settings;
  readonly environment: ClientEnvironment;
  readonly random: () => number;
  /**
   * Called when a connection opens. `onUnreachable` is called when an attempt fails, and `onLost` when a
   * connection closes (`error` is undefined if the client closed it).
   */
  readonly onConnected: (node: ClientNode) => void;
  readonly onUnreachable: (node: ClientNode, error: ConnectionError) => void;
  readonly onLost: (node: ClientNode, error: ConnectionError | undefined) => void;
  /** Called when a node reports that its members or slots have changed. */
  readonly onTopologyChange: (node: ClientNode) => void;
  /** Resolves with whether a node that has stopped replying is only busy with a long command. */
  readonly isPaused: (node: ClientNode) => Promise<boolean>;
}

/** The client's state for one node address, including all connections to it. */
export class ClientNode {
  readonly address: Address;
  /** "HOST:PORT" of the node. */
  readonly name: string;
  readonly breaker: Breaker;
  readonly pool: ConnectionPool;
  /** Number of operations sent to the node that are awaiting a reply. */
  inFlight = 0;
  /** The smoothed round-trip time of status queries, or 0 if unknown. */
  latencyMs = 0;
  /** The highest revision that the node is known to have applied. */
  appliedRevision = 0;
  /** Whether a connection has ever succeeded, which proves that this client can reach the address. */
  hasAnswered = false;
  /**
   * Incremented whenever the node may have restarted. A restarted node may have applied fewer writes than
   * before.
   */
  incarnation = 0;
  readonly #parts: NodeParts;
  /** Number of open connections. */
  #connections = 0;
  /** Connections that are being opened. */
  readonly #opening = new Set<Connection>();
  /** The error of the last failed connection attempt. */
  #failure: ConnectionError | undefined;
  #isProbing = false;
  #isClosed = false;
  readonly #lanes = new Map<string, Lane>();

  constructor(address: Address, parts: NodeParts) {
    this.address = address;
    this.name = formatAddress(address);
    this.#parts = parts;
    this.breaker = new Breaker(parts.random);
    this.pool = new ConnectionPool(
      this.#opener(asConfigured, true),
      parts.environment.clock,
      parts.settings.pool,
    );
  }

  get isBackingOff(): boolean {
    return this.breaker.isBackingOff(this.#parts.environment.clock.monotonicMs());
  }

  get isConnected(): boolean {
    return this.#connections > 0;
  }

  /** Whether the server refuses new connections, as it does at `maxclients`, while earlier ones are still open. */
  get isFull(): boolean {
    return !this.breaker.isClosed && this.#failure?.code === "REFUSED" && this.isConnected;
  }

  /** Returns the shared connection for a consistency level, creating it on first use. */
  lane(consistency: Consistency): Lane {
    let lane = this.#lanes.get(consistency.key);
    if (lane === undefined) {
      lane = new Lane(this.#opener(consistency, false));
      this.#lanes.set(consistency.key, lane);
    }
    return lane;
  }

  /** Returns a connection for a query on a search index. No other operation uses it. */
  queryLane(consistency: Consistency, index: string): Lane {
    return chooseQueryLane(index, (slot) => {
      const key = `${consistency.key} query ${slot}`;
      const known = this.#lanes.get(key);
      if (slot > 0 && !this.breaker.isClosed && known?.isOpen !== true) return undefined;
      if (known !== undefined) return known;
      const lane: Lane = new Lane(this.#opener(consistency, false, undefined, () => this.#isQuerying(lane)));
      this.#lanes.set(key, lane);
      return lane;
    });
  }

  /**
   * Opens a connection for push messages. It is checked frequently, because a dead push connection otherwise
   * looks like an idle one.
   */
  listen(listener: Listener, closed: (error?: ConnectionError) => void): Promise<Connection> {
    return this.#opener(listener.consistency ?? linearizable, false, listener)(closed);
  }

  /** Tries to connect to the node, unless it is backing off after a failure. */
  async probe(consistency: Consistency): Promise<void> {
    const { clock } = this.#parts.environment;
    if (!this.breaker.tryAcquire(clock.monotonicMs())) return;
    this.#isProbing = true;
    try {
      const lane = this.lane(consistency);
      // If opening fails, the failure has already been recorded in the breaker.
      if ((await lane.open()) !== undefined) return;
      await ask(lane, livenessQuery);
      this.breaker.succeeded();
    } catch {
      this.breaker.failed(clock.monotonicMs());
    } finally {
      this.#isProbing = false;
    }
  }

  /** Fails the operations that wait for a connection, so that they are retried at another node. */
  releaseWaiting(): void {
    for (const lane of this.#lanes.values())
      lane.failWaiting(new ConnectionError("TIMEOUT", `${this.name} has not answered yet`));
  }

  /** Adds a round-trip time to the moving average `latencyMs`. */
  answeredIn(ms: number): void {
    this.latencyMs = this.latencyMs === 0 ? ms : this.latencyMs * 0.8 + ms * 0.2;
  }

  /** Closes shared connections that were not used since the last sweep. */
  sweep(): void {
    for (const [key, lane] of this.#lanes) {
      if (!lane.isIdle()) continue;
      this.#lanes.delete(key);
      void lane.close();
    }
  }

  /** Closes all connections once their pending replies have arrived, and aborts those still being opened. */
  async close(): Promise<void> {
    this.#endOpening(this.#closed());
    await Promise.all([this.pool.close(), ...[...this.#lanes.values()].map((lane) => lane.close())]);
  }

  destroy(error: ConnectionError): void {
    this.#endOpening(error);
    this.pool.destroy(error);
    for (const lane of this.#lanes.values()) lane.destroy(error);
  }

  /** Resolves with whether the reply to a query is worth waiting for: its caller still waits, and the node is alive. */
  async #isQuerying(lane: Lane): Promise<boolean> {
    const isPaused = this.#parts.isPaused(this);
    if (lane.oldest!.isOver) return isPaused;
    const { promise: responds, resolve } = Promise.withResolvers<boolean>();
    const timer = this.#parts.environment.clock.after(responseMs, () => resolve(false));
    ask(this.lane(internalQueries), livenessQuery).then(
      () => resolve(true),
      () => resolve(false),
    );
    return (await responds.finally(() => timer.cancel())) || isPaused;
  }

  /** Returns a function that opens connections with this consistency, unless the circuit breaker is open. */
  #opener(
    consistency: Consistency,
    isPatient: boolean,
    listener?: Listener,
    isBusy: () => Promise<boolean> = () => this.#parts.isPaused(this),
  ): Open {
    const { settings, environment, onConnected, onUnreachable, onLost } = this.#parts;
    const { username, password, name, database, tls, connectMs, silenceMs, heartbeatMs } = settings;
    const setup = [...(database === 0 ? [] : [["SELECT", database]]), ...consistency.setup];
    const waitsOutPauses = settings.waitsOutPauses && listener?.isTimeCritical !== true;
    return async (onClosed): Promise<Connection> => {
      const nowMs = (): number => environment.clock.monotonicMs();
      if (this.#isClosed) throw this.#closed();
      if (!this.#isProbing && !this.breaker.tryAcquire(nowMs())) throw this.#backoffError();
      const options = {
        ...this.address,
        username,
        password,
        name,
        setup,
        tls,
        connectMs,
        silenceMs,
        heartbeatMs,
        isPatient,
        isServerPaused: waitsOutPauses ? isBusy : undefined,
        ...({ bulkForm: "text", callMs: 0 } as const),
        onPush: ([kind]: readonly Reply[]): void => {
          if (String(kind) === "topology") this.#parts.onTopologyChange(this);
        },
        ...(listener && {
          bulkForm: listener.bulkForm,
          heartbeatMs: Math.min(heartbeatMs, listenerTestMs),
          onPush: (items: readonly Reply[]): void => listener.pushed(items),
        }),
        onClosed: (error: ConnectionError | undefined): void => {
          onClosed(error);
          this.#lost(error);
          onLost(this, error);
        },
      };
      try {
        const connection = await this.#introduced(dialled(options, environment));
        this.#connections++;
        this.hasAnswered = true;
        this.breaker.succeeded();
        if (!this.#isClosed) onConnected(this);
        return connection;
      } catch (error) {
        this.#failed(error as ConnectionError, nowMs());
        if (!this.#isClosed) onUnreachable(this, error as ConnectionError);
        throw error;
      }
    };
  }

  async #introduced(connection: Connection): Promise<Connection> {
    this.#opening.add(connection);
    try {
      await connection.introduce();
      return connection;
    } finally {
      this.#opening.delete(connection);
    }
  }

  #endOpening(error: ConnectionError): void {
    this.#isClosed = true;
    for (const connection of this.#opening) connection.destroy(error);
  }

  #backoffError(): ConnectionError {
    const cause = this.#failure;
    const reason = cause === undefined ? "" : `: ${cause.message}`;
    return new ConnectionError(
      "UNREACHABLE",
      `${this.name} was unreachable at the last attempt${reason}`,
      "no",
      { cause },
    );
  }

  /**
   * Forgets the applied revision if the node may have restarted: after a connection error, or when the last
   * connection closes and a restart would go unnoticed.
   */
  #lost(error: ConnectionError | undefined): void {
    this.#connections--;
    if (error === undefined && this.#connections > 0) return;
    this.appliedRevision = 0;
    this.incarnation++;
  }

  #closed(): ConnectionError {
    return new ConnectionError("CLOSED", `the client has closed its connections to ${this.name}`);
  }

  /**
   * Records a failed connection attempt. A server that rejects a password or an option is healthy, so that
   * causes no backoff.
   */
  #failed(error: ConnectionError, nowMs: number): void {
    this.#failure = error;
    if (isPermanentRefusal(error)) this.breaker.succeeded();
    else this.breaker.failed(nowMs);
  }
}

/** The idle time after which a push connection gets a heartbeat. */
const listenerTestMs = 1_000;

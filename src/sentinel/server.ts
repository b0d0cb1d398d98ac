import { type Address, isWildcardHost } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import { Changes } from "../engine/state/changes.ts";
import type { Timer } from "../platform/clock.ts";
import type { Listener, Stream } from "../platform/net/net.ts";
import type { PushMessage } from "../protocol/push-message.ts";
import { PubSubHub } from "../pubsub/hub.ts";
import { hostOf } from "../server/access/host.ts";
import { PortGuard } from "../server/access/port-guard.ts";
import type { Connection, Port } from "../server/connection/connection.ts";
import type { Server } from "../server/server.ts";
import { ClientHosts } from "./client-hosts.ts";
import { ClusterView } from "./cluster-view.ts";
import { SentinelCommands } from "./commands.ts";
import { EventPublisher } from "./event-publisher.ts";
import type { SentinelHost } from "./host.ts";
import { Leadership } from "./leadership.ts";

export interface SentinelOptions {
  /** The name by which clients ask for the master. */
  readonly name: string;
  /** The time without a leader after which the members start an election, in ms. */
  readonly electionTimeoutMs: number;
  /** Whether this node can reach the member with this ID. */
  readonly isUp: (id: string) => boolean;
}

/** Serves the Sentinel port, where Redis Sentinel clients discover the leader. */
export class SentinelServer implements SentinelHost {
  readonly server: Server;
  readonly name: string;
  readonly downMs: number;
  readonly view: ClusterView;
  readonly leadership: Leadership;
  readonly hub: PubSubHub;
  /**
   * The address at which clients reach this port; undefined before `listen`, or for a wildcard address that
   * was not announced.
   */
  address: Address | undefined;

  readonly #connections = new Set<Connection>();
  readonly #clientHosts: ClientHosts;
  readonly #events: EventPublisher;
  readonly #guard: PortGuard;
  readonly #port: Port;
  readonly #timers: readonly Timer[];
  #listener: Listener | undefined;
  #wasLeader = false;
  #enforcedUsers: unknown;

  constructor(server: Server, { name, electionTimeoutMs, isUp }: SentinelOptions) {
    this.server = server;
    this.#guard = new PortGuard(server);
    this.name = name;
    this.downMs = electionTimeoutMs;
    this.view = new ClusterView(server, isUp);
    this.leadership = new Leadership(server);
    // Sentinel events are local to this member, and there are no keyspace notifications.
    this.hub = new PubSubHub({
      limits,
      clock: server.clock,
      relay: undefined,
      events: new Changes(),
      isLoading: () => false,
    });
    this.#clientHosts = new ClientHosts(server.clock);
    this.#events = new EventPublisher({
      name,
      clock: server.clock,
      hub: this.hub,
      leadership: this.leadership,
    });
    const commands = new SentinelCommands(this);
    this.#port = {
      inlineProtocol: "redis",
      dispatch: (connection, args) => commands.dispatch(connection, args),
      closed: (connection) => {
        this.#connections.delete(connection);
        this.#guard.leave(connection.stream);
      },
    };
    server.messages.join("channel", helloChannel, {
      push: (message) => this.#onHostAnnounced(message),
      destroy: () => {},
    });
    this.#timers = [
      server.clock.every(pollMs, () => this.#poll()),
      server.clock.every(expiryIntervalMs, () => this.#expireClientHosts()),
    ];
  }

  get clients(): number {
    return this.#connections.size;
  }

  async listen({ host, port }: Address, announced: Address | undefined): Promise<number> {
    const { parts, settings } = this.server;
    this.#listener = await parts.net.listen({
      host,
      port,
      flag: "--sentinel-listen",
      ...settings.keepAliveOptions(),
      accept: (stream) => this.#accept(stream),
      refuse: () => this.server.refuse(),
    });
    const own = { host, port: this.#listener.port };
    this.address = announced ?? (isWildcardHost(host) ? undefined : own);
    return own.port;
  }

  async close(): Promise<void> {
    for (const timer of this.#timers) timer.cancel();
    await this.#listener?.close();
    for (const connection of this.#connections) connection.close("whenSent");
  }

  /** Announces the client's host to all members, so that the leader can disconnect it after a failover. */
  recordClientHost(remoteAddress: string): void {
    const host = hostOf(remoteAddress);
    if (this.#clientHosts.ageMs(host) < reannounceMs) return;
    this.server.messages.publish("channel", Buffer.from(helloChannel), Buffer.from(host));
  }

  #onHostAnnounced({ body }: PushMessage): void {
    // Clients can publish on this channel too.
    if (body.length > announcementBytesMax) return;
    const [, , , , , , host = ""] = body.toString("latin1").split("\r\n");
    this.#clientHosts.add(host);
  }

  #accept(stream: Stream): Connection {
    const connection = this.server.connect(this.#port, stream);
    this.#connections.add(connection);
    const { settings, access } = this.server;
    const mustLogIn = (): boolean => settings.sentinelAuth && access.isUnauthenticated(connection.state);
    const refusal = this.#guard.enter(stream, mustLogIn);
    if (refusal !== "") {
      connection.out.error(refusal);
      connection.close("whenSent");
      // Flush to close immediately: many connections may arrive in one event loop iteration, and few file
      // descriptors are reserved for them.
      connection.flush();
    }
    return connection;
  }

  /** Disconnects clients that have not authenticated in time, and those whose user was removed. */
  #enforce(): void {
    this.#guard.enforce();
    const { users, early } = this.server.access;
    for (const { state } of this.#connections) void early.review(state);
    if (users === this.#enforcedUsers) return;
    this.#enforcedUsers = users;
    for (const connection of this.#connections)
      if (!users.has(connection.state.user)) connection.close("whenSent");
  }

  /** Samples the cluster and publishes what has changed. */
  #poll(): void {
    this.#enforce();
    const { leads } = this.server.replica;
    if (this.#wasLeader && !leads) this.#disconnectClients();
    this.#wasLeader = leads;
    this.#events.update(this.view.sample(this.#events.lastSample));
  }

  #expireClientHosts(): void {
    const clients = [...this.server.clients.values()];
    this.#clientHosts.expire(new Set(clients.map(({ state }) => hostOf(state.remoteAddress))));
  }

  /**
   * Closes client connections after this member has lost leadership, once their pending commands are
   * answered. Sentinel clients rely on the disconnect to look up the master again.
   */
  #disconnectClients(): void {
    for (const client of this.server.clients.values())
      if (this.#clientHosts.has(hostOf(client.state.remoteAddress))) client.close("whenAnswered");
  }
}

/**
 * The channel on which members announce the hosts that have asked for the master. Redis Sentinel uses the
 * same name.
 */
const helloChannel = "__sentinel__:hello";
/**
 * Minimum time before a client host is announced again. Repeating it informs members that have started since.
 */
const reannounceMs = 1_000;
/** The maximum size of an announcement, as an encoded message. It has room for any IP address. */
const announcementBytesMax = 256;

/** The interval for sampling the cluster. */
const pollMs = 25;
/** The interval for forgetting client hosts. */
const expiryIntervalMs = 60_000;

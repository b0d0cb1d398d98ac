import { type Address, formatAddress, isEverywhere } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import { Changes } from "../engine/state/changes.ts";
import type { Timer } from "../platform/clock.ts";
import type { Listener, Stream } from "../platform/net/net.ts";
import type { PushMessage } from "../protocol/push-message.ts";
import { MessageHub } from "../pubsub/hub.ts";
import { hostOf } from "../server/access/host.ts";
import { PortGuard } from "../server/access/port-guard.ts";
import type { Connection, Port } from "../server/connection/connection.ts";
import type { Server } from "../server/server.ts";
import { ClusterView } from "./cluster-view.ts";
import { SentinelCommands } from "./commands.ts";
import { eventsBetween, type Sight } from "./events.ts";
import type { SentinelHost } from "./host.ts";
import { Leadership } from "./leadership.ts";

export interface SentinelOptions {
  /** The name by which clients ask for the master. */
  readonly name: string;
  /** After so long without a leader the others elect one, in ms. */
  readonly electionTimeoutMs: number;
  /** Whether this node reaches another member. */
  readonly isUp: (id: string) => boolean;
}

/** Tells clients of Redis' Sentinel who leads, on a port of its own. */
export class SentinelServer implements SentinelHost {
  readonly server: Server;
  readonly name: string;
  readonly downMs: number;
  readonly view: ClusterView;
  readonly leadership: Leadership;
  readonly hub: MessageHub;
  /** Where clients reach this port; undefined until it listens, or if nobody else could connect there. */
  address: Address | undefined;

  readonly #connections = new Set<Connection>();
  /**
   * Hosts from which clients have asked for the master, with the time when that was last told: their connections to a member end when
   * it loses the lead.
   */
  readonly #askers = new Map<string, number>();
  readonly #guard: PortGuard;
  readonly #port: Port;
  readonly #looks: Timer;
  #listener: Listener | undefined;
  /** Since when a leader is known of whom no event has told yet. */
  #newLeaderMs: number | undefined;
  #seen: Sight | undefined;
  #led = false;
  #enforcedUsers: unknown;

  constructor(server: Server, { name, electionTimeoutMs, isUp }: SentinelOptions) {
    this.server = server;
    this.#guard = new PortGuard(server);
    this.name = name;
    this.downMs = electionTimeoutMs;
    this.view = new ClusterView(server, isUp);
    this.leadership = new Leadership(server);
    // Events stay at this member, and keys have no part in them.
    this.hub = new MessageHub({
      clock: server.clock,
      relay: undefined,
      events: new Changes(),
      isLoading: () => false,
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
    server.messages.join("channel", askedChannel, {
      push: (message) => this.#hearAsker(message),
      disconnect: () => {},
    });
    this.#looks = server.clock.every(lookMs, () => this.#look());
  }

  get clients(): number {
    return this.#connections.size;
  }

  async listen({ host, port }: Address, announced: Address | undefined): Promise<void> {
    const { parts, settings } = this.server;
    this.#listener = await parts.net.listen({
      host,
      port,
      flag: "--sentinel-listen",
      keepAliveMs: settings.tcpKeepAliveMs,
      accept: (stream) => this.#accept(stream),
    });
    const own = { host, port: this.#listener.port };
    this.address = announced ?? (isEverywhere(host) ? undefined : own);
  }

  async close(): Promise<void> {
    this.#looks.cancel();
    await this.#listener?.close();
    for (const connection of this.#connections) connection.closeWhenSent();
  }

  /** Tells all members, since the one that leads has to know. */
  noteAsker(remoteAddress: string): void {
    const host = hostOf(remoteAddress);
    if (this.server.clock.monotonicMs() - (this.#askers.get(host) ?? Number.NEGATIVE_INFINITY) < toldAgainMs)
      return;
    this.server.messages.publish("channel", Buffer.from(askedChannel), Buffer.from(host));
  }

  #hearAsker({ body }: PushMessage): void {
    const [, , , , , , host = ""] = body.toString("latin1").split("\r\n");
    if (this.#askers.size < limits.sentinelAskersMax || this.#askers.has(host))
      this.#askers.set(host, this.server.clock.monotonicMs());
  }

  #accept(stream: Stream): Connection {
    const connection = this.server.connect(this.#port, stream);
    this.#connections.add(connection);
    const refusal = this.#guard.enter(stream, () => this.server.mustAuthenticate(connection.state));
    if (refusal !== "") {
      connection.out.error(refusal);
      connection.closeWhenSent();
      // Close at once: many may arrive in one event loop iteration, and few file descriptors are left for them.
      connection.flush();
    }
    return connection;
  }

  /** Disconnects clients that have not logged in in time, and those whose user was removed. */
  #enforce(): void {
    this.#guard.enforce();
    const { users } = this.server.access;
    if (users === this.#enforcedUsers) return;
    this.#enforcedUsers = users;
    for (const connection of this.#connections)
      if (!users.has(connection.state.user)) connection.closeWhenSent();
  }

  /** Looks what has changed, and tells it. */
  #look(): void {
    this.#enforce();
    const { leads } = this.server.replica;
    if (this.#led && !leads) this.#sendAway();
    this.#led = leads;
    const before = this.#seen;
    const now = this.view.look(before);
    if (this.#isTooNew(before, now)) return;
    this.#seen = now;
    if (before !== undefined)
      for (const [channel, message] of eventsBetween(this.name, before, now))
        this.hub.publish("channel", Buffer.from(channel), Buffer.from(message));
  }

  /**
   * Whether another leader is known for so short a time that clients are still asking for it. ioredis with `failoverDetector` gives up
   * for good if it hears of a new master while it waits for the answer.
   */
  #isTooNew(before: Sight | undefined, { lastLeader }: Sight): boolean {
    const former = before?.lastLeader;
    if (
      former === undefined ||
      lastLeader === undefined ||
      formatAddress(former) === formatAddress(lastLeader)
    ) {
      this.#newLeaderMs = undefined;
      return false;
    }
    const nowMs = this.server.clock.monotonicMs();
    this.#newLeaderMs ??= nowMs;
    return nowMs - this.#newLeaderMs < tellAfterMs;
  }

  /**
   * Called when the member has lost the lead. Clients of Sentinel rely on their connection being closed then, and ask anew for the master. What
   * they have sent is answered first.
   */
  #sendAway(): void {
    for (const client of this.server.clients.values())
      if (this.#askers.has(hostOf(client.state.remoteAddress))) client.closeWhenAnswered();
  }
}

/** On this channel members tell each other from which hosts clients have asked for the master. Redis' Sentinels use it, too. */
const askedChannel = "__sentinel__:hello";
/** Members that have started since then do not know a host yet. */
const toldAgainMs = 1_000;

/** How often this member looks for news. */
const lookMs = 25;
/** Clients that ask for a new leader have their answer by then. */
const tellAfterMs = 1_000;

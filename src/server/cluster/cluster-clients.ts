import { type Address, isWildcardHost } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import { sleep } from "../../platform/clock.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import type { ServerSettings } from "../../settings/settings.ts";
import type { ClientPort } from "../client-port.ts";
import type { ServerContext } from "../context.ts";

export interface ClusterClientPlan {
  readonly listen: Address;
  /** The parts of the advertised address that differ from the listen address. */
  readonly announce: Partial<Address>;
}

/**
 * Whether the port for cluster clients is a published port: a second client port for clients in another network,
 * such as the host of a container. They are given the members' addresses for this port instead of `announce`.
 */
export function isPublishedPort(settings: Pick<ServerSettings, "clusterClientAnnounce" | "shards">): boolean {
  return Boolean(settings.clusterClientAnnounce) && !settings.shards;
}

/**
 * The port for Redis Cluster clients. They send commands such as DBSIZE to every master, whereas a plain client
 * expects one node to cover all shards. Only the address tells them apart: cluster clients take it from the slot map.
 */
export class ClusterClients {
  /** The advertised address; undefined if the port is not open. */
  address: Address | undefined;
  /** Whether the cluster had cluster clients when the removal of this member began. */
  areKnown = false;
  readonly #server: ServerContext;
  readonly #port: ClientPort;
  #announce: Partial<Address> = {};
  /** Until when READONLY clients are redirected too, in monotonic ms. */
  #leavingUntilMs = Number.NEGATIVE_INFINITY;
  #isFinal = false;

  constructor(server: ServerContext, port: ClientPort) {
    this.#server = server;
    this.#port = port;
  }

  /** See `isPublishedPort`. */
  get isPublished(): boolean {
    const { replica, settings } = this.#server;
    return isPublishedPort(settings) && !replica.store.shard.isSharded;
  }

  /** Whether the slot map and MOVED name the members' ports for cluster clients. */
  get arePortsAdvertised(): boolean {
    return this.#server.replica.store.shard.isSharded;
  }

  /** Whether a connection that has requested the slot map is open at this member. */
  get areConnected(): boolean {
    return [...this.#server.clients.values()].some(({ state }) => state.hasSlotMap);
  }

  /** Whether this member is about to stop or to be removed. */
  get isLeaving(): boolean {
    return this.#server.coarseMs < this.#leavingUntilMs;
  }

  /**
   * Whether the client port redirects too, because it is about to close permanently. A cluster client that
   * connected before the first split still uses that port, and reloads its slot map only after MOVED.
   * For a plain client MOVED is an error, so a cluster with one shard sends it only if it has cluster clients.
   */
  get redirectsAll(): boolean {
    return this.#isFinal && this.areKnown && this.isLeaving && !this.#server.replica.leads;
  }

  /** Returns the address at which cluster clients should reach a member. */
  addressOf<T>(member: { readonly client: T; readonly clusterClient?: T | undefined }): T {
    return member.clusterClient !== undefined && this.arePortsAdvertised
      ? member.clusterClient
      : member.client;
  }

  /** Opens the port. If neither of its addresses is configured and the default port is in use, any free one will do. */
  async listen({ listen: { host, port }, announce }: ClusterClientPlan): Promise<void> {
    const { settings, clientPort, parts } = this.#server;
    const bind = settings.clusterClientListen === "" ? clientPort.binding.bind : host;
    try {
      await this.#port.open(host, port, bind);
    } catch (error) {
      const { message } = error as Error;
      // Clients are never sent to this port in these modes, so it must not prevent a start.
      if (settings.redirect === "moved" || settings.redisMode === "standalone")
        return parts.logger.error(`the port for cluster-client-announce is not open: ${message}`);
      if (settings.clusterClientListen !== "" || settings.clusterClientAnnounce !== "") throw error;
      await this.#port.open(host, 0, bind);
      parts.logger.error(`Redis Cluster clients are served on port ${this.#port.binding.port}: ${message}`);
    }
    this.#announce = announce;
    this.address = { host, port: this.#port.binding.port, ...announce };
  }

  /** Follows a change of the setting `bind`, unless the port has an address of its own. */
  async rebind(bind: string): Promise<void> {
    if (this.address === undefined || this.#server.settings.clusterClientListen !== "") return;
    await this.#port.move({ bind });
    const { host } = this.#port;
    if (!isWildcardHost(host)) this.address = { ...this.address, host, ...this.#announce };
  }

  /**
   * Resolves once active cluster clients have been redirected, since some libraries fail the commands of a
   * connection that closes. Leadership must have been transferred, unless the shard has no slots left.
   */
  async leave(isFinal: boolean = false): Promise<void> {
    const { clock, clients, replica } = this.#server;
    const startMs = clock.monotonicMs();
    this.#isFinal = this.redirectsAll || (isFinal && replica.store.shard.ownership.shard === homeShard);
    // A repeated call does not prolong the wait.
    if (!this.isLeaving) this.#leavingUntilMs = startMs + limits.clusterClientsRedirectedMs;
    const endMs = this.#leavingUntilMs - limits.clusterClientsRedirectedMs + limits.clusterClientsLeaveMsMax;
    const isInUse = (): boolean =>
      [...clients.values()].some(
        ({ state }) =>
          (state.hasClusterSemantics || this.#isFinal) &&
          clock.monotonicMs() - state.lastActiveMs < limits.clusterClientsQuietMs,
      );
    const { isSharded, phase } = replica.store.shard;
    if ((!isSharded && this.address === undefined) || (replica.leads && phase !== "merged")) return;
    while (clock.monotonicMs() < endMs && isInUse()) await sleep(clock, pollMs);
  }

  /** Undoes `leave`. */
  stay(): void {
    this.#leavingUntilMs = Number.NEGATIVE_INFINITY;
  }

  close(): Promise<void> {
    return this.#port.close();
  }
}

const pollMs = 50;

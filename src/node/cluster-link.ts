import { type Address, formatAddress, isWildcardHost, parseAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { encodeMemberMemory } from "../engine/state/stored-settings.ts";
import type { DataDirectory } from "../log/directory/data-directory.ts";
import { type Binding, outdatedCopyText } from "../log/directory/identity.ts";
import { outdatedStartText, type PeerBoots } from "../log/directory/peer-boots.ts";
import type { AdvertisedAddresses, MemberMetadata } from "../peers/member-metadata.ts";
import { type NetworkParts, PeerNetwork, type RequestHandler } from "../peers/network.ts";
import type { PeerRequest, ReceivedReply } from "../peers/requests.ts";
import { ClusterSecrets, clusterKeyOf } from "../peers/secrets.ts";
import type { Clock } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import type { HostProcess } from "../platform/process.ts";
import type { Random } from "../platform/random.ts";
import { SummedLogger } from "../platform/summed-logger.ts";
import { isShardLocation, type ShardMember } from "../protocol/shard-map.ts";
import type { NodeId } from "../raft/types.ts";
import type { MemberChanges } from "../replica/contract.ts";
import { bufferLimit } from "../replica/durable-options.ts";
import type { Member } from "../replica/member.ts";
import type { ServerContext } from "../server/context.ts";
import { containerBytesOf, memberMemoryOf } from "../server/memory/container.ts";
import { bootstrap, ClusterExistsError, listText, type Who } from "./bootstrap.ts";
import type { HealthMonitor } from "./health/monitor.ts";
import { candidateAddresses, join } from "./joining.ts";
import { MembershipManager, type MembershipParts } from "./membership.ts";
import { PeerGuard } from "./peer-guard.ts";

/** The settings for bootstrapping or joining a cluster. */
export interface ClusterLinkConfig {
  /**
   * The initial members from --cluster, including this node. On later starts only their addresses are used.
   */
  readonly listed: ReadonlyMap<NodeId, Address>;
  /** The address of a member of the cluster to join. */
  readonly join: Address | undefined;
  /** Whether the node joins to become a voter. Otherwise it stays a learner. */
  readonly wantsVote: boolean;
  /**
   * Whether the node starts with `fsync interval`. A crash can then lose entries, so other members do not let
   * it vote.
   */
  readonly syncsLate: boolean;
  /** The setting `engine-version-max`, if it is set. */
  readonly engineVersionHold?: number;
  /** The number of the split for which the node joins. It then stays a learner until it founds the new shard. */
  readonly split?: number;
  /** Peer addresses of members of the first shard, for when the stored addresses of all other shards fail. */
  readonly shardSeeds?: readonly Address[];
  /** With --memory, the nodes of all shards in order, including this one. */
  readonly memoryShards?: readonly ShardMember[];
  readonly secret: string;
  /** A second secret that is accepted while `secret` is being rotated. Empty or absent if there is none. */
  readonly previousSecret?: string;
  /** The cluster key, for a new member on a machine that already belongs to the cluster. */
  readonly clusterKey?: string | undefined;
  /** The setting `container-memory`, which limits the buffers for received log entries. */
  readonly containerBytes?: number;
}

/** The addresses at which others reach this node. */
export interface OpenPorts {
  readonly client: Address;
  /** The address for Redis Cluster clients, if this node has a separate one. */
  readonly clusterClient?: Address | undefined;
  /** One or more peer addresses. */
  readonly peers: readonly Address[];
  /** The address for etcd clients, if this node serves them. */
  readonly etcd: Address | undefined;
  /** The address for Sentinel clients, if this node serves them. */
  readonly sentinel: Address | undefined;
  /** The address for the dashboard and monitoring, if this node serves them. */
  readonly http: Address | undefined;
}

export interface ClusterLinkParts extends Omit<NetworkParts, "secrets" | "boots" | "hints"> {
  /** Returns the server, which exists before the peer port opens. */
  readonly server: () => ServerContext;
  readonly health: HealthMonitor;
  /** Handles the requests that concern shards. */
  readonly answerShards: RequestHandler;
  readonly directory: DataDirectory;
  readonly boots: PeerBoots;
  readonly clock: Clock;
  readonly random: Random;
  readonly process: HostProcess;
  readonly logger: Logger;
  readonly removed: MembershipParts["removed"];
}

/**
 * Connects a node to its cluster: runs the peer network, bootstraps or joins the cluster, and handles
 * requests from other nodes.
 */
export class ClusterLink {
  readonly network: PeerNetwork;
  readonly #config: ClusterLinkConfig;
  readonly #parts: ClusterLinkParts;
  /**
   * Aggregates repeated network log messages. Probes, rejected nodes and broken connections would otherwise
   * flood the log.
   */
  readonly #networkLogger: SummedLogger;
  #membership: MembershipManager | undefined;
  /** The advertised addresses as HOST:PORT: one per client protocol, and one or more peer addresses. */
  #advertised: Omit<AdvertisedAddresses, "peer"> & { readonly peers: readonly string[] } = {
    client: "0.0.0.0:0",
    peers: ["0.0.0.0:0"],
  };
  /** The address of the last join request. */
  #joinAddress: Address | undefined;
  #isRunning = true;

  constructor(config: ClusterLinkConfig, parts: ClusterLinkParts) {
    this.#config = config;
    this.#parts = parts;
    this.#networkLogger = new SummedLogger(parts.logger, parts.clock);
    const { directory } = parts;
    const containerBytes = containerBytesOf(config, parts.process);
    this.network = new PeerNetwork(
      () => {
        const { nodeId, clusterId, incarnation, boot, isUnbound, group } = directory.identity;
        const clusterInfo = { cluster: isUnbound ? "" : clusterId, ...this.#addresses };
        return {
          id: nodeId,
          incarnation,
          boot,
          ...clusterInfo,
          ...(group && { group }),
          ...(config.syncsLate && { syncsLate: true }),
          ...(config.engineVersionHold && { engineVersionHold: config.engineVersionHold }),
        };
      },
      {
        ...parts,
        logger: this.#networkLogger,
        secrets: new ClusterSecrets(config.secret, config.previousSecret, () =>
          directory.identity.isUnbound ? config.clusterKey : clusterKeyOf(directory.identity),
        ),
        guard: new PeerGuard({
          ...parts,
          identity: () => directory.identity,
          configured: () => this.#configuredPeers,
          ask: (address, request) => this.network.ask(address, request),
        }),
        hints: config.listed,
        group: () => directory.identity.group || undefined,
        entryBlockBytesMax: bufferLimit({ containerBytes }, limits.bulkBlockBytes),
        relayBytesMax: containerBytes * limits.containerRelayShare,
        connectFailed: (reason) => void this.#stopIfOutdated(reason),
      },
    );
    this.network.answer(async (request, from) => {
      if (request.type === "who") return { ...this.#who() };
      if (request.type === "shard") return parts.answerShards(request, from);
      if (request.type === "alarms") return parts.health.receive(request, from.id);
      if (request.type === "fitness") return parts.health.fitness;
      if (this.#membership !== undefined) return this.#membership.answer(request, from);
      throw new KvorumError("LOADING", `${directory.identity.nodeId} is starting`);
    });
  }

  /** Stops the node if a member has rejected it because it runs on an older copy of its data directory. */
  async #stopIfOutdated(reason: string): Promise<void> {
    const { directory, logger, removed } = this.#parts;
    const { nodeId, isOutdatedCopy } = directory.identity;
    if (isOutdatedCopy || !reason.endsWith(`: ${outdatedStartText(nodeId)}`)) return;
    await directory.markOutdatedCopy().catch((error: unknown) => logger.error(String(error)));
    removed(outdatedCopyText(directory.path), "unconfirmed");
  }

  #who(): Who {
    const { isUnbound, hashKey, founders = [], group } = this.#parts.directory.identity;
    if (isUnbound) return { listed: listText(this.#config.listed) };
    return { hashKey, founders, group, ...this.#membership?.members };
  }

  /** Sets the addresses of this node, once its ports are open. */
  setAddresses({ client, clusterClient, peers, etcd, sentinel, http }: OpenPorts): void {
    this.#advertised = {
      client: formatAddress(client),
      peers: peers.map(formatAddress),
      ...(clusterClient && { clusterClient: formatAddress(clusterClient) }),
      ...(etcd && { etcd: formatAddress(etcd) }),
      ...(sentinel && { sentinel: formatAddress(sentinel) }),
      ...(http && { http: formatAddress(http) }),
    };
  }

  /**
   * Advertises a new client address. A wildcard host cannot be advertised, so the previous host is kept: the
   * wildcard listens on it too.
   */
  moveClientAddress({ host, port }: Address, clusterClient?: Address): void {
    const previous = this.#advertised.client;
    const client = formatAddress({
      host: isWildcardHost(host) ? (parseAddress(previous)?.host ?? host) : host,
      port,
    });
    if (client === previous) return;
    this.#advertised = {
      ...this.#advertised,
      client,
      ...(clusterClient && { clusterClient: formatAddress(clusterClient) }),
    };
    this.network.greetAgain();
  }

  /**
   * The addresses to advertise. Of several peer addresses, this prefers the one that the members already
   * know.
   */
  get #addresses(): AdvertisedAddresses {
    const { peers, ...others } = this.#advertised;
    const known = peers.length > 1 ? this.#membership?.ownPeer : undefined;
    const peer = known !== undefined && peers.includes(known) ? known : peers[0]!;
    return { peer, ...others };
  }

  /** Bootstraps or joins a cluster, and resolves with the cluster's identity. There is no timeout. */
  async bind(): Promise<Binding> {
    const { listed, join: address } = this.#config;
    if (address !== undefined) return this.#join(address);
    try {
      const { nodeId, incarnation } = this.#parts.directory.identity;
      return await bootstrap({
        ...this.#parts,
        id: nodeId,
        incarnation,
        listed,
        addresses: () => this.#addresses,
        ask: (at, request) => this.#askAsNewNode(at, request),
        isWanted: () => this.#isRunning,
      });
    } catch (error) {
      if (error instanceof ClusterExistsError) return this.#join(error.address);
      throw error;
    }
  }

  /** Starts handling join requests. Call this once the node has loaded its data, and when its member is replaced. */
  serve(member: Member): void {
    this.#membership?.close();
    if (!this.#isRunning) return;
    this.#membership = new MembershipManager({
      ...this.#parts,
      member,
      network: this.network,
      syncsLate: this.#config.syncsLate,
      addedBy: this.#joinAddress,
      findContacts: () => this.#findContacts(),
    });
  }

  /** The interface for membership and leadership changes; undefined during startup. */
  get changes(): MemberChanges | undefined {
    return this.#membership?.changes;
  }

  async close(): Promise<void> {
    this.#isRunning = false;
    this.#membership?.close();
    await this.network.close();
    this.#networkLogger.close();
  }

  #join(address: Address): Promise<Binding> {
    const { process } = this.#parts;
    return join({
      ...this.#parts,
      memory: encodeMemberMemory(memberMemoryOf(containerBytesOf(this.#config, process), process)),
      address,
      about: () => this.#about(),
      ask: (at, request) => {
        this.#joinAddress = at;
        return this.#askAsNewNode(at, request);
      },
      isWanted: () => this.#isRunning,
    });
  }

  /** Sends a request of a node that belongs to no cluster yet. Without a secret, its password authenticates it. */
  #askAsNewNode(address: Address, request: PeerRequest): Promise<ReceivedReply> {
    const { requirepass: password } = this.#parts.server().settings.initial;
    return this.network.ask(address, this.#config.secret === "" ? { ...request, password } : request);
  }

  /** The peer addresses of other nodes in the settings. */
  get #configuredPeers(): Address[] {
    const { join: address, listed, shardSeeds = [] } = this.#config;
    const others = [...listed].flatMap(([id, peer]) =>
      id === this.#parts.directory.identity.nodeId ? [] : [peer],
    );
    return [...(address ? candidateAddresses(address) : []), ...others, ...shardSeeds];
  }

  /** Returns the addresses in the settings. Outside shard 0, adds the members of all shards that a seed knows. */
  async #findContacts(): Promise<Address[]> {
    const { shardSeeds = [] } = this.#config;
    const { group } = this.#parts.directory.identity;
    const configured = this.#configuredPeers;
    for (const seed of group === undefined ? [] : shardSeeds) {
      const reply = await this.network
        .ask(seed, { type: "shard", action: "exchange" })
        .catch(() => undefined);
      const { shards } = Object(reply?.answer.result);
      if (!Array.isArray(shards)) continue;
      const members = shards.filter(isShardLocation).flatMap((shard) => shard.members);
      return [...members.flatMap(({ peer }) => parseAddress(peer) ?? []), ...configured];
    }
    return configured;
  }

  #about(): MemberMetadata {
    const { incarnation } = this.#parts.directory.identity;
    const { wantsVote, split } = this.#config;
    const role = split === undefined ? wantsVote && { wantsVote } : { split };
    return { ...this.#addresses, incarnation, ...role };
  }
}

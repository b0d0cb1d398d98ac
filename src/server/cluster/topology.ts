import { createHash } from "node:crypto";
import { type Address, isWildcardHost, parseAddress } from "../../base/address.ts";
import { decodeMemberMetadata } from "../../peers/member-metadata.ts";
import type { Member } from "../../raft/configuration.ts";
import type { NodeStatus, PeerStatus } from "../../raft/raw-node.ts";
import type { PortRules } from "../connection/client-state.ts";
import type { ServerContext } from "../context.ts";

/**
 * A snapshot of the members and the leader as this node knows them. Each reply of CLUSTER, MOVED, ROLE, INFO,
 * HELLO and the text protocol is built from one snapshot, so that it never mixes two terms.
 */
export interface Topology {
  /**
   * Whether this node presents itself as a Redis Cluster. False for a node that has never had other members.
   */
  readonly isCluster: boolean;
  /** Whether CLUSTER works. A single node keeps it after its last merge, so that cluster clients can follow the slots. */
  readonly hasClusterCommands: boolean;
  readonly term: number;
  readonly self: MemberInfo;
  /** The leader; undefined while none is known. */
  readonly leader: MemberInfo | undefined;
  /**
   * The members of this shard, sorted by ID, without the learners of a split. Empty until a joining node has
   * received the member list.
   */
  readonly members: readonly MemberInfo[];
}

export interface MemberInfo {
  readonly id: string;
  /** The Redis Cluster node ID: 40 hexadecimal digits, derived from the cluster ID and the member ID. */
  readonly name: string;
  /** See `MemberMetadata.etcdId`. */
  readonly etcdId?: string | undefined;
  readonly isVoter: boolean;
  /** Address for clients; undefined if this node does not know it. */
  readonly client: Address | undefined;
  /** Address for Redis Cluster clients; undefined if the member has no separate one. */
  readonly clusterClient?: Address | undefined;
  /** Address for clients of etcd's API; undefined if the member has none, or this node does not know it. */
  readonly etcd: Address | undefined;
  /** Address for clients of Sentinel; undefined if the member has none, or this node does not know it. */
  readonly sentinel: Address | undefined;
  /** The HTTP address; undefined if the member has none, or this node does not know it. */
  readonly http: Address | undefined;
  /** The peer address; undefined if this node does not know it. */
  readonly peer: Address | undefined;
  /** The peer port, or 0 if unknown. */
  readonly peerPort: number;
  /**
   * The last log index known to be on the member's disk; for this node as leader, its last index. 0 if
   * unknown.
   */
  readonly index: number;
  /**
   * The replication state as the leader sees it: receiving entries, receiving a snapshot, or unresponsive.
   * Always "online" on other nodes.
   */
  readonly link: "online" | "loading" | "lost";
  /** Milliseconds since the leader last heard from this member. Always 0 if this node is not the leader. */
  readonly silentMs: number;
}

const tickMs = 10;
/**
 * A follower is reported as lost if the leader is probing for its log position and has had no response for
 * longer than this.
 */
const silentMsMax = 1_000;

/** The current topology, with the addresses for the clients of `port`; undefined while the node is loading. */
export function topologyOf(server: ServerContext, port?: PortRules): Topology | undefined {
  const { replica, parts } = server;
  const { status } = replica;
  if (status !== undefined) return topologyFrom(server, status, port);
  return replica.persistence === undefined ? aloneInMemory(server, parts.nodeId) : undefined;
}

/**
 * The topology that INFO, HELLO, ROLE and CLUSTER show. With `redis-mode standalone`, every member is a master
 * without replicas, even while it is loading or has no leader.
 */
export function redisTopologyOf(server: ServerContext, port?: PortRules): Topology | undefined {
  const topology = topologyOf(server, port);
  if (server.settings.redisMode === "cluster") return topology;
  const { term, self } = topology ?? aloneInMemory(server, server.parts.nodeId);
  return { isCluster: false, hasClusterCommands: false, term, self, leader: self, members: [self] };
}

/** Whether this node is the leader. False until it has received the member list. */
export function isLedBySelf(topology: Topology | undefined): topology is Topology {
  return topology !== undefined && topology.leader === topology.self;
}

/** Redis' replication id: the same on all members of a cluster, and different for each cluster. */
export function replicationId({ parts }: ServerContext): string {
  const clusterId = parts.clusterId();
  return clusterId === "" ? parts.runId : sha1(clusterId);
}

function topologyFrom(server: ServerContext, status: NodeStatus, port: PortRules | undefined): Topology {
  const { id, term, leaderId, configuration } = status;
  const members = configuration.members
    .filter((member) => !addressesOf(member).isSplitLearner)
    .map((member) => memberInfo(server, status, member))
    .map((member) =>
      port?.isPublished ? { ...member, client: member.clusterClient ?? member.client } : member,
    );
  const self =
    members.find((member) => member.id === id) ??
    memberInfo(server, status, { id, isVoter: false, about: "" });
  const leader = members.find((member) => member.id === leaderId);
  const { isSharded, ownership } = server.replica.store.shard;
  const hasClusterCommands =
    members.length === 0 || configuration.members.some(({ about }) => about !== "") || isSharded;
  // A split records the addresses of a single node, as if it had been given other members.
  const isSingleAgain =
    server.parts.wasFoundedAlone === true &&
    ownership.lastTicket > 0 &&
    !isSharded &&
    configuration.members.length === 1;
  return { isCluster: hasClusterCommands && !isSingleAgain, hasClusterCommands, term, self, leader, members };
}

function memberInfo(server: ServerContext, status: NodeStatus, member: Member): MemberInfo {
  const { id, isVoter } = member;
  const isSelf = id === status.id;
  const addresses = addressesOf(member);
  const peer = status.peers.find((one) => one.id === id);
  // A follower may sync an entry before the leader does. Report the leader's last index, so that no follower seems ahead.
  const own = status.role === "leader" ? status.lastIndex : status.stableIndex;
  const known = id === status.leaderId ? status.commitIndex : 0;
  return {
    id,
    isVoter,
    name: nodeName(server.parts.clusterId(), id),
    client: addresses.client ?? (isSelf ? ownAddress(server) : undefined),
    clusterClient: isSelf ? ownAddress(server.clusterClients.address) : addresses.clusterClient,
    etcd: addresses.etcd,
    etcdId: addresses.etcdId,
    sentinel: addresses.sentinel,
    http: addresses.http,
    peer: addresses.peer,
    peerPort: addresses.peer?.port ?? 0,
    index: isSelf ? own : (peer?.match ?? known),
    link: peer === undefined ? "online" : linkTo(peer),
    silentMs: (peer?.ticksSinceHeard ?? 0) * tickMs,
  };
}

type Addresses = Pick<
  MemberInfo,
  "client" | "clusterClient" | "etcd" | "etcdId" | "sentinel" | "http" | "peer"
> & {
  readonly isSplitLearner: boolean;
};

/** The topology is polled many times per second, and the members of a configuration are immutable. */
const parsedAddresses = new WeakMap<Member, Addresses>();

function addressesOf(member: Member): Addresses {
  let addresses = parsedAddresses.get(member);
  if (addresses !== undefined) return addresses;
  const about = decodeMemberMetadata(member.about);
  // KVORUM ADD records a member's address before it starts. Its incarnation (data directory ID) is set when
  // it joins.
  const joined = about?.incarnation === "" ? undefined : about;
  addresses = {
    client: reachable(joined?.client),
    clusterClient: reachable(joined?.clusterClient),
    etcd: reachable(joined?.etcd),
    sentinel: reachable(joined?.sentinel),
    http: reachable(joined?.http),
    peer: parseAddress(about?.peer ?? ""),
    etcdId: about?.etcdId,
    isSplitLearner: about?.split !== undefined,
  };
  parsedAddresses.set(member, addresses);
  return addresses;
}

/**
 * Returns the replication state of a peer. The probe state alone is not a failure: a new leader briefly
 * probes every member.
 */
function linkTo({ state, ticksSinceHeard }: PeerStatus): MemberInfo["link"] {
  if (state === "snapshot") return "loading";
  return state === "probe" && ticksSinceHeard * tickMs > silentMsMax ? "lost" : "online";
}

/** Parses an address; undefined for a wildcard address (0.0.0.0 or ::), to which no client can connect. */
export function reachable(text: string | undefined): Address | undefined {
  const address = parseAddress(text ?? "");
  return address === undefined || isWildcardHost(address.host) ? undefined : address;
}

function ownAddress(own: Address | undefined): Address | undefined {
  return own === undefined || isWildcardHost(own.host) ? undefined : { host: own.host, port: own.port };
}

/**
 * Returns the topology of a node with --memory. It is its own leader, and its index is the store's revision.
 */
function aloneInMemory(server: ServerContext, id: string): Topology {
  const self: MemberInfo = {
    id,
    isVoter: true,
    name: nodeName(server.parts.clusterId(), id),
    client: ownAddress(server),
    etcd: undefined,
    sentinel: undefined,
    http: undefined,
    peer: undefined,
    peerPort: 0,
    index: server.replica.store.revision,
    link: "online",
    silentMs: 0,
  };
  const { isSharded } = server.replica.store.shard;
  return {
    isCluster: isSharded,
    hasClusterCommands: isSharded,
    term: 1,
    self,
    leader: self,
    members: [self],
  };
}

/** Returns the 40 hexadecimal digits by which Redis Cluster clients know a member or a shard. */
export function nodeName(clusterId: string, id: string): string {
  return sha1(`${clusterId} ${id}`);
}

/** The hashes of recently used cluster and member IDs. */
const hashes = new Map<string, string>();
const hashesMax = 256;

function sha1(text: string): string {
  let hash = hashes.get(text);
  if (hash !== undefined) return hash;
  if (hashes.size === hashesMax) hashes.clear();
  hash = createHash("sha1").update(text).digest("hex");
  hashes.set(text, hash);
  return hash;
}

import { type Address, parseAddress } from "../../base/address.ts";
import { slotCount } from "../../protocol/key-slot.ts";
import { ownerOf, type ShardInfo } from "../../protocol/shard-map.ts";
import type { ServerContext } from "../context.ts";
import { type MemberInfo, nodeName, reachable, type Topology } from "./topology.ts";

/** The cluster as Redis Cluster clients see it. Every reply of CLUSTER is built from one such snapshot. */
export interface SlotMap {
  /** Sorted by first slot. Together they have every slot exactly once. */
  readonly shards: readonly RedisShard[];
  /** This member's shard, or the one into which it was merged. */
  readonly own: RedisShard;
}

export interface RedisShard {
  readonly first: number;
  readonly last: number;
  /** The Raft term, which is shown as the configuration epoch. */
  readonly term: number;
  /** Whether a leader is known. */
  readonly isUp: boolean;
  /** The node that clients should use for the slots; undefined if there is none. It is the first of `nodes`. */
  readonly master: RedisNode | undefined;
  /** The members whose client address is known. */
  readonly nodes: readonly RedisNode[];
  /** The number of members, including those without an address. */
  readonly size: number;
}

export type RedisNode = Pick<MemberInfo, "id" | "name" | "clusterClient" | "peerPort" | "index" | "link"> & {
  readonly client: Address;
};

/**
 * Returns the slot map of a sharded cluster. A shard without a leader keeps its slots, under a voter that will
 * redirect or forward to the next leader, because clients reject a map with a gap.
 */
export function shardedSlotMap(
  server: ServerContext,
  map: readonly ShardInfo[],
  topology: Topology,
): SlotMap {
  const { ownership } = server.replica.store.shard;
  const shards = map.map((info): RedisShard => {
    const isOwn = info.shard === ownership.shard;
    const { term, leader } = isOwn ? { term: topology.term, leader: topology.leader?.id ?? "" } : info;
    // An in-memory shard has no Raft configuration, so only the map has its addresses.
    const known =
      isOwn && server.replica.status !== undefined ? nodesOf(topology) : remoteNodesOf(server, info);
    const nodes = known.map((node) => ({ ...node, client: server.clusterClients.addressOf(node) }));
    const voters = nodes.filter(({ id }) => info.members.some((one) => one.id === id && one.isVoter));
    const master =
      nodes.find(({ id }) => id === leader) ?? voters.find(({ id }) => id === topology.self.id) ?? voters[0];
    const { first, last, isReachable, members } = info;
    const isUp = leader !== "" && isReachable;
    return { first, last, term, isUp, master, nodes: masterFirst(nodes, master), size: members.length };
  });
  return { shards, own: ownerOf(shards, ownership.first)! };
}

/** Returns the slot map of a cluster that was never split: the leader is the master of all slots. */
export function unsplitSlotMap(topology: Topology): SlotMap {
  const { term, leader, members } = topology;
  const nodes = nodesOf(topology);
  const master = nodes.find(({ id }) => id === leader?.id);
  const own: RedisShard = {
    ...{ first: 0, last: slotCount - 1, term, master },
    isUp: leader !== undefined,
    nodes: masterFirst(nodes, master),
    size: members.length,
  };
  return { shards: [own], own };
}

function nodesOf({ members }: Topology): RedisNode[] {
  return members.filter((member): member is MemberInfo & RedisNode => member.client !== undefined);
}

function remoteNodesOf({ parts }: ServerContext, { members }: ShardInfo): RedisNode[] {
  return members.flatMap(({ id, client: address, clusterClient, peer }) => {
    const client = reachable(address);
    if (client === undefined) return [];
    const peerPort = parseAddress(peer)?.port ?? 0;
    return [
      {
        id,
        name: nodeName(parts.clusterId(), id),
        client,
        clusterClient: reachable(clusterClient),
        peerPort,
        index: 0,
        link: "online",
      },
    ];
  });
}

function masterFirst(nodes: readonly RedisNode[], master: RedisNode | undefined): readonly RedisNode[] {
  return master === undefined ? nodes : [master, ...nodes.filter((node) => node !== master)];
}

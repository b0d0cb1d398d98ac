import type { Arguments } from "../../../protocol/arguments.ts";
import { commandNamed } from "../../../protocol/commands/table.ts";
import { keySlot, slotCount } from "../../../protocol/key-slot.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import {
  type RedisNode,
  type RedisShard,
  type SlotMap,
  shardedSlotMap,
  unsplitSlotMap,
} from "../../cluster/slot-map.ts";
import { nodeName, redisTopologyOf, type Topology } from "../../cluster/topology.ts";
import type { ClientContext, LocalHandler, ServerContext } from "../../context.ts";
import { writeHelp } from "../help.ts";

/** CLUSTER: shows the shards as those of Redis Cluster. A leader is the master of its slots, and the other members are its replicas. */
export const clusterHandlers: Readonly<Record<string, LocalHandler>> = {
  "cluster|help": requiringCluster(({ out }) => writeHelp(out, commandNamed("cluster")!)),
  "cluster|info": afterElection(({ out, server }, map) => out.verbatim("txt", infoText(server, map))),
  "cluster|keyslot": requiringCluster(({ out }, _topology, args) => {
    out.integer(keySlot(args.bytes, args.start[2]!, args.end[2]!));
  }),
  "cluster|myid": requiringCluster(({ out }, { self }) => out.bulkText(self.name)),
  "cluster|myshardid": withSlotMap(({ out, server }, { own }) => {
    out.bulkText(nodeName(server.parts.clusterId(), `shard ${own.first}`));
  }),
  "cluster|nodes": withSlotMap(({ out, server, state }, map) => {
    state.hasSlotMap = true;
    out.verbatim("txt", nodesText(server, map));
  }),
  "cluster|replicas": withSlotMap(writeReplicas),
  "cluster|shards": withMasters(writeShards),
  "cluster|slaves": withSlotMap(writeReplicas),
  "cluster|slots": withMasters(writeSlots),
};

const noCluster = "ERR This instance has cluster support disabled";
const noLeader = "CLUSTERDOWN no leader is known";
const noAddress =
  "CLUSTERDOWN the leader has not said where its clients connect: start it with --announce HOST:PORT";
const noSlots = "CLUSTERDOWN this member does not know the slots of its shard yet: ask another member";

/**
 * How long to wait for a leader: longer than a typical election, and shorter than the one-second timeout of
 * clients.
 */
const leaderWaitMs = 800;
const pollMs = 10;

type ClusterHandler = (
  connection: ClientContext,
  topology: Topology,
  ...rest: [Parameters<LocalHandler>[1], Parameters<LocalHandler>[2]]
) => void;

/** Wraps a handler so that a standalone node replies with Redis' "cluster support disabled" error. */
export function requiringCluster(handler: ClusterHandler): LocalHandler {
  return (connection, args, command) => {
    const topology = redisTopologyOf(connection.server, connection.state.port);
    if (topology?.hasClusterCommands) handler(connection, topology, args, command);
    else connection.out.error(noCluster);
  };
}

/** Returns the current slot map; undefined if this member cannot tell which slots its shard has. */
function slotMapOf(server: ServerContext, topology: Topology): SlotMap | undefined {
  const { replica } = server;
  const shards = server.shards?.directory;
  if (shards === undefined) return unsplitSlotMap(topology);
  const { isCurrent } = shards;
  if (replica.store.shard.isSharded)
    return isCurrent ? shardedSlotMap(server, shards.map, topology) : undefined;
  // A member of a later shard is in this state while it applies the part of its log before the first split.
  const isBeforeFork = !isCurrent && replica.availability.hasData;
  return isBeforeFork || isReplaying(server, topology) ? undefined : unsplitSlotMap(topology);
}

/** Whether a restarted member knows its leader, but has not applied its log, which may contain the first split. */
function isReplaying({ replica }: ServerContext, { leader }: Topology): boolean {
  const { isCatchingUp, appliedIndex = 0, status } = replica;
  return isCatchingUp === true && leader !== undefined && appliedIndex < (status?.lastIndex ?? 0);
}

function withSlotMap(
  write: (connection: ClientContext, map: SlotMap, args: Arguments) => void,
): LocalHandler {
  return requiringCluster((connection, topology, args) => {
    const map = slotMapOf(connection.server, topology);
    if (map === undefined) connection.out.error(noSlots);
    else write(connection, map, args);
  });
}

/**
 * Wraps a handler to wait until all slots have a master, without which a client cannot connect. Replies
 * CLUSTERDOWN if that takes too long.
 */
function withMasters(write: (out: ReplyWriter, shards: readonly RedisShard[]) => void): LocalHandler {
  return afterElection(({ out, state }, { shards }) => {
    state.hasSlotMap = true;
    const lacking = shards.find(({ master }) => master === undefined);
    if (lacking === undefined) write(out, shards);
    else out.error(lacking.isUp ? noAddress : noLeader);
  });
}

/**
 * Wraps a handler to wait for the end of an election or a restart, up to a timeout and never inside EXEC. CLUSTER INFO
 * waits too: if ioredis reads "fail" from it, the promise of `connect` never settles.
 */
function afterElection(write: (connection: ClientContext, map: SlotMap) => void): LocalHandler {
  return requiringCluster((connection, first) => {
    const { late, server, mayAnswerLater } = connection;
    const current = (): SlotMap | undefined =>
      slotMapOf(server, redisTopologyOf(server, connection.state.port) ?? first);
    const answer = (map: SlotMap | undefined = current()): void => {
      if (map === undefined) connection.out.error(noSlots);
      else write(connection, map);
    };
    const map = slotMapOf(server, first);
    if (isUsable(server, map) || !mayAnswerLater) {
      answer(map);
      return;
    }
    const replyNow = (): void => answer();
    const poll = server.clock.every(pollMs, () => {
      if (late.isBlocked && !isUsable(server, current())) return;
      poll.cancel();
      late.unblockFrom(replyNow);
    });
    late.block(leaderWaitMs, replyNow);
  });
}

/** Whether a client can work with a map. One shard without a leader must not delay clients of the others. */
function isUsable({ replica }: ServerContext, map: SlotMap | undefined): boolean {
  // A restarted member may have missed the first split, so its map is unreliable until it has caught up.
  if (replica.isCatchingUp && !replica.store.shard.isSharded) return false;
  const shards = map?.shards ?? [];
  return shards.some(({ isUp }) => isUp) && shards.every(({ master }) => master !== undefined);
}

function writeSlots(out: ReplyWriter, shards: readonly RedisShard[]): void {
  out.array(shards.length);
  for (const { first, last, nodes } of shards) {
    out.array(2 + nodes.length);
    out.integer(first);
    out.integer(last);
    for (const { client, name } of nodes) {
      out.array(4);
      out.bulkText(client.host);
      out.integer(client.port);
      out.bulkText(name);
      out.map(0);
    }
  }
}

function writeShards(out: ReplyWriter, shards: readonly RedisShard[]): void {
  out.array(shards.length);
  for (const { first, last, nodes, master } of shards) {
    out.map(2);
    out.bulkText("slots");
    out.array(2);
    out.integer(first);
    out.integer(last);
    out.bulkText("nodes");
    out.array(nodes.length);
    for (const node of nodes) writeShardNode(out, node, node === master);
  }
}

function writeShardNode(out: ReplyWriter, { name, client, index, link }: RedisNode, isMaster: boolean): void {
  out.map(7);
  out.bulkText("id");
  out.bulkText(name);
  out.bulkText("port");
  out.integer(client.port);
  out.bulkText("ip");
  out.bulkText(client.host);
  out.bulkText("endpoint");
  out.bulkText(client.host);
  out.bulkText("role");
  out.bulkText(isMaster ? "master" : "replica");
  out.bulkText("replication-offset");
  out.integer(index);
  out.bulkText("health");
  out.bulkText(link === "lost" ? "fail" : link);
}

/** CLUSTER REPLICAS node-id */
function writeReplicas({ out, server }: ClientContext, { shards }: SlotMap, args: Arguments): void {
  const name = args.text(2);
  const shard = shards.find(({ nodes }) => nodes.some((node) => node.name === name));
  if (shard === undefined) out.error(`ERR Unknown node ${name.slice(0, 128)}`);
  else if (shard.master?.name !== name) out.error("ERR The specified node is not a master");
  else {
    out.array(shard.nodes.length - 1);
    for (const node of shard.nodes.slice(1)) out.bulkText(nodeLine(server, shard, node));
  }
}

/** The state is "ok" while any shard has a leader, as with `cluster-require-full-coverage no` in Redis. */
function infoText({ replica }: ServerContext, { shards, own }: SlotMap): string {
  const { sentMessages = 0, receivedMessages = 0 } = replica.peerStats ?? {};
  const served = shards.reduce((sum, { first, last, isUp }) => sum + (isUp ? last - first + 1 : 0), 0);
  const fields = [
    ["cluster_state", served === 0 ? "fail" : "ok"],
    ["cluster_slots_assigned", slotCount],
    ["cluster_slots_ok", served],
    ["cluster_slots_pfail", 0],
    ["cluster_slots_fail", slotCount - served],
    ["cluster_known_nodes", shards.reduce((sum, { size }) => sum + size, 0)],
    ["cluster_size", shards.length],
    ["cluster_current_epoch", Math.max(...shards.map(({ term }) => term))],
    ["cluster_my_epoch", own.term],
    ["cluster_stats_messages_sent", sentMessages],
    ["cluster_stats_messages_received", receivedMessages],
    ["total_cluster_links_buffer_limit_exceeded", 0],
  ];
  return fields.map(([name, value]) => `${name}:${value}\r\n`).join("");
}

function nodesText(server: ServerContext, { shards }: SlotMap): string {
  const linesOf = (shard: RedisShard): string[] =>
    shard.nodes
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
      .map((node) => `${nodeLine(server, shard, node)}\n`);
  return shards.flatMap(linesOf).join("");
}

/**
 * Formats one line of CLUSTER NODES:
 * <id> <ip:port@bus-port> <flags> <master> <ping-sent> <pong-received> <epoch> <link> [slots]
 */
function nodeLine({ parts }: ServerContext, shard: RedisShard, node: RedisNode): string {
  const { first, last, term, master } = shard;
  const { id, name, client, peerPort, link } = node;
  const isMaster = node === master;
  const flags = [
    ...(id === parts.nodeId ? ["myself"] : []),
    isMaster ? "master" : "slave",
    ...(link === "lost" ? ["fail"] : []),
  ];
  const masterName = isMaster ? "-" : (master?.name ?? "-");
  const columns = [
    name,
    `${client.host}:${client.port}@${peerPort}`,
    flags.join(","),
    masterName,
    0,
    0,
    term,
  ];
  const state = link === "lost" ? "disconnected" : "connected";
  const slots = first === last ? first : `${first}-${last}`;
  return [...columns, state, ...(isMaster ? [slots] : [])].join(" ");
}

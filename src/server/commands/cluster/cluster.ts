import { commandNamed } from "../../../protocol/commands/table.ts";
import { keySlot, slotCount } from "../../../protocol/key-slot.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { type MemberInfo, redisTopologyOf, type Topology } from "../../cluster/topology.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { writeHelp } from "../help.ts";

/** CLUSTER: shows the cluster as one shard of Redis Cluster. The leader is master of all slots, the others are its replicas. */
export const clusterHandlers: Readonly<Record<string, LocalHandler>> = {
  "cluster|help": requiringCluster(({ out }) => writeHelp(out, commandNamed("cluster")!)),
  "cluster|info": afterElection(({ out }, topology) => out.verbatim("txt", infoText(topology))),
  "cluster|keyslot": requiringCluster(({ out }, _topology, args) => {
    out.integer(keySlot(args.bytes, args.start[2]!, args.end[2]!));
  }),
  "cluster|myid": requiringCluster(({ out }, { self }) => out.bulkText(self.name)),
  "cluster|nodes": requiringCluster(({ out }, topology) => out.verbatim("txt", nodesText(topology))),
  "cluster|shards": withLeader(writeShards),
  "cluster|slots": withLeader(writeSlots),
};

const noCluster = "ERR This instance has cluster support disabled";
const noLeader = "CLUSTERDOWN no leader is known";
const noAddress =
  "CLUSTERDOWN the leader has not said where its clients connect: start it with --announce HOST:PORT";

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
    const topology = redisTopologyOf(connection.server);
    if (topology?.isCluster) handler(connection, topology, args, command);
    else connection.out.error(noCluster);
  };
}

type TopologyWithLeader = Topology & { readonly leader: MemberInfo };

/**
 * Wraps a handler to wait for a leader, without which a client cannot connect anywhere. Replies CLUSTERDOWN
 * if none is elected in time.
 */
function withLeader(write: (connection: ClientContext, topology: TopologyWithLeader) => void): LocalHandler {
  return afterElection((connection, topology) => {
    if (hasLeader(topology)) write(connection, topology);
    else connection.out.error(topology.leader === undefined ? noLeader : noAddress);
  });
}

/**
 * Wraps a handler to wait for the end of an election, up to a timeout and never inside EXEC. CLUSTER INFO
 * waits too: if ioredis reads "fail" from it, the promise of `connect` never settles.
 */
function afterElection(write: (connection: ClientContext, topology: Topology) => void): LocalHandler {
  return requiringCluster((connection, first) => {
    const { late, server, mayAnswerLater } = connection;
    const answer = (topology: Topology | undefined): void => write(connection, topology ?? first);
    if (hasLeader(first) || !mayAnswerLater) {
      answer(first);
      return;
    }
    const replyNow = (): void => answer(redisTopologyOf(server));
    const poll = server.clock.every(pollMs, () => {
      if (late.isBlocked && !hasLeader(redisTopologyOf(server))) return;
      poll.cancel();
      late.unblockFrom(replyNow);
    });
    late.block(leaderWaitMs, replyNow);
  });
}

function hasLeader(topology: Topology | undefined): topology is TopologyWithLeader {
  return topology?.leader?.client !== undefined;
}

/** The members whose client address is known, the leader first. */
function serving({ leader, members }: TopologyWithLeader): MemberInfo[] {
  return [leader, ...members.filter((member) => member !== leader && member.client !== undefined)];
}

function writeSlots({ out }: ClientContext, topology: TopologyWithLeader): void {
  const members = serving(topology);
  out.array(1);
  out.array(2 + members.length);
  out.integer(0);
  out.integer(slotCount - 1);
  for (const { client, name } of members) {
    out.array(4);
    out.bulkText(client!.host);
    out.integer(client!.port);
    out.bulkText(name);
    out.map(0);
  }
}

function writeShards({ out }: ClientContext, topology: TopologyWithLeader): void {
  const members = serving(topology);
  out.array(1);
  out.map(2);
  out.bulkText("slots");
  out.array(2);
  out.integer(0);
  out.integer(slotCount - 1);
  out.bulkText("nodes");
  out.array(members.length);
  for (const member of members) writeShardNode(out, member, topology);
}

function writeShardNode(out: ReplyWriter, member: MemberInfo, { leader }: TopologyWithLeader): void {
  const { name, client, index, link } = member;
  out.map(7);
  out.bulkText("id");
  out.bulkText(name);
  out.bulkText("port");
  out.integer(client!.port);
  out.bulkText("ip");
  out.bulkText(client!.host);
  out.bulkText("endpoint");
  out.bulkText(client!.host);
  out.bulkText("role");
  out.bulkText(member === leader ? "master" : "replica");
  out.bulkText("replication-offset");
  out.integer(index);
  out.bulkText("health");
  out.bulkText(link === "lost" ? "fail" : link);
}

function infoText({ leader, term, members }: Topology): string {
  const served = leader === undefined ? 0 : slotCount;
  const fields = [
    ["cluster_state", leader === undefined ? "fail" : "ok"],
    ["cluster_slots_assigned", slotCount],
    ["cluster_slots_ok", served],
    ["cluster_slots_pfail", 0],
    ["cluster_slots_fail", slotCount - served],
    ["cluster_known_nodes", members.length],
    ["cluster_size", 1],
    ["cluster_current_epoch", term],
    ["cluster_my_epoch", term],
    ["cluster_stats_messages_sent", 0],
    ["cluster_stats_messages_received", 0],
    ["total_cluster_links_buffer_limit_exceeded", 0],
  ];
  return fields.map(([name, value]) => `${name}:${value}\r\n`).join("");
}

function nodesText(topology: Topology): string {
  const known = topology.members.filter(({ client }) => client !== undefined);
  return known.map((member) => `${nodeLine(member, topology)}\n`).join("");
}

/**
 * Formats one line of CLUSTER NODES:
 * <id> <ip:port@bus-port> <flags> <master> <ping-sent> <pong-received> <epoch> <link> [slots]
 */
function nodeLine(member: MemberInfo, { self, leader, term }: Topology): string {
  const { name, client, peerPort, link } = member;
  const leads = member === leader;
  const flags = [
    ...(member.id === self.id ? ["myself"] : []),
    leads ? "master" : "slave",
    ...(link === "lost" ? ["fail"] : []),
  ];
  const master = leads ? "-" : (leader?.name ?? "-");
  const columns = [name, `${client!.host}:${client!.port}@${peerPort}`, flags.join(","), master, 0, 0, term];
  const state = link === "lost" ? "disconnected" : "connected";
  return [...columns, state, ...(leads ? [`0-${slotCount - 1}`] : [])].join(" ");
}

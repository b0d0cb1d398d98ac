import { formatAddress, parseAddress } from "../base/address.ts";
import { shardDirectory } from "../log/directory/shard-directories.ts";
import { clusterClientPlanOf } from "../node/cluster-client-plan.ts";
import { advertisedClientOf } from "../node/config.ts";
import type { NodeConfig } from "../node/node-config.ts";
import type { Join } from "../peers/actions/machines.ts";
import { homeShard, type ShardMember } from "../protocol/shard-map.ts";
import { shardValues, shifted } from "../settings/member-settings.ts";
import { memberIdOf } from "../shards/control/reports.ts";

/** What a supervisor tells a member's process with --shard-member. All other settings are those of the machine. */
export interface MemberRole {
  readonly shard: number;
  /** How the member joins its shard; absent if it has joined, or founds the cluster. */
  readonly join?: Join | undefined;
  /** Peer addresses of members of shard 0. */
  readonly seeds: readonly string[];
  /** The member's share of the container's memory; absent if there is no limit to share. */
  readonly containerBytes?: number | undefined;
  /** Whether the machine had no data when its supervisor started. */
  readonly isNew: boolean;
}

/** The exit codes with which a member tells its supervisor that its shard has removed it, and what to do with its data. */
export const removedExitCodes = { keep: 3, erase: 4 } as const;

/** The database for etcd clients in a cluster that is founded with several shards. They cannot use database 0. */
const shardedEtcdDatabase = 1;

/** Derives the configuration of one member from that of its machine. */
export function memberConfig(machine: NodeConfig, role: MemberRole): NodeConfig {
  const { shard, join: joining, seeds, containerBytes = machine.server.containerBytes } = role;
  const config = shard === homeShard ? homeConfig(machine, role) : otherConfig(machine, shard);
  const place: NodeConfig["place"] = {
    ...config.place,
    shardSeeds: seeds.flatMap((seed) => parseAddress(seed) ?? []),
    ...(containerBytes !== undefined && { containerBytes }),
    ...(machine.memory && { memoryShards: memoryShardsOf(machine) }),
    ...(joining && { join: parseAddress(joining.peer), wantsVote: joining.wantsVote }),
    ...(joining?.split !== undefined && { split: joining.split }),
  };
  return {
    ...config,
    place,
    ...(machine.retention && { retention: { ...machine.retention, machineDirectory: machine.data } }),
    server: { ...config.server, ...(containerBytes !== undefined && { containerBytes }) },
  };
}

function homeConfig(machine: NodeConfig, { isNew, join: joining }: MemberRole): NodeConfig {
  const { etcdListen, sources, server } = machine;
  const mayFound = isNew && !joining && machine.place.join === undefined;
  const movesEtcd =
    mayFound && machine.sharding!.shards > 1 && etcdListen && sources["etcd-database"] === "default";
  return movesEtcd ? { ...machine, server: { ...server, etcdDatabase: shardedEtcdDatabase } } : machine;
}

function otherConfig(machine: NodeConfig, shard: number): NodeConfig {
  const { server, place } = machine;
  const offset = shard * machine.sharding!.portStep;
  const [id, data] = [memberIdOf(machine.id, shard), shardDirectory(machine.data, shard)];
  // The top level of a configuration has the addresses with their defaults resolved.
  const resolved: Readonly<Record<string, unknown>> = { ...server, ...machine };
  const own = { ...shardValues((key) => resolved[key], offset), id, data, port: machine.port + offset };
  const topLevel = Object.entries(own).filter(([key]) => key in machine);
  const listed = new Map(
    [...place.listed].map(([member, peer]) => [memberIdOf(member, shard), shifted(peer, offset)]),
  );
  return {
    ...machine,
    ...Object.fromEntries(topLevel.map(([key, value]) => [key, value || undefined])),
    formerPeerPort: undefined,
    place: { ...place, listed, join: undefined },
    server: { ...server, ...own },
  };
}

function memoryShardsOf(machine: NodeConfig): ShardMember[] {
  return Array.from({ length: machine.sharding!.shards }, (_, shard) => {
    const config = shard === homeShard ? machine : otherConfig(machine, shard);
    const http = config.httpAnnounce ?? config.httpListen;
    const plan = clusterClientPlanOf(config);
    return {
      id: config.id,
      isVoter: true,
      client: formatAddress(advertisedClientOf(config, config.port)),
      peer: formatAddress(config.peerListen),
      ...(http && { http: formatAddress(http) }),
      ...(plan && { clusterClient: formatAddress({ ...plan.listen, ...plan.announce }) }),
    };
  });
}

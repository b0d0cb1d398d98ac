import { ownerOf, type ShardInfo } from "../../protocol/shard-map.ts";
import type { ShardParts } from "../parts.ts";

/** Returns the error that sends a client to the leader of a slot's shard, or to a member if none is known. */
export function movedError(map: readonly ShardInfo[], slot: number): string {
  return movedTo(ownerOf(map, slot)?.members[0]?.client, slot);
}

/** Like `movedError`, with the address that the slot map advertises to Redis Cluster clients. */
export function movedForCluster({ own, server, directory }: ShardParts, slot: number): string {
  // A follower is first in the map if it has just lost leadership, or if no leader is known.
  const member = ownerOf(directory.map, slot)?.members.find(({ id }) => id !== own.id || own.leads);
  return movedTo(member && server.clusterClients.addressOf(member), slot);
}

function movedTo(address: string | undefined, slot: number): string {
  return address === undefined ? "CLUSTERDOWN Hash slot not served" : `MOVED ${slot} ${address}`;
}

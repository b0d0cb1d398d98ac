import { createHash } from "node:crypto";
import { type Address, formatAddress } from "../base/address.ts";
import { type NetworkParts, PeerNetwork, type RequestHandler } from "../peers/network.ts";
import { ClusterSecrets } from "../peers/secrets.ts";
import { evenFirstSlot, type ShardLocation, type ShardMember } from "../protocol/shard-map.ts";
import { call } from "../replica/caller.ts";
import type { Replica } from "../replica/contract.ts";
import type { NodeConfig } from "./node-config.ts";

export interface MemoryShardParts
  extends Pick<NetworkParts, "net" | "dialer" | "clock" | "random" | "logger"> {
  readonly answerShards: RequestHandler;
  /** Returns the address for Redis Cluster clients, once that port is open. */
  readonly clusterClient: () => Address | undefined;
}

/**
 * Makes a node with --memory one shard of a fixed set: `nodes` has one node for each shard, which divide the
 * slots evenly. Returns the network on which it reaches the others. Its peer port is not open yet.
 */
export function becomeMemoryShard(
  { id, place }: NodeConfig,
  nodes: readonly ShardMember[],
  replica: Replica,
  parts: MemoryShardParts,
): PeerNetwork {
  const shard = nodes.findIndex((node) => node.id === id);
  const locations = nodes.map(
    (node, at): ShardLocation => ({
      shard: at,
      first: evenFirstSlot(at, nodes.length),
      ticket: 0,
      members: [node],
    }),
  );
  const text = JSON.stringify(locations);
  void call(replica, ["KVORUM", "SHARD", "ASSIGN", shard, Buffer.from(text)]);
  const cluster = createHash("sha256").update(text).digest("hex").slice(0, 32);
  const { client, peer, http, clusterClient: planned } = nodes[shard]!;
  const incarnation = parts.random.bytes(8).toString("hex");
  const self = { cluster, id, incarnation, boot: 1, client, peer, ...(http && { http }) };
  const describe = (): typeof self => {
    const address = parts.clusterClient();
    const clusterClient = address === undefined ? planned : formatAddress(address);
    return { ...self, ...(clusterClient && { clusterClient }) };
  };
  const network = new PeerNetwork(describe, {
    ...parts,
    secrets: new ClusterSecrets(place.secret, place.previousSecret),
    boots: { checkAndRecord: async () => `${id} was started with --memory, and takes no other members` },
  });
  network.answer(parts.answerShards);
  return network;
}

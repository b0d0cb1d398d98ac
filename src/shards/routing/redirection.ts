import { crossSlot } from "../../engine/executor/slot-check.ts";
import type { SlotSpan } from "../../protocol/commands/slot-span.ts";
import { ownerOf, type ShardInfo } from "../../protocol/shard-map.ts";
import type { ShardParts } from "../parts.ts";

/** Returns the error that sends a client to the leader of a slot's shard, or to a member if none is known. */
export function movedError(map: readonly ShardInfo[], slot: number): string {
  return movedTo(ownerOf(map, slot)?.members[0]?.client, slot);
}

/** Like `movedError`, with the address that the slot map advertises to Redis Cluster clients. */
export function movedForCluster({ server, directory }: ShardParts, slot: number): string {
  const member = ownerOf(directory.map, slot)?.members[0];
  return movedTo(member && server.clusterClients.addressOf(member), slot);
}

function movedTo(address: string | undefined, slot: number): string {
  return address === undefined ? "CLUSTERDOWN Hash slot not served" : `MOVED ${slot} ${address}`;
}

/**
 * Applies the rules of Redis Cluster to the slots of a command. Returns the error, if any. A numbered write may
 * use several slots, because it may be the retry of one that was applied before the first split.
 */
export function clusterRefusal(
  parts: ShardParts,
  { min, max, isEmpty }: SlotSpan,
  isNumbered: boolean = false,
): string | undefined {
  const { own } = parts;
  const { first, last } = own.state.ownership;
  if (isEmpty || !own.state.isSharded) return undefined;
  if (min !== max && !isNumbered) return crossSlot;
  return min < first || min > last ? movedForCluster(parts, min) : undefined;
}

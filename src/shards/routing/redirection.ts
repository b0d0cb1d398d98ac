import { crossSlot } from "../../engine/executor/slot-check.ts";
import type { SlotSpan } from "../../protocol/commands/slot-span.ts";
import { ownerOf, type ShardInfo } from "../../protocol/shard-map.ts";
import type { ShardParts } from "../parts.ts";

/** Returns the error that sends a client to the leader of a slot's shard, or to a member if none is known. */
export function movedError(map: readonly ShardInfo[], slot: number): string {
  const address = ownerOf(map, slot)?.members[0]?.client;
  return address === undefined ? "CLUSTERDOWN Hash slot not served" : `MOVED ${slot} ${address}`;
}

/**
 * Applies the rules of Redis Cluster to the slots of a command. Returns the error, if any. A numbered write may
 * use several slots, because it may be the retry of one that was applied before the first split.
 */
export function clusterRefusal(
  { own, directory }: ShardParts,
  { min, max, isEmpty }: SlotSpan,
  isNumbered: boolean = false,
): string | undefined {
  const { first, last } = own.state.ownership;
  if (isEmpty || !own.state.isSharded) return undefined;
  if (min !== max && !isNumbered) return crossSlot;
  return min < first || min > last ? movedError(directory.map, min) : undefined;
}

import { KvorumError } from "../../base/errors.ts";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import type { Target } from "../../remote/target.ts";
import type { ClusterKeys } from "../cluster-keys.ts";
import { addressesOf } from "../cluster-shards.ts";
import { SyncConnection } from "./sync-connection.ts";

type Consumer = (file: AsyncIterable<Buffer>) => Promise<void>;

/**
 * Passes RDB files to `consume` that together hold each slot once. That is a single file, unless the members redirect
 * clients to other shards. Rejects if a shard was split or merged meanwhile.
 */
export async function transferShards(
  cluster: ClusterKeys,
  target: Target,
  signal: AbortSignal,
  consume: Consumer,
): Promise<void> {
  /** Resolves with false, and transfers nothing, if the member would send other slots than `slots`. */
  const transfer = async (from: Target, slots: string | undefined): Promise<boolean> => {
    const connection = await SyncConnection.open(from, signal);
    try {
      if (connection.slots === slots) await consume(connection.file());
      return connection.slots === slots;
    } finally {
      connection.close();
    }
  };
  const shards = await cluster.shards();
  if (!(await transfer(target, undefined))) {
    if (shards.length === 0) throw slotsMoved();
    for (const shard of shards)
      if (!(await transfer({ ...target, addresses: addressesOf(shard) }, slotsOf(shard))))
        throw new KvorumError(
          "ERR",
          `shard ${shard.shard} is being split or merged, or the shards differ in the setting redirect: run the command again, or set it on all members`,
        );
  }
  // A split just before SYNC makes a member send fewer slots than it has announced.
  if ((await cluster.shards()).map(slotsOf).join() !== shards.map(slotsOf).join()) throw slotsMoved();
}

function slotsOf({ first, last }: ShardInfo): string {
  return `${first}-${last}`;
}

function slotsMoved(): KvorumError {
  return new KvorumError("ERR", "the cluster was split or merged during the export: run the command again");
}

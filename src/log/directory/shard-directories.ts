import { join } from "node:path";
import type { Disk } from "../../platform/disk/disk.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import { listIfExists } from "../file-helpers.ts";

/** Returns the data directory of a machine's member of a shard. */
export function shardDirectory(data: string, shard: number): string {
  return shard === homeShard ? data : join(data, `shard-${shard}`);
}

/** Returns the shards other than 0 that have a directory in the data directory of a machine. */
export async function listShards(disk: Disk, data: string): Promise<number[]> {
  const names = await listIfExists(disk, data);
  const shards = names.flatMap((name) => /^shard-([1-9]\d*)$/.exec(name)?.[1] ?? []).map(Number);
  return shards.sort((a, b) => a - b);
}

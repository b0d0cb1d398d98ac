import { basename } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { nodeIdPattern } from "../../base/node-id.ts";
import type { DiskLock } from "../../platform/disk/disk.ts";
import { newIdentity, saveIdentity } from "../directory/identity.ts";
import { shardDirectory } from "../directory/shard-directories.ts";
import type { SnapshotMeta } from "../snapshots/snapshot-file.ts";
import { verifySnapshot } from "../snapshots/verify-snapshot.ts";
import { type RestoreOptions, replaceWithBackup, requireEmptyDirectory } from "./restore.ts";
import { type Backup, inSlotOrder, ownershipOf, restoredRows, setProblem } from "./shard-set.ts";

export interface RestoreShardsOptions extends Omit<RestoreOptions, "file"> {
  /** One backup of each shard, in any order. */
  readonly files: readonly string[];
}

/** The member of one shard that a restore has created. */
export interface RestoredShard {
  readonly file: string;
  readonly directory: string;
  readonly nodeId: string;
  /** The header of its snapshot. */
  readonly meta: SnapshotMeta;
}

/**
 * Creates the first member of each shard of a new cluster: shard 0 in the data directory, and shard S in its
 * subdirectory `shard-S`. Verifies all files before writing anything. Shard 0 is marked as being restored until
 * all others are durable, so an interrupted restore cannot be started, and can be run again.
 *
 * Resolves with the shards in slot order. Rejects with KvorumError if the files are corrupt or not a complete
 * set, or if the directory is not empty.
 */
export async function restoreShards(options: RestoreShardsOptions): Promise<RestoredShard[]> {
  const { disk, random, directory, nodeId, files, onProgress = () => {} } = options;
  const set = await verifySet(options, (part) => onProgress(part / 2));
  let steps = files.length;
  const stepProgress = (part: number): void => onProgress((steps + part) / (2 * files.length));
  const members = set.map((backup) => memberOf(options, backup));
  const locks: DiskLock[] = [];
  try {
    await disk.makeDirectory(directory);
    locks.push(await disk.lock(directory));
    await requireEmptyDirectory(
      disk,
      directory,
      members.slice(1).map((member) => basename(member.directory)),
    );
    const identity = newIdentity(nodeId, random, set[0]!.meta.hashKey);
    await saveIdentity(disk, directory, { ...identity, isRestoring: true });
    const restored: RestoredShard[] = [];
    for (const member of members.toReversed()) {
      if (member.directory !== directory) {
        await disk.makeDirectory(member.directory);
        locks.push(await disk.lock(member.directory));
      }
      const { ticket } = ownershipOf(member.meta);
      const change = {
        identity: { clusterId: identity.clusterId, ...(ticket > 0 && { group: ticket }) },
        mark: { isRestoring: true },
        shardRows: restoredRows(member.meta.sharding!, set),
      } as const;
      const meta = await replaceWithBackup({ ...options, ...member }, member.meta, change, stepProgress);
      restored.unshift({ ...member, meta });
      steps++;
    }
    return restored;
  } finally {
    for (const lock of locks) await lock.release();
  }
}

/** Resolves with the backups in slot order. Rejects with KvorumError if they are corrupt or not a complete set. */
export async function verifySet(
  { disk, source = disk, files }: RestoreShardsOptions,
  onProgress: (part: number) => void,
): Promise<Backup[]> {
  const verified: Backup[] = [];
  for (const [at, file] of files.entries())
    verified.push({
      file,
      meta: await verifySnapshot(source, file, (part) => onProgress((at + part) / files.length)),
    });
  const problem = setProblem(verified);
  if (problem !== "") throw new KvorumError("ERR", `the backup is incomplete: ${problem}`);
  return inSlotOrder(verified);
}

function memberOf({ directory, nodeId }: RestoreShardsOptions, backup: Backup): RestoredShard {
  const { shard } = ownershipOf(backup.meta);
  if (shard === 0) return { ...backup, directory, nodeId };
  const member = { ...backup, directory: shardDirectory(directory, shard), nodeId: `${nodeId}.${shard}` };
  if (nodeIdPattern.test(member.nodeId)) return member;
  throw new KvorumError(
    "ERR",
    `the ID ${member.nodeId} for shard ${shard} is too long: choose a shorter --id`,
  );
}

import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { u48Max } from "../../base/numbers.ts";
import { compactHistory } from "../../engine/snapshot/compact-history.ts";
import { replaceShardRows, type ShardRows } from "../../engine/snapshot/shard-rows.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Disk, FileSource } from "../../platform/disk/disk.ts";
import { silentLogger } from "../../platform/logger.ts";
import type { Random } from "../../platform/random.ts";
import { saveHardState } from "../directory/hard-state.ts";
import { type Identity, newIdentity, readIdentity, saveIdentity } from "../directory/identity.ts";
import { beginLog, clearState, stateFolders } from "../directory/reset-state.ts";
import { skippedFile } from "../directory/skipped-commands.ts";
import { listIfExists, removeIfExists } from "../file-helpers.ts";
import { readSnapshotFile, type SnapshotMeta } from "../snapshots/snapshot-file.ts";
import { SnapshotStore } from "../snapshots/snapshots.ts";
import { verifySnapshot } from "../snapshots/verify-snapshot.ts";
import { isPartial, restoredRows, shardText } from "./shard-set.ts";

export interface RestoreOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  /** The backup file, which is only read. */
  readonly file: string;
  /** Where to read the backup file from. Defaults to `disk`. */
  readonly source?: FileSource;
  /** The data directory to create. It must not exist or be empty. */
  readonly directory: string;
  readonly nodeId: string;
  /** The lowest revision with which the new cluster may start. */
  readonly revisionMin?: number;
  /** Called with the progress of the restore, 0 to 1. */
  readonly onProgress?: (part: number) => void;
}

/** How a directory that is written from a backup differs from a new cluster with the same data. */
export interface Replacement {
  /** The flag in identity.json that prevents nodes from starting until everything is written. */
  readonly mark: Pick<Identity, "isRestoring" | "isRecovering">;
  /** For a shard: the ID that it shares with the other shards, and its Raft group. */
  readonly identity?: Pick<Identity, "clusterId" | "group"> | undefined;
  /** Replaces the slots and addresses of shards in the backup. */
  readonly shardRows?: ShardRows | undefined;
}

/**
 * Creates a data directory from a backup, for the first node of a new cluster. Verifies the whole backup
 * before writing anything. Resolves with the header of the new snapshot once everything is durable. Files are
 * written in this order, and no node can start until the last step:
 *
 *     identity with `isRestoring` ──► snapshot ──► empty log ──► hard state ──► final identity
 *
 * Rejects with KvorumError if the backup is corrupt or contains only one shard, or if the directory is not
 * empty. After a crash the restore can be run again.
 */
export async function restoreBackup(options: RestoreOptions): Promise<SnapshotMeta> {
  const { disk, directory, file, source = disk, onProgress = () => {} } = options;
  const backup = await verifySnapshot(source, file, (part) => onProgress(part / 2));
  if (isPartial(backup))
    throw new KvorumError(
      "ERR",
      `${file} contains only ${shardText(backup)} of a sharded cluster: specify the directory with the files of all shards, or the name that was given to kvorum backup`,
    );
  const shardRows = backup.sharding && restoredRows(backup.sharding, [{ file, meta: backup }]);
  await disk.makeDirectory(directory);
  const lock = await disk.lock(directory);
  try {
    await requireEmptyDirectory(disk, directory);
    return await replaceWithBackup(options, backup, { mark: { isRestoring: true }, shardRows }, (part) =>
      onProgress((1 + part) / 2),
    );
  } finally {
    await lock.release();
  }
}

/** Replaces the contents of a directory with a verified backup. The caller must hold the directory lock. */
export async function replaceWithBackup(
  options: RestoreOptions,
  backup: SnapshotMeta,
  { mark, identity: shared, shardRows }: Replacement,
  onProgress: (part: number) => void,
): Promise<SnapshotMeta> {
  const { disk, directory, clock, random, nodeId } = options;
  const identity = { ...newIdentity(nodeId, random, backup.hashKey), ...shared };
  assert(mark.isRestoring || mark.isRecovering, "a directory is marked before its files are removed");
  await saveIdentity(disk, directory, { ...identity, ...mark });
  await clearClusterFiles(disk, directory);
  const revision = Math.max(restoredRevision(backup, clock.wallMs()), options.revisionMin ?? 0);
  // The new cluster starts with only this node, so drop the old cluster's membership.
  const { configuration: _, configurationIndex: __, ...state } = backup;
  const meta: SnapshotMeta = {
    ...state,
    clusterId: identity.clusterId,
    revision,
    ...(shardRows && { sharding: shardRows }),
  };
  await copySnapshot(options, backup, meta, onProgress);
  await beginLog(options, identity.clusterId, meta);
  await saveHardState(disk, directory, { term: meta.term, vote: "", commit: meta.index });
  await saveIdentity(disk, directory, identity);
  return meta;
}

/**
 * Returns the revision with which a restored backup starts. Clients use revisions as fencing tokens and
 * to resume watches, so new revisions must exceed all that were issued after the backup. The increase grows
 * with the backup's age in ms, so a second restore of the same backup also exceeds the revisions of the
 * first. It is capped at half of the remaining revision range.
 */
export function restoredRevision(
  { revision, createdWallMs }: Pick<SnapshotMeta, "revision" | "createdWallMs">,
  nowMs: number,
): number {
  const issued = Math.max(0, Math.floor(nowMs - createdWallMs)) * limits.restoreRevisionsPerMs;
  return revision + Math.min(limits.restoreRevisionsMin + issued, Math.floor((u48Max - revision) / 2));
}

/**
 * Rejects unless the directory is empty or holds an unfinished restore. Empty WAL and snapshot subdirectories
 * are allowed, since they may be mount points. `shardFolders` are the subdirectories that this restore replaces.
 */
export async function requireEmptyDirectory(
  disk: Disk,
  directory: string,
  shardFolders: readonly string[] = [],
): Promise<void> {
  const names: string[] = [];
  for (const name of await disk.list(directory)) {
    const isEmptyStateFolder =
      stateFolders.includes(name) && (await listIfExists(disk, join(directory, name))).length === 0;
    if (!isEmptyStateFolder && name !== "identity.json.new") names.push(name);
  }
  if (names.length === 0) return;
  const isUnfinished = names.includes("identity.json") && (await readIdentity(disk, directory))?.isRestoring;
  // An unfinished restore of another backup may have left shards that this one would not replace.
  const obstacles = isUnfinished
    ? names.filter((name) => /^shard-\d+$/.test(name) && !shardFolders.includes(name))
    : names;
  if (obstacles.length === 0) return;
  throw new KvorumError(
    "ERR",
    `${directory} is not empty (${obstacles.sort()[0]} is in it): restore into another directory`,
  );
}

/**
 * Removes the files of the old cluster. The directory must already be marked, for example with `isRestoring`, so
 * that no node starts from it after a crash.
 */
export async function clearClusterFiles(disk: Disk, directory: string): Promise<void> {
  for (const name of ["hard-state", "peers.json", skippedFile])
    await removeIfExists(disk, join(directory, name));
  await clearState(disk, directory);
}

function snapshotDirectory(directory: string): string {
  return join(directory, "snapshots");
}

/**
 * Copies the backup's chunks into a new snapshot with the header `meta`, and compacts the key history at the
 * new revision. Changes made after the backup are lost, and the compaction keeps watches from resuming across
 * that gap.
 */
async function copySnapshot(
  { disk, clock, directory, file, source = disk }: RestoreOptions,
  backup: SnapshotMeta,
  meta: SnapshotMeta,
  onProgress: (part: number) => void,
): Promise<void> {
  const store = await SnapshotStore.open(disk, snapshotDirectory(directory), clock, silentLogger);
  const writer = await store.create(meta);
  writer.isUnthrottled = true;
  try {
    const copy = (chunk: Buffer): Promise<void> => {
      compactHistory(chunk, meta.revision);
      if (meta.sharding !== undefined) replaceShardRows(chunk, meta.sharding);
      return writer.write([chunk]);
    };
    const copied = await readSnapshotFile(source, file, copy, onProgress);
    if (JSON.stringify(copied) !== JSON.stringify(backup))
      throw new KvorumError("ERR", `${file} was replaced during the restore: run the command again`);
  } catch (error) {
    await writer.drop();
    throw error;
  }
  await writer.finish();
}

import { basename } from "node:path";
import { verifySnapshot } from "../../log/snapshots/verify-snapshot.ts";
import type { Disk, DiskLock } from "../../platform/disk/disk.ts";
import { isS3 } from "../../platform/s3/location.ts";
import { chooseCluster } from "../clusters.ts";
import type { BackupLocation } from "../locate.ts";
import { readArchiveHistories } from "./archive-history.ts";
import { readDirectoryHistory } from "./directory-history.ts";
import { type History, rangesOf } from "./history.ts";
import { readAllEntries } from "./read-entries.ts";

/** The directory of a machine's member of one shard. */
export interface MemberDirectory {
  readonly shard: number;
  readonly directory: string;
}

/** Whether a location has the files of a member, as opposed to backups. */
export function isDataDirectory({ path, files = [] }: BackupLocation): boolean {
  return (
    !isS3(path) &&
    files.some((file) => /^(?:identity\.json|hard-state|wal|machine\.json)$/.test(basename(file)))
  );
}

/** Runs `task` while no member can start in a data directory. Rejects with KvorumError if one is running. */
export async function withMembers<T>(
  disk: Disk,
  { path, files = [] }: BackupLocation,
  task: (members: readonly MemberDirectory[]) => Promise<T>,
): Promise<T> {
  const members = [{ shard: 0, directory: path }];
  for (const directory of files) {
    const shard = /^shard-(\d+)$/.exec(basename(directory))?.[1];
    if (shard !== undefined) members.push({ shard: Number(shard), directory });
  }
  const locks: DiskLock[] = [];
  try {
    for (const { directory } of members) locks.push(await disk.lock(directory, { isReadOnly: true }));
    return await task(members.sort((a, b) => a.shard - b.shard));
  } finally {
    for (const lock of locks) await lock.release();
  }
}

/** Runs `task` with the histories in a data directory, a backup directory or a bucket. */
export async function withHistories<T>(
  disk: Disk,
  location: BackupLocation,
  task: (histories: readonly History[]) => Promise<T>,
): Promise<T> {
  if (!isDataDirectory(location)) return task(await readArchiveHistories(location));
  return withMembers(disk, location, async (members) => {
    const histories: History[] = [];
    for (const { directory, shard } of members) {
      const history = await readDirectoryHistory(disk, directory, shard);
      if (history !== undefined) histories.push(history);
    }
    // An idle shard logs nothing, but the other shards show how long the machine was running.
    const idleUntilMs = Math.max(...histories.flatMap(rangesOf).map(({ untilMs }) => untilMs));
    return task(histories.map((history) => ({ ...history, idleUntilMs })));
  });
}

/** Returns the histories of the only cluster, or of the one whose ID starts with `prefix`. Otherwise throws. */
export function ofCluster(all: readonly History[], prefix?: string): readonly History[] {
  if (all.length === 0) return all;
  const clusters = Array.from(new Set(all.map(({ clusterId }) => clusterId)), (clusterId) => {
    const histories = all.filter((history) => history.clusterId === clusterId);
    const backups = histories
      .flatMap(({ bases }) => bases)
      .flatMap(({ file, meta }) => (file ? { file, meta } : []));
    const ends = histories.map(({ extents }) =>
      extents.reduce((ms, one) => Math.max(ms, one.coveredWallMs), 0),
    );
    return { clusterId, histories, backups, archivedMs: Math.max(...ends) };
  });
  return chooseCluster(clusters, prefix).histories;
}

/** Reads all files of a history, so that `history.damage` is complete. */
export async function verifyHistory(history: History): Promise<void> {
  for (const base of history.bases)
    if (base.file !== undefined)
      await verifySnapshot(history.source, base.file).catch((error: Error) =>
        history.damage.set(base, error.message),
      );
  for await (const _ of readAllEntries(history, 0));
}

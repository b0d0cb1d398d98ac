import { basename } from "node:path";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { parseArchiveName } from "../log/archive/archive-name.ts";
import { parseBackupName } from "../log/snapshots/backup-name.ts";
import { clusterIdInName, lastWrittenMs, type StoredCluster } from "./clusters.ts";
import type { BackupLocation, WritableLocation } from "./locate.ts";
import { inspectBackups } from "./newest.ts";
import { isoTime } from "./replay/history.ts";

export interface RemovableCluster extends StoredCluster {
  /** Its scheduled backups, including damaged and unfinished ones. */
  readonly scheduled: readonly string[];
}

/** Finds every cluster that has a file in a location. */
export async function findRemovable({
  source,
  files = [],
  archive,
}: BackupLocation): Promise<RemovableCluster[]> {
  const backups = (await inspectBackups(source, files)).filter((one) => "meta" in one);
  const headerIds = new Map(backups.map(({ file, meta }) => [file, meta.clusterId]));
  const idOf = (file: string): string | undefined => headerIds.get(file) ?? clusterIdInName(finalName(file));
  const ends = new Map(files.flatMap((file) => idOf(file) ?? []).map((id) => [id, 0]));
  await archive?.forEach((file) => {
    const log = parseArchiveName(finalName(file));
    if (log !== undefined) ends.set(log.clusterId, Math.max(ends.get(log.clusterId) ?? 0, log.coveredWallMs));
  });
  return Array.from(ends, ([clusterId, archivedMs]) => ({
    clusterId,
    archivedMs,
    backups: backups.filter(({ meta }) => meta.clusterId === clusterId),
    scheduled: files.filter((file) => idOf(file) === clusterId && parseBackupName(finalName(file))),
  }));
}

/** Returns why a cluster may still be running or need its files, or "" if nothing suggests that. */
export function signOfUse(cluster: RemovableCluster, all: readonly StoredCluster[], nowMs: number): string {
  const names = cluster.scheduled
    .map((file) => parseBackupName(finalName(file))!)
    .sort((a, b) => a.ms - b.ms);
  const intervalsMs = names.map(
    ({ nodeId, ms }) => ms - (names.findLast((one) => one.nodeId === nodeId && one.ms < ms)?.ms ?? ms),
  );
  const lastMs = Math.max(lastWrittenMs(cluster), names.at(-1)?.ms ?? 0);
  const signs: string[] = [];
  if (nowMs - lastMs < Math.max(limits.formerClusterMsMin, 2 * Math.max(...intervalsMs)))
    signs.push(`it wrote a file as recently as ${isoTime(lastMs)}`);
  if (all.every((other) => lastWrittenMs(other) <= lastMs)) signs.push("no other cluster has newer files");
  return signs.join(", and ");
}

/** Deletes a cluster's archived log and scheduled backups, and calls `onRemoved` after each file. */
export async function removeCluster(
  { archive, remove, sync }: WritableLocation,
  { clusterId, scheduled }: RemovableCluster,
  onRemoved: () => void,
): Promise<void> {
  const running: Promise<void>[] = [];
  await archive?.forEach(async (file) => {
    if (parseArchiveName(finalName(file))?.clusterId !== clusterId) return;
    const removal = remove(file).then(onRemoved);
    // Avoid an unhandled rejection. The error is thrown when this removal is awaited.
    removal.catch(() => {});
    if (running.push(removal) >= limits.archiveRequestsMax) await running.shift();
  });
  await Promise.all(running);
  await archive?.forEach((file) => {
    if (parseArchiveName(finalName(file))?.clusterId === clusterId)
      throw new KvorumError(
        "ERR",
        `${file} exists after the log was deleted, so the backups were kept: check that the cluster is stopped, and run the command again`,
      );
  });
  // The backups are last, so that an operator who notices a mistake can still interrupt the command.
  for (const file of scheduled) await remove(file).then(onRemoved);
  await sync?.();
}

function finalName(file: string): string {
  return basename(file, ".partial");
}

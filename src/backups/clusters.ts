import { basename } from "node:path";
import { KvorumError, UsageError } from "../base/errors.ts";
import { type Backup, newestSet } from "../log/check/shard-set.ts";
import { parseBackupName } from "../log/snapshots/backup-name.ts";
import { isoTime } from "./replay/history.ts";
import { keysText } from "./verify.ts";

/** What a location has of one cluster. All shards share its ID, and a restored copy has a new one. */
export interface StoredCluster {
  readonly clusterId: string;
  readonly backups: readonly Backup[];
  /** The wall time at which its archived log ends; 0 or absent if there is none, or it was not listed. */
  readonly archivedMs?: number;
}

/**
 * Returns the cluster whose ID starts with `prefix`, or the only one. Otherwise throws an error that lists them. No
 * default is safe: the newest cluster may be a restore drill, or a node that has restarted with an empty disk.
 */
export function chooseCluster<T extends StoredCluster>(
  clusters: readonly T[],
  prefix: string | undefined,
): T {
  const found = clusters.filter(({ clusterId }) => clusterId.startsWith(prefix?.toLowerCase() ?? ""));
  if (found.length === 1) return found[0]!;
  const list = listClusters(clusters);
  if (prefix !== undefined) throw new UsageError(`--cluster-id: expected one of these IDs${list}`);
  throw new KvorumError(
    "ERR",
    `the source has ${clusters.length} clusters: choose one with --cluster-id${list}`,
  );
}

/** Formats clusters as the list at the end of an error message. */
export function listClusters(clusters: readonly StoredCluster[]): string {
  return oldestFirst(clusters)
    .map((cluster) => `\n  - ${describeCluster(cluster)}`)
    .join("");
}

export function oldestFirst<T extends StoredCluster>(clusters: readonly T[]): T[] {
  const firstMs = (cluster: T): number => Math.min(lastWrittenMs(cluster), ...cluster.backups.map(takenMs));
  return clusters.toSorted((a, b) => firstMs(a) - firstMs(b));
}

export function lastWrittenMs({ backups, archivedMs = 0 }: StoredCluster): number {
  return Math.max(archivedMs, ...backups.map(takenMs));
}

export function describeCluster({ clusterId, backups, archivedMs }: StoredCluster): string {
  const log = archivedMs ? `, log until ${isoTime(archivedMs)}` : "";
  if (backups.length === 0) return `${clusterId}: no readable backup${log}`;
  const set = newestSet(backups)?.map(({ meta }) => meta);
  const keys = set === undefined ? "shards are missing" : `${keysText(set)} in the newest backup`;
  const times = backups.map(takenMs);
  const writers = new Set(backups.flatMap(({ file }) => parseBackupName(basename(file))?.nodeId ?? []));
  const members = writers.size > 0 ? `, written by ${[...writers].sort().join(" ")}` : "";
  return `${clusterId}: ${keys}${members}, backups from ${isoTime(Math.min(...times))} to ${isoTime(Math.max(...times))}${log}`;
}

/** A backup may reuse an older snapshot, so the time in its name is preferred to that in its header. */
function takenMs({ file, meta }: Backup): number {
  return parseBackupName(basename(file))?.ms ?? meta.createdWallMs;
}

/** Returns the cluster ID in the name of a scheduled backup. Earlier releases did not include it. */
export function clusterIdInName(file: string): string | undefined {
  return parseBackupName(basename(file))?.owner?.clusterId;
}

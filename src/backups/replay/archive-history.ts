import { basename } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { parseArchiveName } from "../../log/archive/archive-name.ts";
import { type Backup, ownershipOf } from "../../log/check/shard-set.ts";
import { parseBackupName } from "../../log/snapshots/backup-name.ts";
import { clusterIdInName } from "../clusters.ts";
import type { BackupLocation } from "../locate.ts";
import { inspectBackups } from "../newest.ts";
import { SeriesSet } from "../series.ts";
import { ArchiveGroup, type LogFile } from "./archive-group.ts";
import { type Base, baseOf, type Gap, type History } from "./history.ts";

/** Sorts the backups and archived log files of a backup directory into one history for each cluster and Raft group. */
export async function readArchiveHistories(location: BackupLocation): Promise<History[]> {
  const { path, source, files = [path], archive } = location;
  const groups: ArchiveGroup[] = [];
  function groupOf(clusterId: string, group: number): ArchiveGroup {
    const known = groups.find((one) => one.group === group && one.clusterId === clusterId);
    if (known === undefined) groups.push(new ArchiveGroup(source, clusterId, group));
    return known ?? groups.at(-1)!;
  }
  const series = new Map<string, SeriesSet>();
  function seriesOf(clusterId: string): SeriesSet {
    if (!series.has(clusterId)) series.set(clusterId, new SeriesSet());
    return series.get(clusterId)!;
  }
  await archive?.forEach((file) => {
    const name = parseArchiveName(basename(file));
    if (name === undefined) return;
    groupOf(name.clusterId, name.group).addLog(file, name);
    seriesOf(name.clusterId).addLog(name);
  });
  const damage: [file: string, error: string][] = [];
  for (const backup of await inspectBackups(source, files)) {
    if ("error" in backup) damage.push([backup.file, backup.error.message]);
    else {
      seriesOf(backup.meta.clusterId).addBackup(backup);
      const placed = placeBackup(backup, groups);
      if (placed !== undefined) groupOf(backup.meta.clusterId, placed.group).bases.push(placed.base);
    }
  }
  if (groups.length === 0 && damage.length > 0) throw new KvorumError("ERR", damage[0]![1]);
  const histories: History[] = [];
  for (const group of groups) {
    const { clusterId, logs, bases, skipped } = group;
    logs.sort((a, b) => a.previousIndex - b.previousIndex || a.coveredWallMs - b.coveredWallMs);
    bases.sort((a, b) => a.meta.index - b.meta.index);
    await group.loadSkipped();
    histories.push({
      clusterId,
      shard: shardOf(group),
      source,
      bases,
      extents: logs,
      skipped,
      committedIndex: Number.POSITIVE_INFINITY,
      damage: new Map(damage.filter(([file]) => (clusterIdInName(file) ?? clusterId) === clusterId)),
      gaps: gapsOf(logs, bases),
      divergence: seriesOf(clusterId).divergence(),
    });
  }
  return histories.sort((a, b) => a.clusterId.localeCompare(b.clusterId) || a.shard - b.shard);
}

/**
 * Determines the Raft group of a backup, or returns undefined if that is impossible. If its name does not have the
 * group, that is the number of the shard's split, unless `kvorum recover` has forked the shard's history under the
 * same cluster ID. Then only the log that the same member archived at that time identifies it.
 */
function placeBackup(
  { file, meta }: Backup,
  groups: readonly ArchiveGroup[],
): { group: number; base: Base } | undefined {
  const base = baseOf(file, meta);
  const name = parseBackupName(basename(file));
  const ofCluster = groups.filter(({ clusterId }) => clusterId === meta.clusterId);
  if (name?.owner === undefined && ofCluster.every(({ group }) => group <= limits.splitsMax))
    return { group: ownershipOf(meta).ticket, base };
  if (name === undefined) return undefined;
  const group =
    name.owner?.group ??
    ofCluster
      .flatMap(({ logs }) =>
        logs.filter((log) => log.writer.nodeId === name.nodeId && log.coveredWallMs >= name.ms),
      )
      .sort((a, b) => a.coveredWallMs - b.coveredWallMs)[0]?.writer.owner.group;
  if (group === undefined) return undefined;
  // A recovered shard starts with an old state, at whose time the previous group was still active.
  return { group, base: group > limits.splitsMax ? { ...base, wallMs: name.ms } : base };
}

/** Finds the gaps after the oldest backup. Both lists are sorted by index. */
function gapsOf(logs: readonly LogFile[], bases: readonly Base[]): Gap[] {
  const gaps: Gap[] = [];
  const writers = new Set<string>();
  let coveredIndex = bases[0]?.meta.index ?? Number.POSITIVE_INFINITY;
  for (const { writer, previousIndex, lastIndex } of logs) {
    if (previousIndex > coveredIndex) {
      // Old files are deleted whole, so a member's oldest file normally starts before its oldest backup.
      const baseIndexMax = writers.has(writer.nodeId) ? previousIndex : lastIndex;
      const hasBase = bases.some(({ meta }) => meta.index >= previousIndex && meta.index <= baseIndexMax);
      gaps.push({ firstIndex: coveredIndex + 1, lastIndex: previousIndex, blocksReplay: !hasBase });
    }
    writers.add(writer.nodeId);
    coveredIndex = Math.max(coveredIndex, lastIndex);
  }
  return gaps;
}

function shardOf({ group, bases, logs }: ArchiveGroup): number {
  if (bases[0] !== undefined) return ownershipOf(bases[0].meta).shard;
  // The ID of a member of shard S ends with ".S".
  return group === 0 ? 0 : Number(/\.(\d+)$/.exec(logs[0]!.writer.nodeId)?.[1] ?? 0);
}

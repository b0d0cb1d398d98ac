import { basename } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { type ArchiveHeader, readArchive, readArchiveHeader } from "../../log/archive/archive-file.ts";
import { type ArchiveName, parseArchiveName } from "../../log/archive/archive-name.ts";
import { type Backup, ownershipOf } from "../../log/check/shard-set.ts";
import type { SkippedCommand } from "../../log/directory/skipped-commands.ts";
import { isCode } from "../../log/file-helpers.ts";
import { parseBackupName } from "../../log/snapshots/backup-name.ts";
import type { FileSource } from "../../platform/disk/disk.ts";
import { isS3Code } from "../../platform/s3/errors.ts";
import type { Entry } from "../../raft/types.ts";
import type { BackupLocation } from "../locate.ts";
import { inspectBackups } from "../newest.ts";
import { type Base, baseOf, type Gap, type History } from "./history.ts";

interface LogFile extends ArchiveName {
  readonly file: string;
}

/** The files of one Raft group. */
interface Group {
  readonly clusterId: string;
  readonly logs: LogFile[];
  readonly bases: Base[];
}

/** Sorts the backups and archived log files of a backup directory into one history for each cluster and Raft group. */
export async function readArchiveHistories(location: BackupLocation): Promise<History[]> {
  const { path, source, files = [path], archive = [] } = location;
  const logs = archive.map((file): LogFile => ({ ...parseArchiveName(basename(file))!, file }));
  logs.sort((a, b) => a.previousIndex - b.previousIndex || a.coveredWallMs - b.coveredWallMs);
  const groups = new Map<string, Group>();
  function groupOf(clusterId: string, group: number): Group {
    const key = `${clusterId} ${group}`;
    if (!groups.has(key)) groups.set(key, { clusterId, logs: [], bases: [] });
    return groups.get(key)!;
  }
  for (const log of logs) groupOf(log.clusterId, log.group).logs.push(log);
  const damage: History["damage"] = new Map();
  for (const backup of await inspectBackups(source, files)) {
    if ("error" in backup) damage.set(backup.file, backup.error.message);
    else {
      const placed = placeBackup(backup, logs);
      if (placed !== undefined) groupOf(backup.meta.clusterId, placed.group).bases.push(placed.base);
    }
  }
  if (groups.size === 0 && damage.size > 0) throw new KvorumError("ERR", [...damage.values()][0]!);
  const histories: History[] = [];
  for (const group of groups.values()) histories.push(await historyOf(source, group, new Map(damage)));
  return histories.sort((a, b) => a.clusterId.localeCompare(b.clusterId) || a.shard - b.shard);
}

/**
 * Determines the Raft group of a backup, or returns undefined if that is impossible. It is the number of the shard's
 * split, unless `kvorum recover` has forked the shard's history under the same cluster ID. Then only the log
 * that the same member archived at that time identifies it.
 */
function placeBackup(
  { file, meta }: Backup,
  logs: readonly LogFile[],
): { group: number; base: Base } | undefined {
  const base = baseOf(file, meta);
  const ofCluster = logs.filter(({ clusterId }) => clusterId === meta.clusterId);
  if (ofCluster.every(({ group }) => group <= limits.splitsMax))
    return { group: ownershipOf(meta).ticket, base };
  const name = parseBackupName(basename(file));
  if (name === undefined) return undefined;
  const [log] = ofCluster
    .filter(({ nodeId, coveredWallMs }) => nodeId === name.nodeId && coveredWallMs >= name.ms)
    .sort((a, b) => a.coveredWallMs - b.coveredWallMs);
  if (log === undefined) return undefined;
  // A recovered shard starts with an old state, at whose time the previous group was still active.
  return { group: log.group, base: log.group > limits.splitsMax ? { ...base, wallMs: name.ms } : base };
}

async function historyOf(
  source: FileSource,
  { clusterId, logs, bases }: Group,
  damage: History["damage"],
): Promise<History> {
  const skipped: SkippedCommand[] = [];
  function addSkipped(header: ArchiveHeader): void {
    for (const { index, term, position } of header.skipped)
      if (!skipped.some((one) => one.index === index && one.term === term && one.position === position))
        skipped.push({ index, term, position });
  }
  async function read({ file, previousIndex, lastIndex }: LogFile): Promise<readonly Entry[]> {
    const archive = await readArchive(source, file).catch((error: unknown) => {
      // A running member deletes a file without entries once the next file covers its time.
      const isGone = isCode(error, "ENOENT") || isS3Code(error, "NoSuchKey");
      if (!isGone || previousIndex < lastIndex) throw error;
    });
    if (archive === undefined) return [];
    const { header, entries } = archive;
    for (const { meta, file: backup } of bases) {
      const term =
        meta.index === previousIndex ? header.previousTerm : entries[meta.index - previousIndex - 1]?.term;
      if (term !== undefined && term !== meta.term)
        throw new KvorumError("ERR", `${backup} and ${file} disagree about entry ${meta.index}`);
    }
    addSkipped(header);
    return entries;
  }
  // A command may have been skipped after its entry was archived, so each member's newest readable header counts.
  const members = new Set<string>();
  for (const { nodeId, file } of logs.toReversed()) {
    if (members.has(nodeId)) continue;
    const header = await readArchiveHeader(source, file).catch(() => undefined);
    if (header === undefined) continue;
    addSkipped(header);
    members.add(nodeId);
  }
  bases.sort((a, b) => a.meta.index - b.meta.index);
  const shard = bases[0] === undefined ? shardOfWriter(logs[0]!) : ownershipOf(bases[0].meta).shard;
  const extents = logs.map((log) => ({ ...log, read: () => read(log) }));
  return {
    clusterId,
    shard,
    source,
    bases,
    extents,
    skipped,
    committedIndex: Number.POSITIVE_INFINITY,
    damage,
    gaps: gapsOf(logs, bases),
  };
}

/** Finds the gaps after the oldest backup. Both lists are sorted by index. */
function gapsOf(logs: readonly LogFile[], bases: readonly Base[]): Gap[] {
  const gaps: Gap[] = [];
  const writers = new Set<string>();
  let coveredIndex = bases[0]?.meta.index ?? Number.POSITIVE_INFINITY;
  for (const { nodeId, previousIndex, lastIndex } of logs) {
    if (previousIndex > coveredIndex) {
      // Old files are deleted whole, so a member's oldest file normally starts before its oldest backup.
      const baseIndexMax = writers.has(nodeId) ? previousIndex : lastIndex;
      const hasBase = bases.some(({ meta }) => meta.index >= previousIndex && meta.index <= baseIndexMax);
      gaps.push({ firstIndex: coveredIndex + 1, lastIndex: previousIndex, blocksReplay: !hasBase });
    }
    writers.add(nodeId);
    coveredIndex = Math.max(coveredIndex, lastIndex);
  }
  return gaps;
}

/** The ID of a member of shard S ends with ".S". */
function shardOfWriter({ group, nodeId }: ArchiveName): number {
  return group === 0 ? 0 : Number(/\.(\d+)$/.exec(nodeId)?.[1] ?? 0);
}

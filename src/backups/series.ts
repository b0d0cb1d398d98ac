import { basename } from "node:path";
import { type ArchiveName, parseArchiveName } from "../log/archive/archive-name.ts";
import { type Backup, ownershipOf } from "../log/check/shard-set.ts";
import { forkIndexOf, nodeIdOf, parseBackupName } from "../log/snapshots/backup-name.ts";
import { decodeMemberMetadata } from "../peers/member-metadata.ts";
import { type BackupLocation, locateBackups } from "./locate.ts";

/** The scheduled backups and archive files that one data directory has written for one Raft group. */
interface Series {
  readonly writerId: string;
  readonly group: number;
  lastIndex: number;
  lastMs: number;
  firstBackupMs: number;
  newest?: Backup & { readonly ms: number };
}

/** Collects the series of one cluster, to tell a data directory that was moved from one that was copied. */
export class SeriesSet {
  readonly #series = new Map<string, Series>();

  addLog({ nodeId, group, lastIndex, coveredWallMs }: ArchiveName): void {
    this.#extend(nodeId, group, lastIndex, coveredWallMs);
  }

  addBackup({ file, meta }: Backup): void {
    const name = parseBackupName(basename(file));
    if (name === undefined) return;
    const { nodeId, owner, ms } = name;
    const series = this.#extend(nodeId, owner?.group ?? ownershipOf(meta).ticket, meta.index, ms);
    series.firstBackupMs = Math.min(series.firstBackupMs, ms);
    if (ms >= (series.newest?.ms ?? 0)) series.newest = { file, meta, ms };
  }

  /** Returns the text of an error if two series of a member have diverged, or else undefined. */
  divergence(): string | undefined {
    const all = [...this.#series.values()].sort(
      (a, b) => forkIndexOf(a.writerId) - forkIndexOf(b.writerId) || a.lastMs - b.lastMs,
    );
    const diverged = all.find((one, at) => all.slice(at + 1).some((later) => overlaps(one, later)));
    if (diverged === undefined) return undefined;
    const advice = all.some(({ newest }) => newest && ownershipOf(newest.meta).shard > 0)
      ? "Keep the series of one copy for all shards, and move the files of the others elsewhere"
      : "Specify a backup of the series to use, or move the files of the other copy elsewhere";
    const list = all.map(
      ({ writerId, lastMs, newest }) =>
        `\n  - ${writerId}-*: written until ${new Date(lastMs).toISOString()}, ${newest ? `newest backup ${newest.file}` : "no backup"}`,
    );
    return `the backups of ${nodeIdOf(diverged.writerId)} have diverged: its data directory was copied, and both copies kept running. ${advice}, including those in the folder "log". The series are:${list.join("")}`;
  }

  #extend(writerId: string, group: number, index: number, ms: number): Series {
    const key = `${group} ${writerId}`;
    let series = this.#series.get(key);
    if (series === undefined) {
      series = { writerId, group, lastIndex: 0, lastMs: 0, firstBackupMs: Number.POSITIVE_INFINITY };
      this.#series.set(key, series);
    }
    series.lastIndex = Math.max(series.lastIndex, index);
    series.lastMs = Math.max(series.lastMs, ms);
    return series;
  }
}

/** Whether a series continued after a later one of the same member had forked from it. */
function overlaps(earlier: Series, later: Series): boolean {
  if (earlier.group !== later.group || nodeIdOf(earlier.writerId) !== nodeIdOf(later.writerId)) return false;
  // A member that rejoins with an empty directory writes under its plain ID again, but is no copy.
  const [before, after] = [incarnationOf(earlier), incarnationOf(later)];
  if (before !== "" && after !== "" && before !== after) return false;
  return earlier.lastIndex > forkIndexOf(later.writerId) || earlier.lastMs > later.firstBackupMs;
}

/** Returns the incarnation of the writer in its newest backup, or "" if that is unknown. */
function incarnationOf({ writerId, newest }: Series): string {
  const member = newest?.meta.configuration?.members.find(({ id }) => id === nodeIdOf(writerId));
  return decodeMemberMetadata(member?.about ?? "")?.incarnation ?? "";
}

/** Whether a backup was written by a data directory that was copied or moved. */
export function isOfCopy({ file }: Backup): boolean {
  const writerId = parseBackupName(basename(file))?.nodeId ?? "";
  return writerId !== nodeIdOf(writerId);
}

/** Returns the `divergence` of the backups of one cluster and its archived log. */
export async function findDivergence(
  { archive }: BackupLocation,
  backups: readonly Backup[],
): Promise<string | undefined> {
  // Listing an archive can take minutes.
  if (!backups.some(isOfCopy)) return undefined;
  const series = new SeriesSet();
  for (const backup of backups) series.addBackup(backup);
  await archive?.forEach((file) => {
    const name = parseArchiveName(basename(file));
    if (name?.clusterId === backups[0]!.meta.clusterId) series.addLog(name);
  });
  return series.divergence();
}

/** If a location is one scheduled backup, returns the files of its series. Otherwise returns the location. */
export async function withSeries(location: BackupLocation): Promise<BackupLocation> {
  const { path } = location;
  const named = parseBackupName(basename(path));
  if (location.files !== undefined || named === undefined) return location;
  const { source, files = [], archive } = await locateBackups(path.slice(0, -basename(path).length) || ".");
  // In a bucket, the named object may not exist.
  if (archive === undefined || !files.some((file) => basename(file) === basename(path))) return location;
  const clusterId = named.owner?.clusterId;
  const isInSeries = (nodeId: string | undefined, cluster: string | undefined): boolean =>
    nodeId === named.nodeId && (clusterId === undefined || cluster === clusterId);
  return {
    path,
    source,
    files: files.filter((file) => {
      const name = parseBackupName(basename(file));
      return isInSeries(name?.nodeId, name?.owner?.clusterId);
    }),
    archive: {
      forEach: (visit) =>
        archive.forEach(async (file) => {
          const name = parseArchiveName(basename(file));
          if (isInSeries(name?.nodeId, name?.clusterId)) await visit(file);
        }),
    },
  };
}

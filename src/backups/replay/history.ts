import { KvorumError } from "../../base/errors.ts";
import type { SkippedCommand } from "../../log/directory/skipped-commands.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import type { FileSource } from "../../platform/disk/disk.ts";
import type { Entry } from "../../raft/types.ts";
import { writtenMsOf } from "../../replica/snapshots/state-meta.ts";

/** The snapshots and log entries that a data directory or a log archive has of one Raft group. */
export interface History {
  readonly clusterId: string;
  readonly shard: number;
  /** Opens the files of `bases`. */
  readonly source: FileSource;
  /** Sorted by index. */
  readonly bases: readonly Base[];
  /** Sorted by `previousIndex`. They may overlap, and there may be gaps between them. */
  readonly extents: readonly Extent[];
  /** Reading an extent may add to these. */
  readonly skipped: readonly SkippedCommand[];
  /** Later entries are not known to be committed. */
  readonly committedIndex: number;
  /** The error for each file that was found to be damaged so far. Such bases and extents are no longer used. */
  readonly damage: Map<Base | Extent | string, string>;
  /** The wall time up to which the group is assumed, but not known, to have been idle after its last entry. */
  readonly idleUntilMs?: number;
  /** Only for an archive. In a data directory, a missing segment is damage. */
  readonly gaps?: readonly Gap[];
  /** Set if the cluster's files are from diverged copies of a data directory, and so are not one history. */
  readonly divergence?: string | undefined;
}

/** Entries that no archived file contains, although later files exist. */
export interface Gap {
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Whether it makes later entries unusable, because no backup has the state at its end. */
  readonly blocksReplay: boolean;
}

/** A state from which a replay can start. */
export interface Base {
  /** The snapshot or backup; undefined for the empty state before entry 1. */
  readonly file: string | undefined;
  readonly meta: SnapshotMeta;
  /** The wall time from which the group had this state. */
  readonly wallMs: number;
}

/** Consecutive log entries of one file, few enough to be read at once. There may be none. */
export interface Extent {
  readonly file: string;
  readonly previousIndex: number;
  readonly lastIndex: number;
  /** All entries after `lastIndex` are later than this wall time. */
  readonly coveredWallMs: number;
  /** Rejects if the file is damaged or unreadable. */
  read(): Promise<readonly Entry[]>;
}

/** An interval in which every state of a history can be rebuilt. Both ends are included. */
export interface RecoverableRange {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

export function baseOf(file: string | undefined, meta: SnapshotMeta): Base {
  return { file, meta, wallMs: writtenMsOf(meta) || meta.createdWallMs };
}

/** Returns the ranges that the undamaged bases and extents cover, oldest first. */
export function rangesOf({ bases, extents, damage }: History): RecoverableRange[] {
  const ranges: RecoverableRange[] = [];
  const intact = bases.filter((base) => !damage.has(base));
  let end = 0;
  for (const { meta, wallMs } of intact) {
    if (meta.index <= (ranges.at(-1)?.lastIndex ?? -1)) continue;
    const start = end;
    let lastIndex = meta.index;
    for (; end < extents.length && extents[end]!.previousIndex <= lastIndex; end++)
      if (!damage.has(extents[end]!)) lastIndex = Math.max(lastIndex, extents[end]!.lastIndex);
    const newest = intact.findLast((base) => base.meta.index <= lastIndex)!;
    let untilMs = newest.wallMs;
    for (const extent of extents.slice(start, end))
      if (extent.lastIndex >= newest.meta.index && !damage.has(extent))
        untilMs = Math.max(untilMs, extent.coveredWallMs);
    ranges.push({ firstIndex: meta.index, fromMs: wallMs, lastIndex, untilMs });
  }
  return ranges;
}

export function refuseIfDiverged({ divergence }: History): void {
  if (divergence !== undefined) throw new KvorumError("ERR", divergence);
}

export function isSharded(histories: readonly History[]): boolean {
  return histories.some(({ shard }) => shard > 0);
}

/** Returns a line for each recoverable range, which names its cluster and shard if there are several. */
export function describeRanges(histories: readonly History[]): string[] {
  return histories.flatMap((history) => {
    const name = prefixOf(history, histories);
    const lines = rangesOf(history).map(
      ({ firstIndex, lastIndex, fromMs, untilMs }) =>
        `${name}recoverable from ${isoTime(fromMs)} to ${isoTime(untilMs)} (--before ${Math.max(2, firstIndex + 1)} to ${lastIndex + 1})`,
    );
    return lines.length > 0 ? lines : `${name}nothing is recoverable: no snapshot or backup precedes the log`;
  });
}

function prefixOf(history: History, all: readonly History[]): string {
  const isForked = all.some(({ clusterId }) => clusterId !== history.clusterId);
  const cluster = isForked ? `cluster ${history.clusterId}: ` : "";
  return isSharded(all) ? `${cluster}shard ${history.shard}: ` : cluster;
}

/** Returns a line for each selected gap. */
export function describeGaps(
  histories: readonly History[],
  isSelected: (gap: Gap) => boolean = () => true,
): string[] {
  return histories.flatMap((history) =>
    (history.gaps ?? []).filter(isSelected).map(({ firstIndex, lastIndex, blocksReplay }) => {
      const effect = blocksReplay ? ", so the log is unusable from there until the next backup" : "";
      return `${prefixOf(history, histories)}the archive is missing ${entriesText(firstIndex, lastIndex)}${effect}`;
    }),
  );
}

export function entriesText(firstIndex: number, lastIndex: number): string {
  return firstIndex === lastIndex ? `entry ${firstIndex}` : `entries ${firstIndex} to ${lastIndex}`;
}

/** Returns the errors of the files that were found to be damaged so far. */
export function describeDamage(histories: readonly History[]): string[] {
  return [...new Set(histories.flatMap(({ damage }) => [...damage.values()]))];
}

export function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}

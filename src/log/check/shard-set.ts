import type { ShardRows } from "../../engine/snapshot/shard-rows.ts";
import { type Ownership, phaseOf, unsplit } from "../../engine/state/shard/ownership.ts";
import { slotCount } from "../../protocol/key-slot.ts";
import type { SnapshotMeta } from "../snapshots/snapshot-file.ts";

/** A backup file and its header. */
export interface Backup {
  readonly file: string;
  readonly meta: SnapshotMeta;
}

/** Returns the shard and the slots of a snapshot. They include the slots that a pending split has frozen. */
export function ownershipOf({ sharding }: SnapshotMeta): Ownership {
  return sharding?.ownership ?? unsplit;
}

/** Whether a snapshot contains only some of the cluster's slots. */
export function isPartial(meta: SnapshotMeta): boolean {
  const { first, last } = ownershipOf(meta);
  return first > 0 || last < slotCount - 1;
}

/** Whether a snapshot is of a new shard whose parent may still cancel the split and keep the slots. */
export function isTentative(meta: SnapshotMeta): boolean {
  return ownershipOf(meta).parent !== undefined;
}

/** Whether a shard was merged into another one, according to any of the backups. */
export function isMergedAway(shard: number, backups: readonly Backup[]): boolean {
  return backups.some(({ meta }) => ownershipOf(meta).merged?.[shard] !== undefined);
}

/** Describes the part of the cluster in a snapshot, such as "shard 1 (slots 8192-16383)". */
export function shardText(meta: SnapshotMeta): string {
  const { shard, first, last } = ownershipOf(meta);
  return `shard ${shard} (slots ${first}-${last})`;
}

/** Returns the backups in the order of their slots. */
export function inSlotOrder(backups: readonly Backup[]): Backup[] {
  return backups.toSorted((a, b) => ownershipOf(a.meta).first - ownershipOf(b.meta).first);
}

/** Returns the first range of slots that none of the backups contains, or undefined if there is none. */
export function firstGap(backups: readonly Backup[]): { first: number; last: number } | undefined {
  let next = 0;
  for (const { meta } of inSlotOrder(backups)) {
    const { first, last } = ownershipOf(meta);
    if (first > next) return { first: next, last: first - 1 };
    next = Math.max(next, last + 1);
  }
  return next < slotCount ? { first: next, last: slotCount - 1 } : undefined;
}

/** Returns why the backups are not a complete set, which contains each slot of one cluster once; otherwise "". */
export function setProblem(backups: readonly Backup[]): string {
  const sorted = inSlotOrder(backups);
  for (const [at, { file, meta }] of sorted.entries()) {
    const before = sorted[at - 1];
    if (isTentative(meta)) return `${file} was taken before ${shardText(meta)} had received its slots`;
    const { shard } = ownershipOf(meta);
    if (isMergedAway(shard, backups))
      return `${file} is of shard ${shard}, which was merged into another one`;
    if (before === undefined) continue;
    if (before.meta.clusterId !== meta.clusterId)
      return `${before.file} and ${file} are from different clusters`;
    if (ownershipOf(before.meta).last >= ownershipOf(meta).first)
      return `${before.file} and ${file} both contain slot ${ownershipOf(meta).first}`;
  }
  const gap = firstGap(sorted);
  return gap === undefined ? "" : `no file contains the slots ${gap.first}-${gap.last}`;
}

/**
 * Returns the newest complete set among the backups of one cluster, in slot order, or undefined if there is none.
 * Backups of one shard are ordered by their data, since a member may lag or have a wrong clock. The revision
 * comes first, because `kvorum recover` raises it but may lower the log index.
 */
export function newestSet(backups: readonly Backup[]): Backup[] | undefined {
  const newestFirst = backups
    .filter(({ meta }) => !isTentative(meta) && phaseOf(ownershipOf(meta)) !== "merged")
    .sort(
      ({ meta: a }, { meta: b }) =>
        b.revision - a.revision || b.index - a.index || b.createdWallMs - a.createdWallMs,
    );
  const deadEnds = new Set<string>();
  const coverFrom = (slot: number, lower: Backup[]): Backup[] | undefined => {
    // A restored cluster would erase a shard that another one knows to be merged.
    const shards = lower.map(({ meta }) => ownershipOf(meta).shard);
    if (shards.some((shard) => isMergedAway(shard, lower))) return undefined;
    if (slot === slotCount) return lower;
    const merged = Object.assign({}, ...lower.map(({ meta }) => ownershipOf(meta).merged));
    const position = `${slot} ${shards.filter((shard) => isMergedAway(shard, backups))} ${Object.keys(merged)}`;
    if (deadEnds.has(position)) return undefined;
    for (const backup of newestFirst) {
      const { first, last } = ownershipOf(backup.meta);
      const set = first === slot ? coverFrom(last + 1, [...lower, backup]) : undefined;
      if (set !== undefined) return set;
    }
    deadEnds.add(position);
    return undefined;
  };
  return coverFrom(0, []);
}

/**
 * Returns the rows with which a shard of a complete set starts in a new cluster. A pending split or merge is canceled.
 * Shards that are not in the set are removed, since the set has their slots in an earlier backup of their parent.
 * All addresses are removed, because they would redirect clients to the old cluster.
 */
export function restoredRows({ ownership, locations }: ShardRows, set: readonly Backup[]): ShardRows {
  if (set.length === 1)
    return { ownership: { ...ownership, split: undefined, sessionFloor: undefined }, locations: [] };
  const shards = new Set(set.map(({ meta }) => ownershipOf(meta).shard));
  const { exporting: _, importing, ...settled } = ownership;
  return {
    ownership: { ...settled, split: undefined, ...(importing && { sweepAt: 0 }) },
    locations: locations.filter(({ shard }) => shards.has(shard)).map((one) => ({ ...one, members: [] })),
  };
}

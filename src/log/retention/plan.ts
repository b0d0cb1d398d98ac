import { limits } from "../../base/limits.ts";

/** A state from which the log can be replayed: a snapshot, or the empty state at index 0. */
export interface Base {
  readonly index: number;
  /** The wall time of the last entry that it contains. */
  readonly wallMs: number;
}

interface RetainedSnapshot extends Base {
  readonly kind: "snapshot";
  readonly name: string;
  readonly bytes: number;
}

/** Where a segment begins, and its link to the previous segment. */
interface SegmentStart {
  readonly firstIndex: number;
  readonly previousSalt: number;
}

interface RetainedSegment extends SegmentStart {
  readonly kind: "segment";
  readonly name: string;
  readonly bytes: number;
  readonly salt: number;
}

export type RetainedFile = RetainedSnapshot | RetainedSegment;

/** Everything in a data directory from which an earlier state can be rebuilt. */
export interface History {
  /** The retained files, sorted by name. */
  readonly files: readonly RetainedFile[];
  /** The log in wal/ and the snapshots in snapshots/, which retention never deletes. */
  readonly log: SegmentStart;
  readonly snapshots: readonly Base[];
  /** The index of the last snapshot that has replaced the log. Entries before it are missing. */
  readonly resetIndex: number;
}

export interface RetentionBounds {
  readonly nowMs: number;
  readonly windowMs: number;
  readonly bytesMax: number;
  /** Whether the byte limit has already shortened the history. It then keeps its steps, so as to expire evenly. */
  readonly isShort: boolean;
}

export interface RetentionPlan {
  readonly kept: readonly RetainedFile[];
  /** The oldest remaining base from which the log is complete. */
  readonly oldest: Base | undefined;
  /** Whether the byte limit has removed a part of the time window. */
  readonly isTruncated: boolean;
}

const emptyState: Base = { index: 0, wallMs: Number.NEGATIVE_INFINITY };

/**
 * Selects the files to keep: the newest base from before the time window, all later segments, and a few later
 * snapshots. If they exceed the byte limit, fewer snapshots are kept, or else the history begins at a later base.
 */
export function planRetention(history: History, bounds: RetentionBounds): RetentionPlan {
  const { files, log, resetIndex } = history;
  const chain = chainOf(history);
  const firstIndex = chain.reduce((least, segment) => Math.min(least, segment.firstIndex), log.firstIndex);
  const segmentsAfter = ({ index }: Base): RetainedSegment[] =>
    chain.slice([...chain, log].findLastIndex((segment) => segment.firstIndex <= index + 1));
  const bases = [emptyState, ...history.snapshots, ...files.filter((file) => file.kind === "snapshot")]
    .filter(({ index }) => index + 1 >= firstIndex)
    .sort((a, b) => a.index - b.index);

  const logBytes = (from: Base, to: Base | undefined): number =>
    bytesOf(segmentsAfter(from)) - (to === undefined ? 0 : bytesOf(segmentsAfter(to)));
  const followsReset = (base: Base, previous: Base): boolean =>
    previous.index < resetIndex && base.index >= resetIndex;
  const filesOf = (chosen: readonly Base[]): RetainedFile[] => [
    ...chosen.filter(isRetained),
    ...segmentsAfter(chosen[0]!),
  ];

  /** Whether a snapshot is worth keeping as a later start of the history. */
  function isUseful(snapshot: RetainedSnapshot, previous: Base, next: Base | undefined): boolean {
    // The snapshot before a mass deletion is the most likely to be needed. That shows once its successor is retained.
    if (next === undefined || !isRetained(next) || next.bytes < snapshot.bytes / 2) return true;
    return (
      followsReset(snapshot, previous) ||
      next.wallMs - previous.wallMs > bounds.windowMs / limits.retentionSteps ||
      logBytes(previous, snapshot) >= bounds.bytesMax / limits.retentionSteps
    );
  }

  /**
   * Removes the later snapshots that are closest to their neighbors, until the files fit. One stays, because
   * otherwise the whole history would expire at once.
   */
  function thinOut(chosen: Base[]): void {
    while (bytesOf(filesOf(chosen)) > bounds.bytesMax) {
      const spare = chosen
        .map((base, at) => ({ base, at, previous: chosen[at - 1], next: chosen[at + 1] }))
        .filter(({ base, previous }) => previous && isRetained(base) && !followsReset(base, previous))
        .sort((a, b) => logBytes(a.previous!, a.next) - logBytes(b.previous!, b.next));
      if (spare.length <= 1) return;
      chosen.splice(spare[0]!.at, 1);
    }
  }

  while (bases.length > 1 && bases[1]!.wallMs <= bounds.nowMs - bounds.windowMs) bases.shift();
  const baseCount = bases.length;
  for (; bases.length > 0; bases.shift()) {
    const chosen: Base[] = [];
    for (const [at, base] of bases.entries())
      if (at === 0 || !isRetained(base) || isUseful(base, chosen.at(-1)!, bases[at + 1])) chosen.push(base);
    if (bases.length === baseCount && !bounds.isShort) thinOut(chosen);
    const kept = filesOf(chosen);
    if (bytesOf(kept) <= bounds.bytesMax)
      return {
        kept,
        oldest: chosen.find(({ index }) => index >= resetIndex),
        isTruncated: bases.length < baseCount,
      };
  }
  return { kept: [], oldest: undefined, isTruncated: baseCount > 0 };
}

export function bytesOf(files: readonly RetainedFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Returns the retained segments that lead up to the log without a missing file, oldest first. */
function chainOf({ files, log }: History): RetainedSegment[] {
  const chain: RetainedSegment[] = [];
  for (const file of files.toReversed())
    if (file.kind === "segment" && file.salt === (chain.at(-1) ?? log).previousSalt) chain.push(file);
  return chain.reverse();
}

function isRetained(base: Base): base is RetainedSnapshot {
  return "name" in base;
}

import { basename, dirname } from "node:path";
import { retainedFolder } from "../../log/retention/retained-files.ts";
import { parseBackupName } from "../../log/snapshots/backup-name.ts";
import { type History, isoTime } from "./history.ts";
import type { Replayed } from "./replay.ts";

/** Returns the history that each shard has written last. A shard has several after `kvorum recover`. */
export function currentHistories(histories: readonly History[]): History[] {
  const byShard = new Map<number, History>();
  for (const history of histories.toSorted((a, b) => endMsOf(a) - endMsOf(b)))
    byShard.set(history.shard, history);
  return [...byShard.values()].sort((a, b) => a.shard - b.shard);
}

/** Whether another shard has taken over a shard's slots. Its own history may end before the merge does. */
export function isMerged(shard: number, states: readonly Replayed[]): boolean {
  // The metadata of a state lacks the tombstones once a single shard has all slots again.
  return states.some(({ engine }) => engine.shard.ownership.merged?.[shard] !== undefined);
}

/**
 * Returns why `owners` may lack writes that the histories have or once had, or "". `states` are all replays that
 * have reached the end of their history.
 */
export function endProblem(
  histories: readonly History[],
  states: readonly Replayed[],
  owners: readonly Replayed[],
): string {
  const firstEndMs = Math.min(...owners.map(({ history }) => endMsOf(history)));
  for (const history of histories) {
    if (states.some((state) => state.history === history) || isMerged(history.shard, states)) continue;
    // The new shard of a canceled split ends before its parent.
    if (endMsOf(history) >= firstEndMs)
      return `the log of shard ${history.shard} cannot be replayed to its end`;
  }
  for (const { history } of owners) {
    if (history.gaps !== undefined && history.extents.length === 0)
      return `the source has no archived log of shard ${history.shard}: to restore the newest backup, omit --until`;
    for (const file of history.damage.keys())
      if (typeof file === "string" && !isOutdated(file, history))
        return `${file} may have later writes: specify an earlier point`;
  }
  return "";
}

/** Adds a warning to each shard whose archive ends long before another's. */
export function warnOfEarlyEnds(owners: readonly Replayed[]): Replayed[] {
  const lastEndMs = Math.max(...owners.map(({ history }) => endMsOf(history)));
  return owners.map((state) => {
    const endMs = endMsOf(state.history);
    // In a data directory, an idle shard records no time.
    if (state.history.gaps === undefined || lastEndMs - endMs <= endSpreadMs) return state;
    const warning = `its archive ends at ${isoTime(endMs)}, but another shard's at ${isoTime(lastEndMs)}, so it may lack the writes in between`;
    return { ...state, warnings: [...state.warnings, warning] };
  });
}

/** An idle shard records the time in S3 up to four minutes late. */
const endSpreadMs = 300_000;

/** Whether the name of an unreadable file shows that it precedes the end of a history. */
function isOutdated(file: string, history: History): boolean {
  const name = parseBackupName(basename(file));
  if (name === undefined) return basename(dirname(file)) === retainedFolder;
  return name.ms <= endMsOf(history);
}

/** Returns the last wall time of which a history has a record, even after a gap. */
function endMsOf({ bases, extents }: History): number {
  return Math.max(bases.at(-1)?.wallMs ?? 0, extents.at(-1)?.coveredWallMs ?? 0);
}

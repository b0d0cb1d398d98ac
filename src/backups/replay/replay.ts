import { Engine } from "../../engine/engine.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Entry, EntryId } from "../../raft/types.ts";
import { Applier } from "../../replica/apply/applier.ts";
import { replaySteps } from "../../replica/snapshots/recovery.ts";
import { loadState, type State } from "../../replica/snapshots/state-file.ts";
import { replayedMetaOf } from "../../replica/snapshots/state-meta.ts";
import { refuseAmbiguousTime } from "./clock-steps.ts";
import { EntryTimes } from "./entry-times.ts";
import { type Base, entriesText, type History, isoTime, rangesOf, refuseIfDiverged } from "./history.ts";
import { readAndCache } from "./landmarks.ts";
import { readEntries } from "./read-entries.ts";

/** Where a replay stops: before the first entry that is later than a wall time, or before an index. */
export type Target = { readonly untilMs: number } | { readonly beforeIndex: number };

export interface Replayed extends State {
  readonly history: History;
  /** The first entry that was not applied, if the history has it. */
  readonly next: { readonly entry: Entry; readonly wallMs: number | undefined } | undefined;
  /** The reasons why the state may differ from the cluster's at the target. */
  readonly warnings: readonly string[];
}

/**
 * Rebuilds the state at a target from the newest intact base before it. Resolves with undefined if the history
 * does not cover the target. Rejects with KvorumError if an entry cannot be applied, or the time is ambiguous.
 */
export async function replayTo(
  history: History,
  target: Target,
  clock: Clock,
  onProgress: (part: number) => void = () => {},
): Promise<Replayed | undefined> {
  refuseIfDiverged(history);
  const loaded = await loadBase(history, target, clock, (part) => onProgress(part / 2));
  if (loaded === undefined) return undefined;
  const { base, engine } = loaded;
  const applier = new Applier(engine, clock, history.skipped);
  const times = new EntryTimes([base]);
  let last: EntryId = base.meta;
  let next: Replayed["next"];
  const end = history.extents.find((one) => isPast(target, one.lastIndex, one.coveredWallMs));
  const entryCount = Math.max(1, (end?.lastIndex ?? lastIndexOf(history)) - last.index);
  applier.beginTurn();
  for await (const batch of readEntries(history, last.index, readAndCache)) {
    for (const entry of batch) {
      const wallMs = times.next(entry);
      if (isPast(target, entry.index, wallMs)) {
        next = { entry, wallMs };
        break;
      }
      for (const _ of replaySteps(entry, applier)) applier.beginTurn();
      last = entry;
    }
    if (next !== undefined) break;
    onProgress((1 + Math.min(1, (last.index - base.meta.index) / entryCount)) / 2);
  }
  const { index, term } = last;
  const warnings = next === undefined ? checkEnd(history, target, index) : [];
  if (warnings === undefined) return undefined;
  if ("untilMs" in target) await refuseAmbiguousTime(history, target.untilMs);
  if (index > history.committedIndex)
    warnings.push(
      `the result includes ${entriesText(history.committedIndex + 1, index)}, which this member has not recorded as committed; if it was cut off from the majority, use another member`,
    );
  else if ("untilMs" in target && next !== undefined && index === history.committedIndex)
    warnings.push(
      `entry ${index + 1} is the first after the target, but this member has not recorded that it was committed; if it was cut off from the majority, earlier writes may be missing, so use another member`,
    );
  return { history, engine, meta: replayedMetaOf(clock, base.meta, engine, { index, term }), next, warnings };
}

function isPast(target: Target, index: number, wallMs: number | undefined): boolean {
  return "untilMs" in target ? wallMs !== undefined && wallMs > target.untilMs : index >= target.beforeIndex;
}

async function loadBase(
  { bases, source, damage }: History,
  target: Target,
  clock: Clock,
  onProgress: (part: number) => void,
): Promise<{ readonly base: Base; readonly engine: Engine } | undefined> {
  for (const base of bases.toReversed()) {
    const { file, meta, wallMs } = base;
    if (damage.has(base) || isPast(target, meta.index, wallMs)) continue;
    if (file === undefined) return { base, engine: new Engine(meta.hashKey) };
    try {
      return { base, engine: await loadState(source, { file, meta }, clock, onProgress) };
    } catch (error) {
      damage.set(base, (error as Error).message);
    }
  }
  return undefined;
}

/** For a log that ends at `index`, returns the warnings about its last state, or undefined if it misses the target. */
function checkEnd(history: History, target: Target, index: number): string[] | undefined {
  if ("beforeIndex" in target) return index + 1 === target.beforeIndex ? [] : undefined;
  const { untilMs } = rangesOf(history).findLast(({ firstIndex }) => firstIndex <= index)!;
  if (target.untilMs <= untilMs) return [];
  const isComplete = index === lastIndexOf(history) && history.damage.size === 0;
  if (!isComplete || target.untilMs > (history.idleUntilMs ?? 0)) return undefined;
  return [
    `there is no entry after ${isoTime(untilMs)}, so the shard is assumed to have been idle; if this member was down or lagging, use another machine`,
  ];
}

/** Returns the highest index in any file of a history, even after a gap. */
export function lastIndexOf({ bases, extents }: History): number {
  return extents.reduce((last, { lastIndex }) => Math.max(last, lastIndex), bases.at(-1)?.meta.index ?? 0);
}

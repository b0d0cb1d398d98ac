import { entryKinds } from "../../log/entry.ts";
import type { Entry } from "../../raft/types.ts";
import { decodeWallAhead } from "../../replica/apply/wall-time-entry.ts";
import { clusterTimeOf } from "../../replica/snapshots/recovery.ts";
import type { Base } from "./history.ts";

/** Converts the cluster time of log entries to wall time. The two differ after downtime or a clock step. */
export class EntryTimes {
  /** By entry index, the offset of wall time after that entry, according to the snapshots. */
  readonly #known: ReadonlyMap<number, number>;
  /** The changes of the offset so far. Earlier ones apply again if the log was truncated. */
  readonly #changes: { readonly index: number; readonly aheadMs: number }[] = [];

  constructor(bases: readonly Base[]) {
    this.#known = new Map([[0, 0], ...bases.map(({ meta }) => [meta.index, meta.wallAheadMs ?? 0] as const)]);
    // The best estimate for entries that precede all snapshots.
    this.#changes.push({ index: -1, aheadMs: bases[0]?.meta.wallAheadMs ?? 0 });
  }

  /** Returns an entry's wall time, or undefined if it has no time. Call it for each entry, in the order of the log. */
  next(entry: Entry): number | undefined {
    const { index, kind, payload } = entry;
    const changes = this.#changes;
    while (changes.at(-1)!.index >= index) changes.pop();
    const aheadMs = kind === entryKinds.wallTime ? decodeWallAhead(payload) : this.#known.get(index - 1);
    if (aheadMs !== undefined) changes.push({ index, aheadMs });
    const timeMs = clusterTimeOf(entry);
    return timeMs === undefined ? undefined : timeMs + changes.at(-1)!.aheadMs;
  }
}

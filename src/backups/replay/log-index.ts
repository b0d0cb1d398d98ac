import { limits } from "../../base/limits.ts";
import { entryKinds } from "../../log/entry.ts";
import type { RecordView } from "../../log/wal/record.ts";
import type { RecordLocation } from "../../log/wal/scan.ts";
import type { EntryId } from "../../raft/types.ts";

/** Adjacent records of one segment, with consecutive entries of one term. */
export interface RecordRun extends RecordLocation {
  readonly sequence: number;
  readonly term: number;
  readonly previousIndex: number;
  lastIndex: number;
  /** The wall time of the last entry, or 0 if it is unknown. */
  lastWallMs: number;
}

/** Finds the entries that belong to a member's history among its WAL records, which include replaced entries. */
export class LogIndex {
  readonly runs: RecordRun[] = [];
  /** Whether the member has always been the only voter, so that all its entries are committed. */
  isSoleVoter: boolean;
  readonly #committed: EntryId[];
  #lastSequence = 0;

  /** `committed` are entries that are known to be committed, whether or not this log has them. */
  constructor(committed: readonly EntryId[], isSoleVoter: boolean) {
    this.#committed = [...committed];
    this.isSoleVoter = isSoleVoter;
  }

  /** The last entry that is known to be committed. A committed entry implies the earlier ones of its term. */
  get committedIndex(): number {
    for (const { term, previousIndex, lastIndex } of this.runs.toReversed()) {
      if (this.isSoleVoter) return lastIndex;
      const index = Math.max(...this.#committed.filter((id) => id.term === term).map((id) => id.index));
      if (index > previousIndex) return Math.min(index, lastIndex);
    }
    return 0;
  }

  /** Adds the next valid record. */
  add({ sequence, term, index, kind }: RecordView, place: RecordLocation, wallMs: number | undefined): void {
    // Lost records may have replaced the entries before them.
    if (sequence !== this.#lastSequence + 1) this.#truncateAfter(this.committedIndex);
    this.#lastSequence = sequence;
    if (kind === entryKinds.base) {
      this.install({ term, index });
      return;
    }
    this.#truncateAfter(index - 1);
    let run = this.runs.at(-1);
    if (
      run?.file !== place.file ||
      run.term !== term ||
      run.sequence + run.lastIndex - run.previousIndex !== sequence ||
      place.offset - run.offset >= limits.logReadBytes
    ) {
      run = { ...place, sequence, term, previousIndex: index - 1, lastIndex: index, lastWallMs: 0 };
      this.runs.push(run);
    }
    run.lastIndex = index;
    run.lastWallMs = wallMs ?? run.lastWallMs;
  }

  /** Whether the log has this entry, or was restarted directly after it. */
  continuesFrom({ term, index }: EntryId): boolean {
    const run = this.runs.find(({ lastIndex }) => lastIndex >= index);
    return run !== undefined && (run.previousIndex >= index || run.term === term);
  }

  /** Records that a snapshot from the leader has superseded the log, whose last entries may not have been committed. */
  install(last: EntryId): void {
    this.#committed.push(last);
    this.#truncateAfter(Math.min(this.committedIndex, last.index));
  }

  #truncateAfter(index: number): void {
    const { runs } = this;
    while (runs.length > 0 && runs.at(-1)!.previousIndex >= index) runs.pop();
    const last = runs.at(-1);
    if (last === undefined || last.lastIndex <= index) return;
    last.lastIndex = index;
    last.lastWallMs = 0;
  }
}

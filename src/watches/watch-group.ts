import type { ChangeReader, KeyChange } from "../engine/state/history/change-reader.ts";
import type { ChangeBatch, KeyRange, PartEncoder, WatchEnd } from "./contract.ts";
import { batchOf, LargeRevision } from "./large-revision.ts";

/** A watch, as its group sees it. */
interface Member {
  readonly encodePart: PartEncoder | undefined;
  readonly ignoresPrevious: boolean;
  /** Delivers a batch. Returns false if the watch leaves the group. */
  take(batch: ChangeBatch, next: number): boolean;
  end(why: WatchEnd): void;
}

/** Watches with the same range and the same next revision. */
export class WatchGroup<Watch extends Member> {
  readonly range: KeyRange;
  next: number;
  /** The number of changes of revision `next` that have been read for a lagging group. */
  offset = 0;
  readonly watches: Set<Watch> = new Set();
  /** Changes that have been read but not yet delivered. */
  pending: KeyChange[] = [];
  #large: LargeRevision | undefined;
  readonly #reader: Pick<ChangeReader, "gapBytesMax">;

  constructor(range: KeyRange, next: number, reader: Pick<ChangeReader, "gapBytesMax">) {
    this.#reader = reader;
    this.range = range;
    this.next = next;
  }

  /** Whether the group has collected a part of revision `next`. No watch may join it then. */
  get hasParts(): boolean {
    return this.#large !== undefined;
  }

  /** Collects a part of a large revision. `deliver` completes it. */
  collect(changes: readonly KeyChange[], revision: number): void {
    this.next = revision;
    if (changes.length === 0) return;
    this.#large ??= new LargeRevision(
      [...this.watches].map(({ encodePart }) => encodePart),
      this.#reader.gapBytesMax,
    );
    this.#large.add(changes);
    for (let gap = this.#firstGap(changes); gap !== undefined; gap = this.#firstGap(changes))
      this.#endAt(gap);
    for (const watch of [...this.watches])
      if (this.#large.isTooLarge(watch.encodePart)) watch.end(unavailable(revision));
  }

  /** Delivers changes to all watches in the group. Those that apply backpressure are removed from it. */
  deliver(changes: readonly KeyChange[], next: number): void {
    if (this.#large !== undefined) {
      this.#deliverLarge(this.#large, changes, next);
      return;
    }
    const gap = this.#firstGap(changes);
    if (gap !== undefined) {
      const start = changes.findIndex(({ revision }) => revision === gap.revision);
      this.deliver(changes.slice(0, start), gap.revision);
      this.#endAt(gap);
      this.deliver(changes.slice(start), next);
      return;
    }
    this.next = next;
    if (changes.length === 0) return;
    const batch = batchOf(changes);
    for (const watch of this.watches) if (!watch.take(batch, next)) this.watches.delete(watch);
  }

  #deliverLarge(large: LargeRevision, lastPart: readonly KeyChange[], next: number): void {
    this.collect(lastPart, this.next);
    this.#large = undefined;
    this.next = next;
    const [encoded, whole] = [large.encodedBatch(), large.wholeBatch()];
    for (const watch of this.watches)
      if (!watch.take(watch.encodePart === undefined ? whole : encoded, next)) this.watches.delete(watch);
  }

  /** Returns the first change that lacks a value which a watch of the group needs. */
  #firstGap(changes: readonly KeyChange[]): KeyChange | undefined {
    const first = changes.find(
      ({ isValueOmitted, isPreviousOmitted }) => isValueOmitted || isPreviousOmitted,
    );
    if (first === undefined || this.watches.size === 0) return undefined;
    for (const { ignoresPrevious } of this.watches) if (!ignoresPrevious) return first;
    return changes.find(({ isValueOmitted }) => isValueOmitted);
  }

  /** Ends the watches that need a value which the change lacks. */
  #endAt({ revision, isValueOmitted }: KeyChange): void {
    for (const watch of [...this.watches])
      if (isValueOmitted || !watch.ignoresPrevious) watch.end(unavailable(revision));
  }
}

/** The end of a watch that cannot receive a revision. Its client reads the keys again, as after a compaction. */
function unavailable(revision: number): WatchEnd {
  return { reason: "compacted", next: revision, oldest: revision + 1 };
}

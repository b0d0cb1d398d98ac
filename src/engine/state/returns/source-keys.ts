import { limits } from "../../../base/limits.ts";
import { type ApplyContext, hasExpired } from "../../storage/keys/apply-context.ts";
import { nowhere, type Place } from "./place.ts";
import type { Removal } from "./removal.ts";
import type { PopRange, RangeRemoval, SourceRecord, SourceRecords } from "./source-records.ts";

/** Where and how the elements of a pop are put back. */
export interface Target {
  readonly place: Place;
  /** The expiry time that the key would have if it still held the elements; 0 for none. */
  readonly deadline: number;
  /** The commands that would have removed some of the elements. */
  readonly removals: readonly Removal[];
}

/** Beyond this many ranges of one key, a pop joins the last one even if their expiry times differ. */
const rangesMax = 64;
/** How much larger than `limits.sourceRecordBytesMax` a record may become by following its key. */
const moveFactor = 16;

/**
 * The lists and sorted sets whose popped elements may be put back. The elements are not in their key, and a pop often
 * removes the key, so commands such as DEL, EXPIRE, RENAME and ZREM are recorded here. A pop is identified by its
 * `origin`, the place of its key at that time, and an ascending number, such as its revision.
 */
export class SourceKeys {
  readonly records: SourceRecords;
  readonly #context: ApplyContext;

  constructor(records: SourceRecords, context: ApplyContext) {
    this.records = records;
    this.#context = context;
  }

  /** Records a pop from a key that had this expiry time. Before `introducedIn.guardedReturns`, `limit` is 1. */
  add(origin: Place, pop: number, deadline: number, limit: number = rangesMax): void {
    const record = this.records.get(origin);
    const ranges = [...record.ranges];
    while (ranges.length > 0 && !this.#isLive(ranges[0]!)) ranges.shift();
    const last = ranges.at(-1);
    const isOpen =
      last !== undefined &&
      last.place === undefined &&
      this.#isLive(last) &&
      !record.removals.some((removal) => covers(removal, last));
    if (isOpen && (last.deadline === deadline || ranges.length >= limit))
      ranges[ranges.length - 1] = { ...last, pops: last.pops + 1, deadline: deadline || last.deadline };
    else ranges.push({ since: pop, pops: 1, deadline });
    this.records.set(origin, withRanges(record, ranges));
  }

  /** Forgets a pop. */
  remove(origin: Place, pop: number): void {
    const record = this.records.get(origin);
    const at = record.ranges.findLastIndex(({ since }) => since <= pop);
    if (at < 0) return;
    const range = record.ranges[at]!;
    const rest = range.pops > 1 ? [{ ...range, pops: range.pops - 1 }] : [];
    this.records.set(origin, withRanges(record, record.ranges.toSpliced(at, 1, ...rest)));
  }

  /** Returns undefined if the key was deleted or has expired since the pop. */
  targetOf(origin: Place, pop: number): Target | undefined {
    const { ranges, removals } = this.records.get(origin);
    const range = ranges.findLast(({ since }) => since <= pop);
    if (range === undefined || !this.#isLive(range)) return undefined;
    return {
      place: range.place ?? origin,
      deadline: range.deadline,
      removals: removals.filter((each) => covers(each, range)).map(({ removal }) => removal),
    };
  }

  /** The number of pops whose elements would be put back into a key. */
  countAt(key: Place): number {
    let count = 0;
    for (const origin of this.records.origins(key))
      for (const { place = origin, pops } of this.records.get(origin).ranges)
        if (place === key) count += pops;
    return count;
  }

  /** Applies a command such as EXPIRE. `change` maps the old expiry time to the new one. */
  changeDeadline(key: Place, change: (deadline: number) => number): void {
    for (const origin of this.records.origins(key)) {
      const { ranges, removals } = this.records.get(origin);
      const changed: PopRange[] = [];
      for (const range of ranges) {
        const isAffected = (range.place ?? origin) === key && this.#isLive(range);
        const deadline = isAffected ? change(range.deadline) : range.deadline;
        const last = changed.at(-1);
        if (last?.deadline === deadline && last.place === range.place && removals.length === 0)
          changed[changed.length - 1] = { ...last, pops: last.pops + range.pops };
        else changed.push({ ...range, deadline });
      }
      this.records.set(origin, { ranges: changed, removals });
    }
  }

  /** Applies a command that deletes or moves keys. `change` maps each place to the new one, and affects at most `key` if that is given. */
  changePlaces(change: (place: Place) => Place, key?: Place): void {
    for (const origin of this.records.origins(key)) {
      const record = this.records.get(origin);
      const moved = withPlaces(record, origin, change);
      if (moved === record) continue;
      const fits = sizeOf(moved) <= moveFactor * limits.sourceRecordBytesMax;
      const stay = (place: Place): Place => (change(place) === place ? place : nowhere);
      this.records.set(origin, fits ? moved : withPlaces(record, origin, stay));
    }
  }

  /** Applies a command such as ZREM. `describe` is called only if the key is tracked. */
  addRemoval(key: Place, describe: () => Removal): void {
    for (const origin of this.records.origins(key)) {
      const { ranges, removals } = this.records.get(origin);
      const isHere = ({ place = origin }: PopRange): boolean => place === key;
      const last = ranges.findLastIndex(isHere);
      if (last < 0) continue;
      const first = ranges.findLastIndex((range, i) => i < last && !isHere(range)) + 1;
      const added = { first: ranges[first]!.since, last: ranges[last]!.since, removal: describe() };
      const record = { ranges, removals: [...removals, added] };
      if (sizeOf(record) <= limits.sourceRecordBytesMax) this.records.set(origin, record);
    }
  }

  #isLive({ deadline, place }: PopRange): boolean {
    return place !== nowhere && !hasExpired(this.#context, deadline);
  }
}

function covers({ first, last }: RangeRemoval, { since }: PopRange): boolean {
  return first <= since && since <= last;
}

/** Replaces the ranges of a record, and drops the removals that apply to none of them. */
function withRanges({ removals }: SourceRecord, ranges: readonly PopRange[]): SourceRecord {
  return { ranges, removals: removals.filter((removal) => ranges.some((range) => covers(removal, range))) };
}

/** Moves the ranges of a record. A deleted range stays only to mark the end of an earlier one. */
function withPlaces(record: SourceRecord, origin: Place, change: (place: Place) => Place): SourceRecord {
  const ranges = record.ranges.map((range): PopRange => {
    const { place: before = origin, ...rest } = range;
    const place = before === nowhere ? nowhere : change(before);
    if (place === before) return range;
    return place === origin ? rest : { ...rest, place };
  });
  if (ranges.every((range, i) => range === record.ranges[i])) return record;
  while (ranges[0]?.place === nowhere) ranges.shift();
  return withRanges(record, ranges);
}

function sizeOf(record: SourceRecord): number {
  return JSON.stringify(record).length;
}

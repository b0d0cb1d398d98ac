import { limits } from "../../../base/limits.ts";
import { type ApplyContext, hasExpired } from "../../storage/keys/apply-context.ts";
import { nowhere, type Place } from "./place.ts";
import type { Removal, RemovalFilter } from "./removal.ts";
import type { PopRange, RangeRemoval, SourceRecord, SourceRecords } from "./source-records.ts";

/** Where and how the elements of a pop are put back. */
export interface Target {
  readonly place: Place;
  /** The expiry time that the key would have if it still held the elements; 0 for none. */
  readonly deadline: number;
  /** The commands that would have removed some of the elements, in their order. */
  readonly removals: readonly Removal[];
}

/** Beyond this many ranges of one key, a pop joins the last one even if their expiry times differ. */
const rangesMax = 64;
/** A record whose ranges would exceed this size by following their key drops them, which bounds its row. */
const movedBytesMax = 262_144;
const bytesPerRange = 100;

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
      removals: removals.filter((each) => covers(each, range)),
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
      const fits = sum(moved.ranges, ({ place = "" }) => bytesPerRange + place.length) <= movedBytesMax;
      const stay = (place: Place): Place => (change(place) === place ? place : nowhere);
      this.records.set(origin, fits ? moved : withPlaces(record, origin, stay));
    }
  }

  /** Applies LREM or ZREM. A removal that probably matches no popped element has a lower `share` of the limits. */
  addRemoval(key: Place, removal: Removal, share: number): void {
    for (const origin of this.records.origins(key)) {
      const { ranges, removals } = this.records.get(origin);
      if (removals.length >= share * limits.poppedRemovalsMax) continue;
      if (sum([...removals, removal], ({ element }) => element.length) > share * limits.poppedRemovalBytesMax)
        continue;
      const last = ranges.findLast(({ place = origin }) => place === key)?.since;
      if (last === undefined) continue;
      const other = ranges.findLast(
        ({ since, place = origin }) => since < last && place !== key && place !== nowhere,
      );
      const first = ranges.find(({ since }) => since > (other?.since ?? 0))!.since;
      const isRepeated = removals.some(
        (each) => each.last === last && each.most === 0 && each.element === removal.element,
      );
      if (!isRepeated)
        this.records.set(origin, { ranges, removals: [...removals, { ...removal, first, last }] });
    }
  }

  /** Counts the elements that a filter with the removals of `targetOf` has dropped against the limits of those removals. */
  consume(origin: Place, { used }: RemovalFilter): void {
    if (used.size === 0) return;
    const { ranges, removals } = this.records.get(origin);
    const left = removals.flatMap((removal) => {
      const count = used.get(removal) ?? 0;
      return count > 0 && count === removal.most ? [] : { ...removal, most: removal.most - count };
    });
    if (ranges.length > 0) this.records.set(origin, { ranges, removals: left });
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
  let at = 0;
  const applies = (removal: RangeRemoval): boolean => {
    if (at > 0 && ranges[at - 1]!.since >= removal.first) at = 0;
    while (at < ranges.length && ranges[at]!.since < removal.first) at++;
    return at < ranges.length && covers(removal, ranges[at]!);
  };
  return { ranges, removals: removals.filter(applies) };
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

function sum<Item>(items: readonly Item[], sizeOf: (item: Item) => number): number {
  return items.reduce((total, item) => total + sizeOf(item), 0);
}

import { limits } from "../../../base/limits.ts";
import { type ApplyContext, hasExpired } from "../../storage/keys/apply-context.ts";
import { databaseOf, inDatabase, nowhere, type Place } from "./place.ts";
import type { Removal, RemovalFilter } from "./removal.ts";
import {
  type Destination,
  isSameDestination,
  type PopRange,
  type RangeRemoval,
  type SourceRecord,
  type SourceRecords,
} from "./source-records.ts";

/** The current name of the key of a pop, and its first name as the fallback if it was renamed or moved. */
export interface Route extends Destination {
  readonly fallback?: Destination | undefined;
}

export function isSameRoute(one: Route, other: Route): boolean {
  return isSameDestination(one, other) && isSameDestination(one.fallback, other.fallback);
}

/** Where and how the elements of a pop are put back. */
export interface Target extends Route {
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

  /** Records a pop, whose origin is the place of the route. Before `introducedIn.guardedReturns`, `limit` is 1. */
  add(pop: number, { place: origin, deadline, fallback }: Route, limit: number = rangesMax): void {
    const record = this.#recordOf(origin);
    const ranges = [...record.ranges];
    while (ranges.length > 0 && !this.#isLive(ranges[0]!)) ranges.shift();
    const last = ranges.at(-1);
    const isOpen =
      last !== undefined &&
      last.place === undefined &&
      isSameDestination(last.fallback, fallback) &&
      this.#isLive(last) &&
      !record.removals.some((removal) => covers(removal, last));
    if (isOpen && (last.deadline === deadline || ranges.length >= limit))
      ranges[ranges.length - 1] = { ...last, pops: last.pops + 1, deadline: deadline || last.deadline };
    else ranges.push({ since: pop, pops: 1, deadline, fallback });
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
    const { ranges, removals } = this.#recordOf(origin);
    const range = ranges.findLast(({ since }) => since <= pop);
    if (range === undefined || !this.#isLive(range)) return undefined;
    return { ...routeOf(range, origin), removals: removals.filter((each) => covers(each, range)) };
  }

  /** The key that would get the elements now. Before `introducedIn.firstNameReturns`, `prefersFallback` is false. */
  destinationOf(route: Route, prefersFallback: boolean): Destination {
    return prefersFallback && route.fallback && this.#isLive(route.fallback) ? route.fallback : route;
  }

  /** The number of pops whose elements would be put back into a key. */
  countAt(key: Place, prefersFallback: boolean): number {
    let count = 0;
    for (const origin of this.records.origins(key))
      for (const range of this.#recordOf(origin).ranges)
        if (this.destinationOf(routeOf(range, origin), prefersFallback).place === key) count += range.pops;
    return count;
  }

  /** Applies a command such as EXPIRE. `change` maps the old expiry time to the new one. */
  changeDeadline(key: Place, change: (deadline: number) => number): void {
    const deadlineOf = (old: Destination): number =>
      old.place === key && this.#isLive(old) ? change(old.deadline) : old.deadline;
    for (const origin of this.records.origins(key)) {
      const { ranges, removals } = this.#recordOf(origin);
      const changed: PopRange[] = [];
      for (const range of ranges) {
        const old = routeOf(range, origin);
        const fallback = old.fallback && { ...old.fallback, deadline: deadlineOf(old.fallback) };
        const route = { ...old, deadline: deadlineOf(old), fallback };
        const last = changed.at(-1);
        if (last !== undefined && isSameRoute(routeOf(last, origin), route) && removals.length === 0)
          changed[changed.length - 1] = { ...last, pops: last.pops + range.pops };
        else changed.push(withRoute(range, origin, route));
      }
      this.records.set(origin, { ranges: changed, removals });
    }
  }

  /** Applies RENAME or MOVE. Before `introducedIn.fallbackReturns`, `setsFallback` is false. */
  move(from: Place, to: Place, setsFallback: boolean): void {
    this.#reroute((route) => {
      if (route.place !== from) return route;
      const { deadline, fallback = setsFallback ? { place: from, deadline } : undefined } = route;
      return { place: to, deadline, fallback: fallback?.place === to ? undefined : fallback };
    }, from);
  }

  /** Applies SWAPDB, which maps each database to `change(db)`. A first name moves with its database. */
  swap(change: (db: number) => number): void {
    const swapped = ({ place, deadline }: Destination): Destination => ({
      place: place === nowhere ? nowhere : inDatabase(place, change(databaseOf(place))),
      deadline,
    });
    this.#reroute((route) => ({ ...swapped(route), fallback: route.fallback && swapped(route.fallback) }));
  }

  /**
   * Applies the removal of the matching keys, of which `key` is the only one if it is given. Their pops fall back or are
   * dropped, and no pop falls back to them later. The pops at `except` are not affected.
   */
  delete(matches: (place: Place) => boolean, key?: Place, except?: Place): void {
    this.#reroute((route) => {
      if (route.place === except) return route;
      const fallback =
        route.fallback && matches(route.fallback.place) ? dropped(route.fallback) : route.fallback;
      return matches(route.place) ? (fallback ?? dropped(route)) : { ...route, fallback };
    }, key);
  }

  /** Applies LREM or ZREM. A removal that probably matches no popped element has a lower `share` of the limits. */
  addRemoval(key: Place, removal: Removal, share: number): void {
    for (const origin of this.records.origins(key)) {
      const { ranges, removals } = this.#recordOf(origin);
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

  /** Applies `change` to the routes of all pops. It affects at most those with the place or fallback `key`, if that is given. */
  #reroute(change: (route: Route) => Route, key?: Place): void {
    for (const origin of this.records.origins(key)) {
      const record = this.#recordOf(origin);
      const changed = withRoutes(record, origin, change);
      if (changed === record) continue;
      const stay = (route: Route): Route => (isSameRoute(change(route), route) ? route : dropped(route));
      const fits = sum(changed.ranges, bytesOf) <= movedBytesMax;
      this.records.set(origin, fits ? changed : withRoutes(record, origin, stay));
    }
  }

  /** Returns a record in which the pops whose renamed key has expired have fallen back. No command needs to report that. */
  #recordOf(origin: Place): SourceRecord {
    const record = this.records.get(origin);
    const isDue = ({ deadline, fallback }: PopRange | Route): boolean =>
      fallback !== undefined && hasExpired(this.#context, deadline);
    if (!record.ranges.some(isDue)) return record;
    return withRoutes(record, origin, (route) => (isDue(route) ? route.fallback! : route));
  }

  #isLive({ deadline, place }: PopRange | Destination): boolean {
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

function routeOf({ place, deadline, fallback }: PopRange, origin: Place): Route {
  return { place: place ?? origin, deadline, fallback };
}

/** The order of the properties is fixed, because it is part of the record's row and so of the state hash. */
function withRoute({ since, pops }: PopRange, origin: Place, { place, deadline, fallback }: Route): PopRange {
  return { since, pops, deadline, place: place === origin ? undefined : place, fallback };
}

function dropped({ deadline }: Destination): Destination {
  return { place: nowhere, deadline };
}

/** Changes the routes of a record's ranges. A deleted range stays only to mark the end of an earlier one. */
function withRoutes(record: SourceRecord, origin: Place, change: (route: Route) => Route): SourceRecord {
  const ranges = record.ranges.map((range) => {
    const before = routeOf(range, origin);
    const route = before.place === nowhere ? before : change(before);
    return isSameRoute(route, before) ? range : withRoute(range, origin, route);
  });
  if (ranges.every((range, i) => range === record.ranges[i])) return record;
  while (ranges[0]?.place === nowhere) ranges.shift();
  return withRanges(record, ranges);
}

/** The approximate size of a range in a row. */
function bytesOf({ place = "", fallback }: PopRange): number {
  return bytesPerRange + place.length + (fallback?.place.length ?? 0);
}

function sum<Item>(items: readonly Item[], sizeOf: (item: Item) => number): number {
  return items.reduce((total, item) => total + sizeOf(item), 0);
}

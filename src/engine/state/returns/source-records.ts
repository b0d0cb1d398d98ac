import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import { nowhere, type Place } from "./place.ts";
import type { Removal } from "./removal.ts";

/** A key into which elements can be put back. */
export interface Destination {
  readonly place: Place;
  /** The expiry time that the key would have if it still held the elements; 0 for none. */
  readonly deadline: number;
}

export function isSameDestination(one: Destination | undefined, other: Destination | undefined): boolean {
  return one?.place === other?.place && one?.deadline === other?.deadline;
}

/** Consecutive pops from one key, whose elements would be put back in the same way. */
export interface PopRange {
  /** The number of the first pop. The range ends where the next one begins. */
  readonly since: number;
  /** How many of its pops are still recorded. */
  readonly pops: number;
  /** The expiry time (storage/keys/deadline.ts) that the key would have if it still held the elements; 0 for none. */
  readonly deadline: number;
  /** Where the key is now, if it was renamed, moved or deleted. */
  readonly place?: Place | undefined;
  /** The first name of a key that was renamed or moved, which takes its place if it is removed. Its place is `nowhere` once that name was deleted. */
  readonly fallback?: Destination | undefined;
}

/** A removal that applies to the ranges whose `since` is between `first` and `last`. */
export interface RangeRemoval extends Removal {
  readonly first: number;
  readonly last: number;
}

/** The pops from one key, and the removals since, both in ascending order. */
export interface SourceRecord {
  readonly ranges: readonly PopRange[];
  readonly removals: readonly RangeRemoval[];
}

/** Whether a record has no removals and no range that has moved, like all records before engine version 11. */
export function isPlain({ ranges, removals }: SourceRecord): boolean {
  return (
    removals.length === 0 &&
    ranges.every(({ place, fallback }) => place === undefined && fallback === undefined)
  );
}

/** The places to which the ranges of a record have moved or would fall back. */
function* placesOf({ ranges }: SourceRecord): Iterable<Place> {
  for (const { place = nowhere, fallback } of ranges) {
    if (place !== nowhere) yield place;
    if (fallback !== undefined && fallback.place !== nowhere) yield fallback.place;
  }
}

const empty: SourceRecord = { ranges: [], removals: [] };

/** The records of keys, by the place of their pops. They are undone with a transaction. */
export class SourceRecords {
  readonly #context: ApplyContext;
  readonly #save: ((origin: Place, record: SourceRecord) => void) | undefined;
  readonly #records = new Map<Place, SourceRecord>();
  /** For each place, the records with a range that has moved there or would fall back to it. */
  readonly #arrivals = new Map<Place, Set<Place>>();
  /** The records that the running transaction has replaced. */
  readonly #replaced = new Map<Place, SourceRecord>();

  /** `save` is called for each change, but not for an undo. A transaction saves a record that is not plain once, at its commit. */
  constructor(context: ApplyContext, save?: (origin: Place, record: SourceRecord) => void) {
    this.#context = context;
    this.#save = save;
  }

  get isEmpty(): boolean {
    return this.#records.size === 0;
  }

  get(origin: Place): SourceRecord {
    return this.#records.get(origin) ?? empty;
  }

  /** Replaces a record, or removes it if it has no ranges. */
  set(origin: Place, record: SourceRecord): void {
    if (this.#context.isUndoable && !this.#replaced.has(origin)) this.#replaced.set(origin, this.get(origin));
    this.#put(origin, record);
    if (!this.#context.isUndoable || isPlain(record)) this.#save?.(origin, record);
  }

  /** The records that may have ranges or fallbacks at `place`, or all records. The order differs between members. */
  origins(place?: Place): Place[] {
    if (place === undefined) return [...this.#records.keys()];
    const moved = [...(this.#arrivals.get(place) ?? [])].filter((origin) => origin !== place);
    return this.#records.has(place) ? [place, ...moved] : moved;
  }

  commit(): void {
    if (this.#replaced.size === 0) return;
    for (const origin of this.#replaced.keys())
      if (!isPlain(this.get(origin))) this.#save?.(origin, this.get(origin));
    this.#replaced.clear();
  }

  undo(): void {
    for (const [origin, record] of this.#replaced) this.#put(origin, record);
    this.#replaced.clear();
  }

  /** Replaces all records. */
  load(records: Iterable<readonly [Place, SourceRecord]>): void {
    for (const map of [this.#records, this.#arrivals, this.#replaced]) map.clear();
    for (const [origin, record] of records) this.#put(origin, record);
  }

  #put(origin: Place, record: SourceRecord): void {
    const arrivals = this.#arrivals;
    for (const place of placesOf(this.get(origin)))
      if (arrivals.get(place)?.delete(origin) && arrivals.get(place)!.size === 0) arrivals.delete(place);
    for (const place of placesOf(record))
      arrivals.set(place, (arrivals.get(place) ?? new Set<Place>()).add(origin));
    if (record.ranges.length > 0) this.#records.set(origin, record);
    else this.#records.delete(origin);
  }
}

import { limits } from "../../../base/limits.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { Span } from "../../storage/trees/item.ts";
import { RowKey, readNumber } from "../tables/row-key.ts";
import type { ExpiringRows } from "./expiring-rows.ts";
import { databaseOf, keyBytesOf, type Place } from "./place.ts";

/** When an element was popped from a list. */
export interface Pop {
  readonly isLeft: boolean;
  readonly revision: number;
  /** The position of the element among those that the command has popped. */
  readonly index: number;
}

/** The time from the pop of an element until the revision at which it was put back. */
interface Absence extends Pop {
  readonly returnedAt: number;
}

/** The absences of one element, starting with the latest. There is at least one. */
export type ReturnedElement = readonly Absence[];

/** The most absences of all equal elements together. The oldest are dropped. */
const absencesMax = 32;
const absenceBytes = 30;

/**
 * The elements that were recently put back into lists. Members put elements back independently, so one that was popped
 * later can arrive later, and must then be inserted after the others. Elements are identified by their hashes. A row
 * has five 6-byte integers per absence: its position in `ReturnedElement`, `isLeft`, `revision`, `index` and `returnedAt`.
 */
export class ReturnedElements {
  readonly #rows: ExpiringRows;

  constructor(rows: ExpiringRows) {
    this.#rows = rows;
  }

  /** Returns the equal elements with this ID, starting with the one that was put back last. */
  find(id: ElementId): ReturnedElement[] {
    const row = this.#rows.get(id);
    const copies: Absence[][] = [];
    for (let at = 0; row !== undefined && at < row.length; at += absenceBytes) {
      const field = (i: number): number => readNumber(row, at + 6 * i);
      if (field(0) === 0) copies.push([]);
      copies
        .at(-1)!
        .push({ isLeft: field(1) === 1, revision: field(2), index: field(3), returnedAt: field(4) });
    }
    return copies;
  }

  /** Records that the element of a pop is put back at revision `returnedAt`. */
  add(id: ElementId, pop: Pop, returnedAt: number): ReturnedElement {
    const copies = this.find(id);
    // The pop has taken the equal element that was put back last before it, if that was still in the list.
    const taken = copies.findIndex(([last]) => last!.returnedAt < pop.revision);
    const element = [{ ...pop, returnedAt }, ...(taken < 0 ? [] : copies.splice(taken, 1)[0]!)];
    if (this.#rows.count >= limits.returnedElementsMax) return element;
    copies.splice(copies.filter(([last]) => last!.returnedAt === returnedAt).length, 0, element);
    const times = copies.flat().map((each) => each.returnedAt);
    const droppedUntil = times.length > absencesMax ? Math.min(...times) : 0;
    value.clear();
    for (const copy of copies)
      for (const [i, each] of copy.filter((absence) => absence.returnedAt > droppedUntil).entries())
        value
          .number(i)
          .number(Number(each.isLeft))
          .number(each.revision)
          .number(each.index)
          .number(each.returnedAt);
    this.#rows.set(id, value);
    return element;
  }
}

/** The database, the hash of the list's key and the hash of the element. */
type ElementId = readonly [db: number, key: number, element: number];

export function elementId(keyspace: Keyspace, list: Place, { bytes, from, to }: Span): ElementId {
  const key = keyBytesOf(list);
  return [
    databaseOf(list),
    keyspace.hashElement(key, 0, key.length) >>> 0,
    keyspace.hashElement(bytes, from, to) >>> 0,
  ];
}

/** Whether `one` belongs to the left of `other`, according to the last pop of one of them while the other was in the list. */
export function isLeftOf(one: ReturnedElement, other: ReturnedElement): boolean {
  for (let [i, j] = [0, 0]; ;) {
    const [own, others] = [one[i]!, other[j]!];
    if (isEarlier(own, others)) {
      if ((other[++j]?.returnedAt ?? 0) <= own.revision) return own.isLeft;
    } else if ((one[++i]?.returnedAt ?? 0) <= others.revision) return !others.isLeft;
  }
}

function isEarlier(one: Pop, other: Pop): boolean {
  return one.revision === other.revision ? one.index < other.index : one.revision < other.revision;
}

const value: RowKey = new RowKey();

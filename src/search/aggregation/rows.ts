import { formatDigits } from "../../base/math/double.ts";
import { readDouble } from "../../base/math/parse-double.ts";

/** The value of a property. A map is a row that COLLECT has gathered, or the fields of a hash. */
export type Value = number | string | null | readonly Value[] | ReadonlyMap<string, Value>;

/** The values of one document or group, by the slot of each property. A missing value is undefined, which differs from null. */
export type Row = (Value | undefined)[];

/** The slots that the row of a document begins with. */
export const matchSlots = { id: 0, score: 1, distance: 2 } as const;

/** A property in the reply. The column of `LOAD *` on hashes has no name, and stands for the entries of its map. */
export interface Column {
  readonly name: string | undefined;
  readonly slot: number;
}

export interface SortKey {
  readonly slot: number;
  readonly isDescending: boolean;
}

/** Counts the steps for one row, in which a query cannot yield. Throws above the limit. */
export interface RowWork {
  spend(steps: number): void;
}

export function isList(value: Value | undefined): value is readonly Value[] {
  return Array.isArray(value);
}

/** Returns a number, or the number that a string spells. */
export function numberOf(value: Value | undefined): number | undefined {
  if (typeof value === "number") return value;
  return typeof value === "string" && value.length <= numberBytesMax ? readDouble(value) : undefined;
}

/** Formats a number as Redis does in a row: an integer in full, and any other with 12 digits. */
export function formatNumber(value: number): string {
  if (Number.isSafeInteger(value)) return String(value);
  return Number.isInteger(value) && Math.abs(value) < 2 ** 63
    ? String(BigInt(value))
    : formatDigits(value, 12);
}

/** Returns the properties that a row has a value for. */
export function entriesOf(columns: readonly Column[], row: Row): Map<string, Value> {
  const entries = new Map<string, Value>();
  for (const { name, slot } of columns) {
    const value = row[slot];
    if (value === undefined) continue;
    if (name !== undefined) entries.set(name, value);
    else
      for (const [field, text] of value as Map<string, Value>)
        if (!entries.has(field)) entries.set(field, text);
  }
  return entries;
}

/** Orders any two values: null, numbers, NaN, strings by their bytes, lists, and maps. */
export function compareValues(a: Value, b: Value): number {
  if (a === b) return 0;
  const difference = rankOf(a) - rankOf(b);
  if (difference !== 0 || a === null || b === null) return difference;
  if (typeof a !== "object") return a < b ? -1 : a > b ? 1 : 0;
  const others = (b as typeof a)[Symbol.iterator]();
  for (const element of a) {
    const { done, value } = others.next();
    const order = done ? 1 : compareValues(element, value);
    if (order !== 0) return order;
  }
  return others.next().done ? 0 : -1;
}

function rankOf(value: Value): number {
  if (typeof value === "number") return Number.isNaN(value) ? 2 : 1;
  if (typeof value === "string") return 3;
  return value === null ? 0 : isList(value) ? 4 : 5;
}

/** Orders two rows by their keys. A missing value comes last in both directions. */
export function compareRows(keys: readonly SortKey[], a: Row, b: Row): number {
  for (const { slot, isDescending } of keys) {
    const left = a[slot];
    const right = b[slot];
    if (left === right) continue;
    if (left === undefined || right === undefined) return left === undefined ? 1 : -1;
    const order = compareValues(left, right);
    if (order !== 0) return isDescending ? -order : order;
  }
  return 0;
}

/** Returns a string that only equal values share. */
export function identityOf(value: Value): string {
  if (typeof value === "string") return `${value.length}:${value}`;
  if (typeof value !== "object" || value === null) return `${value};`;
  let identity = isList(value) ? "[" : "{";
  for (const element of value) identity += identityOf(element);
  return `${identity}]`;
}

/** Gives values keys for a Map that only equal values share. A number, and almost every string, is its own key. */
export class ValueKeys {
  /** Numbers the pieces of long keys. V8 hashes those by their length alone, so a Map would compare each with all others. */
  readonly #pieces = new Map<string, number>();

  of(value: Value): string | number {
    if (typeof value === "number") return value;
    const key = typeof value === "string" && value.charCodeAt(0) !== 0 ? value : `\0${identityOf(value)}`;
    if (key.length <= hashedLengthMax) return key;
    const parts: (string | number)[] = ["\0#"];
    for (let at = 0; at < key.length; at += hashedLengthMax)
      parts.push(this.#pieces.getOrInsert(key.slice(at, at + hashedLengthMax), this.#pieces.size));
    return parts.join();
  }
}

/** Estimates the memory of a value or a row. */
export function bytesOf(value: Value | Row | undefined): number {
  if (typeof value === "string") return scalarBytes + value.length;
  if (typeof value !== "object" || value === null) return scalarBytes;
  let bytes = listBytes;
  for (const element of value) bytes += bytesOf(element);
  return bytes;
}

/** The longest text of a double without an exponent. */
const numberBytesMax = 1_100;
const hashedLengthMax = 16_383;
const scalarBytes = 24;
const listBytes = 64;

import { readText } from "../../../protocol/text-bytes.ts";
import type { Span } from "../../storage/trees/item.ts";

/** A key of a database, as a string: one character for the database, and the key in latin1. */
export type Place = string;

/** The place of elements whose key was deleted. */
export const nowhere: Place = "";

export function placeOf(db: number, { bytes, from, to }: Pick<Span, "bytes" | "from" | "to">): Place {
  return String.fromCharCode(db) + readText(bytes, from, to);
}

/** The database of a place; NaN for `nowhere`. */
export function databaseOf(place: Place): number {
  return place.charCodeAt(0);
}

export function keyBytesOf(place: Place): Buffer {
  return Buffer.from(place.slice(1), "latin1");
}

/** Returns the place of a key after it has moved to database `db`. */
export function inDatabase(place: Place, db: number): Place {
  return String.fromCharCode(db) + place.slice(1);
}

import type { Bytes, Document } from "../document.ts";
import type { Field } from "../schema.ts";

/**
 * The content of an index in one state. Documents and terms have positive IDs, which differ between members, so no result may depend
 * on them or on the order of a visit.
 */
export interface IndexReader {
  readonly documentCount: number;
  /** An exclusive upper bound of the document IDs. */
  readonly idLimit: number;
  /** The sum of `lengthOf` for all documents. */
  readonly totalLength: number;
  /** Whether an ID is that of a document. The methods that list documents may visit other IDs too. */
  has(id: number): boolean;

  /** Returns the ID of a term, or 0 if no document has it. */
  findTerm(space: number, text: string): number;
  /** Returns the text of a term, or undefined if it belongs to another space. */
  textOf(term: number, space: number): string | undefined;
  /** Estimates the number of terms that `forEachTerm` visits. */
  countTerms(space: number, prefix: string): number;
  /** Visits the words or tags that begin with a prefix, and possibly others. */
  forEachTerm(space: number, prefix: string, visit: (term: number, text: string) => void): Batches;
  countWith(term: number): number;
  forEachWith(term: number, visit: Visit): void;

  /** Returns an upper bound of the values of a NUMERIC field, or the cells of a GEO field, between two inclusive bounds. */
  countInRange(field: Field, min: number, max: number): number;
  /** Visits the document of each value that `countInRange` counts. */
  forEachInRange(field: Field, min: number, max: number, visit: Visit): Batches;

  /** Returns the weighted number of occurrences of a term in a document, or -1 if none of the fields has it. */
  frequencyOf(id: number, term: number, weights: Weights): number;
  /** Returns an upper bound of the number of terms in a document. */
  countTermsOf(id: number): number;
  forEachTermOf(id: number, visit: (term: number) => void): void;
  /**
   * Returns what the index stores of a field: little-endian doubles for numbers and locations, floats for vectors, or the
   * text by which a SORTABLE field sorts. It is valid until the next call.
   */
  storedOf(id: number, field: Field): Stored | undefined;
  lengthOf(id: number): number;
  revisionOf(id: number): number;
  keyOf(id: number): string;
  compareKeys(a: number, b: number): number;
  open(id: number): Document;
}

export type Visit = (id: number) => void;

/** A visit that is made by iterating. It reports the size of each batch, after which other commands may execute. */
export type Batches = Iterable<number>;

/** The weights of the queried fields, by field ID. */
export type Weights = ReadonlyMap<number, number>;

export interface Stored extends Bytes {
  readonly view: DataView;
}

/** The namespaces of terms. A term in `missing` is the ID of a field that has no value. `deadlines` has only numbers. */
export const spaces = { words: 0, stems: 1, missing: 2, deadlines: 3, failures: 4 } as const;

/** The term in `spaces.missing` of a document that exceeds a limit. */
export const oversizedTerm = "oversized";

/** The namespace of a field's tags or numbers. */
export function spaceOf({ id }: Field): number {
  return id + 5;
}

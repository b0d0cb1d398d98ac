import type { Path } from "../json/path/path.ts";
import type { Field, GeoField, NumericField, TagField, TextField, VectorField } from "./schema.ts";
import type { Vectors } from "./vectors/elements.ts";

/** The arguments of FT.SEARCH, resolved for one schema. */
export interface Request {
  readonly query: Query;
  /** Set for KNN, which keeps only the nearest matches of `query`. */
  readonly nearest: Nearest | undefined;
  readonly scorer: Scorer;
  /** Undefined for the default order, which is by the distance of `nearest`, or else by descending score. */
  readonly sort: Sort | undefined;
  readonly offset: number;
  readonly limit: number;
  readonly withScores: boolean;
  readonly withSortKeys: boolean;
  /** The attributes of each result: undefined for the whole document, and empty with NOCONTENT. */
  readonly returned: readonly Returned[] | undefined;
  /** Every distance in `nearest` and `query` that has a name. */
  readonly distances: readonly Distance[];
}

export type Scorer = "BM25STD" | "TFIDF";

/**
 * A condition on a document. Parameters are substituted, stop words are removed, and letter case is folded. All fields
 * are indexed ones. A field with several values matches if one of them does.
 */
export type Query =
  | { readonly kind: "all" | "none" }
  /** The score is the sum of the operands that match. There are at least two operands. */
  | { readonly kind: "and" | "or"; readonly operands: readonly Query[] }
  | { readonly kind: "not"; readonly operand: Query }
  /** Matches every document, and adds the score of the operand where that matches. */
  | { readonly kind: "optional"; readonly operand: Query }
  | { readonly kind: "weight"; readonly weight: number; readonly operand: Query }
  /** Matches a word in one of the fields. */
  | { readonly kind: "word"; readonly fields: readonly TextField[]; readonly pattern: Pattern }
  /** Matches the word itself, and in a stemmed field any word with the same stem. */
  | { readonly kind: "stem"; readonly fields: readonly TextField[]; readonly word: string }
  /** Matches two or more consecutive words in one value. */
  | { readonly kind: "phrase"; readonly fields: readonly TextField[]; readonly words: readonly string[] }
  | { readonly kind: "tag"; readonly field: TagField; readonly pattern: Pattern }
  /** Both bounds are inclusive. An exclusive one is replaced by the adjacent double. */
  | { readonly kind: "range"; readonly field: NumericField; readonly min: number; readonly max: number }
  | Circle
  | { readonly kind: "missing"; readonly field: Field }
  | { readonly kind: "near"; readonly distance: Distance; readonly radius: number };

/** Selects words or tags. The exact text "" selects an empty value of a field with INDEXEMPTY. */
export type Pattern =
  | { readonly match: "exact" | "prefix" | "suffix" | "infix"; readonly text: string }
  | { readonly match: "fuzzy"; readonly text: string; readonly edits: number };

export interface Circle {
  readonly kind: "circle";
  readonly field: GeoField;
  readonly longitude: number;
  readonly latitude: number;
  readonly meters: number;
}

/** The distance from a vector to the nearest vector in a field of a document. */
export interface Distance {
  readonly field: VectorField;
  readonly vector: Vectors;
  /** The name of the attribute in the reply, if there is one. */
  readonly name: string | undefined;
}

export interface Nearest {
  readonly distance: Distance;
  readonly count: number;
}

/** Documents without a value come last in both directions. */
export interface Sort {
  readonly by: Field | Distance;
  readonly isDescending: boolean;
}

/** One attribute of RETURN. */
export interface Returned {
  readonly name: string;
  readonly source: Location | Distance;
}

/** The identifier that stands for the name of the key, unless a hash has such a field. */
export const keyIdentifier = "__key";

/** A hash field, or a JSON path. Every `Field` is one. */
export interface Location {
  readonly identifier: string;
  /** Undefined for a hash. In a JSON document, a location without a path has no value. */
  readonly path: Path | undefined;
}

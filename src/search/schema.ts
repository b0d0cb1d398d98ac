import type { Path } from "../json/path/path.ts";

/** The definition of an index. Like all text in this module, its strings have one character per byte. */
export interface Schema {
  readonly keyType: "HASH" | "JSON";
  /** A key of that type is a document if it begins with one of these. There is at least one, which may be empty. */
  readonly prefixes: readonly string[];
  /** The factor of every score. */
  readonly score: number;
  /** The words that are neither indexed nor searched, in lower case. */
  readonly stopWords: ReadonlySet<string>;
  readonly fields: readonly Field[];
}

export type Field = TextField | TagField | NumericField | GeoField | VectorField;

interface CommonField {
  /** The position in `Schema.fields`. */
  readonly id: number;
  /** The name of the hash field, or the JSON path. */
  readonly identifier: string;
  /** The name in queries. */
  readonly name: string;
  /** The parsed identifier. It is undefined in an index of hashes. */
  readonly path: Path | undefined;
  readonly isSortable: boolean;
  /** Whether the field has the option UNF, so that it sorts by its bytes instead of ignoring case. */
  readonly isUnnormalized: boolean;
  /** False with NOINDEX. No condition on such a field matches. */
  readonly isIndexed: boolean;
  readonly indexesEmpty: boolean;
  readonly indexesMissing: boolean;
  /** Set by WITHSUFFIXTRIE, which is only reported, because it changes no result. */
  readonly hasSuffixTrie?: true;
}

export interface TextField extends CommonField {
  readonly type: "TEXT";
  readonly weight: number;
  readonly isStemmed: boolean;
}

export interface TagField extends CommonField {
  readonly type: "TAG";
  /** One character, or "" if a value is a single tag. */
  readonly separator: string;
  readonly isCaseSensitive: boolean;
}

export interface NumericField extends CommonField {
  readonly type: "NUMERIC";
}

export interface GeoField extends CommonField {
  readonly type: "GEO";
}

export interface VectorField extends CommonField {
  readonly type: "VECTOR";
  readonly elementType: "FLOAT32" | "FLOAT64";
  readonly dimensions: number;
  readonly metric: "COSINE" | "L2" | "IP";
  /** The algorithm and its options are only reported, because every search is exact. */
  readonly algorithm: "FLAT" | "HNSW" | "SVS-VAMANA";
  /** The options with the names that FT.INFO reports. A number is an integer. */
  readonly tuning: readonly (readonly [name: string, value: number | string])[];
}

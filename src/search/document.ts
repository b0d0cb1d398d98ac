import type { Distance } from "./query.ts";
import type { Vectors } from "./vectors/elements.ts";

/** The value of a key. It is valid only until the next document is opened, or any key changes. */
export type Document = HashDocument | JsonDocument;

export interface HashDocument {
  readonly keyType: "HASH";
  /** Returns the value of a field, or undefined if it is missing or has expired. */
  get(name: string): Bytes | undefined;
  forEach(visit: (name: Bytes, value: Bytes) => void): void;
}

export interface JsonDocument {
  readonly keyType: "JSON";
  readonly bytes: Buffer;
  /** The offset of the root node (json/node.ts). */
  readonly root: number;
}

/** A borrowed range of a buffer, which is valid until the next call on its document. */
export interface Bytes {
  readonly bytes: Buffer;
  readonly from: number;
  readonly to: number;
  /** A view of `bytes`, if the lender has one. */
  readonly view?: DataView;
}

/** The values of one field in one document. */
export interface Values {
  /** The strings of a TEXT or TAG field, before they are split into words or tags. */
  readonly texts: readonly string[];
  /** The numbers of a NUMERIC field, pairs of longitude and latitude, or whole vectors. */
  readonly numbers: readonly number[] | Vectors;
}

/** The result of a query. */
export interface Results {
  /** The number of all matches, whatever the LIMIT. */
  readonly total: number;
  readonly hits: readonly Hit[];
}

export interface Hit {
  /** The ID of the document in the index. */
  readonly id: number;
  readonly key: string;
  readonly score: number;
  /** The values of `Request.distances`, except where the document has no vector. */
  readonly distances: ReadonlyMap<Distance, number>;
}

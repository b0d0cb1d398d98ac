import type { Context, Steps } from "../evaluation/context.ts";
import type { Compare } from "../evaluation/sorting.ts";
import type { Distance, Location, Request, Scorer } from "../query.ts";
import type { Field } from "../schema.ts";
import type { Expression } from "./expressions.ts";
import type { Column, Row, RowWork, SortKey, Value, ValueKeys } from "./rows.ts";

/** The arguments of FT.AGGREGATE, resolved for one schema. */
export interface Aggregation extends Pick<Request, "query" | "nearest"> {
  /** Undefined without ADDSCORES. */
  readonly scorer: Scorer | undefined;
  /** Every stage but the last ends with a grouping. */
  readonly stages: readonly Stage[];
  readonly columns: readonly Column[];
  readonly cursor: CursorOptions | undefined;
  /** The estimated memory of the arguments, which the names and constants in a result keep alive. */
  readonly argumentBytes: number;
}

export interface CursorOptions {
  readonly count: number;
  readonly idleMs: number;
}

/** The steps between two GROUPBY clauses, in the order of their execution. */
export interface Stage {
  /** The number of slots in its rows. */
  readonly width: number;
  readonly before: readonly Step[];
  /** The last stage always has one. */
  readonly window: Window | undefined;
  readonly after: readonly Step[];
  readonly grouping: Grouping | undefined;
}

/** What is done to one row at a time. */
export type Step =
  | { readonly kind: "load"; readonly slot: number; readonly source: Source }
  | { readonly kind: "apply"; readonly slot: number; readonly expression: Expression }
  | { readonly kind: "filter"; readonly expression: Expression };

/** Where a property of a document comes from. */
export type Source =
  | { readonly kind: "key" | "hash" | "matchedTerms" }
  /** The number or sort text that the index stores. */
  | { readonly kind: "index"; readonly field: Field }
  | { readonly kind: "document"; readonly location: Location }
  | { readonly kind: "distance"; readonly distance: Distance };

/** SORTBY and LIMIT. */
export interface Window {
  readonly keys: readonly SortKey[];
  readonly offset: number;
  readonly count: number;
}

/** The row of a group has the values of `slots`, and then the results of `reducers`. */
export interface Grouping {
  readonly slots: readonly number[];
  readonly reducers: readonly Reducer[];
}

/** Starts the reduction of one group. */
export type Reducer = (context: RowContext) => Accumulator;

/** Receives the rows of a group in any order, on which its result must not depend. */
export interface Accumulator {
  add(row: Row): void;
  finish(): Value | Steps<Value>;
}

/** The context of the rows of one stage. */
export interface RowContext extends Context {
  readonly work: RowWork;
  readonly keys: ValueKeys;
  /** The order of the rows. It has no ties, and is the same on every member. */
  readonly compare: Compare<Row>;
  /** Returns a string that no other row has, and that is the same on every member. */
  identify(row: Row): string;
}

/** The result of an aggregation. It refers to nothing in the index, so a cursor can keep it. */
export interface Table {
  /** The number of rows, as far as it can be counted without the last LIMIT or MAX. */
  readonly total: number;
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  /** The estimated memory of the rows. */
  readonly bytes: number;
}

import type { Meter } from "../../base/meter.ts";
import type { IndexReader } from "./reader.ts";

/** A computation that runs in slices. Other commands execute at each yield. */
export type Steps<Result = void> = Generator<void, Result>;

/** What the parts of one query share. */
export interface Context {
  /** Shows one state for the whole query. Bytes that it lends are not valid after a yield. */
  readonly index: IndexReader;
  readonly meter: Meter;
  /** Counts temporary memory of the query, or its release if `bytes` is negative. Throws above the limit. */
  hold(bytes: number): void;
  /** Whether the meter has spent a slice, so that the caller should yield. */
  isDue(): boolean;
}

/** What a loop needs to take turns. */
export type Pace = Pick<Context, "meter" | "isDue">;

/** Steps (engine/costs.ts) to fetch a candidate, to test one condition on it, and to read a term from the dictionary. */
export const stepsPerCandidate = 60;
export const stepsPerTest = 25;
export const stepsPerTerm = 200;
/** Steps to open a document, and to split one of its bytes into words. */
export const stepsPerDocument = 600;
export const stepsPerTextByte = 12;

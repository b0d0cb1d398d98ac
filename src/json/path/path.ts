import { limits } from "../../base/limits.ts";
import {
  APOSTROPHE,
  BACKSLASH,
  CLOSE_BRACKET,
  COLON,
  COMMA,
  DOLLAR,
  OPEN_BRACKET,
  POINT,
  QUESTION_MARK,
  QUOTE,
  STAR,
} from "../characters.ts";

/** A parsed JSONPath. */
export interface Path {
  /** Whether it has the older syntax without `$`, such as `.a` or `a[0]`, for which commands return a single value. */
  readonly isLegacy: boolean;
  /** Empty for the root. */
  readonly segments: readonly Segment[];
}

/** One step of a path. It selects children of each value that the previous steps have selected. */
export interface Segment {
  /** Set for `..`, which also applies the selectors to all descendants. */
  readonly isRecursive: boolean;
  readonly selectors: readonly Selector[];
}

export type Selector =
  /** The name is UTF-8, with one character per byte. */
  | { readonly kind: "name"; readonly name: string }
  | { readonly kind: "index"; readonly index: number }
  | { readonly kind: "slice"; readonly start: number; readonly end: number; readonly step: number }
  | { readonly kind: "all" }
  | { readonly kind: "filter"; readonly filter: Filter };

export type Filter =
  | { readonly kind: "||" | "&&"; readonly operands: readonly Filter[] }
  | { readonly kind: "exists"; readonly term: Term }
  | { readonly kind: Comparison; readonly left: Term; readonly right: Term };

/** Longer operators come before their prefixes. */
export const comparisons = ["==", "!=", "=~", "<=", ">=", "<", ">"] as const;
export type Comparison = (typeof comparisons)[number];

/** An operand of a filter: a literal, which is the node at `at`, or a path from the tested value or from the root. */
export type Term =
  | { readonly kind: "literal"; readonly bytes: Buffer; readonly at: number }
  | { readonly kind: "@" | "$"; readonly segments: readonly Segment[] };

/** Whether a path has only single names and indexes, so that it selects at most one value. */
export function isStatic({ segments }: Path): boolean {
  return segments.every(
    ({ isRecursive, selectors }) =>
      !isRecursive &&
      selectors.length === 1 &&
      (selectors[0]!.kind === "name" || selectors[0]!.kind === "index"),
  );
}

/** Whether the path in bytes[from, to) has the legacy syntax. `$a` is the legacy path of a member with that name. */
export function isLegacyPath(bytes: Buffer, from: number, to: number): boolean {
  if (from === to || bytes[from] !== DOLLAR) return true;
  return to > from + 1 && bytes[from + 1] !== POINT && bytes[from + 1] !== OPEN_BRACKET;
}

/**
 * Returns 0 if the path in bytes[from, to) certainly selects at most one value. Otherwise returns an upper bound for how
 * often it selects the same value. It looks only at punctuation, which is much faster than parsing.
 */
export function repeatsMax(bytes: Buffer, from: number, to: number): number {
  let repeats = 0;
  let descents = 0;
  let brackets = 0;
  let quote = 0;
  for (let at = from; at < to; at++) {
    const byte = bytes[at]!;
    if (quote !== 0) {
      if (byte === BACKSLASH) at++;
      else if (byte === quote) quote = 0;
    } else if (byte === QUOTE || byte === APOSTROPHE) quote = byte;
    else if (byte === OPEN_BRACKET) brackets++;
    else if (byte === CLOSE_BRACKET) brackets--;
    else if (byte === COMMA) repeats = 2 * (repeats || 1);
    else if (byte === STAR || byte === QUESTION_MARK || (byte === COLON && brackets > 0)) repeats ||= 1;
    // A second `..` reaches a value once from each of its ancestors.
    else if (byte === POINT && bytes[at + 1] === POINT)
      repeats = (repeats || 1) * (descents++ > 0 ? limits.jsonDepthMax : 1);
  }
  return repeats;
}

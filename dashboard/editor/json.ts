import { diffArrays } from "diff";
import { lineEndOf } from "./line-ends.ts";

/**
 * A JSON token and the whitespace before it. Formatting and editing work on tokens and never on parsed values,
 * so large numbers, escapes, and the order and repetition of names stay as they were written.
 */
export interface Token {
  readonly gap: string;
  readonly text: string;
}

/** Bounds the formatted size of deeply nested documents. */
const indentLevelsMax = 32;
/** An edit that adds and removes more tokens than this counts as a replacement of everything between its ends. */
const diffLimit = { maxEditLength: 200 } as const;

export function isJson(text: string): boolean {
  try {
    JSON.parse(text.trim());
    return true;
  } catch {
    return false;
  }
}

/** Splits any text into tokens, whether or not it is valid JSON. Trailing whitespace is not included. */
export function tokensOf(text: string): Token[] {
  const token = /(\s*)("[^"\\\n]*(?:\\.[^"\\\n]*)*"?|[{}[\],:]|[^\s{}[\],:"]+)/gy;
  return Array.from(text.trimEnd().matchAll(token), (match) => ({ gap: match[1]!, text: match[2]! }));
}

/** Puts each member of a valid document on its own line, with the document's own indentation if it has one. */
export function formatJson(json: string): string {
  const indent = /[\r\n]([ \t]{1,8})\S/.exec(json)?.[1] ?? "  ";
  let depth = 0;
  let previous = "";
  const parts = tokensOf(json).map(({ text }) => {
    const [followsOpening, closes] = [previous === "{" || previous === "[", text === "}" || text === "]"];
    depth += Number(followsOpening) - Number(closes);
    const startsLine = previous === "," || followsOpening !== closes;
    const gap = startsLine
      ? `\n${indent.repeat(Math.min(depth, indentLevelsMax))}`
      : previous === ":"
        ? " "
        : "";
    previous = text;
    return gap + text;
  });
  return parts.join("");
}

/**
 * Applies an edit of the formatted document to `original`. Both must be valid JSON, because elsewhere whitespace
 * can be all that separates two tokens, as in `1 0`. Unchanged tokens keep their whitespace, and new ones
 * follow the style of `original`, so a compact document stays compact.
 */
export function applyJsonEdit(original: string, edited: string): string {
  const [before, after] = [tokensOf(original), tokensOf(edited)];
  const shared = Math.min(before.length, after.length);
  let head = before.length === after.length ? shared : 0;
  while (head < shared && before[head]!.text === after[head]!.text) head++;
  let tail = 0;
  while (head + tail < shared && before.at(-1 - tail)!.text === after.at(-1 - tail)!.text) tail++;

  const keptGaps = new Map<number, string>();
  const middleOf = (tokens: readonly Token[]): string[] =>
    tokens.slice(head, tokens.length - tail).map(({ text }) => text);
  let [from, to] = [head, head];
  for (const { added, removed, count } of diffArrays(middleOf(before), middleOf(after), diffLimit) ?? []) {
    for (let i = 0; i < count && !added && !removed; i++) keptGaps.set(to + i, before[from + i]!.gap);
    if (!added) from += count;
    if (!removed) to += count;
  }

  const gapAfter = (sign: string): string | undefined =>
    before.find((_, i) => before[i - 1]?.text === sign)?.gap;
  const [afterColon = "", afterComma = afterColon] = [gapAfter(":"), gapAfter(",")];
  const isCompact = !/[\r\n]/.test(original.trim());
  const lineEnd = lineEndOf(original);
  const gapAt = (i: number): string => {
    if (i < head) return before[i]!.gap;
    if (i >= after.length - tail) return before.at(i - after.length)!.gap;
    if (keptGaps.has(i)) return keptGaps.get(i)!;
    if (!isCompact) return after[i]!.gap.replaceAll("\n", lineEnd);
    const previous = after[i - 1]?.text;
    return previous === ":" ? afterColon : previous === "," ? afterComma : "";
  };
  return after.map(({ text }, i) => gapAt(i) + text).join("") + original.slice(original.trimEnd().length);
}

import { allocate, allocateString, budget, spend, spendBytes, spendExtra, spendReduced } from "../budget.ts";
import { badArgument, chargeForString, fail } from "../error.ts";
import { isTrue, one, typeOf } from "../kinds.ts";
import { closure } from "../memory.ts";
import { textOfNumber } from "../numbers/format.ts";
import { index } from "../run/access.ts";
import { call } from "../run/calls.ts";
import { detached, StringBuilder, substring } from "../string-builder.ts";
import { Table } from "../table.ts";
import type { LuaFunction, Value, Values } from "../value.ts";
import { integerAt, textAt } from "./arguments.ts";
import { LuaPattern } from "./pattern.ts";
import { format } from "./string-format.ts";

/** Converts Lua string indexes (1-based and inclusive, negative from the end) to arguments for `slice`. */
function range(from: number, to: number, length: number): readonly [number, number] {
  const first = from < 0 ? Math.max(length + from + 1, 1) : Math.max(from, 1);
  return [first - 1, Math.min(to < 0 ? length + to + 1 : to, length)];
}

function sub(...args: Value[]): string {
  const text = textAt(args, 0, "sub");
  const [first, last] = range(integerAt(args, 1, "sub"), integerAt(args, 2, "sub", -1), text.length);
  if (first >= last) return "";
  spendBytes(last - first);
  return substring(text, first, last);
}

/** Maximum number of values that `string.byte` returns, which is the Lua stack limit in Redis. */
const bytesMax = 7998;

function byte(...args: Value[]): Value[] {
  const text = textAt(args, 0, "byte");
  const position = integerAt(args, 1, "byte", 1);
  const [first, last] = range(position, integerAt(args, 2, "byte", position), text.length);
  if (last - first >= bytesMax) fail("string slice too long");
  spend(10 * Math.max(last - first, 0));
  const codes: number[] = [];
  for (let i = first; i < last; i++) codes.push(text.charCodeAt(i));
  return codes;
}

function char(...args: Value[]): string {
  spend(50 + 20 * args.length);
  allocateString(args.length);
  const characters = args.map((_, i) => {
    const code = integerAt(args, i, "char");
    return code >= 0 && code <= 255 ? String.fromCharCode(code) : badArgument(i + 1, "char", "invalid value");
  });
  return characters.join("");
}

function repeat(...args: Value[]): string {
  const text = textAt(args, 0, "rep");
  const count = Math.max(integerAt(args, 1, "rep"), 0);
  if (text === "") return "";
  chargeForString(text.length * count);
  return text.repeat(count);
}

const notAscii = /[\x80-\xff]/;

function changeCase(name: string, letters: RegExp, change: (text: string) => string): LuaFunction {
  return (...args) => {
    const text = textAt(args, 0, name);
    const { hasCalibratedCosts } = budget.rules;
    chargeForString(hasCalibratedCosts ? text.length : 2 * text.length);
    spendExtra(text.length >>> 2);
    // JavaScript would also change the case of bytes above 127.
    if (hasCalibratedCosts && !notAscii.test(text)) return detached(change(text));
    const result = new StringBuilder();
    result.addReplaced(text, letters, ([run]) => {
      spend(150);
      return change(run);
    });
    return result.toString();
  };
}

function reverse(...args: Value[]): string {
  const text = textAt(args, 0, "reverse");
  spendReduced(300 + text.length, 100 + 40 * text.length);
  allocateString(text.length);
  return Buffer.from(text, "latin1").reverse().toString("latin1");
}

/** Matches the characters that are special in a Lua pattern. */
const special = /[\^$*+?.([%-]/;

/** Returns the offset of `source` in `text` from offset `from` on, or -1. */
function findPlain(text: string, source: string, from: number): number {
  const { chargesBytesRead } = budget.rules;
  let at = from;
  // The start of a long search string usually identifies it within a few attempts.
  for (let attempts = 0; source.length >= 128 && chargesBytesRead && attempts < 16; attempts++, at++) {
    at = findPlain(text, source.slice(0, 127), at);
    if (at < 0) return -1;
    spendBytes(source.length >>> 2);
    if (text.slice(at, at + source.length) === source) return at;
  }
  if (source.length >= 128 || !budget.rules.hasCalibratedCosts) {
    // Charge for the worst case, in which a long search string almost matches at every position.
    spendBytes((4 + (source.length >>> 7) * 32) * (text.length - at) + 4 * source.length);
    return text.indexOf(source, at);
  }
  const found = text.indexOf(source, at);
  const searched = (found < 0 ? text.length : found) - at;
  spend(30 + (source.length === 1 ? searched >>> (chargesBytesRead ? 5 : 3) : searched));
  return found;
}

/** Creates `string.find` or `string.match`. */
function search(name: "find" | "match"): LuaFunction {
  return (...args) => {
    const text = textAt(args, 0, name);
    const source = textAt(args, 1, name);
    const position = integerAt(args, 2, name, 1);
    let at = Math.min(Math.max(position < 0 ? text.length + position : position - 1, 0), text.length);
    if (name === "find" && (isTrue(args[3]) || !special.test(source))) {
      const found = findPlain(text, source, at);
      return found < 0 ? undefined : [found + 1, found + source.length];
    }
    const pattern = new LuaPattern(source);
    do {
      at = pattern.skip(text, at);
      const end = pattern.match(text, at);
      if (end < 0) continue;
      if (name === "match") return pattern.captures(at, end);
      return [at + 1, end, ...(pattern.hasCaptures ? pattern.captures(at, end) : [])];
    } while (++at <= text.length && !pattern.isAnchored);
    return undefined;
  };
}

function gmatch(...args: Value[]): Value {
  const text = textAt(args, 0, "gmatch");
  const pattern = new LuaPattern(textAt(args, 1, "gmatch"), false);
  allocate(pattern.bytes);
  let at = 0;
  const iterator: LuaFunction = () => {
    for (; at <= text.length; at++) {
      at = pattern.skip(text, at);
      const end = pattern.match(text, at);
      if (end < 0) continue;
      const captures = pattern.captures(at, end);
      at = end === at ? end + 1 : end;
      return captures;
    }
    return undefined;
  };
  return closure(iterator, [text, pattern]);
}

function gsub(...args: Value[]): Values {
  const text = textAt(args, 0, "gsub");
  const pattern = new LuaPattern(textAt(args, 1, "gsub"));
  const by = typeof args[2] === "number" ? textOfNumber(args[2]) : args[2];
  if (typeof by !== "string" && typeof by !== "function" && !(by instanceof Table))
    badArgument(3, "gsub", "string/function/table expected");
  const limit = integerAt(args, 3, "gsub", text.length + 1);
  const isLiteral = typeof by === "string" && !by.includes("%");
  spendExtra(typeof by === "string" ? by.length >>> 3 : 0);
  const result = new StringBuilder();
  let count = 0;
  let at = 0;
  /** Start of the unmatched text, up to `at`, that has not been copied to the result yet. */
  let copied = 0;
  while (count < limit) {
    at = pattern.skip(text, at);
    const end = pattern.match(text, at);
    if (end >= 0) {
      count++;
      result.add(text.slice(copied, at));
      copied = end;
      const { length } = result;
      if (isLiteral && !pattern.hasCaptures) result.add(by);
      else addReplacement(result, text.slice(at, end), pattern.captures(at, end), by);
      spendReduced((isLiteral ? 60 : 150) + result.length - length, 150 + result.length - length);
    }
    if (end > at) at = end;
    else if (at < text.length) at++;
    else break;
    if (pattern.isAnchored) break;
  }
  budget.steps -= text.length;
  result.add(text.slice(copied));
  return [result.finish(), count];
}

function addReplacement(result: StringBuilder, whole: string, captures: readonly Value[], by: Value): void {
  if (typeof by !== "string") result.add(replaced(whole, captures, by));
  else if (by.includes("%"))
    result.addReplaced(by, references, (match) => expanded(match[1]!, whole, captures));
  else result.add(by);
}

/** Returns the replacement for a `gsub` match when the replacement argument `by` is a table or function. */
function replaced(whole: string, captures: readonly Value[], by: Value): string {
  const value = by instanceof Table ? index(by, captures[0]) : one(call(by, ...captures));
  if (!isTrue(value)) return whole;
  if (typeof value === "number") return textOfNumber(value);
  return typeof value === "string" ? value : fail(`invalid replacement value (a ${typeOf(value)})`);
}

const references = /%(.?)/gs;

/**
 * Expands `%` + `character` in a `gsub` replacement string: 1 to 9 is a capture, and 0 is the whole match.
 */
function expanded(character: string, whole: string, captures: readonly Value[]): string {
  spend(150 + whole.length);
  if (character === "" || character === "0") return character === "" ? "\0" : whole;
  if (character < "1" || character > "9") return character;
  const capture = captures[Number(character) - 1] ?? fail("invalid capture index");
  return typeof capture === "number" ? textOfNumber(capture) : (capture as string);
}

export const stringLibrary: Readonly<Record<string, Value>> = {
  byte,
  char,
  // Returns a placeholder, because Redis never loads bytecode and the result could not be used.
  dump: (...args) => {
    if (typeof args[0] !== "function") badArgument(1, "dump", "function expected");
    return "\x1bLua";
  },
  find: search("find"),
  format,
  gfind: gmatch,
  gmatch,
  gsub,
  len: (...args) => textAt(args, 0, "len").length,
  lower: changeCase("lower", /[A-Z]+/g, (text) => text.toLowerCase()),
  match: search("match"),
  rep: repeat,
  reverse,
  sub,
  upper: changeCase("upper", /[a-z]+/g, (text) => text.toUpperCase()),
};

import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { CharacterSet, type Members, type Range } from "./character-set.ts";
import { categories, categoryOf, wordCategories } from "./unicode.ts";

/** Tests the position between two code points. -1 stands for the start or the end of the text. */
export type Assertion = (before: number, after: number) => boolean;

/** A syntax tree. `size` is at least the number of its states, and of its nodes with repetitions written out. */
export type Tree = { readonly size: number } & (
  | { readonly kind: "set"; readonly set: CharacterSet }
  | { readonly kind: "assertion"; readonly holds: Assertion }
  | { readonly kind: "sequence" | "choice"; readonly parts: readonly Tree[] }
  | { readonly kind: "repetition"; readonly body: Tree; readonly min: number; readonly max: number }
);

const newline = 10;
const isWord = (code: number): boolean => code >= 0 && (categoryOf(code) & wordCategories) !== 0;
export const textStart: Assertion = (before) => before < 0;
const textEnd: Assertion = (_, after) => after < 0;
const lineStart: Assertion = (before) => before < 0 || before === newline;
const lineEnd: Assertion = (_, after) => after < 0 || after === newline;

const escapedAssertions = new Map<string, Assertion>([
  ["A", textStart],
  ["z", textEnd],
  ["b", (before, after) => isWord(before) !== isWord(after)],
  ["B", (before, after) => isWord(before) === isWord(after)],
  ["<", (before, after) => !isWord(before) && isWord(after)],
  [">", (before, after) => isWord(before) && !isWord(after)],
]);

const { U, L, O, M, D, R, N, S } = categories;
const escapedClasses = mapOf({ d: D, D, s: S, S, w: wordCategories, W: wordCategories });
const properties = mapOf({ L: U | L | O, Lu: U, Ll: L, M, N: D | R | N, Nd: D, Nl: R, No: N });
const controlCodes = mapOf({ a: 7, t: 9, n: 10, v: 11, f: 12, r: 13 });
const hexDigitCounts = mapOf({ x: 2, u: 4, U: 8 });
/** Each pair of characters is a range. */
const posixClasses = mapOf({
  alnum: "09AZaz",
  alpha: "AZaz",
  ascii: "\0\x7f",
  blank: "\t\t  ",
  cntrl: "\0\x1f\x7f\x7f",
  digit: "09",
  graph: "!~",
  lower: "az",
  print: " ~",
  punct: "!/:@[`{~",
  space: "\t\r  ",
  upper: "AZ",
  word: "09AZ__az",
  xdigit: "09AFaf",
});

const digits = "0123456789";
const hexDigits = `${digits}abcdefABCDEF`;
const alphanumerics = `${digits}abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ`;

/** Parses a pattern in the syntax of Rust's `regex` crate. */
export function parsePattern(pattern: string): Tree {
  return new PatternParser(pattern).parse();
}

class PatternParser {
  readonly #text: string;
  #at = 0;
  #depth = 0;
  #flags: ReadonlySet<string> = new Set();

  constructor(text: string) {
    this.#text = text;
  }

  parse(): Tree {
    const tree = this.#choice();
    if (this.#peek() === ")") this.#fail("this ) closes no group; write \\) to match it");
    return tree;
  }

  #choice(): Tree {
    const parts = [this.#sequence()];
    while (this.#take("|")) parts.push(this.#sequence());
    return this.#join("choice", parts);
  }

  #sequence(): Tree {
    const parts: Tree[] = [];
    for (this.#skipComments(); !["", "|", ")"].includes(this.#peek()); this.#skipComments()) {
      const atom = this.#atom();
      if (atom !== undefined) parts.push(this.#repetition(atom));
    }
    return this.#join("sequence", parts);
  }

  #join(kind: "sequence" | "choice", parts: Tree[]): Tree {
    if (parts.length === 1) return parts[0]!;
    const size = parts.reduce((sum, part) => sum + part.size, kind === "choice" ? parts.length : 1);
    return { kind, parts, size: this.#checkSize(size) };
  }

  #repetition(body: Tree): Tree {
    this.#skipComments();
    let min = 0;
    let max = Number.POSITIVE_INFINITY;
    if (this.#take("+")) min = 1;
    else if (this.#take("?")) max = 1;
    else if (this.#take("{")) {
      min = this.#count();
      if (!this.#take(",")) max = min;
      else if (this.#peek() !== "}") max = this.#count();
      if (max < min) this.#fail("the maximum of a repetition is below its minimum");
      this.#expect("}");
    } else if (!this.#take("*")) return body;
    // A lazy repetition changes where a match ends, but not whether there is one.
    this.#take("?");
    const copies = Number.isFinite(max) ? max : min;
    const size = this.#checkSize(Math.max(copies, 1) * (body.size + 1));
    return { kind: "repetition", body, min, max, size };
  }

  #count(): number {
    this.#takeAll(" ");
    const count = this.#takeAll(digits);
    if (count === "") this.#fail("expected a number of repetitions; write \\{ to match a brace");
    this.#takeAll(" ");
    return this.#checkSize(Number(count));
  }

  /** Returns undefined for `(?flags)`, which matches nothing and cannot be repeated. */
  #atom(): Tree | undefined {
    const start = this.#at;
    const first = this.#peek();
    if ("*+?{".includes(first)) this.#fail(`${first} has nothing to repeat; write \\${first} to match it`);
    if (this.#take("(")) return this.#group(start);
    if (this.#take("[")) return setTree(this.#class(start));
    if (this.#take(".")) {
      return setTree(new CharacterSet(this.#flags.has("s") ? {} : { ranges: [[newline, newline]] }, true));
    }
    if (this.#take("^")) return assertionTree(this.#flags.has("m") ? lineStart : textStart);
    if (this.#take("$")) return assertionTree(this.#flags.has("m") ? lineEnd : textEnd);
    const assertion = first === "\\" ? escapedAssertions.get(this.#peek(1)) : undefined;
    if (assertion !== undefined) {
      this.#at += 2;
      return assertionTree(assertion);
    }
    const item = this.#item();
    return setTree(typeof item === "number" ? this.#set({ ranges: [[item, item]] }, false) : item);
  }

  #group(start: number): Tree | undefined {
    const outerFlags = this.#flags;
    if (["?=", "?!", "?<=", "?<!"].some((prefix) => this.#take(prefix))) {
      this.#fail("lookahead and lookbehind are not supported; combine conditions with && instead", start);
    }
    if (this.#take("?<") || this.#take("?P<")) {
      if (this.#takeAll(`${alphanumerics}_.[]`) === "") this.#fail("expected the name of the group");
      this.#expect(">");
    } else if (this.#take("?")) {
      const on = this.#takeAll("imsxuU");
      const off = this.#take("-") ? this.#takeAll("imsxU") : "";
      this.#flags = new Set([...outerFlags, ...on].filter((flag) => !off.includes(flag)));
      if (on + off !== "" && this.#take(")")) return undefined;
      if (!this.#take(":")) this.#fail("expected a colon or one of the flags i, m, s and x");
    }
    this.#descend(start);
    const tree = this.#choice();
    if (!this.#take(")")) this.#fail("this ( is not closed; write \\( to match it", start);
    this.#depth--;
    this.#flags = outerFlags;
    return tree;
  }

  #class(start: number): CharacterSet {
    this.#descend(start);
    const negated = this.#take("^");
    const ranges: Range[] = [];
    const subsets: CharacterSet[] = [];
    this.#skipComments();
    // The first member is read unconditionally, because a leading ] is a literal.
    do {
      const at = this.#at;
      if (this.#peek() === "") this.#fail("this [ is not closed; write \\[ to match it", start);
      if (["&&", "--", "~~"].some((operator) => this.#take(operator))) {
        this.#fail("operations on classes are not supported; list the characters, or escape these", at);
      }
      const first = this.#take("[") ? (this.#posixClass() ?? this.#class(at)) : this.#item();
      this.#skipComments();
      if (this.#peek() === "-" && !["", "]", "-"].includes(this.#peek(1))) {
        this.#at++;
        this.#skipComments();
        const last = this.#item();
        if (typeof first !== "number" || typeof last !== "number" || last < first) {
          this.#fail("a range needs two characters in ascending order; write \\- to match a hyphen", at);
        }
        ranges.push([first, last]);
        this.#skipComments();
      } else if (typeof first === "number") ranges.push([first, first]);
      else subsets.push(first);
    } while (!this.#take("]"));
    this.#depth--;
    return this.#set({ ranges, subsets }, negated);
  }

  /** Reads the rest of `[:name:]`, or nothing if the bracket opens a nested class. */
  #posixClass(): CharacterSet | undefined {
    const start = this.#at;
    if (!this.#take(":")) return undefined;
    const negated = this.#take("^");
    const pairs = posixClasses.get(this.#takeAll(alphanumerics));
    if (pairs === undefined || !this.#take(":]")) {
      this.#at = start;
      return undefined;
    }
    const ranges: Range[] = [];
    for (let i = 0; i < pairs.length; i += 2) ranges.push([pairs.charCodeAt(i), pairs.charCodeAt(i + 1)]);
    return this.#set({ ranges }, negated);
  }

  /** Reads a literal or an escape, and returns its code point or its set. */
  #item(): number | CharacterSet {
    const start = this.#at;
    if (!this.#take("\\")) return this.#codePoint();
    const letter = this.#peek();
    const code = this.#codePoint();
    if (code < 128 && !`${alphanumerics}<>`.includes(letter)) return code;
    const escaped = escapedClasses.get(letter);
    if (escaped !== undefined) return new CharacterSet({ categories: escaped }, letter < "a");
    if (letter === "p" || letter === "P") {
      const property = properties.get(this.#argument(alphanumerics, 1));
      if (property !== undefined) return this.#set({ categories: property }, letter === "P");
      this.#fail(`unsupported Unicode class; use one of ${[...properties.keys()].join(", ")}`, start);
    }
    const digitCount = hexDigitCounts.get(letter);
    if (digitCount !== undefined) {
      const value = Number.parseInt(this.#argument(hexDigits, digitCount), 16);
      if (value < 0xd800 || (value > 0xdfff && value <= 0x10ffff)) return value;
      this.#fail("expected a Unicode character in hexadecimal, such as \\x41 or \\x{1F600}", start);
    }
    if (digits.includes(letter)) this.#fail("backreferences and octal escapes are not supported", start);
    return controlCodes.get(letter) ?? this.#fail("unknown escape; write \\\\ to match a backslash", start);
  }

  /** Reads `length` allowed characters, or any number of them in braces. Returns "" if they are missing. */
  #argument(allowed: string, length: number): string {
    const braced = this.#take("{");
    const argument = this.#takeAll(allowed, braced ? this.#text.length : length);
    return (braced ? this.#take("}") : argument.length === length) ? argument : "";
  }

  #set(members: Members, negated: boolean): CharacterSet {
    return new CharacterSet(members, negated, this.#flags.has("i"));
  }

  /** Skips white space and comments if the flag x is set. */
  #skipComments(): void {
    if (!this.#flags.has("x")) return;
    for (let inComment = false; this.#peek() !== ""; this.#at++) {
      inComment = inComment ? this.#peek() !== "\n" : this.#peek() === "#";
      if (!inComment && categoryOf(this.#text.charCodeAt(this.#at)) !== S) return;
    }
  }

  /** Returns "" at the end of the pattern. */
  #peek(offset = 0): string {
    return this.#text.charAt(this.#at + offset);
  }

  #codePoint(): number {
    const code = this.#text.codePointAt(this.#at) ?? this.#fail("expected another character");
    this.#at += code > 0xffff ? 2 : 1;
    return code;
  }

  #take(expected: string): boolean {
    const found = this.#text.startsWith(expected, this.#at);
    if (found) this.#at += expected.length;
    return found;
  }

  #takeAll(allowed: string, lengthMax = this.#text.length): string {
    const start = this.#at;
    const end = Math.min(start + lengthMax, this.#text.length);
    while (this.#at < end && allowed.includes(this.#peek())) this.#at++;
    return this.#text.slice(start, this.#at);
  }

  #expect(expected: string): void {
    if (!this.#take(expected)) this.#fail(`expected ${expected}`);
  }

  #descend(start: number): void {
    if (++this.#depth <= limits.regexDepthMax) return;
    this.#fail(`groups and classes are nested more than ${limits.regexDepthMax} deep`, start);
  }

  #checkSize(size: number): number {
    if (size <= limits.regexStatesMax) return size;
    this.#fail(`it needs more than ${limits.regexStatesMax} states; use fewer repetitions`);
  }

  #fail(problem: string, at = this.#at): never {
    const position = [...this.#text.slice(0, at)].length + 1;
    throw new KvorumError("ERR", `invalid regular expression at position ${position}: ${problem}`);
  }
}

function setTree(set: CharacterSet): Tree {
  return { kind: "set", set, size: 1 };
}

function assertionTree(holds: Assertion): Tree {
  return { kind: "assertion", holds, size: 1 };
}

function mapOf<T>(entries: Record<string, T>): ReadonlyMap<string, T> {
  return new Map(Object.entries(entries));
}

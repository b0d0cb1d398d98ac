import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { noteAllocation } from "../../base/memory/allocations.ts";
import type { Meter } from "../../base/meter.ts";
import { Builder } from "../builder.ts";
import { stepsPerAllocation, stepsPerPathByte } from "../costs.ts";
import { endOf, payloadOf, typeAt } from "../node.ts";
import { writeNumberText } from "../numbers.ts";
import { compileRegex } from "../regex/regex.ts";
import { findInvalidUtf8 } from "../utf8.ts";
import {
  comparisons,
  type Filter,
  isLegacyPath,
  type Path,
  type Segment,
  type Selector,
  type Term,
} from "./path.ts";

/** Parses a `$` path or a legacy path. Throws KvorumError with the position of a fault. */
export function parsePath(bytes: Buffer, from: number, to: number, meter: Meter): Path {
  meter.spend((to - from) * stepsPerPathByte);
  noteAllocation((to - from) * heapBytesPerPathByte);
  const isLegacy = isLegacyPath(bytes, from, to);
  const parser = new PathParser(bytes.toString("latin1", from, to), meter);
  const invalid = findInvalidUtf8(bytes, from, to);
  if (invalid >= 0) parser.fail("the path is not UTF-8: invalid byte", invalid - from);
  return { isLegacy, segments: parser.parse(isLegacy) };
}

/** Heap bytes of the syntax tree per byte of a path with short names. */
const heapBytesPerPathByte = 80;
const number = /-?(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?/y;
const integer = /-?(?:0|[1-9]\d*)/y;
/** A name without quotes. Unlike Redis, it may contain characters outside ASCII. */
const name = /[\w\-`~+#%$^/:\x80-\xff]+/y;
const all: Selector = { kind: "all" };

class PathParser {
  /** One character per byte. */
  readonly #text: string;
  readonly #meter: Meter;
  #at = 0;
  #depth = 0;
  #literals: Builder | undefined;

  constructor(text: string, meter: Meter) {
    this.#text = text;
    this.#meter = meter;
  }

  parse(isLegacy: boolean): Segment[] {
    if (this.#text === ".") return [];
    if (!isLegacy) this.#at++;
    const segments = this.#segments();
    if (this.#peek() !== "") this.fail("expected . or [");
    if (isLegacy && segments.length === 0) this.fail("expected $ or a name");
    return segments;
  }

  /** `at` is an offset in bytes. The error counts characters from 1. */
  fail(problem: string, at: number = this.#at): never {
    let position = 1;
    for (let i = 0; i < at; i++) if ((this.#text.charCodeAt(i) & 0xc0) !== 0x80) position++;
    throw new KvorumError("ERR", `invalid path at position ${position}: ${problem}`);
  }

  /** Reads the segments after `$` or `@`. The first one needs no dot. */
  #segments(): Segment[] {
    const first = this.#shorthand();
    const segments: Segment[] = first === undefined ? [] : [{ isRecursive: false, selectors: [first] }];
    while (this.#peek() === "." || this.#peek() === "[") {
      const isRecursive = this.#accept("..");
      if (!isRecursive) this.#accept(".");
      const selectors = this.#accept("[")
        ? this.#bracket()
        : [this.#shorthand() ?? this.fail("expected a name, * or [")];
      segments.push({ isRecursive, selectors });
    }
    return segments;
  }

  #shorthand(): Selector | undefined {
    if (this.#accept("*")) return all;
    const text = this.#match(name);
    return text === undefined ? undefined : { kind: "name", name: text };
  }

  #bracket(): Selector[] {
    const selectors = [this.#selector()];
    while (this.#accept(",")) selectors.push(this.#selector());
    if (!this.#accept("]")) this.fail("expected , or ]");
    return selectors;
  }

  #selector(): Selector {
    if (this.#accept("*")) return all;
    if (this.#accept("?")) return { kind: "filter", filter: this.#filter() };
    const quoted = this.#quoted();
    if (quoted !== undefined) return { kind: "name", name: quoted };
    const index = this.#integer();
    if (!this.#accept(":"))
      return {
        kind: "index",
        index: index ?? this.fail("expected an index, a slice, a quoted name, * or ?"),
      };
    const end = this.#integer() ?? Number.POSITIVE_INFINITY;
    const stepAt = this.#at + 1;
    const step = (this.#accept(":") ? this.#integer() : undefined) ?? 1;
    if (step < 1) this.fail("the step of a slice must be positive", stepAt);
    return { kind: "slice", start: index ?? 0, end, step };
  }

  #filter(): Filter {
    if (++this.#depth > limits.jsonFilterDepthMax)
      this.fail(`filters may have ${limits.jsonFilterDepthMax} levels`);
    const filter = this.#sequence("||", () => this.#sequence("&&", () => this.#condition()));
    this.#depth--;
    return filter;
  }

  #sequence(kind: "||" | "&&", operand: () => Filter): Filter {
    const operands = [operand()];
    while (this.#accept(kind)) operands.push(operand());
    return operands.length === 1 ? operands[0]! : { kind, operands };
  }

  #condition(): Filter {
    if (this.#accept("(")) {
      const filter = this.#filter();
      if (!this.#accept(")")) this.fail("expected an operator or )");
      return filter;
    }
    const left = this.#term();
    const kind = comparisons.find((operator) => this.#accept(operator));
    if (kind === undefined) return { kind: "exists", term: left };
    this.#peek();
    const rightAt = this.#at;
    const right = this.#term();
    if (kind === "=~" && right.kind === "literal") this.#checkPattern(right.bytes, right.at, rightAt);
    return { kind, left, right };
  }

  /** Rejects an invalid regular expression even if the filter finds no string to test. */
  #checkPattern(bytes: Buffer, at: number, position: number): void {
    if (typeAt(bytes, at) !== "string") return;
    try {
      compileRegex(bytes, payloadOf(bytes, at), endOf(bytes, at), this.#meter);
    } catch (error) {
      if (error instanceof KvorumError && error.code === "ERR") this.fail(error.message, position);
      throw error;
    }
  }

  #term(): Term {
    const kind = this.#peek();
    this.#meter.spend(stepsPerAllocation);
    if (kind === "@" || kind === "$") {
      this.#at++;
      return { kind, segments: this.#segments() };
    }
    this.#literals ??= new Builder().reset(this.#meter);
    const at = this.#literals.length;
    this.#literal(this.#literals);
    return { kind: "literal", bytes: this.#literals.bytes, at };
  }

  #literal(out: Builder): void {
    const start = this.#at;
    const quoted = this.#quoted();
    if (quoted !== undefined) out.string(quoted);
    else if (this.#accept("true")) out.literal(true);
    else if (this.#accept("false")) out.literal(false);
    else if (this.#accept("null")) out.literal(null);
    else {
      const text =
        this.#match(number) ??
        this.fail(
          "expected @, $, a number, a string, true, false or null (negation and functions are not supported)",
        );
      if (!writeNumberText(out, text, !/[.eE]/.test(text))) this.fail("number out of range", start);
    }
  }

  /** Reads a string in single or double quotes, if there is one. */
  #quoted(): string | undefined {
    const quote = this.#peek();
    if (quote !== '"' && quote !== "'") return undefined;
    const start = ++this.#at;
    for (; this.#text[this.#at] !== quote; this.#at++) {
      if (this.#at >= this.#text.length) this.fail(`expected ${quote}`);
      if (this.#text[this.#at] !== "\\") continue;
      const next = this.#text[this.#at + 1];
      if (next !== "\\" && next !== quote)
        this.fail(`only \\\\ and \\${quote} are escapes: double the backslash`);
      this.#at++;
    }
    return this.#text.slice(start, this.#at++).replace(/\\(.)/g, "$1");
  }

  #integer(): number | undefined {
    const text = this.#match(integer);
    return text === undefined ? undefined : Number(text);
  }

  /** Skips whitespace, and returns the next character; "" at the end. */
  #peek(): string {
    for (; this.#at < this.#text.length; this.#at++) {
      const next = this.#text[this.#at]!;
      if (next > " " || !" \t\r\n".includes(next)) return next;
    }
    return "";
  }

  #accept(token: string): boolean {
    if (this.#peek() !== token[0] || !this.#text.startsWith(token, this.#at)) return false;
    this.#at += token.length;
    return true;
  }

  #match(token: RegExp): string | undefined {
    this.#peek();
    token.lastIndex = this.#at;
    if (!token.test(this.#text)) return undefined;
    const text = this.#text.slice(this.#at, token.lastIndex);
    this.#at = token.lastIndex;
    return text;
  }
}

import { allocate, budget, spend, spendExtra, spendReduced } from "../budget.ts";
import { exhausted, fail } from "../error.ts";
import type { Container } from "../memory.ts";
import { substring } from "../string-builder.ts";
import type { Value } from "../value.ts";
import { type ByteSet, type Item, readItems } from "./pattern-items.ts";

/** Maximum number of captures in a pattern, as in Lua. */
const capturesMax = 32;
/**
 * Maximum number of quantifiers and captures in a pattern, since each adds a level of recursion to the
 * matcher.
 */
const levelsMax = 200;
/** Maximum number of cached patterns, and maximum length of a cached pattern. */
const cachedMax = 256;
const cachedLengthMax = 256;

/**
 * Cache of parsed patterns, keyed by their text without the "^" anchor. Entries are immutable, so it cannot
 * affect results.
 */
const cache = new Map<string, readonly Item[]>();

/** Maximum bytes of memory per character of a parsed pattern. A set such as `[a]` needs a 256-byte table. */
const bytesPerCharacter = 150;

function itemsOf(text: string): readonly Item[] {
  const known = cache.get(text);
  if (known !== undefined) return known;
  const items = readItems(text);
  if (items.filter((item) => item.kind !== "byte" || item.repeat !== "").length > levelsMax)
    fail("pattern too complex");
  if (text.length > cachedLengthMax) return items;
  if (cache.size >= cachedMax) cache.clear();
  // Copy the key: it may be a V8 sliced string, which would keep its long parent string in memory.
  cache.set([...text].join(""), items);
  return items;
}

/** The short patterns that the running script has used. Unlike `cache`, this is the same on every member. */
const used = new Set<string>();

/** Records the use of a pattern, and returns whether it may have to be parsed. */
function isFirstUse(source: string): boolean {
  if (used.has(source)) return false;
  if (used.size >= cachedMax / 2) used.clear();
  if (source.length <= cachedLengthMax) used.add(source);
  return true;
}

/** Clears the set of patterns that the script has used. Call this when a script has ended. */
export function forgetPatterns(): void {
  if (used.size > 0) used.clear();
}

/** Special capture length for a capture that is not closed yet. */
const isOpen = -1;
/** Special capture length for a position capture, `()`. */
const isPosition = -2;

/** A compiled Lua pattern. It stores the captures of its most recent match. */
export class LuaPattern implements Container {
  born: number = budget.bytes;
  /** Whether the pattern starts with "^", so that it only matches at the start position. */
  readonly isAnchored: boolean;
  readonly #source: string;
  readonly #items: readonly Item[];
  #subject = "";
  readonly #starts: number[] = [];
  readonly #lengths: number[] = [];

  /**
   * Charges the script the same CPU and memory cost whether or not the pattern is cached. If `mayAnchor` is
   * false, a leading "^" is a literal character.
   */
  constructor(source: string, mayAnchor = true) {
    spendReduced(
      isFirstUse(source) ? 500 + 100 * source.length : 100 + source.length,
      500 + 100 * source.length,
    );
    if (source.length > cachedLengthMax) allocate(bytesPerCharacter * source.length);
    this.#source = source;
    this.isAnchored = mayAnchor && source[0] === "^";
    this.#items = itemsOf(this.isAnchored ? source.slice(1) : source);
  }

  /** Estimated memory use of the parsed pattern in bytes, charged when a script retains it. */
  get bytes(): number {
    const sets = this.#source.split("[").length - 1;
    return 200 + 48 * this.#items.length + 3 * bytesPerCharacter * sets;
  }

  measure(visit: (value: unknown) => void): number {
    visit(this.#source);
    return this.bytes;
  }

  /** Returns the first offset from `from` on at which a match could start, judging by its first byte. */
  skip(subject: string, from: number): number {
    const items = this.#items;
    const first = items[items[0]?.kind === "open" ? 1 : 0];
    if (first?.kind !== "byte" || (first.repeat !== "" && first.repeat !== "+")) return from;
    if (this.isAnchored || !budget.rules.hasCalibratedCosts) return from;
    let at = from;
    while (at < subject.length && first.set[subject.charCodeAt(at)] !== 1) at++;
    spend(2 * (at - from));
    return at;
  }

  /** Matches at offset `from`. Returns the end offset of the match, or -1 if there is none. */
  match(subject: string, from: number): number {
    budget.steps -= 60;
    this.#subject = subject;
    this.#starts.length = 0;
    this.#lengths.length = 0;
    return this.#matchFrom(0, from);
  }

  /** Returns the captures of the last match, or the whole match [from, to) if the pattern has none. */
  captures(from: number, to: number): Value[] {
    spendExtra(60 + 60 * this.#starts.length);
    return this.hasCaptures
      ? this.#starts.map((_, i) => this.#capture(i))
      : [substring(this.#subject, from, to)];
  }

  get hasCaptures(): boolean {
    return this.#starts.length > 0;
  }

  #capture(i: number): Value {
    const [start, length] = [this.#starts[i]!, this.#lengths[i]!];
    if (length === isOpen) fail("unfinished capture");
    return length === isPosition ? start + 1 : substring(this.#subject, start, start + length);
  }

  /** Matches the pattern items from index `first` at subject offset `from`. Returns the end offset, or -1. */
  #matchFrom(first: number, from: number): number {
    const items = this.#items;
    let at = from;
    for (let i = first; i < items.length; i++) {
      budget.steps -= 20;
      if (budget.steps < 0) exhausted();
      const item = items[i]!;
      if (item.kind === "byte" && item.repeat !== "") return this.#repeat(item.set, item.repeat, i + 1, at);
      if (item.kind === "open" || item.kind === "position") return this.#open(item.kind, i + 1, at);
      if (item.kind === "close") return this.#close(i + 1, at);
      at = this.#step(item, at);
      if (at < 0) return -1;
    }
    return at;
  }

  /** Matches an item that needs no backtracking. Returns its end offset, or -1 if it does not match. */
  #step(item: Item, at: number): number {
    const subject = this.#subject;
    switch (item.kind) {
      case "byte":
        return at < subject.length && item.set[subject.charCodeAt(at)] === 1 ? at + 1 : -1;
      case "end":
        return at === subject.length ? at : -1;
      case "frontier": {
        const before = at === 0 ? 0 : subject.charCodeAt(at - 1);
        const next = at < subject.length ? subject.charCodeAt(at) : 0;
        return item.set[before] === 0 && item.set[next] === 1 ? at : -1;
      }
      case "back":
        return this.#repeated(item.capture, at);
      case "balance":
        return this.#balanced(item.open, item.close, at);
      default:
        return -1;
    }
  }

  #repeated(capture: number, at: number): number {
    const length = this.#lengths[capture] ?? isOpen;
    if (length === isOpen) fail("invalid capture index");
    const start = this.#starts[capture]!;
    spend(length);
    return this.#subject.startsWith(this.#subject.slice(start, start + length), at) ? at + length : -1;
  }

  #balanced(open: number, close: number, from: number): number {
    const subject = this.#subject;
    if (subject.charCodeAt(from) !== open) return -1;
    let level = 1;
    for (let at = from + 1; at < subject.length; at++) {
      budget.steps -= 3;
      const code = subject.charCodeAt(at);
      if (code === close && --level === 0) return at + 1;
      if (code === open) level++;
    }
    return -1;
  }

  #repeat(set: ByteSet, repeat: string, next: number, from: number): number {
    const subject = this.#subject;
    const takes = (at: number) => at < subject.length && set[subject.charCodeAt(at)] === 1;
    if (repeat === "-") {
      for (let at = from; ; at++) {
        const end = this.#matchFrom(next, at);
        if (end >= 0 || !takes(at)) return end;
      }
    }
    let at = from;
    const last = repeat === "?" ? from + 1 : subject.length;
    while (at < last && takes(at)) at++;
    spend(3 * (at - from));
    for (const least = repeat === "+" ? from + 1 : from; at >= least; at--) {
      const end = this.#matchFrom(next, at);
      if (end >= 0) return end;
    }
    return -1;
  }

  #open(kind: string, next: number, at: number): number {
    if (this.#starts.length >= capturesMax) fail("too many captures");
    const count = this.#starts.push(at) - 1;
    this.#lengths[count] = kind === "open" ? isOpen : isPosition;
    const end = this.#matchFrom(next, at);
    if (end < 0) this.#starts.length = count;
    return end;
  }

  #close(next: number, at: number): number {
    const capture = this.#lengths.slice(0, this.#starts.length).lastIndexOf(isOpen);
    if (capture < 0) fail("invalid pattern capture");
    this.#lengths[capture] = at - this.#starts[capture]!;
    const end = this.#matchFrom(next, at);
    if (end < 0) this.#lengths[capture] = isOpen;
    return end;
  }
}

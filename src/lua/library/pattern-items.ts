import { fail } from "../error.ts";

/** A set of bytes as a lookup table: 1 at the index of each byte that is in the set. */
export type ByteSet = Uint8Array;

/** One element of a parsed Lua pattern. */
export type Item =
  /** Matches a byte from `set`, with the quantifier `repeat`: "*", "+", "-", "?" or "" for none. */
  | { readonly kind: "byte"; readonly set: ByteSet; readonly repeat: string }
  | { readonly kind: "open" | "position" | "close" | "end" }
  /** A back-reference to an earlier capture, by its 0-based number. */
  | { readonly kind: "back"; readonly capture: number }
  | { readonly kind: "frontier"; readonly set: ByteSet }
  | { readonly kind: "balance"; readonly open: number; readonly close: number };

const classes = new Map<string, ByteSet>();
for (const [letter, expression] of Object.entries({
  a: /[a-zA-Z]/,
  // biome-ignore lint/suspicious/noControlCharactersInRegex: %c stands for control characters
  c: /[\0-\x1f\x7f]/,
  d: /\d/,
  l: /[a-z]/,
  p: /[!-/:-@[-`{-~]/,
  s: /[\t-\r ]/,
  u: /[A-Z]/,
  w: /[\da-zA-Z]/,
  x: /[\da-fA-F]/,
  z: /\0/,
})) {
  const set = Uint8Array.from({ length: 256 }, (_, code) =>
    Number(expression.test(String.fromCharCode(code))),
  );
  classes.set(letter, set);
  classes.set(letter.toUpperCase(), inverted(set));
}

const anyByte: ByteSet = new Uint8Array(256).fill(1);

/** Precomputed single-byte sets, indexed by byte value. */
const singles: readonly ByteSet[] = Array.from({ length: 256 }, (_, code) => {
  const set = new Uint8Array(256);
  set[code] = 1;
  return set;
});

function inverted(set: ByteSet): ByteSet {
  return set.map((bit) => 1 - bit);
}

/** Parses a Lua pattern. The caller must first strip a leading "^" anchor. */
export function readItems(source: string): Item[] {
  const reader = new ItemReader(source);
  const items: Item[] = [];
  while (reader.at < source.length) items.push(reader.next());
  return items;
}

class ItemReader {
  at = 0;
  readonly #source: string;

  constructor(source: string) {
    this.#source = source;
  }

  next(): Item {
    const source = this.#source;
    const character = source[this.at]!;
    if (character === "(") {
      const isPosition = source[this.at + 1] === ")";
      this.at += isPosition ? 2 : 1;
      return { kind: isPosition ? "position" : "open" };
    }
    if (character === ")" || (character === "$" && this.at + 1 === source.length)) {
      this.at++;
      return { kind: character === ")" ? "close" : "end" };
    }
    const escaped = character === "%" ? (source[this.at + 1] ?? "") : "";
    if (escaped >= "0" && escaped <= "9") {
      this.at += 2;
      return { kind: "back", capture: Number(escaped) - 1 };
    }
    if (escaped === "b") return this.#balance();
    if (escaped === "f") {
      this.at += 2;
      if (source[this.at] !== "[") fail("missing '[' after '%f' in pattern");
      return { kind: "frontier", set: this.#set() };
    }
    const set = this.#set();
    const repeat = /[*+?-]/.exec(source[this.at] ?? "")?.[0] ?? "";
    this.at += repeat.length;
    return { kind: "byte", set, repeat };
  }

  #balance(): Item {
    this.at += 4;
    if (this.at > this.#source.length) fail("unbalanced pattern");
    const [open, close] = [this.#source.charCodeAt(this.at - 2), this.#source.charCodeAt(this.at - 1)];
    return { kind: "balance", open, close };
  }

  /** Parses a single character, a character class or a bracketed set. */
  #set(): ByteSet {
    const character = this.#source[this.at++]!;
    if (character === ".") return anyByte;
    if (character === "[") return this.#bracket();
    if (character !== "%") return singles[character.charCodeAt(0)]!;
    const escaped = this.#source[this.at++] ?? fail("malformed pattern (ends with '%')");
    return classes.get(escaped) ?? singles[escaped.charCodeAt(0)]!;
  }

  #bracket(): ByteSet {
    const source = this.#source;
    const set = new Uint8Array(256);
    const isInverted = source[this.at] === "^";
    if (isInverted) this.at++;
    // A "]" in the first position is a literal member of the set.
    for (let isFirst = true; isFirst || source[this.at] !== "]"; isFirst = false) {
      if (this.at >= source.length) fail("malformed pattern (missing ']')");
      const last = source[this.at + 2];
      if (source[this.at] === "%") {
        if (this.at + 1 >= source.length) fail("malformed pattern (missing ']')");
        const added = this.#set();
        for (let code = 0; code < 256; code++) set[code]! |= added[code]!;
      } else if (source[this.at + 1] === "-" && last !== "]" && last !== undefined) {
        set.fill(1, source.charCodeAt(this.at), last.charCodeAt(0) + 1);
        this.at += 3;
      } else {
        set[source.charCodeAt(this.at++)] = 1;
      }
    }
    this.at++;
    return isInverted ? inverted(set) : set;
  }
}

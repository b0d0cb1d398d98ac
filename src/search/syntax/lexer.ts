import { APOSTROPHE, BACKSLASH, DOLLAR, MINUS, QUOTE, STAR, ZERO } from "../../json/characters.ts";
import { SearchError, unsupported } from "../errors.ts";
import { isSeparator } from "../text/words.ts";
import { shown } from "./errors.ts";

/** An operator is its own kind. `=>{` and `=>[` may contain whitespace. */
export type TokenKind =
  | "term"
  | "field"
  | "end"
  | "invalid"
  | "=>{"
  | "=>["
  | "("
  | ")"
  | "{"
  | "}"
  | "["
  | "]"
  | "|"
  | "-"
  | "~"
  | "%"
  | "*"
  | ":"
  | ";";

const SPACE = 0x20;

/** Returns a table with 1 for each byte for which `test` is true. */
function byteTable(test: (character: string, code: number) => boolean): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, code) => Number(test(String.fromCharCode(code), code)));
}

const operators = byteTable((character) => "(){}[]|-~%*:".includes(character));
const wordEnds = byteTable((_, code) => code <= SPACE || isSeparator(code));
const valueEnds = byteTable((character, code) => code <= SPACE || "(){}[]|:;,=".includes(character));
/** Other punctuation, such as the point and the slash, is part of a tag even without a backslash. */
const tagEnds = byteTable((character) => '(){}[]|-~%*:;@$"'.includes(character));
const doubleQuote = byteTable((_, code) => code === QUOTE);
const singleQuote = byteTable((_, code) => code === APOSTROPHE);

const number = /-?\d+(?:\.\d+)?(?:e-?\d+)?/iy;
const arrow = /=>[\0- ]*[[{]?/y;
const comparison = /[\0- ]*([=!]=|[<>]=?)/y;

/**
 * Splits a query into tokens. The parser reads the current token from the fields, and chooses how the next one is read,
 * because text, tags and values in brackets have different rules.
 */
export class QueryLexer {
  kind: TokenKind = "end";
  /** The latest term or field name, with its backslashes but without `$`, `@`, quotes or `*`. */
  text = "";
  /** The offset of `text` in the query. */
  textAt = 0;
  /** Whether the term is the name of a parameter. */
  isParameter = false;
  /** The quotation mark around the term, if there is one. */
  quote: "" | '"' | "'" = "";
  /** Where the term has a `*`. */
  match: "exact" | "prefix" | "suffix" | "infix" = "exact";
  readonly #query: string;
  readonly #dialect: 1 | 2;
  /** The offset of the current token. At the end of the query, that of the last one. */
  #start = 0;
  #at = 0;

  constructor(query: string, dialect: 1 | 2) {
    this.#query = query;
    this.#dialect = dialect;
  }

  is(kind: TokenKind): boolean {
    return this.kind === kind;
  }

  /** Whether the token is `keyword` in any letter case. */
  isKeyword(keyword: string): boolean {
    return this.isPlainTerm && this.text.length === keyword.length && this.text.toUpperCase() === keyword;
  }

  /** Whether the token is a term without `$`, quotes or `*`. */
  get isPlainTerm(): boolean {
    return this.kind === "term" && !this.isParameter && this.quote === "" && this.match === "exact";
  }

  /** Whether `character` comes after the token and any whitespace. */
  isFollowedBy(character: string): boolean {
    return this.#query[this.#skipSpace(this.#at)] === character;
  }

  check(kind: TokenKind): void {
    if (this.kind !== kind) this.fail();
  }

  accept(kind: TokenKind): boolean {
    if (this.kind !== kind) return false;
    this.next();
    return true;
  }

  expect(kind: TokenKind): void {
    this.check(kind);
    this.next();
  }

  /** The offset of the current token. */
  get start(): number {
    return this.#start;
  }

  fail(offset: number = this.#start, near: string = this.text, problem: string = "Syntax error"): never {
    throw new SearchError(`${problem} at offset ${offset} near ${shown(near)}`);
  }

  /** Reads a token of text. Punctuation that is not an operator only separates words. */
  next(): void {
    const query = this.#query;
    for (let at = this.#at; at < query.length; at++) {
      if (query.charCodeAt(at) <= SPACE) continue;
      if (this.#readWord(at) || this.#readOperator(at)) return;
    }
    this.#at = query.length;
    this.kind = "end";
  }

  /** Reads a token between the braces of a list of tags. A tag may have several words. */
  nextTag(): void {
    const query = this.#query;
    const start = this.#skipSpace(this.#at);
    const from = query.charCodeAt(start) === STAR ? start + 1 : start;
    this.#rejectWildcard(from);
    if (this.#readParameter(start, from) || this.#readQuoted(start, from, this.#dialect === 2, true)) return;
    let to = scan(query, from, tagEnds);
    while (query.charCodeAt(to) === MINUS && isDigit(query.charCodeAt(to + 1)))
      to = scan(query, to + 1, tagEnds);
    while (to > from && query.charCodeAt(to - 1) <= SPACE && !isEscaped(query, to - 1)) to--;
    if (to > from) this.#setTerm(start, from, to, "");
    else this.#readCharacter(start);
  }

  /** Reads a token of a range, a KNN clause or a list of attributes. Commas count as whitespace. */
  nextValue(): void {
    const query = this.#query;
    let start = this.#skipSpace(this.#at);
    while (query[start] === ",") start = this.#skipSpace(start + 1);
    const to = scan(query, start, valueEnds);
    if (to === start) this.#readCharacter(start);
    else if (query[start] === "@") this.#setText("field", start, start + 1, to);
    else {
      const isParameter = query.charCodeAt(start) === DOLLAR;
      this.#setText("term", start, isParameter ? start + 1 : start, to);
      this.isParameter = isParameter;
    }
  }

  /** Skips and returns the comparison operator after the token, if there is one. */
  readComparison(): string | undefined {
    comparison.lastIndex = this.#at;
    const operator = comparison.exec(this.#query)?.[1];
    if (operator !== undefined) this.#at = comparison.lastIndex;
    return operator;
  }

  #readWord(start: number): boolean {
    const query = this.#query;
    const from = query.charCodeAt(start) === STAR ? start + 1 : start;
    // An apostrophe within a word, as in "don't", does not begin a string.
    const allowsSingle = this.#dialect === 2 && (from === 0 || wordEnds[query.charCodeAt(from - 1)] === 1);
    if (this.#readParameter(start, from) || this.#readQuoted(start, from, true, allowsSingle)) return true;
    this.#rejectWildcard(from);
    let to = wordEnd(query, from);
    const first = query.charCodeAt(from);
    if (first === MINUS || isDigit(first)) {
      number.lastIndex = from;
      if (number.test(query)) to = Math.max(to, number.lastIndex);
    }
    if (to > from) this.#setTerm(start, from, to, "");
    return to > from;
  }

  #readOperator(at: number): boolean {
    const query = this.#query;
    const code = query.charCodeAt(at);
    const nameEnd = query[at] === "@" ? wordEnd(query, at + 1) : at;
    if (nameEnd > at + 1) this.#setText("field", at, at + 1, nameEnd);
    else if (operators[code] === 1 || code === QUOTE) this.#readCharacter(at);
    else if (query.startsWith("=>", at)) {
      arrow.lastIndex = at;
      arrow.test(query);
      this.#readCharacter(arrow.lastIndex - 1);
      this.kind = this.is("{") ? "=>{" : this.is("[") ? "=>[" : "invalid";
      // Redis shows these two characters in an error at an arrow.
      this.text = query.slice(at + 1, at + 3);
    } else return false;
    return true;
  }

  #readCharacter(at: number): void {
    const character = this.#query[at];
    if (character === undefined) {
      this.kind = "end";
      return;
    }
    this.kind =
      operators[character.charCodeAt(0)] === 1 || character === ";" ? (character as TokenKind) : "invalid";
    this.#start = at;
    this.#at = at + 1;
  }

  #readParameter(start: number, from: number): boolean {
    if (this.#query.charCodeAt(from) !== DOLLAR) return false;
    const to = wordEnd(this.#query, from + 1);
    if (to === from + 1) return false;
    this.#setTerm(start, from + 1, to, "");
    this.isParameter = true;
    return true;
  }

  #readQuoted(start: number, from: number, allowsDouble: boolean, allowsSingle: boolean): boolean {
    const code = this.#query.charCodeAt(from);
    const isDouble = code === QUOTE;
    if (isDouble ? !allowsDouble : code !== APOSTROPHE || !allowsSingle) return false;
    const to = scan(this.#query, from + 1, isDouble ? doubleQuote : singleQuote);
    if (to === this.#query.length) return false;
    this.#setTerm(start, from + 1, to, isDouble ? '"' : "'");
    return true;
  }

  #rejectWildcard(at: number): void {
    if (this.#dialect === 2 && this.#query.startsWith("w'", at))
      throw unsupported("the wildcard pattern w'...'", "use prefix*, *suffix or *infix*");
  }

  #setTerm(start: number, from: number, to: number, quote: QueryLexer["quote"]): void {
    this.#setText("term", start, from, to);
    this.quote = quote;
    this.#at += quote.length;
    const hasLeadingStar = this.#query.charCodeAt(start) === STAR;
    if (this.#query.charCodeAt(this.#at) === STAR) {
      this.#at++;
      this.match = hasLeadingStar ? "infix" : "prefix";
    } else if (hasLeadingStar) this.match = "suffix";
  }

  #setText(kind: "term" | "field", start: number, from: number, to: number): void {
    this.kind = kind;
    this.text = this.#query.slice(from, to);
    this.textAt = from;
    this.isParameter = false;
    this.quote = "";
    this.match = "exact";
    this.#start = start;
    this.#at = to;
  }

  #skipSpace(from: number): number {
    let at = from;
    while (this.#query.charCodeAt(at) <= SPACE) at++;
    return at;
  }
}

/** Returns the offset of the first byte in `ends` that no backslash escapes, or the length of the text. */
function scan(text: string, from: number, ends: Uint8Array): number {
  for (let at = from; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === BACKSLASH) at++;
    else if (ends[code] === 1) return at;
  }
  return text.length;
}

/** Returns the end of the word that begins at `from`, or `from` if none does. */
export function wordEnd(text: string, from: number): number {
  return scan(text, from, wordEnds);
}

function isDigit(code: number): boolean {
  return code >= ZERO && code <= ZERO + 9;
}

function isEscaped(text: string, at: number): boolean {
  let from = at;
  while (text.charCodeAt(from - 1) === BACKSLASH) from--;
  return (at - from) % 2 === 1;
}

const escapable = byteTable((character) => !/[a-zA-Z0-9]/.test(character));

/**
 * Removes the backslashes of a tag or a name. One before an ASCII letter or digit stays, as in `dir\temp`. With
 * `joinsSpaces`, a run of spaces without backslashes becomes one space.
 */
export function unescaped(text: string, joinsSpaces: boolean = false): string {
  if (!text.includes("\\") && !text.includes("  ")) return text;
  const bytes = Buffer.allocUnsafe(text.length);
  let length = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === BACKSLASH && escapable[text.charCodeAt(at + 1)] === 1) at++;
    else if (joinsSpaces && code === SPACE && text.charCodeAt(at + 1) === SPACE) continue;
    bytes[length++] = text.charCodeAt(at);
  }
  return bytes.toString("latin1", 0, length);
}

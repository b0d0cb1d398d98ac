import { chunkName, LuaError } from "../error.ts";
import { parseNumber } from "../numbers/parse.ts";

const words: ReadonlySet<string> = new Set(
  "and break do else elseif end false for function if in local nil not or repeat return then true until while".split(
    " ",
  ),
);
const name = /[A-Za-z_]\w*/y;
const numeral = /\.?\d[\d.]*(?:[eE][-+]?)?\w*/y;
const symbol = /\.{1,3}|[=~<>]=|[-+*/%^#<>=(){}[\];:,]/y;
export const coroutineWord: RegExp = /\bcoroutine\b/;
const longBracket = /\[=*\[/y;
const escapes: ReadonlyMap<string, string> = new Map(
  Object.entries({ a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" }),
);

/** Token type for the end of the input. */
export const endOfText = "<eof>";

/**
 * Splits a script into tokens. `type` is the keyword or symbol itself, or the kind of `value`: "name",
 * "number" or "string".
 */
export class Lexer {
  type = "";
  value: string | number = "";
  line = 1;
  /** The line on which the previous token ended. */
  lastLine = 1;
  /** Whether any name or string read so far contains the word "coroutine". */
  mentionsCoroutine = false;
  /** The number of tokens read so far. */
  tokens = 0;
  readonly #source: string;
  readonly #text: string;
  #at = 0;
  /** Start offset of the current token. */
  #from = 0;
  /** The text matched by the last successful `#reads` call. */
  #found = "";

  constructor(text: string, source: string) {
    this.#text = text;
    this.#source = source;
    this.next();
  }

  next(): void {
    this.tokens++;
    this.lastLine = this.line;
    this.#skipSpace();
    this.#from = this.#at;
    const first = this.#text[this.#at];
    if (first === undefined) {
      this.type = endOfText;
    } else if (first === '"' || first === "'") {
      this.type = "string";
      this.value = this.#quoted(first);
    } else if (this.#reads(name)) {
      this.value = this.#found;
      this.type = words.has(this.value) ? this.value : "name";
    } else if (this.#reads(numeral)) {
      this.type = "number";
      this.value = parseNumber(this.#found) ?? this.fail("malformed number");
    } else if (this.#reads(longBracket)) {
      this.type = "string";
      this.value = this.#long("string");
    } else {
      this.type = this.#reads(symbol) ? this.#found : first;
      this.#at = this.#from + this.type.length;
    }
    if (this.type === "name" || this.type === "string")
      this.mentionsCoroutine ||= coroutineWord.test(this.value as string);
  }

  /** Consumes the current token if it has this type. Returns whether it did. */
  accept(type: string): boolean {
    if (this.type !== type) return false;
    this.next();
    return true;
  }

  /**
   * Consumes the current token, which must have this type. For a closing token, `opening` and `line` identify
   * its opener in the error message.
   */
  expect(type: string, opening = "", line: number = this.line): void {
    if (this.accept(type)) return;
    this.fail(`'${type}' expected${line === this.line ? "" : ` (to close '${opening}' at line ${line})`}`);
  }

  name(expected = "'<name>'"): string {
    const { value } = this;
    if (!this.accept("name")) this.fail(`${expected} expected`);
    return value as string;
  }

  /** Whether the next token is "=". */
  get isBeforeEquals(): boolean {
    const [at, line] = [this.#at, this.line];
    this.#skipSpace();
    const isNext = this.#text[this.#at] === "=" && this.#text[this.#at + 1] !== "=";
    [this.#at, this.line] = [at, line];
    return isNext;
  }

  fail(message: string): never {
    const near = this.type === endOfText ? endOfText : this.#text.slice(this.#from, this.#at);
    this.failWithoutToken(`${message} near '${near}'`);
  }

  /** Throws a syntax error without the "near <token>" suffix. */
  failWithoutToken(message: string): never {
    throw new LuaError(`${chunkName(this.#source)}:${this.line}: ${message}`, 0);
  }

  /** Consumes the text at the current position if it matches `pattern`, and stores it in `#found`. */
  #reads(pattern: RegExp): boolean {
    pattern.lastIndex = this.#at;
    if (!pattern.test(this.#text)) return false;
    this.#found = this.#text.slice(this.#at, pattern.lastIndex);
    this.#at = pattern.lastIndex;
    return true;
  }

  #skipLine(): void {
    const end = this.#text.indexOf("\n", this.#at);
    this.#at = end < 0 ? this.#text.length : end;
  }

  #skipSpace(): void {
    for (;;) {
      const code = this.#text.charCodeAt(this.#at);
      if (code === 10) this.line++;
      if (code === 32 || (code >= 9 && code <= 13)) {
        this.#at++;
      } else if (this.#text.startsWith("--", this.#at)) {
        this.#at += 2;
        if (this.#reads(longBracket)) this.#long("comment");
        else this.#skipLine();
      } else return;
    }
  }

  /**
   * Reads the contents of a long string or comment up to its closing bracket. A leading newline is dropped.
   */
  #long(what: string): string {
    const closing = this.#found.replaceAll("[", "]");
    const end = this.#text.indexOf(closing, this.#at);
    if (end < 0) {
      this.type = endOfText;
      this.line += countLines(this.#text.slice(this.#at));
      this.fail(`unfinished long ${what}`);
    }
    const value = this.#text.slice(this.#at, end);
    this.line += countLines(value);
    this.#at = end + closing.length;
    return value.replace(/\r\n?|\n\r/g, "\n").replace(/^\n/, "");
  }

  #quoted(quote: string): string {
    let value = "";
    for (let from = ++this.#at; ;) {
      const character = this.#text[this.#at];
      if (character === undefined) this.type = endOfText;
      if (character === undefined || character === "\n" || character === "\r") this.fail("unfinished string");
      this.#at++;
      if (character !== quote && character !== "\\") continue;
      value += this.#text.slice(from, this.#at - 1);
      if (character === quote) return value;
      value += this.#escape();
      from = this.#at;
    }
  }

  /** Reads an escape sequence after its backslash. */
  #escape(): string {
    const digits = /^\d{1,3}/.exec(this.#text.slice(this.#at, this.#at + 3))?.[0];
    if (digits !== undefined) {
      if (Number(digits) > 255) {
        this.#at--;
        this.fail("escape sequence too large");
      }
      this.#at += digits.length;
      return String.fromCharCode(Number(digits));
    }
    const escaped = this.#text[this.#at++] ?? "";
    if (escaped === "\n") this.line++;
    return escapes.get(escaped) ?? escaped;
  }
}

function countLines(text: string): number {
  return text.split("\n").length - 1;
}

import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { type Builder, needsEscape } from "./builder.ts";
import {
  BACKSLASH,
  CLOSE_BRACE,
  CLOSE_BRACKET,
  COLON,
  COMMA,
  MINUS,
  OPEN_BRACE,
  OPEN_BRACKET,
  PLUS,
  POINT,
  QUOTE,
  ZERO,
} from "./characters.ts";
import { stepsPerAllocation, stepsPerParsedByte, stepsPerValue } from "./costs.ts";
import { MemberIndex } from "./member-index.ts";
import { endOf, type Form, forms, payloadOf, tags } from "./node.ts";
import { exactDigits, writeNumberText } from "./numbers.ts";
import { multibyteLength } from "./utf8.ts";

/** What a number is parsed into: a 64-bit integer or a double, or a string with its unchanged text. */
type Numbers = "values" | "strings";

/** Parses JSON text (RFC 8259) into a node of `out`, and returns its offset. Throws KvorumError with the position of a fault. */
export function parseJson(
  text: Buffer,
  from: number,
  to: number,
  out: Builder,
  numbers: Numbers = "values",
): number {
  out.meter.spend((to - from) * stepsPerParsedByte);
  out.reserve(Math.min(to - from, out.meter.limits.documentBytes));
  const at = out.length;
  new JsonParser(text, from, to, out, numbers).parse();
  out.meter.checkDocument(out.length - at);
  return at;
}

class JsonParser {
  readonly #text: Buffer;
  readonly #from: number;
  readonly #to: number;
  readonly #out: Builder;
  readonly #numbers: Numbers;
  #at: number;
  #index: MemberIndex | undefined;

  constructor(text: Buffer, from: number, to: number, out: Builder, numbers: Numbers) {
    this.#text = text;
    this.#from = from;
    this.#to = to;
    this.#out = out;
    this.#numbers = numbers;
    this.#at = from;
  }

  parse(): void {
    this.#value(0);
    if (this.#skipSpace() >= 0) this.#fail("trailing characters");
  }

  /** Returns the current byte, or -1 at the end. */
  #peek(): number {
    return this.#at < this.#to ? this.#text[this.#at]! : -1;
  }

  /** Skips whitespace, and returns the byte after it like `#peek`. */
  #skipSpace(): number {
    for (; ; this.#at++) {
      const byte = this.#peek();
      if (byte > 0x20 || (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09)) return byte;
    }
  }

  #value(depth: number): void {
    this.#out.meter.spend(stepsPerValue);
    const byte = this.#skipSpace();
    if (byte === QUOTE) this.#string();
    else if (byte === MINUS || isDigit(byte)) this.#number();
    else if (byte === OPEN_BRACE) this.#container(forms.object, CLOSE_BRACE, depth + 1);
    else if (byte === OPEN_BRACKET) this.#container(forms.array, CLOSE_BRACKET, depth + 1);
    else if (this.#accept("true")) this.#out.literal(true);
    else if (this.#accept("false")) this.#out.literal(false);
    else if (this.#accept("null")) this.#out.literal(null);
    else this.#fail("expected value");
  }

  #accept(word: string): boolean {
    if (this.#at + word.length > this.#to) return false;
    for (let i = 0; i < word.length; i++) if (this.#text[this.#at + i] !== word.charCodeAt(i)) return false;
    this.#at += word.length;
    return true;
  }

  #container(form: Form, closer: number, depth: number): void {
    if (depth > limits.jsonDepthMax)
      this.#fail(`recursion limit exceeded: more than ${limits.jsonDepthMax} levels`);
    const out = this.#out;
    const at = out.begin(form);
    let count = 0;
    this.#at++;
    for (let byte = this.#skipSpace(); byte !== closer; byte = this.#skipSpace(), count++) {
      if (count > 0) {
        if (byte !== COMMA) this.#fail(`expected , or ${String.fromCharCode(closer)}`);
        this.#at++;
      }
      if (form === forms.object) this.#name();
      this.#value(depth);
    }
    this.#at++;
    out.end(at, form, count);
    if (form !== forms.object || count < 2) return;
    this.#index ??= new MemberIndex(out.meter);
    if (!this.#index.open(out.bytes, at)) this.#removeDuplicates(at, this.#index);
  }

  #name(): void {
    if (this.#skipSpace() !== QUOTE) this.#fail("expected a member name in double quotes");
    this.#string();
    if (this.#skipSpace() !== COLON) this.#fail("expected :");
    this.#at++;
  }

  /** Writes the last object again, with each name at its first position and with its last value. */
  #removeDuplicates(at: number, index: MemberIndex): void {
    const out = this.#out;
    out.meter.spend(2 * stepsPerAllocation + out.length - at);
    const old = Buffer.from(out.bytes.subarray(at, out.length));
    const isWritten = new Uint8Array(old.length);
    index.open(old, 0);
    out.length = at;
    out.begin(forms.object);
    let count = 0;
    for (let name = payloadOf(old, 0); name < old.length; name = endOf(old, endOf(old, name))) {
      const value = index.find(old, name);
      if (isWritten[value] === 1) continue;
      isWritten[value] = 1;
      out.node(old, name);
      out.node(old, value);
      count++;
    }
    out.end(at, forms.object, count);
  }

  #string(): void {
    const out = this.#out;
    let start = ++this.#at;
    if (this.#skipCharacters() === QUOTE) {
      out.header(forms.plainString, this.#at - start, 0);
      out.copy(this.#text, start, this.#at++);
      return;
    }
    let form: Form = forms.plainString;
    const at = out.begin(form);
    do {
      out.meter.spend(stepsPerValue);
      out.copy(this.#text, start, this.#at);
      const codePoint = this.#escape();
      if (needsEscape(codePoint)) form = forms.escapedString;
      writeCodePoint(out, codePoint);
      start = this.#at;
    } while (this.#skipCharacters() !== QUOTE);
    out.copy(this.#text, start, this.#at++);
    out.end(at, form, 0);
  }

  /** Advances within a string to the next quote or backslash, and returns it. */
  #skipCharacters(): number {
    const text = this.#text;
    const to = this.#to;
    for (let at = this.#at; ;) {
      const byte = at < to ? text[at]! : -1;
      if (byte < 0x80 && !needsEscape(byte)) {
        at++;
        continue;
      }
      this.#at = at;
      if (byte === QUOTE || byte === BACKSLASH) return byte;
      if (byte < 0x20) this.#fail(byte < 0 ? 'expected "' : "unescaped control character in a string");
      at += multibyteLength(text, at, to) || this.#fail("the text is not UTF-8: invalid byte");
    }
  }

  /** Reads an escape sequence, or the two of a surrogate pair, and returns the code point. */
  #escape(): number {
    if (!this.#accept("\\u")) {
      this.#at++;
      const byte = escaped.get(this.#peek()) ?? this.#fail("invalid escape");
      this.#at++;
      return byte;
    }
    const unit = this.#hex();
    if (unit < 0xd800 || unit > 0xdfff) return unit;
    const low = unit < 0xdc00 && this.#accept("\\u") ? this.#hex() : 0;
    if (low < 0xdc00 || low > 0xdfff) this.#fail("lone surrogate in an escape");
    return 0x10000 + ((unit - 0xd800) << 10) + low - 0xdc00;
  }

  #hex(): number {
    let unit = 0;
    for (let i = 0; i < 4; i++, this.#at++) {
      const byte = this.#peek();
      const letter = (byte | 0x20) - 0x61;
      if (!isDigit(byte) && (letter < 0 || letter > 5)) this.#fail("expected a hexadecimal digit");
      unit = unit * 16 + (isDigit(byte) ? byte - ZERO : letter + 10);
    }
    return unit;
  }

  #number(): void {
    const text = this.#text;
    const start = this.#at;
    if (this.#peek() === MINUS) this.#at++;
    const first = this.#at;
    if (this.#peek() === ZERO) this.#at++;
    else this.#digits();
    const point = this.#at;
    if (this.#peek() === POINT) {
      this.#at++;
      this.#digits();
    }
    const exponent = this.#at;
    if ((this.#peek() | 0x20) === 0x65) {
      this.#at++;
      if (this.#peek() === PLUS || this.#peek() === MINUS) this.#at++;
      this.#digits();
    }
    const end = this.#at;
    const isInteger = end === point;
    // Most numbers are already canonical: short, and without an exponent, a trailing zero or several leading ones.
    const isCanonical = isInteger
      ? text[first] !== ZERO || first === start
      : end === point + 2 || (text[end - 1] !== ZERO && (text[first] !== ZERO || text[point + 1] !== ZERO));
    if (this.#numbers === "strings") {
      this.#out.header(forms.plainString, end - start, 0);
      this.#out.copy(text, start, end);
    } else if (isCanonical && end === exponent && end - first <= exactDigits) {
      this.#out.byte((isInteger ? tags.integer : tags.double) + end - start);
      this.#out.copy(text, start, end);
    } else if (!writeNumberText(this.#out, text.toString("latin1", start, end), isInteger)) {
      this.#at = start;
      this.#fail("number out of range");
    }
  }

  #digits(): void {
    if (!isDigit(this.#peek())) this.#fail("expected a digit");
    while (isDigit(this.#peek())) this.#at++;
  }

  #fail(problem: string): never {
    let line = 1;
    let column = 1;
    for (let i = this.#from; i < this.#at; i++) {
      const byte = this.#text[i]!;
      if (byte === 0x0a) line++;
      if ((byte & 0xc0) !== 0x80) column = byte === 0x0a ? 1 : column + 1;
    }
    const start = this.#text.toString("latin1", this.#from, Math.min(this.#to, this.#from + 3));
    const cause = encodingHint(start) ?? (this.#at >= this.#to ? ", where the text ends" : "");
    throw new KvorumError("ERR", `invalid JSON: ${problem} at line ${line} column ${column}${cause}`);
  }
}

/** Returns advice if the first bytes of a text show that it is not plain UTF-8. */
function encodingHint(start: string): string | undefined {
  if (start === "\xef\xbb\xbf") return "; remove the byte order mark";
  const isUtf16 = start.startsWith("\xff\xfe") || start.startsWith("\xfe\xff") || start.includes("\0");
  return isUtf16 ? "; the text seems to be UTF-16, convert it to UTF-8" : undefined;
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= 0x39;
}

function writeCodePoint(out: Builder, codePoint: number): void {
  const more = codePoint < 0x80 ? 0 : codePoint < 0x800 ? 1 : codePoint < 0x10000 ? 2 : 3;
  out.byte(more === 0 ? codePoint : (0xff80 >> more) | (codePoint >> (6 * more)));
  for (let left = more - 1; left >= 0; left--) out.byte(0x80 | ((codePoint >> (6 * left)) & 0x3f));
}

/** The byte that each character after a backslash stands for. */
const escaped: ReadonlyMap<number, number> = new Map(
  [...'"\\/bfnrt'].map((letter, i) => [letter.charCodeAt(0), '"\\/\b\f\n\r\t'.charCodeAt(i)]),
);

import { allocateString, spend, spendBytes, spendExtra } from "../budget.ts";
import { parseNumber } from "../numbers/parse.ts";
import { detached } from "../string-builder.ts";
import type { Userdata, Value } from "../value.ts";

const fourDigits = /[\da-fA-F]{4}/y;
/** The number syntax that strtod in C accepts. */
const numeral = /[-+]?(?:0x[\da-f]+|(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?|inf(?:inity)?|nan)/iy;
/** Matches the start of a number that strtod accepts but JSON does not. */
const invalidNumber = /(?:\+|-?(?:0x|0\d|inf|nan))/iy;

/** Token types of the single-character tokens, by character code, with the names used by lua-cjson. */
const symbols: readonly string[] = Array.from({ length: 256 }, () => "");
for (const [character, type] of Object.entries({
  "{": "T_OBJ_BEGIN",
  "}": "T_OBJ_END",
  "[": "T_ARR_BEGIN",
  "]": "T_ARR_END",
  ":": "T_COLON",
  ",": "T_COMMA",
}))
  (symbols as string[])[character.charCodeAt(0)] = type;

const escapes: ReadonlyMap<string, string> = new Map(
  Object.entries({ '"': '"', "\\": "\\", "/": "/", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t" }),
);

/** Memory charged per escape sequence, in bytes, for the two string fragments that it creates. */
const bytesPerEscape = 64;

/** Splits JSON into tokens, as lua-cjson does. */
export class JsonTokens {
  /** Type of the last token as lua-cjson names it, or an error description if it is invalid. */
  type = "";
  value: Value;
  /** Offset of the last token, or of the error within it. */
  from = 0;
  /** Offset at which scanning for the next token starts. */
  at = 0;
  readonly #text: string;
  readonly #takesInvalidNumbers: boolean;
  readonly #nothing: Userdata;
  /**
   * Offsets of the next backslash and of the first NUL byte, or the text's length if there is none. A string
   * that ends before both needs no unescaping.
   */
  #backslash: number;
  readonly #zero: number;

  constructor(text: string, takesInvalidNumbers: boolean, nothing: Userdata) {
    this.#text = text;
    this.#takesInvalidNumbers = takesInvalidNumbers;
    this.#nothing = nothing;
    spendExtra(text.length >>> 4);
    this.#backslash = this.#find("\\");
    this.#zero = this.#find("\0");
  }

  next(): string {
    const text = this.#text;
    const before = this.at;
    let code = text.charCodeAt(this.at);
    while (code === 32 || code === 10 || code === 13 || code === 9) code = text.charCodeAt(++this.at);
    spend(50 + 4 * (this.at - before));
    this.from = this.at;
    if (code === 34) this.type = this.#readText();
    else if (!(code > 0)) this.type = this.at >= text.length ? "T_END" : "invalid token";
    else {
      const symbol = symbols[code]!;
      if (symbol === "") this.type = this.#readWordOrNumber(code);
      else {
        this.at++;
        this.type = symbol;
      }
    }
    return this.type;
  }

  #readWordOrNumber(first: number): string {
    if (first === 45 || (first >= 48 && first <= 57)) return this.#readNumber();
    const text = this.#text;
    if (text.startsWith("true", this.at)) return this.#word("T_BOOLEAN", true, 4);
    if (text.startsWith("false", this.at)) return this.#word("T_BOOLEAN", false, 5);
    if (text.startsWith("null", this.at)) return this.#word("T_NULL", this.#nothing, 4);
    return this.#takesInvalidNumbers && this.#isInvalidNumber ? this.#readNumber() : "invalid token";
  }

  #word(type: string, value: Value, length: number): string {
    this.value = value;
    this.at += length;
    return type;
  }

  get #isInvalidNumber(): boolean {
    invalidNumber.lastIndex = this.at;
    return invalidNumber.test(this.#text);
  }

  #readNumber(): string {
    if (!this.#takesInvalidNumbers && this.#isInvalidNumber) return "invalid number";
    numeral.lastIndex = this.at;
    const text = numeral.exec(this.#text)?.[0];
    return text === undefined ? "invalid number" : this.#word("T_NUMBER", parseNumber(text), text.length);
  }

  /** Returns the offset of the next occurrence of a character, or the text's length if there is none. */
  #find(character: string): number {
    const at = this.#text.indexOf(character, this.at);
    return at < 0 ? this.#text.length : at;
  }

  #readText(): string {
    const text = this.#text;
    let result = "";
    this.at++;
    for (let quote = this.#find('"'); ;) {
      const end = Math.min(quote, this.#backslash, this.#zero);
      spendBytes(end - this.at);
      const plain = text.slice(this.at, end);
      result += plain;
      this.at = end;
      if (text[end] === '"') break;
      const unescaped = text[end] === "\\" ? this.#readEscape() : "unexpected end of string";
      if (unescaped.length > 4) {
        this.from = this.at;
        return unescaped;
      }
      result += unescaped;
      allocateString(bytesPerEscape + plain.length);
      this.#backslash = this.#find("\\");
      if (quote < this.at) quote = this.#find('"');
    }
    this.at++;
    allocateString(result.length);
    this.value = detached(result);
    return "T_STRING";
  }

  /**
   * Reads an escape sequence and returns the bytes that it encodes. A result longer than four characters is
   * an error description.
   */
  #readEscape(): string {
    spend(40);
    const character = this.#text[this.at + 1] ?? "";
    if (character !== "u") {
      const plain = escapes.get(character);
      if (plain === undefined) return "invalid escape code";
      this.at += 2;
      return plain;
    }
    const code = this.#unitAt(this.at + 2);
    const isPair = code >= 0xd800 && code < 0xdc00;
    const low = isPair && this.#text.startsWith("\\u", this.at + 6) ? this.#unitAt(this.at + 8) : -1;
    const isLow = low >= 0xdc00 && low < 0xe000;
    if (code < 0 || (isPair && !isLow) || (code >= 0xdc00 && code < 0xe000))
      return "invalid unicode escape code";
    this.at += isPair ? 12 : 6;
    return utf8(isPair ? 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00) : code);
  }

  #unitAt(at: number): number {
    fourDigits.lastIndex = at;
    return fourDigits.test(this.#text) ? Number.parseInt(this.#text.slice(at, at + 4), 16) : -1;
  }
}

/** Encodes a code point as a UTF-8 byte string. */
function utf8(code: number): string {
  if (code < 0x80) return String.fromCharCode(code);
  const size = code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
  const bytes = Array.from({ length: size }, (_, i) => 0x80 | ((code >> (6 * (size - 1 - i))) & 63));
  bytes[0] = ((0xf00 >> size) & 0xff) | (code >> (6 * (size - 1)));
  return String.fromCharCode(...bytes);
}

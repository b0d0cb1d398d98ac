import { caseVariants, categories, categoryOf } from "../../json/regex/unicode.ts";
import { multibyteLength } from "../../json/utf8.ts";

/**
 * Converts UTF-8 text to lower case, so that all case variants of a character become equal. Invalid bytes are kept. The
 * result does not depend on the Unicode version of Node.js.
 */
export function foldCase(text: string): string {
  let hasUpperCase = false;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code >= 0x80) return foldUtf8(text);
    if (isUpperCase(code)) hasUpperCase = true;
  }
  return hasUpperCase ? text.toLowerCase() : text;
}

function isUpperCase(byte: number): boolean {
  return byte >= 0x41 && byte <= 0x5a;
}

function foldUtf8(text: string): string {
  const bytes = Buffer.from(text, "latin1");
  // A character of two bytes may become one of three.
  const folded = Buffer.allocUnsafe(bytes.length + (bytes.length >> 1));
  let size = 0;
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at]!;
    const length = first < 0x80 ? 0 : multibyteLength(bytes, at, bytes.length);
    if (length === 0) {
      folded[size++] = isUpperCase(first) ? first + 0x20 : first;
      at++;
      continue;
    }
    let code = first & (0x7f >> length);
    for (let i = 1; i < length; i++) code = (code << 6) | (bytes[at + i]! & 0x3f);
    size = writeUtf8(folded, size, lowerCaseOf(code));
    if (code === dottedCapitalI) size = writeUtf8(folded, size, combiningDot);
    at += length;
  }
  return folded.toString("latin1", 0, size);
}

/** The only character whose lowercase form has two code points: `i` and a combining dot. */
const dottedCapitalI = 0x130;
const combiningDot = 0x307;

function lowerCaseOf(code: number): number {
  if (code === dottedCapitalI) return 0x69;
  const variants = caseVariants(code);
  if (variants === undefined) return code;
  // Of several lowercase forms, such as the two of sigma, the regular one is 32 code points above the capital letter.
  for (const variant of variants) if (variants.includes(variant - 0x20)) return variant;
  return variants.find((variant) => categoryOf(variant) === categories.L) ?? Math.max(...variants);
}

/** Writes one code point, and returns the offset after it. */
function writeUtf8(bytes: Buffer, at: number, code: number): number {
  const following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  bytes[at] = following === 0 ? code : (0xff80 >> following) | (code >> (6 * following));
  for (let i = 1; i <= following; i++) bytes[at + i] = 0x80 | ((code >> (6 * (following - i))) & 0x3f);
  return at + following + 1;
}

import { limits } from "../../base/limits.ts";
import { BACKSLASH } from "../../json/characters.ts";
import { foldCase } from "./case.ts";

/** The stop words of an index without the option STOPWORDS. They are the same as in Redis. */
export const defaultStopWords: ReadonlySet<string> = new Set(
  (
    "a an and are as at be but by for if in into is it no not of on or such that the their then there these they " +
    "this to was will with"
  ).split(" "),
);

const separators = Uint8Array.from({ length: 256 }, (_, code) =>
  code < 0x80 && /[^\w\\]/.test(String.fromCharCode(code)) ? 1 : 0,
);

/** Whether a byte ends a word: a space, a control character, or ASCII punctuation other than `_` and the backslash. */
export function isSeparator(code: number): boolean {
  return separators[code] === 1;
}

/** Splits text into words in lower case, without stop words. A backslash makes the next byte a part of the word. */
export function splitWords(text: string, stopWords: ReadonlySet<string>): string[] {
  const folded = foldCase(text);
  const { length } = folded;
  const words: string[] = [];
  for (let at = 0; at < length; at++) {
    const from = at;
    let hasEscape = false;
    for (; at < length; at++) {
      const code = folded.charCodeAt(at);
      if (isSeparator(code)) break;
      if (code === BACKSLASH) {
        hasEscape = true;
        at++;
      }
    }
    if (at === from) continue;
    const word = hasEscape ? asWord(folded.slice(from, at)) : folded.slice(from, at);
    if (word !== "" && !stopWords.has(word)) words.push(word);
  }
  return words;
}

/** Cuts a text between words, so that the words of each piece take little heap. */
export function* wordPiecesOf(text: string): Generator<string> {
  let from = 0;
  for (let at = limits.searchPieceBytes; at < text.length; at++) {
    if (!isSeparator(text.charCodeAt(at))) continue;
    let backslashes = 0;
    while (text.charCodeAt(at - 1 - backslashes) === BACKSLASH) backslashes++;
    if (backslashes % 2 === 1) continue;
    yield text.slice(from, at);
    from = at;
    at += limits.searchPieceBytes;
  }
  yield text.slice(from);
}

/** Returns the whole text as one word: without backslashes, and in lower case. */
export function asWord(text: string): string {
  if (!text.includes("\\")) return foldCase(text);
  const bytes = Buffer.from(text, "latin1");
  let size = 0;
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] === BACKSLASH) at++;
    if (at < bytes.length) bytes[size++] = bytes[at]!;
  }
  // A backslash may have separated the bytes of one character.
  return foldCase(bytes.toString("latin1", 0, size));
}

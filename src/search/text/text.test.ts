import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/fast-check.ts";
import { fieldOf, utf8 } from "../../../test/support/search/fixtures.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { caseVariants } from "../../json/regex/unicode.ts";
import type { TagField } from "../schema.ts";
import { foldCase } from "./case.ts";
import { counterOf, matcherOf } from "./patterns.ts";
import { stemOf } from "./stem.ts";
import { tagPiecesOf, tagsOf } from "./tags.ts";
import { defaultStopWords, isSeparator, splitWords, wordPiecesOf } from "./words.ts";

test("spaces, control characters and punctuation separate words, but not underscores or other bytes", () => {
  const punctuation = " !\"#$%&'()*+,-./:;<=>?@[]^`{|}~\x7f";
  for (let code = 0; code < 256; code++) {
    const character = String.fromCharCode(code);
    assert.equal(isSeparator(code), code < 32 || punctuation.includes(character), `${code}`);
    assert.equal(splitWords(`x${character}y`, defaultStopWords).length, isSeparator(code) ? 2 : 1, `${code}`);
  }
});

test("words are folded and unescaped, and stop words are dropped", () => {
  const cases: [string, string[]][] = [
    ["", []],
    [" Giving THE users\r\na.b user_7 -1.5 ", ["giving", "users", "b", "user_7", "1", "5"]],
    ["x\\.y a\\ b \\-1 c\\\nd", ["x.y", "a b", "-1", "c\nd"]],
    ["x\\\\.y t\\he z\\", ["x\\", "y", "z"]],
    ["x \\", ["x"]],
    [utf8("ZOË à 東京"), ["zoë", "à", "東京"].map(utf8)],
  ];
  for (const [text, words] of cases) assert.deepEqual(splitWords(text, defaultStopWords), words);
  assert.deepEqual(splitWords("the End", new Set(["end"])), ["the"]);
  assert.equal(defaultStopWords.size, 33);
});

test("all case variants of a character fold to one of them, which is the usual lowercase form", () => {
  for (let code = 0; code < 0x1f000; code++) {
    const variants = caseVariants(code)?.map((variant) => String.fromCodePoint(variant));
    if (variants === undefined) continue;
    const folded = foldCase(utf8(String.fromCodePoint(code)));
    const lower = variants.find((variant) => utf8(variant) === folded);
    assert.equal(lower?.toLowerCase() ?? "none", lower);
    assert.equal(foldCase(utf8(variants[0]!)), folded);
  }
  assert.equal(foldCase(utf8("ÉTÉ ΜΙΣΟΣ ς Ж Ⅷ \u212a 𐐀 😀 @AZ[")), utf8("été μισοσ σ ж ⅷ k 𐐨 😀 @az["));
  assert.equal(foldCase(utf8("ȺȺȺ")), utf8("ⱥⱥⱥ"));
  for (const text of ["@A", "Z[", "`az{"]) assert.equal(foldCase(text), text.toLowerCase());
});

test("every character folds like its lowercase form", () => {
  for (let code = 0; code < 0x1f000; code++) {
    const text = String.fromCodePoint(code).repeat(3);
    if (text !== text.toLowerCase())
      assert.equal(foldCase(utf8(text)), foldCase(utf8(text.toLowerCase())), text);
  }
});

test("folding keeps invalid UTF-8", () => {
  for (const invalid of ["\xc9", "\x80", "\xff", "\xc1\x81", "\xed\xa0\x80", "\xe2\x84", "\xf4\x90\x80\x80"])
    assert.equal(foldCase(`A${invalid}\xc3\x89${invalid}`), `a${invalid}\xc3\xa9${invalid}`);
});

test("tags are split, trimmed and folded", () => {
  const cases: [string, string, string[]][] = [
    ["f TAG", " Red,\tb c\r\n,, ,a\\,", ["red", "b c", "a\\"]],
    ["f TAG", utf8("VOILÀ,voilà"), ["voilà", "voilà"].map(utf8)],
    ["f TAG", "\x08a\x0e", ["\x08a\x0e"]],
    ["f TAG", "", []],
    ["f TAG INDEXEMPTY", "", [""]],
    ["f TAG INDEXEMPTY", "a, ,", ["a", "", ""]],
    ["f TAG CASESENSITIVE SEPARATOR |", "A,b|C", ["A,b", "C"]],
    ["f TAG SEPARATOR x", "aXbxc", ["axb", "c"]],
    ["$.f TAG", " A,b ", [" a,b "]],
    ["$.f TAG", "", []],
    ["$.f TAG INDEXEMPTY", "", [""]],
  ];
  for (const [field, text, tags] of cases) assert.deepEqual(tagsOf(text, fieldOf(field)), tags, field);
});

test("English words of 4 to 64 bytes are stemmed", () => {
  const long = `${"ab".repeat(31)}x`;
  const stems = { giving: "give", memories: "memori", generously: "generous", runs: "run", ads: "ads" };
  for (const [word, stem] of Object.entries(stems)) assert.equal(stemOf(word), stem);
  assert.equal(stemOf(utf8("cafés")), utf8("café"));
  assert.equal(stemOf(`${long}s`), long);
  assert.equal(stemOf(`a${long}s`), `a${long}s`);
  assert.equal(stemOf("''s'"), "''s'");
});

test("a pattern matches the whole, the start, the end or any part", () => {
  const texts = ["ab", "abc", "cab", "cabc", "a"];
  const matches = { exact: ["ab"], prefix: ["ab", "abc"], suffix: ["ab", "cab"], infix: texts.slice(0, 4) };
  for (const match of ["exact", "prefix", "suffix", "infix"] as const)
    assert.deepEqual(texts.filter(matcherOf({ match, text: "ab" })), matches[match]);
});

test("occurrences are counted in linear time, and may overlap", async () => {
  const letters = (maxLength: number) => fc.string({ unit: fc.constantFrom("a", "b"), maxLength });
  await fc.assert(
    fc.property(letters(30), letters(5), (text, part) => {
      const starts = Array.from({ length: text.length + 1 }, (_, at) => text.startsWith(part, at));
      assert.equal(counterOf(part)(text), starts.filter(Boolean).length);
    }),
  );
  // `includes` takes hours for these.
  const run = "a".repeat(1_000_000);
  const matches = matcherOf({ match: "infix", text: `${run}b${run}` });
  assert.deepEqual([run.repeat(6), `${run}${run}b${run}`].map(matches), [false, true]);
});

function levenshtein(a: readonly string[], b: readonly string[]): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (const [i, character] of a.entries()) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++)
      next.push(Math.min(row[j]! + Number(character !== b[j]), row[j + 1]! + 1, next[j]! + 1));
    row = next;
  }
  return row.at(-1)!;
}

test("a fuzzy pattern matches by the Levenshtein distance of characters, but no empty value", async () => {
  const characters = [..."aab\0éè東😀😁"].map(utf8).concat("\xff");
  const word = fc.array(fc.constantFrom(...characters), { maxLength: 7 });
  await fc.assert(
    fc.property(word, fc.array(word, { minLength: 5 }), (wanted, others) => {
      const texts = others.flatMap((other) => [other, wanted.toSpliced(other.length, 2, ...other.slice(4))]);
      for (const edits of [1, 2, 3]) {
        const matches = matcherOf({ match: "fuzzy", text: wanted.join(""), edits });
        for (const text of texts)
          assert.equal(matches(text.join("")), text.length > 0 && levenshtein(wanted, text) <= edits);
      }
    }),
  );
});

test("a character is folded even if each of its bytes is escaped", () => {
  assert.deepEqual(splitWords("\\\xc3\\\x89T", new Set()), ["\xc3\xa9t"]);
});

test("the pieces of a text have the same words and tags as the whole", async () => {
  using _ = lowerLimits({ searchPieceBytes: 2 });
  const field = fieldOf<TagField>("f TAG INDEXEMPTY");
  await fc.assert(
    fc.property(
      fc.string({ unit: fc.constantFrom("x", "Y", " ", ",", "\\", utf8("É")), maxLength: 30 }),
      (text) => {
        const wordsOf = (piece: string): string[] => splitWords(piece, defaultStopWords);
        assert.deepEqual([...wordPiecesOf(text)].flatMap(wordsOf), wordsOf(text));
        assert.deepEqual(
          [...tagPiecesOf(text, field)].flatMap((piece) => tagsOf(piece, field)),
          tagsOf(text, field),
        );
      },
    ),
  );
});

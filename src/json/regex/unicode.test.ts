import assert from "node:assert/strict";
import { test } from "node:test";
import { caseVariants, categories, categoryOf, wordCategories } from "./unicode.ts";

const { U, L, O, M, D, R, N, S, X } = categories;
/** Unicode versions add characters, and reclassify a few. */
const sameVersion = process.versions.unicode === "17.0";

/** The characters that both the pinned tables and Node.js know, without the planes of ideographs. */
const characters = Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code)).filter(
  (character) => sameVersion || (categoryOf(character.codePointAt(0)!) !== X && /\P{Cn}/u.test(character)),
);

function assertAgreement(differences: readonly string[], subject: string): void {
  assert.ok(differences.length <= (sameVersion ? 0 : 10), `${subject}: ${differences.slice(0, 20)}`);
}

test("the pinned categories agree with those of Node.js", () => {
  const references: [number, RegExp][] = [
    [U, /\p{Lu}/u],
    [L, /\p{Ll}/u],
    [U | L | O, /\p{L}/u],
    [M, /\p{M}/u],
    [D, /\p{Nd}/u],
    [D | R | N, /\p{N}/u],
    [S, /\p{White_Space}/u],
    [wordCategories, /[\p{Alphabetic}\p{M}\p{Nd}\p{Pc}\p{Join_Control}]/u],
  ];
  for (const [bits, reference] of references) {
    const differs = (character: string): boolean =>
      ((categoryOf(character.codePointAt(0)!) & bits) !== 0) !== reference.test(character);
    assertAgreement(characters.filter(differs), reference.source);
  }
});

test("the pinned case variants agree with those of Node.js", () => {
  const cased = characters.filter((character) => /[\p{CWCM}\p{CWCF}]/u.test(character));
  const all = cased.join("");
  const differs = (character: string): boolean => {
    const code = character.codePointAt(0)!;
    const variants = (caseVariants(code) ?? [code]).toSorted((a, b) => a - b);
    return String.fromCodePoint(...variants) !== all.match(new RegExp(character, "giu"))!.join("");
  };
  assertAgreement(cased.filter(differs), "case variants");
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../sim/prng.ts";
import { testSize } from "../../../test/support/test-size.ts";
import { limits } from "../../base/limits.ts";
import { Meter } from "../../base/meter.ts";
import { compileRegex, type Regex } from "./regex.ts";

// Patterns and texts are surrounded by other bytes, which must not be read.
function compile(pattern: string, meter = new Meter()): Regex {
  const bytes = Buffer.from(`(${pattern}[`);
  return compileRegex(bytes, 1, bytes.length - 1, meter);
}

function search(regex: Regex, text: string, meter = new Meter()): boolean {
  const bytes = Buffer.from(`a${text}a`);
  return regex.test(bytes, 1, bytes.length - 1, meter);
}

const r = String.raw;

test("the syntax that JavaScript lacks follows Rust's regex crate", () => {
  const cases: [pattern: string, matching: string, other: string][] = [
    ["(?i)^straße$", "STRAẞE", "STRASSE"],
    ["a(?i)b|c", "C", "AB"],
    ["(a(?i)b)c", "aBc", "aBC"],
    ["(?i)a(?-i:b)c", "AbC", "ABC"],
    ["(?s:.).", "\na", "a\n"],
    ["^.$", "\r", "\n"],
    ["a$", "a", "a\n"],
    [r`(?m)\Aa$\n^b\z`, "a\nb", "a\nb\n"],
    ["(?x) a + # comment\n [b - d ] \\  \\#", "aac #", "aa  #"],
    [r`\<é\>`, "à é!", "àé"],
    [r`^(?P<year>\d{ 2, 4 })-(?<rest>\w+)$`, "٢٠٢٦-日本_é", "2026-a-b"],
    ["^[[:alpha:][:digit:]]+[[:^punct:]]$", "aZ0é", "aZ0!"],
    ["^[]a-][^]]]}$", "-a]}", "]]]}"],
    ["^[a[^a-c]]$", "a", "b"],
    ["^[[:a]]$", ":", "b"],
    [r`^\x41\x{1F600}\u00e9\U0001F600\a\t\v\f\r\-\/$`, "A😀é😀\x07\t\v\f\r-/", "A"],
    [r`^\pL\PL\pN$`, "ж-Ⅷ", "жжⅧ"],
    [r`(?i)[\P{Lu}]`, "1", "aA"],
    ["(?U)^a+$", "aa", "ab"],
  ];
  for (const [pattern, matching, other] of cases) {
    const regex = compile(pattern);
    assert.deepEqual([search(regex, matching), search(regex, other)], [true, false], pattern);
  }
});

test("an invalid or unsupported pattern is rejected with the position of the problem", () => {
  const cases: [pattern: string, position: number, problem: string][] = [
    ["😀(b", 2, "not closed"],
    ["ab)", 3, "closes no group"],
    ["a[]", 2, "not closed"],
    ["*a", 1, "nothing to repeat"],
    ["a++", 3, "nothing to repeat"],
    ["(?i)*", 5, "nothing to repeat"],
    ["a{,2}", 3, "number of repetitions"],
    ["a{2", 4, "expected }"],
    ["a{3,2}", 6, "below its minimum"],
    ["[z-a]", 2, "range"],
    [r`[\w-a]`, 2, "range"],
    ["[a&&b]", 3, "operations on classes"],
    ["a(?<!b)", 2, "lookbehind"],
    ["(?<>a)", 4, "name"],
    ["(?-u)a", 4, "flags"],
    [r`(a)\1`, 4, "backreferences"],
    [r`a\Z`, 2, "unknown escape"],
    ["a\\", 3, "another character"],
    [r`\p{Greek}`, 1, "Unicode class"],
    [r`\x4`, 1, "hexadecimal"],
    [r`\uD800`, 1, "hexadecimal"],
    ["(".repeat(5000), limits.regexDepthMax + 1, "nested"],
    ["[".repeat(5000), limits.regexDepthMax + 1, "nested"],
    ["((){999}){999}", 15, "states"],
    [`a{1,${"9".repeat(400)}}`, 405, "states"],
  ];
  for (const [pattern, position, problem] of cases) {
    const message = new RegExp(`at position ${position}: .*${problem}`);
    assert.throws(() => compile(pattern), { code: "ERR", message }, pattern.slice(0, 20));
  }
  assert.throws(() => compile("a".repeat(limits.regexBytesMax + 1)), { code: "ERR", message: /longer/ });
});

test("patterns at the limits are accepted", () => {
  const depth = limits.regexDepthMax;
  assert.ok(search(compile(`${"(a|".repeat(depth)}b${")+".repeat(depth)}`), "b"));
  assert.ok(search(compile("a".repeat(limits.regexBytesMax - 2).concat("|b")), "b"));
  assert.ok(search(compile("^.{0,65535}$"), "é".repeat(65_535)));
});

test("patterns that make backtracking exponential cost steps in proportion to the text", () => {
  for (const pattern of ["(a+)+$", "^(a|aa)*$", "(a*)*b", "(.*a){20}$", "(a?){30}a{30}b", r`^(\w+\s?)*$`]) {
    const regex = compile(pattern);
    const [short, long, again] = [1000, 4000, 4000].map((length) => {
      const meter = new Meter();
      assert.equal(search(regex, `${"a".repeat(length)}!`, meter), false);
      return meter.steps;
    });
    assert.ok(long! > 3.9 * short! && long! < 4.1 * short!, `${pattern}: ${short} and ${long} steps`);
    assert.equal(again, long);
  }
});

test("an anchored search ends at the first mismatch", () => {
  const meter = new Meter();
  assert.equal(search(compile("^ab"), "a".repeat(100_000), meter), false);
  assert.ok(meter.steps < 1000);
});

/** A pattern, and its translation to JavaScript, whose `\w`, `\d` and `\b` know only ASCII. */
type Pair = readonly [ours: string, theirs: string];

const alphabet = [..."aaabbAB1_ -\nkKKéÉσςΣ٣日😀"];
const word = r`[\p{Alphabetic}\p{M}\p{Nd}\p{Pc}]`;
const boundary = `(?<=${word})(?!${word})|(?<!${word})(?=${word})`;
const same = (text: string): Pair => [text, text];
const sets: Pair[] = [
  ...alphabet.map(same),
  ...r`. \s \S \p{L} \P{L} \p{Lu} \p{Ll} \p{N} [a-k] [^a] [^A-Z\s] [b-éa-c_] [Σ-😀] [^\p{Lu}1]`
    .split(" ")
    .map(same),
  [r`\d`, r`\p{Nd}`],
  [r`\D`, r`\P{Nd}`],
  [r`\w`, word],
  [r`[^\W]`, word],
  ["[[:upper:]]", "[A-Z]"],
];
const assertions: Pair[] = [same("^"), same("$"), [r`\b`, `(?:${boundary})`], [r`\B`, `(?!${boundary})`]];
const repetitions = ["*", "+", "?", "*?", "+?", "??", "{0}", "{2}", "{2,}", "{0,2}", "{1,3}?"];

function randomPattern(random: Prng, depth: number): Pair {
  const parts = Array.from({ length: random.below(4) + (depth === 0 ? 1 : 0) }, (): Pair => {
    if (random.chance(0.15)) return random.pick(assertions);
    if (random.chance(0.1)) return same("|");
    const repetition = random.chance(0.4) ? random.pick(repetitions) : "";
    const [open, close] = depth < 2 && random.chance(0.3) ? [random.pick(["(", "(?:"]), ")"] : ["", ""];
    const [ours, theirs] = open === "" ? random.pick(sets) : randomPattern(random, depth + 1);
    return [open + ours + close + repetition, open + theirs + close + repetition];
  });
  return [parts.map(([ours]) => ours).join(""), parts.map(([, theirs]) => theirs).join("")];
}

test("random patterns match the same texts as in JavaScript", () => {
  for (let seed = 1; seed <= testSize(250, 20_000); seed++) {
    const random = new Prng(seed);
    const [ours, theirs] = randomPattern(random, 0);
    const flags = [..."ims"].filter(() => random.chance(0.3)).join("");
    const [open, close] = random.chance(0.4) ? ["^(?:", ")$"] : ["", ""];
    const regex = compile(`(?${flags}u)${open}${ours}${close}`);
    // The prefix keeps V8 from trying the position inside a surrogate pair.
    const reference = new RegExp(`[^]*?(?:${open}${theirs}${close})`, `${flags}uy`);
    for (let i = 0; i < 40; i++) {
      const text = Array.from({ length: random.below(6) }, () => random.pick(alphabet)).join("");
      reference.lastIndex = 0;
      assert.equal(search(regex, text), reference.test(text), JSON.stringify({ seed, ours, flags, text }));
    }
  }
});

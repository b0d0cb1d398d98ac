import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fc } from "../../../test/support/fast-check.ts";
import { exactSum } from "../../../test/support/search/plain-aggregation.ts";
import { limits } from "../../base/limits.ts";
import { Meter } from "../../base/meter.ts";
import { SearchError } from "../errors.ts";
import { ExactSum } from "./exact-sum.ts";
import { RowExpressionParser } from "./expressions.ts";
import { builtins } from "./functions.ts";
import { compareValues, type Value, ValueKeys } from "./rows.ts";

const properties = new Map<string, Value | undefined>([
  ["n", 7],
  ["text", "Hello"],
  ["a-b", "12"],
  ["list", ["x", 1]],
  ["nothing", null],
  ["missing", undefined],
]);

function evaluate(text: string): Value {
  const names = [...properties.keys()];
  const slots = {
    slotOf: (name: string) => names.indexOf(name),
    slotOfMatchedTerms: () => names.indexOf("list"),
  };
  return new RowExpressionParser().parse(text, slots)([...properties.values()], new Meter());
}

function check(cases: Readonly<Record<string, Value | RegExp>>): void {
  for (const [text, expected] of Object.entries(cases))
    if (expected instanceof RegExp) assert.throws(() => evaluate(text), { message: expected }, text);
    else assert.deepEqual(evaluate(text), expected, text);
}

test("operators have the precedence and the conversions of Redis", () => {
  check({
    "1 + 2 * 3 ^ 2": 19,
    "2 ^ 3 ^ 2": 512,
    "10-4-3": 3,
    "@n -1": 6,
    "-2 ^ 2": 4,
    "(-1) ^ inf": 1,
    "7.5 % 2": 1.5,
    "1e3 / -inf < .5": 1,
    "@a\\-b * 2": 24,
    "'10' < '9'": 1,
    "'10' < 9": 0,
    "@text == 1": 0,
    "@text < 1": /^Error converting string/,
    "NULL + 1": /^Invalid numeric value/,
    "@nothing == NULL": 1,
    "1 || 0 && 0": 1,
    "0 && @missing": 0,
    "!'' && !0 && !NULL && @list": 1,
    "!@text == 'other'": 1,
    "!@n - 7": 1,
    "!@n > 9 && 0": 0,
    "@missing || 1": /^Could not find the value/,
    "exists(@missing) + exists( @nothing ) + exists(@n)": 1,
    "case(exists(@missing), @missing, 'it\\'s \\n')": "it's \\n",
    "1 < 2 < 3": /^Syntax error at offset 6 near '<'/,
    "(1": /^Syntax error at offset 2/,
    "'open": /^Syntax error at offset 0/,
    "": /^Syntax error/,
    n: /^Unknown symbol 'n'/,
    "constructor(1)": /^Unknown function name/,
    "abs(1, 2)": /^Invalid number of arguments/,
  });
});

test("functions of numbers, strings and places", () => {
  check({
    "ABS(-2) + ceil(0.1) + floor(1.9) + sqrt(9) + log2(8) + log(exp(1))": 11,
    "abs(@text)": Number.NaN,
    "upper(@text) == 'HELLO' && lower(@text) == 'hello'": 1,
    "upper('\xc3\xa4')": "\xc3\xa4",
    "lower(1)": null,
    "strlen(@text) + startswith(@text, 'He')": 6,
    "strlen(@n)": /expected a string/,
    "contains('aaa', 'aa') * 10 + contains('ab', '')": 23,
    [`contains('${"a".repeat(2_000_000)}', '${"a".repeat(300_000)}b${"a".repeat(300_000)}')`]: 0,
    "substr(@text, 1, 3)": "ell",
    "substr(@text, -3, -1)": "ll",
    "substr(@text, -9, 2)": "",
    "split(' a, b c,,')": ["a", "b c"],
    "split('-a;b-|c', ';|', '-')": ["a", "b", "c"],
    "format('%s%% of %s is %s', 0.1 + 0.2, '$&', NULL)": "0.3% of $& is (null)",
    "format('%s')": /^Not enough arguments/,
    "format('%d', 1)": /^Unknown format specifier/,
    "to_number('1e3') + strlen(to_str(2^60))": 1_019,
    "geodistance('13.361389,38.115556', 15.087269, 37.502669)": 166_274.26,
    "geodistance(1, 2, '1 2')": 0,
    "geodistance(@text, 1, 2)": Number.NaN,
  });
});

test("functions of times", async () => {
  const time = "1709212455";
  check({
    [`timefmt(${time})`]: "2024-02-29T13:14:15Z",
    [`timefmt(${time}, '%c|%A %B %-m|%D %r|%j %U %W %G-%V-%u|%C %k %l %P %s %z %%F')`]: `Thu Feb 29 13:14:15 2024|Thursday February 2|02/29/24 01:14:15 PM|060 08 09 2024-09-4|20 13  1 pm ${time} +0000 %F`,
    "timefmt(-1)": "1969-12-31T23:59:59Z",
    "timefmt(1e300)": null,
    "timefmt(0, '%Q')": /^ERR the time format `%Q` is not supported/,
    [`format('%s %s %s %s', minute(${time}), hour(${time}), day(${time}), month(${time}))`]:
      "1709212440 1709211600 1709164800 1706745600",
    [`format('%s %s %s %s %s', dayofweek(${time}), dayofmonth(${time}), dayofyear(${time}), monthofyear(${time}), year(${time}))`]:
      "4 29 59 1 2024",
    "year(-1)": null,
    "parsetime('29 february  24, 1:14:15pm +01:00', '%d %b %y, %I:%M:%S %p %z')": Number(time) - 3_600,
    "parsetime('2024-060', '%Y-%j')": 1_709_164_800,
    "parsetime('2024-13-01', '%F')": null,
    "parsetime('1', '%Q')": /^ERR the time format `%Q` is not supported/,
  });
  await fc.assert(
    fc.property(fc.integer({ min: -30e9, max: 250e9 }), (seconds) => {
      const text = new Date(1_000 * seconds).toISOString().replace(".000", "");
      assert.equal(evaluate(`timefmt(${seconds})`), text);
      assert.equal(evaluate(`parsetime('${text}')`), seconds);
    }),
  );
});

test("any text has a value or a SearchError", async () => {
  const literals = [
    ...[...properties.keys()].map((name) => `@${name}`),
    ..."0 -1 .5 inf -inf 1e308 8.64e12 -8.64e12 NULL '' '%' '%G%V%c' '%s' '1,2'".split(" "),
  ];
  const operators = "+ - * / % ^ < <= == != > >= && ||".split(" ");
  const functions = [...builtins.keys(), "exists", "case", "matched_terms"];
  const { valid } = fc.letrec<{ valid: string }>((tie) => ({
    valid: fc.oneof(
      { maxDepth: 4 },
      fc.constantFrom(...literals),
      fc
        .tuple(tie("valid"), fc.constantFrom(...operators), tie("valid"))
        .map((parts) => `(${parts.join(" ")})`),
      fc
        .tuple(fc.constantFrom(...functions), fc.array(tie("valid"), { maxLength: 3 }))
        .map(([name, args]) => `${name}(${args})`),
    ),
  }));
  const tokens = fc.array(fc.constantFrom(...literals, ...operators, ...functions, ..."()!,@'\"\\ \xff\n"), {
    maxLength: 30,
  });
  await fc.assert(
    fc.property(
      fc.oneof(
        valid,
        tokens.map((list) => list.join("")),
        fc.string(),
      ),
      (text) => {
        try {
          assert.notEqual(evaluate(text), undefined);
        } catch (error) {
          if (!(error instanceof SearchError)) throw error;
          assert.doesNotMatch(error.message, /[\r\n]/);
        }
      },
    ),
    { numRuns: 10_000 },
  );
});

test("depth and size are bounded, and a long chain is not deep", () => {
  const depth = limits.searchDepthMax;
  assert.equal(evaluate(`${"abs(".repeat(depth)}1${")".repeat(depth)}`), 1);
  for (const start of ["(", "!", "abs(", "exists(", "1^"])
    assert.throws(() => evaluate(start.repeat(100_000)), { message: /^TOO_LARGE .* levels/ }, start);
  assert.equal(evaluate(`${"1+".repeat(30_000)}1`), 30_001);
  assert.throws(() => evaluate("1+".repeat(40_000)), { message: /^TOO_LARGE .* tokens/ });
  const half = limits.searchQueryBytesMax / 2;
  assert.equal(evaluate(`strlen('${"\\,".repeat(half - 10)}')`), half - 10);
  for (const part of ["'\\", "\\'", "@\\", "11", "  "])
    assert.throws(() => evaluate(`${part.repeat(half - 1)}#`), SearchError, part);
  assert.throws(() => evaluate("1".repeat(2 * half + 1)), { message: /^TOO_LARGE .* bytes/ });
});

test("a very long number is a search error also if V8 does not optimize patterns", () => {
  const program = `
    import { RowExpressionParser } from ${JSON.stringify(import.meta.resolve("./expressions.js"))};
    try { new RowExpressionParser().parse("1".repeat(${limits.searchQueryBytesMax}), {}); }
    catch (error) { console.log(error.message); }`;
  const flags = ["--no-regexp-optimization", "--input-type=module", "--eval", program];
  assert.match(String(execFileSync(process.execPath, flags)), /^TOO_LARGE .* too long/);
});

test("only equal values share a key, which is short enough for V8 to hash", () => {
  const keys = new ValueKeys();
  const long = "a".repeat(40_000);
  const values = [1, "1", null, ["1"], "\0null;", "\0#,0,0,1", long, `${long}b`, `b${long}`, [long]];
  const found = values.map((value) => keys.of(value));
  assert.equal(new Set(found).size, values.length);
  assert.deepEqual(
    structuredClone(values).map((value) => keys.of(value)),
    found,
  );
  assert.ok(found.every((key) => String(key).length < 100));
});

test("lists and maps are compared up to their first difference", () => {
  const map = (...numbers: number[]): Value => new Map(numbers.map((number, at) => [`f${at}`, number]));
  const ordered = [[], [9], [9, 1], [10], map(), map(9), map(9, 1), map(10)];
  assert.deepEqual(ordered.toReversed().sort(compareValues), ordered);
});

test("a sum is rounded once, so that it does not depend on the order", async () => {
  const total = (numbers: readonly number[]): number => {
    const sum = new ExactSum();
    for (const number of numbers) sum.add(number);
    return sum.total;
  };
  const number = fc
    .tuple(
      fc.oneof(fc.integer({ min: -3, max: 3 }), fc.maxSafeInteger()),
      fc.constantFrom(-106, -54, -53, -52, 0, 1, 53),
    )
    .map(([digits, power]) => digits * 2 ** power);
  await fc.assert(
    fc.property(fc.array(number), (numbers) => assert.equal(total(numbers), exactSum(numbers))),
    { numRuns: 3_000 },
  );
  assert.equal(total([1e308, 1e308, 1, -1e308, -1e308]), 1);
  assert.equal(total([Number.POSITIVE_INFINITY, 1, Number.NEGATIVE_INFINITY]), Number.NaN);
});

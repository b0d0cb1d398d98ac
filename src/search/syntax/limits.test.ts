import assert from "node:assert/strict";
import { test } from "node:test";
import { hashes, outcomeOf } from "../../../test/support/search-syntax.ts";
import { withLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import type { Query } from "../query.ts";
import { parseRequest } from "./request.ts";
import { parseSchema } from "./schema.ts";

function parse(query: string, dialect = "2"): Query {
  return parseRequest([query, "PARAMS", "2", "p", "0123456789", "DIALECT", dialect], hashes).query;
}

function assertTooLarge(run: () => unknown): void {
  assert.match(String(outcomeOf(run)), /^TOO_LARGE /);
}

/** Asserts that `run` needs exactly `needed` of a limit. */
function assertNeeds(limit: keyof typeof limits, needed: number, run: () => unknown): void {
  withLimits({ [limit]: needed }, run);
  withLimits({ [limit]: needed - 1 }, () => assertTooLarge(run));
}

test("a definition is limited", () => {
  const run = (): unknown =>
    parseSchema("ON JSON PREFIX 3 a b c SCHEMA $.a TEXT WEIGHT 7 $.b TAG".split(" "));
  assertNeeds("searchDefinitionBytesMax", 56, run);
  assertNeeds("searchPrefixesMax", 3, run);
  assertNeeds("searchFieldsMax", 2, run);
  assertNeeds("searchWeightFactorMax", 7, run);
  assertNeeds("searchPathStepsMax", 180, run);
});

test("the limits allow the most fields with long paths", () => {
  const fields = Array.from({ length: limits.searchFieldsMax }, (_, i) => [
    `$.${"a".repeat(200)}${i}`,
    "AS",
    `field${i}`,
    "TAG",
  ]);
  assert.equal(parseSchema(["ON", "JSON", "SCHEMA", ...fields.flat()]).fields.length, limits.searchFieldsMax);
});

test("a query is limited, and a parameter counts each time that it is used", () => {
  assertNeeds("searchQueryBytesMax", 3, () => parse("x y"));
  assertNeeds("searchQueryBytesMax", 25, () => parse("$p $p"));
  assertNeeds("searchConditionsMax", 12, () =>
    parse('x "y z" "" %x% @g:{x|y} @n:[1 2] @n>1 ismissing(@c) @t|u:x'),
  );
  assertNeeds("searchConditionsMax", 3, () => parse("x=>{$weight: 1; $weight: 2}"));
  assertNeeds("searchWeightFactorMax", 6, () => parse("((x=>{$weight: 2} y)=>{$weight: 3})=>{$weight: 0}"));
  assertNeeds("searchReturnedMax", 2, () => parseRequest("* RETURN 3 x y x".split(" "), hashes));
  assertNeeds("searchDepthMax", 4, () => parse("x (y (z (w)))"));
  assertNeeds("searchDepthMax", 4, () => parse("((x y) | z) w"));
});

test("long chains are flat, with or without parentheses around each step", () => {
  const count = 10_000;
  const tags = Array.from({ length: count }, (_, i) => `id\\-${i}`);
  for (const [query, dialect] of [
    [`@g:{${tags.join("|")}}`, "2"],
    [`${"(".repeat(count)}@g:{${tags.join("}) | @g:{")}})`, "2"],
    [`${"(".repeat(count)}${tags.join(") | ")})`, "1"],
  ] as const) {
    const parsed = parse(query, dialect);
    assert.equal(parsed.kind === "or" && parsed.operands.length, count);
  }
});

test("deep nesting is rejected before the stack overflows", () => {
  const count = 3_000;
  for (const dialect of ["1", "2"]) {
    for (const opening of ["-", "~", "@t:", "(x ", "(x|"])
      assertTooLarge(() => parse(`${opening.repeat(count)}x`, dialect));
    assertTooLarge(() => parse(`${"(".repeat(2 * count)}x${" y)|z)".repeat(count)}`, dialect));
    assertTooLarge(() => parse(`${"(".repeat(count)}x${")=>{$weight:0}".repeat(count)}`, dialect));
    assert.equal(parse(`${"-".repeat(limits.searchDepthMax - 1)}x`, dialect).kind, "not");
  }
});

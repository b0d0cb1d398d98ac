import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../test/support/chance.ts";
import { blob, bytesOf, describeQuery, hashes, outcomeOf } from "../../../test/support/search-syntax.ts";
import { firstSeed } from "../../../test/support/seed.ts";
import { testSize } from "../../../test/support/test-size.ts";
import { limits } from "../../base/limits.ts";
import type { Distance, Query, Request } from "../query.ts";
import type { Field, Schema } from "../schema.ts";
import { foldCase } from "../text/case.ts";
import { parseRequest } from "./request.ts";
import { parseSchema } from "./schema.ts";

const rounds = testSize(1_000, 200_000);

/** Removes, inserts or replaces a few items, or none. */
function mutated(chance: Chance, items: readonly string[], pool: readonly string[]): string[] {
  const result = [...items];
  while (chance.percent(50)) {
    const item = chance.percent(90) ? chance.pick(pool) : chance.bytes(chance.below(4)).toString("latin1");
    result.splice(chance.below(result.length + 1), chance.below(2), ...(chance.percent(70) ? [item] : []));
  }
  return result;
}

const conditions = [
  ...[
    "Cat",
    "the",
    bytesOf("ÉTÉ"),
    "x\\-y",
    "-1.5",
    "ca*",
    "*$w*",
    "%%Cat%%",
    '"Big cat"',
    '""',
    "'x'",
    "$w",
    "$s",
    "@hidden:x",
  ],
  ...[
    "@g:{X y|$w|ab*}",
    '@c:{""}',
    "@nope:{x}",
    "@n:[(1 $k]",
    "@n!=$k",
    "@n<-inf",
    "@p:[1 2 $k km]",
    "ismissing(@c)",
  ],
  ...["@v:[VECTOR_RANGE 1 $b]", "@v:[VECTOR_RANGE 1 $b]=>{$YIELD_DISTANCE_AS: r}"],
];

function randomQuery(chance: Chance, depth: number): string {
  if (depth === 0 || chance.percent(25)) return chance.pick(conditions);
  const form = chance.pick([
    "# #",
    "# | #",
    "(#)",
    "((#) #)",
    "-#",
    "~#",
    "@t:#",
    "@t|u:(#)",
    "(#)=>{$weight: 2}",
  ]);
  return form.replace(/#/g, () => randomQuery(chance, depth - 1));
}

function checkField(field: Field, type: Field["type"]): void {
  assert.ok(field === hashes.fields[field.id] && field.isIndexed && field.type === type);
}

function checkWords(fields: readonly Field[], words: readonly string[], mayBeStopWords: boolean): void {
  assert.ok(fields.length > 0 && new Set(fields).size === fields.length);
  for (const field of fields) checkField(field, "TEXT");
  for (const word of words)
    assert.ok(word === foldCase(word) && (mayBeStopWords || !hashes.stopWords.has(word)));
}

/** Checks what query.ts promises, and adds the distances to `distances`. */
function checkQuery(query: Query, distances: Distance[]): void {
  if ("operands" in query) {
    assert.ok(query.operands.length >= 2 && query.operands.every(({ kind }) => kind !== query.kind));
    for (const operand of query.operands) checkQuery(operand, distances);
  } else if ("operand" in query) {
    assert.ok(query.kind !== "weight" || (query.weight >= 0 && Number.isFinite(query.weight)));
    checkQuery(query.operand, distances);
  } else if (query.kind === "word")
    checkWords(query.fields, [query.pattern.text], query.pattern.match !== "exact");
  else if (query.kind === "stem") checkWords(query.fields, [query.word], false);
  else if (query.kind === "phrase") {
    assert.ok(query.words.length >= 2 && !query.words.includes(""));
    checkWords(query.fields, query.words, false);
  } else if (query.kind === "tag") {
    const { field, pattern } = query;
    checkField(field, "TAG");
    assert.ok(field.isCaseSensitive || pattern.text === foldCase(pattern.text));
    assert.ok(pattern.text !== "" || field.indexesEmpty);
  } else if (query.kind === "range") {
    checkField(query.field, "NUMERIC");
    assert.ok(query.min <= query.max);
  } else if (query.kind === "circle") {
    checkField(query.field, "GEO");
    assert.ok(Math.abs(query.longitude) <= 180 && Math.abs(query.latitude) <= 90 && query.meters >= 0);
  } else if (query.kind === "missing") assert.ok(query.field.indexesMissing);
  else if (query.kind === "near") {
    assert.ok(query.radius >= 0);
    distances.push(query.distance);
  }
}

function checkRequest({ query, nearest, distances, offset, limit }: Request): void {
  const found: Distance[] = [];
  checkQuery(query, found);
  if (nearest !== undefined) found.push(nearest.distance);
  for (const { field, vector } of found) {
    checkField(field, "VECTOR");
    assert.equal(vector.length, field.dimensions);
  }
  const named = found.filter(({ name }) => name !== undefined);
  assert.ok(named.length === distances.length && named.every((distance) => distances.includes(distance)));
  for (const count of [offset, limit, nearest?.count ?? 0])
    assert.ok(Number.isInteger(count) && count >= 0 && count <= limits.searchResultsMax);
}

/** Parses random inputs, and checks that both outcomes are common. */
function fuzz(makeWords: (chance: Chance) => string[], isAccepted: (words: string[]) => boolean): void {
  const chance = new Chance(firstSeed);
  let accepted = 0;
  for (let round = 0; round < rounds; round++) {
    const words = makeWords(chance);
    try {
      if (isAccepted(words)) accepted++;
    } catch (cause) {
      throw new Error(`failed for ${JSON.stringify(words)}`, { cause });
    }
  }
  assert.ok(accepted > rounds / 10 && accepted < rounds * 0.9, `${accepted} accepted`);
}

test("any request is either valid after parsing, or rejected with a SearchError", () => {
  const characters = [..."(){}[]|-~%*:;,@$\"'\\=<>!. \r\n\0w1e"];
  const options = ["LIMIT", "0", "5", "SORTBY", "n", "DESC", "RETURN", "3", "t", "AS", "d", "VERBATIM"];
  const parameters = ["PARAMS", "8", "w", "Big \\Cat", "s", "The", "k", "3", "b", blob];
  fuzz(
    (chance) => {
      const filter = randomQuery(chance, 3);
      const query = chance.percent(20) ? `(${filter})=>[KNN $k @v $b AS d]=>{$EF_RUNTIME: 5}` : filter;
      const rest = [
        ...parameters,
        "DIALECT",
        chance.pick(["1", "2"]),
        ...options.slice(0, chance.pick([0, 11, 12])),
      ];
      return [
        mutated(chance, [...query], characters).join(""),
        ...(chance.percent(30) ? mutated(chance, rest, rest) : rest),
      ];
    },
    (words) => {
      const request = outcomeOf(() => parseRequest(words, hashes));
      if (typeof request !== "string") checkRequest(request);
      return typeof request !== "string";
    },
  );
});

test("any bytes are one tag or word if their punctuation and spaces are escaped", () => {
  const chance = new Chance(firstSeed);
  for (let round = 0; round < rounds / 4; round++) {
    const text = `${chance.bytes(chance.below(4)).toString("latin1")}Q${chance.bytes(chance.below(4)).toString("latin1")}`;
    const escaped = text.replace(/[^\w\x80-\xff]/g, "\\$&");
    const { query } = parseRequest(
      [`@c:{${escaped}} @t:${escaped}`, "DIALECT", chance.pick(["1", "2"])],
      hashes,
    );
    assert.equal(describeQuery(query), `and(c{${text}}, t:${foldCase(text)})`);
  }
});

function checkSchema({ keyType, prefixes, score, fields }: Schema): void {
  assert.ok(prefixes.length > 0 && score >= 0 && score <= 1);
  assert.ok(fields.length > 0 && new Set(fields.map(({ name }) => name)).size === fields.length);
  for (const [id, field] of fields.entries()) {
    assert.ok(field.id === id && (field.path !== undefined) === (keyType === "JSON"));
    if (field.type === "TEXT") assert.ok(field.weight >= 0 && Number.isFinite(field.weight));
    if (field.type === "TAG") assert.ok(field.separator.length <= 1);
    if (field.type === "VECTOR") assert.ok(Number.isInteger(field.dimensions) && field.dimensions > 0);
  }
}

test("any definition is either valid after parsing, or rejected with a SearchError", () => {
  const definition = [
    "ON JSON PREFIX 1 a: SCORE 0.5 STOPWORDS 1 x SCHEMA $.t AS t TEXT WEIGHT 2 SORTABLE UNF $.g[?(@.k=~'a+')] TAG SEPARATOR ;",
    "n NUMERIC NOINDEX $..p GEO $.v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 4 INDEXMISSING",
  ].flatMap((line) => line.split(" "));
  const pool = [...definition, "HASH", "", "-1", "nan", "1e999", "0x10", "$[", "$[?(@=~'(')]", "constructor"];
  fuzz(
    (chance) => mutated(chance, definition, pool),
    (words) => {
      const schema = outcomeOf(() => parseSchema(words));
      if (typeof schema !== "string") checkSchema(schema);
      return typeof schema !== "string";
    },
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertText, outcomeOf } from "../../../test/support/search-syntax.ts";
import type { Schema } from "../schema.ts";
import { defaultStopWords } from "../text/words.ts";
import { parseSchema } from "./schema.ts";

function schema(text: string): Schema {
  return parseSchema(text.split(" "));
}

const plain = {
  id: 0,
  identifier: "f",
  name: "f",
  path: undefined,
  isSortable: false,
  isUnnormalized: false,
  isIndexed: true,
  indexesEmpty: false,
  indexesMissing: false,
};
const vector = "TYPE FLOAT32 DIM 3 DISTANCE_METRIC IP";

test("by default, an index has all hashes", () => {
  const fields = [{ ...plain, type: "GEO" }];
  const expected = { keyType: "HASH", prefixes: [""], score: 1, stopWords: defaultStopWords, fields };
  assert.deepEqual(schema("SCHEMA f GEO"), expected);
  assert.deepEqual(schema("ON HASH PREFIX 0 LANGUAGE english SCORE 1.0 SCHEMA f GEO"), expected);
});

test("the options of an index have any order and letter case", () => {
  const { fields: _, ...options } = schema(
    "stopwords 2 Der schema score 0.5 prefix 2 A: SCHEMA on json schema $.f geo",
  );
  assert.deepEqual(options, {
    keyType: "JSON",
    prefixes: ["A:", "SCHEMA"],
    score: 0.5,
    stopWords: new Set(["der", "schema"]),
  });
  assert.equal(schema("STOPWORDS 0 SCHEMA f GEO").stopWords.size, 0);
});

test("each type of field has its options and defaults", () => {
  const text = { type: "TEXT", weight: 1, isStemmed: true };
  const tag = { type: "TAG", separator: ",", isCaseSensitive: false };
  const unnormalized = { isSortable: true, isUnnormalized: true };
  const flat = {
    type: "VECTOR",
    elementType: "FLOAT32",
    dimensions: 3,
    metric: "IP",
    algorithm: "FLAT",
    tuning: [],
  };
  for (const [definition, expected] of [
    ["TEXT", text],
    [
      "as F text sortable nostem weight 2.5",
      { ...text, name: "F", isSortable: true, isStemmed: false, weight: 2.5 },
    ],
    [
      "TEXT WITHSUFFIXTRIE INDEXEMPTY SORTABLE UNF NOINDEX",
      { ...text, ...unnormalized, indexesEmpty: true, isIndexed: false, hasSuffixTrie: true },
    ],
    ["TAG", tag],
    [
      "TAG INDEXMISSING SEPARATOR | SORTABLE",
      { ...tag, separator: "|", indexesMissing: true, isSortable: true },
    ],
    ["TAG CASESENSITIVE", { ...tag, isCaseSensitive: true }],
    ["TAG SORTABLE CASESENSITIVE", { ...tag, ...unnormalized, isCaseSensitive: true }],
    ["NUMERIC", { type: "NUMERIC" }],
    ["NUMERIC SORTABLE", { type: "NUMERIC", ...unnormalized }],
    [`VECTOR FLAT 10 INITIAL_CAP 9 ${vector} BLOCK_SIZE 9 INDEXMISSING`, { ...flat, indexesMissing: true }],
    [
      "vector hnsw 12 dim 32768 type float32 distance_metric cosine m 8 ef_runtime 10 epsilon 0.01",
      {
        ...flat,
        elementType: "FLOAT32",
        dimensions: 32_768,
        metric: "COSINE",
        algorithm: "HNSW",
        tuning: [
          ["M", 8],
          ["ef_construction", 200],
        ],
      },
    ],
    [
      `VECTOR SVS-VAMANA 10 ${vector} COMPRESSION lvq4X8 GRAPH_MAX_DEGREE 40`,
      {
        ...flat,
        algorithm: "SVS-VAMANA",
        tuning: [
          ["graph_max_degree", 40],
          ["construction_window_size", 200],
          ["compression", "LVQ4x8"],
        ],
      },
    ],
  ] as const)
    assert.deepEqual(schema(`SCHEMA f ${definition}`).fields, [{ ...plain, ...expected }], definition);
});

test("a JSON field has a path, no separator, and sorts by its bytes", () => {
  const selectors = [{ kind: "name", name: "f" }, { kind: "all" }];
  const path = {
    isLegacy: false,
    segments: selectors.map((selector) => ({ isRecursive: false, selectors: [selector] })),
  };
  assert.deepEqual(schema('ON JSON SCHEMA $["f"][*] AS f TAG SORTABLE').fields, [
    {
      ...plain,
      identifier: '$["f"][*]',
      path,
      type: "TAG",
      separator: "",
      isCaseSensitive: false,
      isSortable: true,
      isUnnormalized: true,
    },
  ]);
});

test("a field may have the name of a type, or of another type's option", () => {
  const names = schema(
    "SCHEMA text NUMERIC weight TAG nostem TEXT separator TEXT unf GEO text AS Text TAG",
  ).fields.map(({ id, name }) => `${id} ${name}`);
  assert.deepEqual(names, ["0 text", "1 weight", "2 nostem", "3 separator", "4 unf", "5 Text"]);
});

test("invalid definitions are rejected", () => {
  for (const [definition, expected] of [
    ["ON HASH", "No schema found"],
    ["SCHEMA", "Fields arguments are missing"],
    ["SCHEMA f", "Field `f` does not have a type"],
    ["SCHEMA f\r\n STRING", "Invalid field type for field `f  `"],
    ["SCHEMA f TAG g AS f TEXT", "Duplicate field in schema - f"],
    ["QUICK SCHEMA f TAG", "Unknown argument `QUICK`"],
    ["ON SET SCHEMA f TAG", "Bad arguments for ON: expected HASH or JSON"],
    ["PREFIX 4 SCHEMA f TAG", /^Bad arguments for PREFIX/],
    ["PREFIX a: SCHEMA f TAG", /^Bad arguments for PREFIX/],
    ["SCORE 1.1 SCHEMA f TAG", /^Bad arguments for SCORE/],
    ["SCHEMA f TEXT WEIGHT inf", /^Bad arguments for WEIGHT/],
    ["SCHEMA f TEXT WEIGHT", /^Bad arguments for WEIGHT/],
    ["SCHEMA f TAG SEPARATOR ab", /^Bad arguments for SEPARATOR/],
    ["SCHEMA f NUMERIC INDEXEMPTY", "Field `INDEXEMPTY` does not have a type"],
    ["ON JSON SCHEMA $.a[ TAG", /^Invalid JSONPath `\$.a\[`: invalid path at position 5/],
    [`SCHEMA f VECTOR IVF 6 ${vector}`, /^Bad arguments for VECTOR/],
    [`SCHEMA f VECTOR FLAT 8 ${vector} M 4`, "Bad arguments for algorithm FLAT: M"],
    [`SCHEMA f VECTOR HNSW 8 ${vector} M x`, /^Bad arguments for M/],
    [`SCHEMA f VECTOR FLAT 8 ${vector} DIM 0`, /from 1 to 32768$/],
    [`SCHEMA f VECTOR FLAT 8 ${vector} DIM 32769`, /from 1 to 32768$/],
    ["SCHEMA f VECTOR FLAT 4 DIM 1 DISTANCE_METRIC L2", /TYPE, DIM and DISTANCE_METRIC$/],
    ["SCHEMA f VECTOR FLAT 4 TYPE FLOAT32 DISTANCE_METRIC L2", /TYPE, DIM and DISTANCE_METRIC$/],
    ["SCHEMA f VECTOR FLAT 4 TYPE FLOAT32 DIM 1", /TYPE, DIM and DISTANCE_METRIC$/],
  ] as const)
    assertText(
      outcomeOf(() => schema(definition)),
      expected,
      definition,
    );
});

test("the other options of Redis are rejected by name", () => {
  const options =
    "FILTER,LANGUAGE french,LANGUAGE_FIELD,SCORE_FIELD,PAYLOAD_FIELD,MAXTEXTFIELDS,TEMPORARY,NOOFFSETS,NOHL,NOFIELDS," +
    "NOFREQS,SKIPINITIALSCAN,INDEXALL";
  for (const [definition, name] of [
    ...options.split(",").map((option) => [`${option} SCHEMA f TAG`, option] as const),
    ["SCHEMA f TEXT PHONETIC dm:en", "PHONETIC"],
    ["SCHEMA f GEOSHAPE", "GEOSHAPE"],
    ["SCHEMA f VECTOR FLAT 2 TYPE FLOAT16", "TYPE FLOAT16"],
  ] as const)
    assertText(
      outcomeOf(() => schema(definition)),
      new RegExp(`^ERR ${name} is not supported: \\w`),
      definition,
    );
});

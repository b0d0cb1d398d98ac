import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../protocol/reply.ts";
import { parseSchema } from "../../search/syntax/schema.ts";
import { defaultStopWords } from "../../search/text/words.ts";
import { definitionOf, isSameDefinition } from "./definition.ts";

/** A field in the reply of Redis: its properties after the identifier and name, and its flags. */
type Attribute = readonly [properties: readonly Reply[], flags?: readonly string[]];

interface Index {
  readonly definition?: readonly Reply[];
  readonly attributes?: readonly Attribute[];
  readonly rest?: readonly Reply[];
}

/** Returns a reply in the form of Redis' search module, which has simple strings for names. */
function infoOf(resp: 2 | 3, { definition = [], attributes = [[["type", "GEO"]]], rest = [] }: Index): Reply {
  const map = (...items: readonly Reply[]): Reply =>
    resp === 2 ? items : new Map(items.flatMap((item, at) => (at % 2 === 0 ? [[item, items[at + 1]!]] : [])));
  const fields = attributes.map(([properties, flags = []], at) =>
    map(
      "identifier",
      `$.f${at}`,
      "attribute",
      `f${at}`,
      ...properties,
      ...(resp === 2 ? flags : ["flags", flags]),
    ),
  );
  const score = resp === 2 ? Buffer.from("0.5") : 0.5;
  return map(
    ...["index_name", "i", "index_options", []],
    ...[
      "index_definition",
      map("key_type", "JSON", "prefixes", ["é:", ""], "default_score", score, ...definition),
    ],
    ...["attributes", fields, "num_docs", 7, ...rest],
  );
}

const head = "ON JSON PREFIX 2 \xc3\xa9:  SCORE 0.5";
const vector = [
  "type",
  "VECTOR",
  "algorithm",
  "HNSW",
  "data_type",
  "FLOAT32",
  "dim",
  3,
  "distance_metric",
  "IP",
];

for (const resp of [2, 3] as const) {
  const convert = (index: Index): string => definitionOf(infoOf(resp, index)).join(" ");

  test(`each field type of Redis is converted, with flags in the order of FT.CREATE: RESP${resp}`, () => {
    const cases: readonly (readonly [Attribute, string])[] = [
      [
        [
          ["type", "TEXT", "WEIGHT", Buffer.from("2")],
          ["SORTABLE", "UNF", "NOSTEM"],
        ],
        "TEXT WEIGHT 2 NOSTEM SORTABLE UNF",
      ],
      [
        [
          ["type", "TAG", "SEPARATOR", ""],
          ["CASESENSITIVE", "SORTABLE", "INDEXEMPTY"],
        ],
        "TAG CASESENSITIVE INDEXEMPTY SORTABLE",
      ],
      [[["type", "TAG", "SEPARATOR", "|"], ["WITHSUFFIXTRIE"]], "TAG SEPARATOR | WITHSUFFIXTRIE"],
      [
        [
          ["type", "NUMERIC"],
          ["SORTABLE", "UNF", "NOINDEX"],
        ],
        "NUMERIC SORTABLE UNF NOINDEX",
      ],
      [[["type", "GEOSHAPE", "coord_system", "FLAT"]], "GEOSHAPE FLAT"],
      [
        [[...vector, "M", 16, "ef_construction", 200], ["INDEXMISSING"]],
        "VECTOR HNSW 10 TYPE FLOAT32 DIM 3 DISTANCE_METRIC IP M 16 EF_CONSTRUCTION 200 INDEXMISSING",
      ],
      [
        [[...vector.with(3, "SVS-VAMANA"), "compression", "NO_COMPRESSION"]],
        "VECTOR SVS-VAMANA 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC IP",
      ],
    ];
    assert.equal(
      convert({ attributes: cases.map(([attribute]) => attribute) }),
      `${head} SCHEMA ${cases.map(([, words], at) => `$.f${at} AS f${at} ${words}`).join(" ")}`,
    );
  });

  test(`options that kvorum lacks are kept, so that it rejects the index: RESP${resp}`, () => {
    for (const [index, words] of [
      [{ definition: ["filter", "@a>1", "default_language", "german"] }, " FILTER @a>1 LANGUAGE german"],
      [{ definition: ["score_field", "s", "indexes_all", "false"] }, " SCORE_FIELD s"],
      [{ definition: ["indexes_all", "true"] }, " INDEXALL ENABLE"],
      [{ rest: ["index_options", ["MAXTEXTFIELDS", "NOFREQS"]] }, " NOFREQS"],
      [{ rest: ["stopwords_list", []] }, " STOPWORDS 0"],
      [{ rest: ["stopwords_list", [Buffer.from("a"), "b"]] }, " STOPWORDS 2 a b"],
    ] as const)
      assert.equal(convert(index), `${head}${words} SCHEMA $.f0 AS f0 GEO`);
  });

  test(`a reply that cannot be converted exactly is an error: RESP${resp}`, () => {
    for (const [index, error] of [
      [{ definition: ["shiny", "yes"] }, /unknown property shiny/],
      [{ attributes: [[["type", "TAG", "depth", 4]]] }, /unknown property depth/],
      [{ attributes: [[["type", "TAG"], ["SHINY"]]] }, /unknown property SHINY/],
      [
        {
          attributes: [
            [
              ["type", "TAG"],
              ["SHINY", "SORTABLE"],
            ],
          ],
        },
        /unknown property SHINY/,
      ],
      [{ attributes: [[["type", "TAG", "SEPARATOR", "\ufffd"]]] }, /not UTF-8/],
      [{ attributes: [[["type", "VECTOR"]]] }, /unknown format/],
      [{ attributes: [[["type", "VECTOR", "index", ["dimensions", 3]]]] }, /unknown format/],
      [{ attributes: [[[]]] }, /unknown format/],
    ] as const)
      assert.throws(() => convert(index), error);
  });
}

/** Converts a reply of Valkey's search module, which has arrays in both protocols. Returns the words after the prefix. */
function fromValkey(
  field: readonly Reply[],
  rest: readonly Reply[] = [],
  definition: readonly Reply[] = [],
): string {
  const info = [
    ...["index_definition", ["key_type", "HASH", "prefixes", [""], ...definition]],
    ...["attributes", [["identifier", "f", "attribute", "f", ...field]], "state", "ready", ...rest],
  ];
  return definitionOf(info).slice(5).join(" ");
}

/** Splits text into the elements of a reply, in which integers are not strings. */
function items(text: string): Reply[] {
  return text.split(" ").map((word) => (/^\d\d+$/.test(word) ? Number(word) : word));
}

test("the fields of every release of Valkey's module are converted", () => {
  const nested = (algorithm: string): Reply[] => [
    ...["type", "VECTOR", "index"],
    [
      ...items("capacity 10240 dimensions 12 distance_metric L2 size 0 data_type FLOAT32 algorithm"),
      items(algorithm),
    ],
  ];
  const cases: readonly (readonly [release: string, field: readonly Reply[], words: string])[] = [
    ["1.0", items("type TAG SEPARATOR , size 1"), "TAG SEPARATOR ,"],
    ["1.0", items("type TAG SEPARATOR 1 CASESENSITIVE size 1"), "TAG SEPARATOR 1 CASESENSITIVE"],
    ["1.0", items("type NUMERIC size 0"), "NUMERIC"],
    [
      "1.0 and 1.2",
      nested("name HNSW m 16 ef_construction 200 ef_runtime 10"),
      "VECTOR HNSW 12 DIM 12 DISTANCE_METRIC L2 TYPE FLOAT32 M 16 EF_CONSTRUCTION 200 EF_RUNTIME 10",
    ],
    [
      "1.0 and 1.2",
      nested("name FLAT block_size 1024"),
      "VECTOR FLAT 8 DIM 12 DISTANCE_METRIC L2 TYPE FLOAT32 BLOCK_SIZE 1024",
    ],
    ["1.1", items("type TAG SEPARATOR , CASESENSITIVE 0 size 1"), "TAG SEPARATOR ,"],
    [
      "1.1",
      items(
        "type VECTOR algorithm FLAT data_type FLOAT32 dim 12 distance_metric IP block_size 64 capacity 10 size 0",
      ),
      "VECTOR FLAT 8 TYPE FLOAT32 DIM 12 DISTANCE_METRIC IP BLOCK_SIZE 64",
    ],
    [
      "1.2",
      items("user_indexed_memory 96 type TEXT WITH_SUFFIX_TRIE 1 NO_STEM 0 WEIGHT 1"),
      "TEXT WEIGHT 1 WITHSUFFIXTRIE",
    ],
    [
      "1.3",
      items("user_indexed_memory 96 type TAG SEPARATOR ; CASESENSITIVE 1 size 1 SORTABLE 1 UNF 0"),
      "TAG SEPARATOR ; CASESENSITIVE SORTABLE",
    ],
  ];
  for (const [release, field, words] of cases) {
    assert.equal(fromValkey(field), `SCHEMA f AS f ${words}`, release);
    assert.doesNotThrow(() => parseSchema(fromValkey(field).split(" ")));
  }
});

test("the text options of Valkey are omitted only if they have their usual values", () => {
  const usual = [
    ...["punctuation", ",.<>{}[]\"':;!@#$%^&*()-+=~/\\|?", "stop_words", [...defaultStopWords].reverse()],
    ...["with_offsets", "1", "min_stem_size", 4, "language", "english"],
  ];
  const field = items("type TEXT NO_STEM 1");
  assert.equal(fromValkey(field, usual, ["score_field", ""]), "SCHEMA f AS f TEXT NOSTEM");
  for (const [other, words] of [
    [["punctuation", ".,"], "PUNCTUATION .,"],
    [["stop_words", []], "STOPWORDS 0"],
    [["with_offsets", "0"], "NOOFFSETS"],
    [["min_stem_size", 6], "MINSTEMSIZE 6"],
    [["language", "french"], "LANGUAGE french"],
  ] as const)
    assert.equal(fromValkey(field, [...usual, ...other]), `${words} SCHEMA f AS f TEXT NOSTEM`);
});

test("a score that Redis omits is 0", () => {
  assert.match(fromValkey(["type", "GEO"], ["gc_stats", []]), /^SCORE 0 /);
});

test("a field named weight may follow a TEXT field", () => {
  const attributes = [
    ["identifier", "name", "attribute", "name", "type", "TEXT", "SORTABLE"],
    ["identifier", "weight", "attribute", "weight", "type", "NUMERIC"],
  ];
  const { fields } = parseSchema(definitionOf(["index_definition", [], "attributes", attributes]));
  assert.equal(fields.map(({ name, type }) => `${name} ${type}`).join(), "weight NUMERIC,name TEXT");
});

test("definitions are compared by their meaning", () => {
  const hnsw = (dimensions: number, tuning: string): string =>
    `SCHEMA v VECTOR HNSW 8 TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC L2 ${tuning}`;
  for (const [a, b, isSame] of [
    ["STOPWORDS 2 a b SCHEMA t TEXT", "STOPWORDS 2 b a SCHEMA t TEXT WEIGHT 1.0", true],
    ["SCORE 0.1 SCHEMA t TEXT", "SCORE 0.10000000149011612 SCHEMA t TEXT", true],
    ["SCORE 0.1 SCHEMA t TEXT", "SCORE 0.2 SCHEMA t TEXT", false],
    ["STOPWORDS 0 SCHEMA t TEXT", "SCHEMA t TEXT", false],
    ["SCHEMA n NUMERIC SORTABLE", "SCHEMA n NUMERIC SORTABLE UNF", true],
    ["ON JSON SCHEMA $.t TEXT SORTABLE", "ON JSON SCHEMA $.t TEXT SORTABLE UNF", true],
    ["SCHEMA t TEXT SORTABLE", "SCHEMA t TEXT SORTABLE UNF", false],
    [hnsw(2, "M 16"), hnsw(2, "EF_RUNTIME 20"), true],
    [hnsw(2, "M 16"), hnsw(3, "M 16"), false],
    ["SCHEMA a TAG b TEXT", "SCHEMA b TEXT a TAG", true],
    ["SCHEMA a TAG b TEXT", "SCHEMA a TEXT b TAG", false],
    ["SCHEMA s GEOSHAPE", "SCHEMA s GEOSHAPE", true],
    ["FILTER 1 SCHEMA t TEXT", "SCHEMA t TEXT", false],
  ] as const)
    assert.equal(isSameDefinition(a.split(" "), b.split(" ")), isSame, `${a} and ${b}`);
});

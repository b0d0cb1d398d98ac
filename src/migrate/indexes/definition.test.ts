import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../protocol/reply.ts";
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
      [{ attributes: [[["type", "TAG", "size", 4]]] }, /unknown property size/],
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
    ["SCHEMA s GEOSHAPE", "SCHEMA s GEOSHAPE", true],
    ["FILTER 1 SCHEMA t TEXT", "SCHEMA t TEXT", false],
  ] as const)
    assert.equal(isSameDefinition(a.split(" "), b.split(" ")), isSame, `${a} and ${b}`);
});

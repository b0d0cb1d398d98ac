import assert from "node:assert/strict";
import { test } from "node:test";
import { blob, hashOf, jsonOf, schemaOf } from "../../../test/support/search/fixtures.ts";
import { Meter, type MeterLimits } from "../../base/meter.ts";
import type { Reply } from "../../protocol/reply.ts";
import { PARTIAL, REPLY, ReplyDecoder } from "../../protocol/reply-decoder.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Document } from "../document.ts";
import { parseRequest } from "../syntax/request.ts";
import { type IndexStatistics, writeInfo } from "./info.ts";
import { writeResults } from "./results.ts";

/** Decodes the one reply that `write` writes. A map becomes an object. */
function replyOf(protocol: number, write: (out: ReplyWriter) => void): unknown {
  const out = new ReplyWriter();
  out.protocol = protocol;
  write(out);
  const decoder = new ReplyDecoder("text");
  decoder.push(out.cut(0));
  assert.equal(decoder.next(), REPLY);
  const reply = plain(decoder.value);
  assert.equal(decoder.next(), PARTIAL);
  return reply;
}

function plain(reply: Reply): unknown {
  if (reply instanceof Map)
    return Object.fromEntries([...reply].map(([name, value]) => [name, plain(value)]));
  return Array.isArray(reply) ? reply.map(plain) : reply;
}

const vector = "VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2";
const schemas = {
  HASH: schemaOf(`SCHEMA t AS u TEXT n NUMERIC v ${vector}`),
  JSON: schemaOf(`ON JSON SCHEMA $.n AS n NUMERIC $.l[*] AS l TAG $.v AS v ${vector}`),
};
const hash = hashOf({ t: "a\r\nb", d: "stored" });
const jsonText =
  '{"n":2.0,"l":["x\\"","y"],"b":true,"c":false,"z":null,"i":18446744073709551615,"o":{"k":[1]}}';
const json = jsonOf(jsonText);
const knn = "*=>[KNN 1 @v $b AS d]";

/** Returns the reply to a query that has 7 matches, of which `document` is the only one within its LIMIT. */
function search(
  document: Document,
  query: string,
  options: string,
  protocol = 2,
  meter = new Meter(),
): unknown {
  const words = [query, ..."DIALECT 2 PARAMS 2 b".split(" "), blob(1), ...options.split(" ").filter(Boolean)];
  const request = parseRequest(words, schemas[document.keyType]);
  const distances = new Map(request.distances.map((distance) => [distance, Math.fround(0.1)]));
  const results = { total: 7, hits: [{ id: 1, key: "k\n", score: 0.5, distances }] };
  return replyOf(protocol, (out) => [
    ...writeResults(out, request, results, () => document, { meter, isDue: () => true }),
  ]);
}

test("a result in RESP2 is a key, then its score and attributes if they were requested", () => {
  const cases: [string, unknown[]][] = [
    ["", [["t", "a\r\nb", "d", "stored"]]],
    ["SORTBY n", [["t", "a\r\nb", "d", "stored"]]],
    ["NOCONTENT", []],
    ["RETURN 0 WITHSCORES", ["0.5"]],
    ["RETURN 1 n WITHSCORES", ["0.5", []]],
    ["RETURN 5 d AS x n u", [["x", "stored", "u", "a\r\nb"]]],
  ];
  for (const [options, parts] of cases) assert.deepEqual(search(hash, "*", options), [7, "k\n", ...parts]);
});

test("RETURN gives the name of the key, unless a hash has such a field", () => {
  for (const document of [hash, json])
    assert.deepEqual(search(document, "*", "RETURN 4 __key __key AS k"), [
      7,
      "k\n",
      ["__key", "k\n", "k", "k\n"],
    ]);
  assert.deepEqual(search(hashOf({ __key: "own" }), "*", "RETURN 1 __key"), [7, "k\n", ["__key", "own"]]);
});

test("a sort key follows the score, and shows its type", () => {
  for (const [document, query, sort, key] of [
    [hash, "*", "SORTBY u", "$a\r\nb"],
    [hash, "*", "SORTBY n", null],
    [hash, "*", "", null],
    [json, "*", "SORTBY n", "#2"],
    [json, "*", "SORTBY l DESC", '$x"'],
    [hash, knn, "SORTBY d", "#0.10000000149011612"],
  ] as const) {
    const options = `${sort} WITHSORTKEYS WITHSCORES NOCONTENT`;
    assert.deepEqual(search(document, query, options), [7, "k\n", "0.5", key]);
    const { results } = search(document, query, options, 3) as { results: unknown };
    assert.deepEqual(results, [{ id: "k\n", score: 0.5, sortkey: key, values: [] }]);
  }
});

test("a result in RESP3 is a map", () => {
  const cases: [string, object][] = [
    ["", { extra_attributes: { t: "a\r\nb", d: "stored" } }],
    ["NOCONTENT", {}],
    ["RETURN 1 n WITHSCORES", { score: 0.5, extra_attributes: {} }],
  ];
  for (const [options, parts] of cases)
    assert.deepEqual(search(hash, "*", options, 3), {
      attributes: [],
      format: "STRING",
      results: [{ id: "k\n", ...parts, values: [] }],
      total_results: 7,
      warning: [],
    });
});

test("distances come first, and a JSON document follows its sort attribute", () => {
  const distance = ["d", "0.10000000149"];
  const cases: [Document, string, string, string[]][] = [
    [hash, knn, "", [...distance, "t", "a\r\nb"]],
    [hash, knn, "RETURN 2 t d", [...distance, "t", "a\r\nb"]],
    [hash, knn, "RETURN 1 t", ["t", "a\r\nb"]],
    [json, "*", "", ["$", jsonText]],
    [json, knn, "SORTBY d", [...distance, "$", jsonText]],
    [json, knn, "SORTBY n", [...distance, "n", "2", "$", jsonText]],
    [json, "*", "SORTBY n RETURN 1 $", ["$", jsonText]],
    [jsonOf('"a"'), "*", "SORTBY n", ["$", '"a"']],
  ];
  for (const [document, query, options, attributes] of cases)
    assert.deepEqual(search(document, query, options), [7, "k\n", attributes], options);
});

test("RETURN gives the first match of a JSON path, even if it is null", () => {
  const attributes = {
    l: 'x"',
    "$.b": "1",
    "$.c": "0",
    "$.z": null,
    "$.i": "18446744073709551615",
    "$.o": '{"k":[1]}',
  };
  const reply = search(json, "*", "RETURN 8 l $.b $.c $.z $.none b $.i $.o");
  assert.deepEqual(reply, [7, "k\n", Object.entries(attributes).flat()]);
});

test("the size and the work of a reply are limited", () => {
  const text = "x".repeat(1_000);
  const limited = (other: Partial<MeterLimits>): Meter => new Meter({ ...new Meter().limits, ...other });
  for (const document of [hashOf({ t: text }), jsonOf(`"${text}"`)]) {
    search(document, "*", "", 3, limited({ outputBytes: 1_200, steps: 5_000 }));
    assert.throws(() => search(document, "*", "", 3, limited({ outputBytes: 1_050 })), /LIMIT or RETURN/);
    assert.throws(() => search(document, "*", "", 3, limited({ steps: 1_000 })), /takes too long/);
  }
});

const built: IndexStatistics = {
  documents: 4,
  terms: 5,
  records: 8,
  bytes: 3 * 2 ** 20,
  vectorBytes: 2 ** 20,
  failures: 0,
  latestFailures: [],
  progress: 1,
  isPaused: false,
};

function info(protocol: 2, definition: string, other?: Partial<IndexStatistics>): unknown[];
function info(protocol: 3, definition: string, other?: Partial<IndexStatistics>): Record<string, unknown>;
function info(protocol: number, definition: string, other: Partial<IndexStatistics> = {}): unknown {
  return replyOf(protocol, (out) => writeInfo(out, "i\r", schemaOf(definition), { ...built, ...other }));
}

test("FT.INFO has its entries at the positions that node-redis 4 reads", () => {
  const reply = info(2, "ON JSON PREFIX 2 a\n b SCORE 0.5 STOPWORDS 1 X SCHEMA $.a TAG", { failures: 6 });
  const entries: [number, string, unknown][] = [
    [0, "index_name", "i\r"],
    [4, "index_definition", ["key_type", "JSON", "prefixes", ["a\n", "b"], "default_score", "0.5"]],
    [6, "attributes", [["identifier", "$.a", "attribute", "$.a", "type", "TAG", "SEPARATOR", ""]]],
    [8, "num_docs", 4],
    [12, "num_terms", 5],
    [14, "num_records", 8],
    [16, "inverted_sz_mb", "2"],
    [18, "vector_index_sz_mb", "1"],
    [30, "records_per_doc_avg", "2"],
    [32, "bytes_per_record_avg", "262144"],
    [38, "hash_indexing_failures", 6],
    [40, "indexing", 0],
    [42, "percent_indexed", "1"],
    [46, "cursor_stats", ["global_idle", 0, "global_total", 0, "index_capacity", 0, "index_total", 0]],
    [48, "stopwords_list", ["x"]],
    [50, "total_index_memory_sz_mb", "3"],
  ];
  for (const [at, ...entry] of entries) assert.deepEqual(reply.slice(at, at + 2), entry);
  assert.deepEqual(info(3, "STOPWORDS 0 SCHEMA a TAG").stopwords_list, []);
  assert.equal(info(3, "SCHEMA a TAG").stopwords_list, undefined);
});

test("FT.INFO describes the options and flags of each field", () => {
  const fields: [string, object, string[]][] = [
    ["TEXT", { WEIGHT: 1 }, []],
    ["TEXT WEIGHT 2.5 NOSTEM SORTABLE NOINDEX", { WEIGHT: 2.5 }, ["SORTABLE", "NOSTEM", "NOINDEX"]],
    ["TAG SEPARATOR \n CASESENSITIVE INDEXEMPTY", { SEPARATOR: "\n" }, ["CASESENSITIVE", "INDEXEMPTY"]],
    ["TAG WITHSUFFIXTRIE", { SEPARATOR: "," }, ["WITHSUFFIXTRIE"]],
    ["NUMERIC SORTABLE", {}, ["SORTABLE", "UNF"]],
    ["GEO INDEXMISSING", {}, ["INDEXMISSING"]],
    [
      "VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC IP M 4",
      { algorithm: "HNSW", data_type: "FLOAT32", dim: 2, distance_metric: "IP", M: 4, ef_construction: 200 },
      [],
    ],
  ];
  for (const [field, options, flags] of fields) {
    const definition = `SCHEMA a AS b ${field}`;
    const entries = { identifier: "a", attribute: "b", type: field.split(" ")[0], ...options };
    assert.deepEqual(info(3, definition).attributes, [{ ...entries, flags }]);
    assert.equal(String(info(2, definition)[7]), String([...Object.entries(entries).flat(), ...flags]));
  }
});

test("FT.INFO shows a paused build and the last failure", () => {
  const latestFailures = [{ key: "k\r\n", error: "e\r\n" }];
  const paused = { documents: 0, records: 0, progress: 0.25, isPaused: true, failures: 2, latestFailures };
  const reply = info(3, "SCHEMA a TAG", paused);
  const { indexing, percent_indexed, records_per_doc_avg, bytes_per_record_avg } = reply;
  assert.deepEqual([indexing, percent_indexed, records_per_doc_avg, bytes_per_record_avg], [1, 0.25, 0, 0]);
  assert.deepEqual(reply["Index Errors"], {
    "indexing failures": 2,
    "last indexing error": "e\r\n",
    "last indexing error key": "k\r\n",
    "background indexing status": "paused: maxmemory is reached",
  });
  assert.deepEqual(Object.values(info(3, "SCHEMA a TAG")["Index Errors"]!), [0, "N/A", "N/A", "OK"]);
});

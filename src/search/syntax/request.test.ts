import assert from "node:assert/strict";
import { test } from "node:test";
import { assertText, blob, describeQuery, hashes, outcomeOf } from "../../../test/support/search-syntax.ts";
import type { Request } from "../query.ts";
import { parseRequest } from "./request.ts";
import { parseSchema } from "./schema.ts";

function request(options: string, query = "*"): Request {
  return parseRequest([query, ...options.split(" ").filter(Boolean)], hashes);
}

function vectorRequest(query: string, options = ""): Request {
  return request(`PARAMS 6 b ${blob} k 7 name d DIALECT 2 ${options}`, query);
}

const fields = Object.fromEntries(hashes.fields.map((field) => [field.name, field]));

test("the defaults are ten whole documents by score, in dialect 1", () => {
  assert.deepEqual(request(""), {
    query: { kind: "all" },
    nearest: undefined,
    scorer: "BM25STD",
    sort: undefined,
    offset: 0,
    limit: 10,
    withScores: false,
    withSortKeys: false,
    returned: undefined,
    distances: [],
  });
  assert.equal(request("", "-x y").query.kind, "not");
});

test("options have any order and letter case", () => {
  const parsed = request(
    "withscores Limit 3 4 scorer bm25std verbatim language English sortby n desc withcount",
    "Cats",
  );
  assert.deepEqual([parsed.withScores, parsed.offset, parsed.limit], [true, 3, 4]);
  assert.deepEqual(parsed.sort, { by: fields.n, isDescending: true });
  assert.equal(describeQuery(parsed.query), "t|u=cats");
  assert.deepEqual(request("SORTBY @hidden ASC").sort, { by: fields.hidden, isDescending: false });
  assert.deepEqual(request("SORTBY t NOCONTENT").sort, { by: fields.t, isDescending: false });
});

test("FILTER and GEOFILTER are further conditions, which also apply before KNN", () => {
  for (const [query, options, same] of [
    ["*", "FILTER n (1 +inf", "@n:[(1 +inf]"],
    ["x | y", "filter n -inf (2.5 FILTER n 1 3", "(x | y) @n:[-inf (2.5] @n:[1 3]"],
    ["x", "GEOFILTER p 13.4 52.5 10 KM", "x @p:[13.4 52.5 10 km]"],
    ["*=>[KNN 1 @v $b]", "FILTER n 1 2", "@n:[1 2]=>[KNN 1 @v $b]"],
    ["the", "FILTER n 1 2", "the"],
  ] as const)
    assert.deepEqual(vectorRequest(query, options), vectorRequest(same));
  assert.equal(request("FILTER t 1 2").query.kind, "none");
});

test("dialect 2 rejects a condition of another type than its field", () => {
  const conditions = {
    TEXT: [":x", ':"x y"', ":(x | y)", ":xy*", ":%x%", ":the", ":2020", "|t:x"],
    TAG: [":{x}"],
    NUMERIC: [":[1 2]", ":[1]", ">1", "!=1"],
    GEO: [":[1 2 3 km]"],
  };
  for (const { name, type } of hashes.fields.filter((field) => /^\w+$/.test(field.name)))
    for (const [expected, texts] of Object.entries(conditions))
      for (const query of texts.map((text) => `-@${name}${text}`)) {
        assert.equal(typeof request("", query), "object");
        const outcome = outcomeOf(() => request("DIALECT 2", query));
        if (type === expected) assert.equal(typeof outcome, "object", query);
        else assert.equal(outcome, `Expected a ${expected} field at offset 1 near ${name}`, query);
      }
  assert.equal(
    outcomeOf(() => request("DIALECT 2", "@t|n:x")),
    "Expected a TEXT field at offset 3 near n",
  );
});

test("RETURN names fields, other hash fields and paths", () => {
  for (const options of ["NOCONTENT", "RETURN 0", "NOCONTENT RETURN 1 t"])
    assert.deepEqual(request(options).returned, []);
  assert.deepEqual(request("RETURN 5 t as title $.x $.x RETURN 1 n").returned, [
    { name: "title", source: fields.t },
    { name: "$.x", source: { identifier: "$.x", path: undefined } },
    { name: "n", source: fields.n },
  ]);
  const json = parseSchema("ON JSON SCHEMA $.a.b AS ab TAG".split(" "));
  const { returned } = parseRequest("* RETURN 4 ab $ $.c other".split(" "), json);
  assert.deepEqual(
    returned?.map(({ source }) => ("path" in source ? source.path?.segments.length : -1)),
    [2, 0, 1, undefined],
  );
  assert.match(
    String(outcomeOf(() => parseRequest("* RETURN 1 $[".split(" "), json))),
    /^Invalid JSONPath `\$\[`/,
  );
});

test("KNN names its distance in either form, and accepts tuning", () => {
  for (const [clause, name] of [
    ["[KNN 7 @v $b]", "__v_score"],
    ["[ knn $k @v $b EF_RUNTIME $k as d HYBRID_POLICY batches BATCH_SIZE 5 ]", "d"],
    ["[KNN 7 @v $b AS $name EPSILON 0.1 SEARCH_WINDOW_SIZE 9 USE_SEARCH_HISTORY AUTO]", "d"],
    ["[KNN 7 @v $b]=>{$ef_runtime: 20; $yield_distance_as: x\\-y}", "x-y"],
  ] as const) {
    const { nearest, distances, sort, returned } = vectorRequest(
      `*=>${clause}`,
      `SORTBY ${name} RETURN 1 ${name}`,
    );
    assert.deepEqual(nearest, {
      count: 7,
      distance: { field: fields.v, vector: Float32Array.of(1.5, -2), name },
    });
    for (const same of [distances[0], sort?.by, returned?.[0]?.source]) assert.equal(same, nearest?.distance);
  }
});

test("the distances are those with a name", () => {
  const range = "@v:[VECTOR_RANGE 1 $b]";
  const { distances } = vectorRequest(`(${range} | ${range}=>{$YIELD_DISTANCE_AS: r})=>[KNN 0 @v $b AS d]`);
  assert.deepEqual(
    distances.map(({ name }) => name),
    ["r", "d"],
  );
});

test("invalid vector clauses are rejected", () => {
  for (const [clause, expected] of [
    [
      "[KNN 1 @v $k]",
      "Error parsing vector similarity query: query vector blob size (1) does not match index's expected size (8).",
    ],
    ["[KNN 1 @v $c]", "No such parameter `c`"],
    ["[KNN 1 @t $b]", "Expected a VECTOR field, but `t` is not one"],
    ["[KNN -1 @v $b]", /^Bad arguments for KNN/],
    ["[KNN 1000001 @v $b]", /^TOO_LARGE KNN/],
    ["[KNN 1 v $b]", "Syntax error at offset 10 near v"],
    ["[TOP 1 @v $b]", "Syntax error at offset 4 near TOP"],
    ["[KNN 1 @v $b AS]", "Syntax error at offset 18 near AS"],
    ["[KNN 1 @v $b AS n]", "Property `n` already exists in schema"],
    ["[KNN 1 @v $b AS d AS e]", "Property `e` specified more than once"],
    ["[KNN 1 @v $b SPEED 1]", "Invalid attribute SPEED"],
    ["[KNN 1 @v $b EF_RUNTIME x]", /^Bad arguments for EF_RUNTIME/],
    ["[KNN 1 @v $b HYBRID_POLICY x]", /BATCHES or ADHOC_BF$/],
  ] as const)
    assertText(
      outcomeOf(() => vectorRequest(`*=>${clause}`)),
      expected,
      clause,
    );
  assert.equal(vectorRequest("*=>[KNN 1000000 @v $b]").nearest?.count, 1_000_000);
  const twice = "@v:[VECTOR_RANGE 1 $b]=>{$YIELD_DISTANCE_AS: d}=>[KNN 1 @v $b AS d]";
  assert.equal(
    outcomeOf(() => vectorRequest(twice)),
    "Property `d` specified more than once",
  );
});

test("invalid options are rejected", () => {
  assert.equal(request("LIMIT 1000000 1000000").limit, 1_000_000);
  for (const [options, expected] of [
    ["LIMIT 0 1000001", "LIMIT exceeds maximum of 1000000"],
    ["LIMIT 1000001 1", "OFFSET exceeds maximum of 1000000"],
    ["LIMIT 0 -1", /^Bad arguments for LIMIT/],
    ["LIMIT 0", /^Bad arguments for LIMIT/],
    ["SORTBY price", "Property `price` not loaded nor in schema"],
    ["SORTBY t SORTBY n", "Multiple SORTBY steps are not allowed"],
    ["SORTBY v", /^ERR SORTBY a VECTOR field is not supported/],
    ["SORTBY p", /^ERR SORTBY a GEO field is not supported/],
    ["FILTER n 1", /^Bad arguments for FILTER/],
    ["FILTER n 1 nan", "Bad arguments for FILTER: expected a number instead of `nan`"],
    ["FILTER t 1 2 DIALECT 2", "Expected a NUMERIC field: `t`"],
    ["FILTER price 1 2 DIALECT 2", "Unknown field: `price`"],
    ["GEOFILTER n 1 2 3 km DIALECT 2", "Expected a GEO field: `n`"],
    ["GEOFILTER p 1 2 3 yd", /the unit m, km, mi or ft$/],
    ["RETURN 2 t", /^Bad arguments for RETURN/],
    ["RETURN 2 t AS", /^Bad arguments for AS/],
    ["PARAMS 1 x", /^Bad arguments for PARAMS/],
    ["PARAMS 4 x 1 x 2", "Duplicate parameter `x`"],
    ["fast\r\n", "Unknown argument `fast  `"],
  ] as const)
    assertText(
      outcomeOf(() => request(options)),
      expected,
      options,
    );
});

test("the other options of Redis are rejected by name", () => {
  const options =
    "INFIELDS,INKEYS,NOSTOPWORDS,SLOP,INORDER,TIMEOUT,HIGHLIGHT,SUMMARIZE,EXPANDER," +
    "EXPLAINSCORE,PAYLOAD,WITHPAYLOADS,WITHOUTCOUNT,DIALECT 0,DIALECT 3,DIALECT 4,SCORER DISMAX,LANGUAGE german";
  for (const option of options.split(","))
    assertText(
      outcomeOf(() => request(option)),
      new RegExp(`^ERR ${option} is not supported: \\w`),
      option,
    );
});

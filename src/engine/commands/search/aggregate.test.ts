import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import {
  argumentsOf,
  commandOf,
  decode,
  type EngineClient,
  newestClient,
  show,
} from "../../../../test/support/engine/harness.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { ReplyError } from "../../../protocol/reply.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";

let c: EngineClient;

beforeEach(() => {
  c = newestClient();
  const vector = "v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2";
  c.run(
    "FT.CREATE",
    "i",
    ...`PREFIX 1 f: SCHEMA name TEXT type TAG SORTABLE size NUMERIC ${vector}`.split(" "),
  );
  const files = [
    ["running late", "PDF", "1.50"],
    ["runs", "png", "10"],
    ["report", "pdf", "3"],
  ] as const;
  for (const [i, [name, type, size]] of files.entries())
    c.run("HSET", `f:${i}`, "name", name, "type", type, "size", size, "v", floatOf(i));
  c.run("HSET", "f:3", "name", "notes", "other", "x");
});

function floatOf(number: number): Buffer {
  return Buffer.from(Float32Array.of(number).buffer);
}

/** Returns the total and the rows of an aggregation whose arguments are separated by spaces, or its error. */
function rows(pipeline: string, query: string = "*", ...rest: (string | Buffer)[]): string {
  const reply = c.reply("FT.AGGREGATE", "i", query, ...pipeline.split(" ").filter(Boolean), ...rest);
  return reply instanceof ReplyError ? reply.message : (reply as unknown[]).join(" | ");
}

test("each reducer has the result of Redis", () => {
  for (const [reduction, result] of Object.entries({
    "COUNT 0": "4",
    "COUNT_DISTINCT 1 @type": "2",
    "COUNT_DISTINCTISH 1 @name": "4",
    "SUM 1 @size": "14.5",
    "SUM 1 @name": "nan",
    "AVG 1 @size": "4.83333333333",
    "MIN 1 size": "1.5",
    "MAX 1 @name": "-inf",
    "STDDEV 1 @size": "4.53688586294",
    "QUANTILE 2 @size 0.5": "3",
    "QUANTILE 2 @size 0": "1.5",
    "TOLIST 1 @type": "pdf,png",
    "FIRST_VALUE 1 @name": "running late",
    "FIRST_VALUE 4 @name BY @size DESC": "runs",
    "RANDOM_SAMPLE 2 @size 0": "",
    "COLLECT 11 FIELDS 2 @__key @size SORTBY 2 @size DESC LIMIT 0 2": "__key,f:1,size,10,__key,f:2,size,3",
    "COLLECT 4 FIELDS 1 @type DISTINCT": "type,pdf,type,png,",
  }))
    assert.equal(rows(`GROUPBY 0 REDUCE ${reduction} AS r`), `1 | r,${result}`, reduction);
  assert.equal(
    rows("GROUPBY 0 REDUCE FIRST_VALUE 3 @size BY @size"),
    "1 | __generated_aliasfirst_valuesize,by,size,1.5",
  );
  assert.equal(rows("LOAD * GROUPBY 0 REDUCE COLLECT 2 FIELDS * AS r", "notes"), "1 | r,name,notes,other,x");
  assert.equal(rows("GROUPBY 0 REDUCE COUNT 0", "nothing"), "0");
});

test("FIRST_VALUE prefers any key to null", () => {
  const key = "LOAD 1 size APPLY case(exists(@size),@size,NULL) AS k";
  assert.equal(rows(`${key} GROUPBY 0 REDUCE FIRST_VALUE 3 @name BY @k AS r`), "1 | r,running late");
});

test("RANDOM_SAMPLE draws evenly from its group", () => {
  for (let i = 0; i < 1_000; i++) c.run("HSET", `f:s${i}`, "type", "many", "size", i);
  const sample = rows("GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @size 200 AS r", "@type:{many}").split(",").slice(1);
  assert.equal(new Set(sample).size, 200);
  for (let quarter = 0; quarter < 4; quarter++)
    assert.ok(sample.filter((size) => Math.floor(Number(size) / 250) === quarter).length > 30);
});

test("a missing value has the group null, and a list has a group for each element", () => {
  assert.equal(c.run("FT.AGGREGATE", "i", "notes", "GROUPBY", 1, "@type"), '[1, ["type", nil]]');
  assert.equal(
    rows("APPLY", "run", "split(@name, ' ')", "AS", "word", "GROUPBY", "1", "@word"),
    "3 | word,late | word,running | word,runs",
  );
});

test("LOAD returns the text of the document, and a SORTABLE field otherwise has its sort value", () => {
  assert.equal(rows("LOAD 5 @__key type AS t missing", "late"), "1 | __key,f:0,t,PDF");
  assert.equal(rows("SORTBY 1 @type", "late"), "1 | type,pdf");
  assert.match(rows("LOAD * APPLY @size*2 AS double", "late"), /^1 \| double,3,.*size,1\.50/);
  assert.equal(rows("LOAD * FILTER exists(@other)"), "1 | name,notes,other,x");
  c.run("FT.CREATE", "j", ..."ON JSON SCHEMA $.n AS n NUMERIC".split(" "));
  c.run("JSON.SET", "doc", "$", '{"n":null}');
  assert.equal(c.run("FT.AGGREGATE", "j", "*", "FILTER", "@n!=1"), '[1, ["n", nil]]');
  c.run("JSON.SET", "doc", "$", '{"n":2,"list":[1,"a"],"yes":true}');
  assert.equal(
    c.run("FT.AGGREGATE", "j", ..."* LOAD 4 $.list $.yes AS yes APPLY @n+@yes AS sum LOAD *".split(" ")),
    show([
      1,
      ["$.list", '[1,"a"]', "yes", "1", "n", "2", "sum", "3", "$", '{"n":2,"list":[1,"a"],"yes":true}'].map(
        (text) => Buffer.from(text),
      ),
    ]),
  );
});

test("SORTBY and LIMIT are one step, which keeps ten rows by default and puts missing values last", () => {
  const sorted = "4 | size,10 | size,3";
  for (const pipeline of [
    "SORTBY 2 @size DESC MAX 2",
    "SORTBY 4 @size DESC MAX 2",
    "LIMIT 0 2 SORTBY 2 @size DESC",
    "SORTBY 2 @size DESC MAX 1 LIMIT 0 2",
  ])
    assert.equal(rows(pipeline), sorted, pipeline);
  assert.equal(
    rows("SORTBY 3 @type @size DESC"),
    "4 | type,pdf,size,3 | type,pdf,size,1.5 | type,png,size,10 | ",
  );
  assert.equal(rows("LIMIT 0 0"), "4");
  for (let i = 0; i < 20; i++) c.run("HSET", `f:s${i}`, "size", i);
  assert.equal(rows("SORTBY 1 @size").split("|").length, 1 + 10);
  assert.equal(rows("").split("|").length, 1 + 24);
});

test("scores, distances and matched terms are properties", () => {
  const score = (c.reply("FT.SEARCH", "i", "report", "WITHSCORES") as unknown[])[2];
  assert.equal(
    rows("ADDSCORES SCORER BM25STD", "report"),
    `1 | __score,${Number(Number(String(score)).toPrecision(12))}`,
  );
  assert.equal(
    rows("LOAD 1 __key APPLY 2*@d AS e DIALECT 2 PARAMS 2 q", "*=>[KNN 2 @v $q AS d]", floatOf(2)),
    "2 | d,0,__key,f:2,e,0 | d,1,__key,f:1,e,2",
  );
  assert.equal(rows("APPLY matched_terms() AS t", "(la* | run) -notes"), "2 | t,late,run | t,run");
  assert.equal(rows("APPLY matched_terms(1) AS t VERBATIM", "late running | run"), "1 | t,late");
  assert.equal(rows("APPLY matched_terms(0) AS t VERBATIM", "late running"), "1 | t,late,running");
});

test("RESP3 has a map for each row", () => {
  const words = "FT.AGGREGATE i late LOAD 1 size".split(" ");
  const out = new ReplyWriter();
  out.protocol = 3;
  c.engine.executor.read(commandOf(words), argumentsOf(words), 0, out, c.now);
  assert.equal(
    out.textFrom(0).replaceAll("\r\n", " "),
    "%5 +attributes *0 +format +STRING +results *1 %2 +extra_attributes %1 $4 size $3 1.5 +values *0 +total_results :1 +warning *0 ",
  );
});

test("an invalid pipeline is rejected with its cause", () => {
  for (const [pipeline, error] of Object.entries({
    "APPLY @size+1 AS n": /^Could not find the value .* for size$/,
    "APPLY @name+1 AS n": /^Invalid numeric value/,
    "SORTBY 1 @other": /^Property `other` not loaded nor in schema/,
    "SORTBY 1 @__score": /^Property `__score` not loaded/,
    "GROUPBY 1 @type SORTBY 1 @size": /^Property `size` not loaded nor in pipeline/,
    "GROUPBY 1 @type LOAD 1 @size": /^LOAD cannot follow GROUPBY/,
    "GROUPBY 1 @type REDUCE COUNT 0 AS type": /specified more than once/,
    "GROUPBY 0 REDUCE HLL 1 @size": /^No such reducer: HLL/,
    "GROUPBY 0 REDUCE SUM 2 @size @size": /^Bad arguments for SUM/,
    "GROUPBY 0 REDUCE QUANTILE 2 @size 2": /^Bad arguments for QUANTILE/,
    "SORTBY 1 @size SORTBY 1 @type": /^Multiple SORTBY/,
    "SORTBY 0": /^Bad arguments for SORTBY/,
    "LIMIT -1 1": /^Bad arguments for LIMIT/,
    "LOAD 2 @size": /^Bad arguments for LOAD/,
    "TIMEOUT 5": /^ERR TIMEOUT is not supported/,
    "DIALECT 3": /^ERR DIALECT 3 is not supported/,
    NOCONTENT: /^Unknown argument `NOCONTENT`/,
  }))
    assert.match(rows(pipeline), error, pipeline);
});

test("groups need memory only for themselves, and values that double are stopped", () => {
  for (let i = 0; i < 3_000; i++) c.run("HSET", `f:s${i}`, "type", i % 2, "size", i);
  using _ = lowerLimits({ searchHeapBytesMax: 20_000, aggregationRowStepsMax: 1_000_000 });
  const reductions = "REDUCE COUNT 0 REDUCE AVG 1 @size REDUCE FIRST_VALUE 3 @size BY @size";
  assert.match(rows(`GROUPBY 1 @type ${reductions}`), /^5 \|/);
  assert.match(rows("LOAD * SORTBY 1 @size MAX 3"), /^3004 \|/);
  for (const pipeline of ["GROUPBY 1 @size", "LOAD *", "GROUPBY 0 REDUCE TOLIST 1 @size"])
    assert.match(rows(pipeline), /^TOO_LARGE FT.AGGREGATE needs too much memory/, pipeline);
  assert.match(rows("APPLY format('%s%s',@name,@name) AS name ".repeat(40), "notes"), /^TOO_LARGE one row/);
  c.run("HSET", "f:3", "other", "x".repeat(1_000_000));
  assert.match(rows("LOAD *", "notes"), /^TOO_LARGE one row/);
  const lists = ["a", "b", "c"].map((name) => `APPLY split('${"x,".repeat(100)}') AS ${name}`);
  assert.match(rows(`${lists.join(" ")} GROUPBY 3 @a @b @c`, "notes"), /^TOO_LARGE one row/);
});

test("an aggregation takes turns, and its rows are those of the state in which it began", () => {
  for (let i = 0; i < 300; i++) c.run("HSET", `f:s${i}`, "name", i % 2, "size", 1);
  const words = "FT.AGGREGATE i @size:[1,1] GROUPBY 1 @name REDUCE SUM 1 @size AS s".split(" ");
  words[2] = "@size:[1 1]";
  c.run(...words);
  using _ = lowerLimits({ searchStepsPerSlice: 2_000 });
  const out = new ReplyWriter();
  const slice = c.engine.executor.read(commandOf(words), argumentsOf(words), 0, out, c.now);
  assert.ok(typeof slice === "function");
  let slices = 0;
  for (; !slice(); slices++) c.run("HSET", `f:s${299 - slices}`, "name", "changed");
  assert.ok(slices > 50);
  assert.equal(show(decode(out)[0]!), '[2, ["name", "0", "s", "150"], ["name", "1", "s", "150"]]');
});

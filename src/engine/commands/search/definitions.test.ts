import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { tooMuch } from "../../../../sim/run/collections.ts";
import { EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { parseSchema } from "../../../search/syntax/schema.ts";
import { heapBytesOf } from "../../state/indexes/definitions.ts";

let c: EngineClient;

/** Executes commands that are separated by semicolons, and returns the last reply. */
function run(lines: string): string {
  return lines.split("; ").reduce((_, line) => c.run(...line.split(" ")), "");
}

function found(index: string, query: string = "*"): string {
  return run(`FT.SEARCH ${index} ${query} NOCONTENT DIALECT 2`);
}

beforeEach(() => {
  c = newestClient();
  run("HSET a:1 t x n 1 weight 2; HSET b:1 t y");
  run("FT.CREATE a PREFIX 1 a: SCHEMA t TEXT; FT.CREATE b PREFIX 1 b: SCHEMA t TAG");
});

test("FT.ALTER indexes the new fields of existing keys, and keeps the aliases", () => {
  assert.equal(run("FT.ALIASADD both a; FT.SEARCH a x NOCONTENT"), '[1, "a:1"]');
  assert.equal(run("FT.ALTER both SCHEMA ADD n NUMERIC SORTABLE t AS tag TAG"), "OK");
  assert.equal(found("a", "@n:[1]"), '[1, "a:1"]');
  assert.deepEqual(
    c.engine.indexes.find("a")!.schema.fields.map(({ name }) => name),
    ["t", "n", "tag"],
  );
  assert.equal(run("FT.ALTER a SCHEMA ADD weight NUMERIC"), "OK");
  for (const client of [c, new EngineClient(loadedCopy(c.engine))]) {
    c = client;
    assert.equal(found("both", "(x)(@n:[1])(@tag:{x})(@weight:[2])"), '[1, "a:1"]');
    const { all, heapBytes } = c.engine.indexDefinitions;
    assert.equal(heapBytes, heapBytesOf(all[0]!) + heapBytesOf(all[1]!));
  }
});

test("a new field that is named like an option changes no other field", () => {
  const names =
    "sortable unf noindex indexmissing indexempty weight nostem phonetic separator casesensitive withsuffixtrie";
  const fieldsOf = (words: readonly string[]) =>
    Object.fromEntries(parseSchema(words).fields.map((field) => [field.name, { ...field, id: 0 }]));
  for (const type of ["TEXT", "TAG", "NUMERIC", "TEXT SORTABLE"])
    for (const name of names.split(" ")) {
      assert.equal(
        run(`FT.DROPINDEX i; FT.CREATE i SCHEMA f ${type}; FT.ALTER i SCHEMA ADD ${name} GEO`),
        "OK",
      );
      const expected = { ...fieldsOf(`SCHEMA f ${type}`.split(" ")), ...fieldsOf(["SCHEMA", name, "GEO"]) };
      assert.deepEqual(fieldsOf(c.engine.indexes.find("i")!.words), expected);
    }
  assert.match(run("FT.CREATE j SCHEMA weight TEXT; FT.ALTER j SCHEMA ADD nostem TEXT"), /read as an option/);
});

test("an invalid FT.ALTER changes nothing", () => {
  using _ = lowerLimits({ searchFieldsMax: 2 });
  const before = c.engine.indexes.find("a");
  for (const [rest, error] of [
    ["c SCHEMA ADD n TAG", /^-Unknown index name/],
    ["a SCHEMA DROP n TAG", /^-Unknown action/],
    ["a FIELDS ADD n TAG", /^-ALTER must be followed by SCHEMA/],
    ["a SKIPINITIALSCAN SCHEMA ADD n TAG", /^-ERR SKIPINITIALSCAN is not supported/],
    ["a SCHEMA ADD SORTABLE", /does not have a type/],
    ["a SCHEMA ADD t TAG", /^-Duplicate field in schema - t/],
    ["a SCHEMA ADD n TAG m TAG", /^-TOO_LARGE an index may have 2 fields/],
  ] as const)
    assert.match(run(`FT.ALTER ${rest}`), error);
  assert.equal(c.engine.indexes.find("a"), before);
});

test("an alias stands for its index in every command, and goes with it", () => {
  assert.equal(
    run("FT.ALIASADD live a; FT.ALIASUPDATE other a; FT.ALIASUPDATE live b; FT._LIST"),
    '["a", "b"]',
  );
  assert.equal(found("live"), '[1, "b:1"]');
  assert.equal(run("FT.ALIASADD again b; FT.ALIASLIST b"), '["again", "live"]');
  assert.equal(run("FT.TAGVALS live t"), '["y"]');
  assert.match(run("FT.INFO live"), /^\[index_name, b,/);
  assert.equal(run("FT.DROPINDEX other DD; EXISTS a:1 b:1"), "1");
  run("FT.CREATE a SCHEMA t TEXT");
  assert.deepEqual([found("other"), found("live")], ["-other: no such index", '[1, "b:1"]']);
  assert.equal(run("FT.ALIASDEL live; FT.SEARCH live *"), "-live: no such index");
  run("FT.ALIASADD live b; FLUSHDB");
  assert.equal(c.engine.indexDefinitions.aliases.size, 0);
  assert.equal(loadedCopy(c.engine).indexDefinitions.aliases.size, 0);
});

test("aliases and indexes share their names, which are limited and belong to database 0", () => {
  using _ = lowerLimits({ searchAliasesMax: 1, searchNameBytesMax: 5 });
  for (const [line, reply] of [
    ["FT.ALIASADD longer a", /^-TOO_LARGE an alias may have 5 bytes/],
    ["FT.ALIASADD live a", /^OK/],
    ["FT.ALIASADD live b", /^-Alias already exists/],
    ["FT.ALIASUPDATE live c", /^-Unknown index name/],
    ["FT.ALIASUPDATE next live", /^-Unknown index name/],
    ["FT.ALIASUPDATE a b", /^-Alias conflicts/],
    ["FT.CREATE live SCHEMA t TEXT", /^-Index already exists/],
    ["FT.ALIASDEL a", /^-Alias does not exist/],
    ["FT.ALIASADD next b", /^-TOO_LARGE there may be 1 aliases/],
    ["FT.ALIASUPDATE live b", /^OK/],
  ] as const)
    assert.match(run(line), reply, line);
  c.db = 1;
  for (const line of [
    "FT.ALIASDEL live",
    "FT.ALIASUPDATE live a",
    "FT.ALTER live SCHEMA ADD n TAG",
    "FT.INFO live",
  ])
    assert.match(run(line), /^-/, line);
});

test("a rollback restores definitions and aliases", () => {
  run("FT.ALIASADD live a; FT.ALIASADD old b");
  const lines = "FT.ALTER a SCHEMA ADD n NUMERIC; FT.ALIASUPDATE live b; FT.ALIASADD new a; FT.DROPINDEX b";
  c.transaction(...lines.split("; ").map((line) => line.split(" ")), [...tooMuch]);
  assert.deepEqual(
    ["live", "old", "new"].map((name) => found(name)),
    ['[1, "a:1"]', '[1, "b:1"]', "-new: no such index"],
  );
  assert.match(found("a", "@n:[1]"), /^-Unknown field/);
});

test("one transaction can replace an index with an alias of the same name", () => {
  assert.equal(found("a"), '[1, "a:1"]');
  assert.deepEqual(c.transaction(["FT.DROPINDEX", "a"], ["FT.ALIASADD", "a", "b"]), ["OK", "OK"]);
  assert.equal(found("a"), '[1, "b:1"]');
  run("FT.DROPINDEX a");
  c.engine.maintain();
  assert.equal(c.engine.indexes.residentBytes, 0);
});

test("FLOAT64 vectors keep their precision, in hashes and in JSON", () => {
  const blob = (...numbers: number[]): Buffer => Buffer.from(Float64Array.from(numbers).buffer);
  const vectors = { far: [1 + 2 ** -30, 0], near: [1 + 2 ** -40, 0], turned: [0, 1e100] };
  for (const [name, vector] of Object.entries(vectors)) {
    c.run("HSET", `HASH:${name}`, "v", blob(...vector));
    c.run("JSON.SET", `JSON:${name}`, "$", JSON.stringify({ v: [[-1, 0], vector] }));
  }
  for (const [type, path] of [
    ["HASH", "v"],
    ["JSON", "$.v"],
  ])
    for (const [metric, order, distance] of [
      ["L2", "near far", 2 ** -80],
      ["IP", "far near", -(2 ** -30)],
      ["COSINE", "far near", 0],
    ] as const) {
      const options = `FLAT 6 TYPE FLOAT64 DIM 2 DISTANCE_METRIC ${metric}`;
      run(`FT.DROPINDEX v; FT.CREATE v ON ${type} SCHEMA ${path} AS v VECTOR ${options}`);
      const words = ["*=>[KNN 2 @v $v AS d]", "PARAMS", 2, "v", blob(1, 0), "RETURN", 1, "d", "DIALECT", 2];
      const [, first, attributes, second] = c.reply("FT.SEARCH", "v", ...words) as [
        number,
        Buffer,
        Buffer[],
        Buffer,
      ];
      assert.equal(`${first} ${second}`.replaceAll(`${type}:`, ""), order);
      assert.equal(Number(attributes[1]), Number(distance.toPrecision(12)));
      assert.match(run("FT.INFO v"), /data_type, FLOAT64/);
    }
});

test("FT.TAGVALS lists the tags that documents have now", () => {
  using _ = lowerLimits({ searchStepsPerSlice: 1 });
  run("HSET b:2 t Red,blue,y; HSET b:3 t gone; HSET b:4 t expired; PEXPIRE b:4 1; FT.TAGVALS b t; DEL b:3");
  c.now += 10;
  assert.equal(run("FT.TAGVALS b t"), '["blue", "red", "y"]');
  assert.deepEqual(
    ["a t", "b n", "c t"].map((rest) => run(`FT.TAGVALS ${rest}`)),
    ["-Not a tag field", "-No such field", "-c: no such index"],
  );
});

test("FT.CONFIG GET reports the limits that queries have", () => {
  using _ = lowerLimits({ searchResultsMax: 7 });
  assert.equal(run("FT.CONFIG GET maxsearchresults"), '[[MAXSEARCHRESULTS, "7"]]');
  assert.match(run("FT.CONFIG GET *"), /\[MINPREFIX, "2"\].*\[DEFAULT_DIALECT, "1"\]/);
  assert.equal(run("FT.CONFIG GET NOGC"), "[]");
  assert.match(run("FT.CONFIG SET TIMEOUT 1"), /^-ERR FT.CONFIG SET is not supported/);
});

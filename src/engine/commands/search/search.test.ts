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
import { ReplyWriter } from "../../../protocol/reply-writer.ts";

let c: EngineClient;

beforeEach(() => {
  c = newestClient();
});

function create(definition: string): void {
  assert.equal(c.run("FT.CREATE", "i", ...definition.split(" ")), "OK");
}

/** Returns the total and the keys of a query's result. */
function found(query: string, ...options: (string | number | Buffer)[]): string {
  const reply = c.reply("FT.SEARCH", "i", query, "NOCONTENT", "DIALECT", 2, ...options);
  return Array.isArray(reply) ? reply.join(" ") : show(reply);
}

function infoOf(name: string): number {
  const reply = (c.reply("FT.INFO", "i") as unknown[]).map(String);
  return Number(reply[reply.indexOf(name) + 1]);
}

/** Starts a read that needs slices, and returns a function that runs one and returns the reply once there is one. */
function startRead(...words: string[]): () => string | undefined {
  const out = new ReplyWriter();
  const slice = c.engine.executor.read(commandOf(words), argumentsOf(words), 0, out, c.now);
  assert.ok(typeof slice === "function");
  return () => (slice() ? show(decode(out)[0]!) : undefined);
}

function vector(...numbers: number[]): Buffer {
  return Buffer.from(Float32Array.from(numbers).buffer);
}

test("a query finds the keys that existed before the index, and follows every later change", () => {
  c.run("HSET", "a:1", "tag", "x");
  c.run("HSET", "b:1", "tag", "x");
  c.run("JSON.SET", "a:json", "$", '{"tag":"x"}');
  create("PREFIX 1 a: SCHEMA tag TAG");
  assert.equal(c.run("FT.SEARCH", "i", "@tag:{x}"), '[1, "a:1", ["tag", "x"]]');
  c.run("RENAME", "b:1", "a:2");
  assert.equal(found("@tag:{x}"), "2 a:1 a:2");
  c.run("HSET", "a:1", "other", "1");
  assert.equal(found("@tag:{x}"), "2 a:2 a:1");
  c.run("SET", "a:2", "text");
  assert.equal(found("@tag:{x}"), "1 a:1");
  c.run("COPY", "a:1", "a:2", "REPLACE");
  c.run("HDEL", "a:1", "tag");
  assert.equal(found("@tag:{x}"), "1 a:2");
  c.run("SWAPDB", 0, 1);
  assert.equal(found("*"), "0");
  c.run("SWAPDB", 0, 1);
  assert.equal(found("*"), "2 a:2 a:1");
});

test("keys that are flushed while their database has another number leave the index", () => {
  create("SCHEMA tag TAG");
  c.run("HSET", "a", "tag", "x");
  assert.equal(found("*"), "1 a");
  for (const [db, ...words] of [
    [0, "SWAPDB", 0, 1],
    [1, "FLUSHDB"],
    [0, "HSET", "b", "tag", "x"],
    [0, "SWAPDB", 0, 1],
  ] as const)
    c.engine.executor.execute(commandOf(words), argumentsOf(words), db, new ReplyWriter());
  assert.equal(found("*"), "0");
});

test("keys and fields are excluded from their deadline on, before KNN chooses", () => {
  create("SCHEMA tag TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2");
  for (const n of [3, 2, 1]) c.run("HSET", `k${n}`, "tag", "x", "v", vector(n));
  c.run("PEXPIRE", "k1", 10);
  c.run("HPEXPIRE", "k2", 20, "FIELDS", 1, "v");
  const nearest = (): string => found("*=>[KNN 2 @v $q]", "PARAMS", 2, "q", vector(0));
  assert.equal(nearest(), "2 k1 k2");
  c.now += 10;
  assert.equal(nearest(), "2 k2 k3");
  c.now += 10;
  assert.equal(nearest(), "1 k3");
  assert.equal(found("@tag:{x}"), "2 k3 k2");
  assert.equal(c.engine.keyspaces[0]!.records, 3);
});

test("a query waits for the log only if one of its own documents has expired by the estimated time", () => {
  create("PREFIX 1 a SCHEMA tag TAG");
  for (const key of ["a", "b"]) c.run("HSET", key, "tag", "x", "other", "y");
  c.run("PEXPIRE", "b", 10);
  c.run("HPEXPIRE", "a", 20, "FIELDS", 1, "tag");
  const words = ["FT.SEARCH", "i", "@tag:{x}"];
  const readAfter = (ms: number) =>
    c.engine.executor.read(commandOf(words), argumentsOf(words), 0, new ReplyWriter(), c.now + ms);
  assert.deepEqual([readAfter(19), readAfter(20)], [true, false]);
});

test("shorter texts, rarer words and heavier fields rank first", () => {
  create("SCHEMA title TEXT WEIGHT 3 body TEXT");
  c.run("HSET", "long", "body", "user memories of the garden");
  c.run("HSET", "short", "body", "user");
  c.run("HSET", "titled", "title", "user", "body", "garden");
  c.run("HSET", "stemmed", "body", "users");
  assert.equal(found('"user"'), "3 titled short long");
  assert.equal(found("@body:(memories | garden)"), "2 long titled");
  assert.equal(found("@body:users"), "3 stemmed short long");
  // ln(1 + 3.5 / 1.5) · 2.2 / (1 + 1.2 · (0.25 + 0.75 · 3 / 2.25))
  const [, , score] = found("memories", "VERBATIM", "WITHSCORES").split(" ");
  assert.equal(Number(score).toFixed(6), "1.059496");
});

test("circles match across the date line and around a pole", () => {
  create("SCHEMA at GEO");
  c.run("HSET", "east", "at", "179.99,10");
  c.run("HSET", "west", "at", "-179.99,10.01");
  c.run("HSET", "north", "at", "0,85");
  c.run("HSET", "beyond", "at", "180,85");
  assert.equal(found("@at:[179.995 10 2 km]"), "2 east west");
  assert.equal(found("@at:[-179.995 10 2 km]"), "2 east west");
  assert.equal(found("@at:[-179.995 10 1.5 km]"), "1 west");
  assert.equal(found("@at:[0 85 1111 km]"), "1 north");
  assert.equal(found("@at:[0 85 1113 km]"), "2 north beyond");
});

test("the work of a selective query does not depend on the number of documents", () => {
  create("SCHEMA kind TAG owner TAG time NUMERIC text TEXT at GEO");
  const queries = [
    "@kind:{note} @owner:{ow7}",
    "@time:[0 +inf] @kind:{note} @time:[7 7]",
    "common -@owner:{ow1} w7",
    "@owner:{ow*} *mmon %commen% @time:[7 7]",
    "@kind:{note} @owner:{only*}",
    "@kind:{note} (@owner:{ow1|ow2} | w3)",
    "@kind:{note} @at:[0.7 0 1 km]",
  ];
  let count = 0;
  // Only a query that takes more steps than the limit fails.
  using _ = lowerLimits({ slicedWorkMax: 12_000 });
  for (; count < 1_000; count++)
    c.run(
      "HSET",
      count,
      "kind",
      "note",
      "owner",
      `ow${count}`,
      "time",
      count,
      "text",
      `common w${count}`,
      "at",
      `${count / 10},0`,
    );
  c.run("HSET", "single", "kind", "note", "owner", "only");
  assert.deepEqual(
    queries.map((query) => found(query, "LIMIT", 0, 0)),
    ["1", "1", "1", "1", "1", "3", "1"],
  );
  assert.match(found("@kind:{note} common"), /^-TOO_LARGE FT.SEARCH would take longer/);
});

test("a query waits for the build and sees the writes between its slices, and FT.INFO counts the keys ahead", () => {
  using _ = lowerLimits({ indexStepsPerSlice: 1 });
  for (let i = 0; i < 100; i++) c.run("HSET", `k${i}`, "n", i);
  create("SCHEMA n NUMERIC");
  assert.deepEqual(["indexing", "num_docs"].map(infoOf), [1, 100]);
  const step = startRead("FT.SEARCH", "i", "@n:[0 99]", "LIMIT", "0", "0");
  let [reply, removed] = [step(), 0];
  for (; reply === undefined; reply = step()) c.run("HSET", `k${removed++}`, "n", -1);
  assert.ok(removed > 3);
  assert.equal(reply, `[${100 - removed}]`);
  assert.deepEqual(["indexing", "num_docs"].map(infoOf), [0, 100]);
});

test("a waiting query follows a replaced index, and fails if it is dropped", () => {
  using _ = lowerLimits({ indexStepsPerSlice: 1 });
  for (let i = 0; i < 100; i++) c.run("HSET", `k${i}`, "n", i);
  create("SCHEMA n NUMERIC");
  const [first, second] = [1, 2].map(() => startRead("FT.SEARCH", "i", "*", "LIMIT", "0", "0"));
  c.transaction(["FT.DROPINDEX", "i"], ["FT.CREATE", "i", "PREFIX", 1, "k1", "SCHEMA", "n", "TAG"]);
  let reply: string | undefined;
  while (reply === undefined) reply = first!();
  assert.equal(reply, "[11]");
  c.run("FT.DROPINDEX", "i");
  assert.equal(second!(), "-i: no such index");
});

for (const [how, elementsAtOnce] of [
  ["at once", 1_000],
  ["in slices", 1],
] as const)
  test(`DD deletes the documents ${how}, and no other key`, () => {
    using _ = lowerLimits({ elementsAtOnce, elementsPerSlice: 1 });
    create("PREFIX 2 a b SCHEMA n NUMERIC");
    for (const key of ["a1", "a2", "b1", "c1"]) c.run("HSET", key, "n", 1);
    c.run("HSET", "a-failed", "n", "x");
    c.run("SET", "a-string", "1");
    assert.deepEqual(["num_docs", "hash_indexing_failures"].map(infoOf), [3, 1]);
    const { revision } = c.engine;
    assert.equal(c.run("FT.DROPINDEX", "i", "dd"), "OK");
    assert.equal(c.turns > 1, elementsAtOnce === 1);
    assert.equal(c.engine.revision, revision + 1);
    assert.deepEqual((c.reply("KEYS", "*") as Buffer[]).map(String).sort(), ["a-failed", "a-string", "c1"]);
    assert.equal(c.run("FT.DROPINDEX", "i"), "-Unknown Index name");
    assert.equal(c.engine.indexes.residentBytes, 0);
  });

test("reads wait while DD has deleted some documents but not all", () => {
  using _ = lowerLimits({ elementsAtOnce: 1, elementsPerSlice: 1 });
  create("SCHEMA n NUMERIC");
  for (let i = 0; i < 10; i++) c.run("HSET", i, "n", i);
  const words = ["FT.DROPINDEX", "i", "DD"];
  const slice = c.engine.executor.execute(commandOf(words), argumentsOf(words), 0, new ReplyWriter())!;
  const states = new Set<string>();
  while (!slice()) states.add(`${c.engine.keyspaces[0]!.records < 10} ${c.engine.partlyWritten}`);
  assert.deepEqual([...states], ["false 0", "true 1"]);
  assert.equal(c.engine.partlyWritten, 0);
});

test("only database 0 has indexes, and flushing it drops them even if it is empty", () => {
  create("SCHEMA n NUMERIC");
  assert.equal(c.run("FT.CREATE", "i", "SCHEMA", "n", "TAG"), "-Index already exists");
  c.db = 1;
  assert.equal(c.run("FT.CREATE", "j", "SCHEMA", "n", "TAG"), "-Cannot create index on db != 0");
  assert.equal(c.run("FT.SEARCH", "i", "*"), "-i: no such index");
  c.run("FLUSHDB");
  c.db = 0;
  assert.equal(c.run("FT._LIST"), '["i"]');
  assert.equal(c.changes("FLUSHDB"), true);
  assert.equal(c.run("FT._LIST"), "[]");
});

test("FT.DROPINDEX accepts an empty option, and an error cuts a name that no index can have", () => {
  create("SCHEMA n NUMERIC");
  c.run("HSET", "a", "n", 1);
  assert.equal(c.run("FT.DROPINDEX", "i", "KEEP"), "-ERR syntax error");
  assert.equal(c.run("FT.DROPINDEX", "i", ""), "OK");
  assert.equal(c.run("DBSIZE"), "1");
  assert.equal(c.run("FT.INFO", "n".repeat(2_000)), `-${"n".repeat(1_024)}: no such index`);
});

test("a query looks at no expired key outside its index, and excludes keys with an absolute deadline", (t) => {
  create("PREFIX 1 a SCHEMA n NUMERIC");
  for (const key of ["a1", "a2", "b"]) c.run("HSET", key, "n", 1);
  c.run("PEXPIREAT", "a1", c.now + 10);
  c.run("PEXPIRE", "b", 5);
  c.now += 9;
  assert.equal(found("*", "LIMIT", 0, 0), "2");
  const lookups = t.mock.method(c.engine.keyspaces[0]!, "isLive");
  const walks = t.mock.method(c.engine.keyspaces[0]!.deadlines, "countUpTo");
  assert.equal(found("*", "LIMIT", 0, 0), "2");
  assert.equal(lookups.mock.callCount() + walks.mock.callCount(), 0);
  c.now++;
  assert.equal(found("*"), "1 a2");
});

test("too many marks discard only their own index, and repeated writes to a key are one mark", () => {
  using _ = lowerLimits({ indexMarkBytesMax: 100 });
  create("PREFIX 1 a SCHEMA n NUMERIC");
  c.run("FT.CREATE", "j", "PREFIX", 1, "b", "SCHEMA", "n", "NUMERIC");
  const { indexes } = c.engine;
  const progressAfter = (keyOf: (i: number) => string): number[] => {
    c.transaction(...Array.from({ length: 100 }, (_, i) => ["HINCRBY", keyOf(i).padEnd(200), "n", 1]));
    return indexes.all.map((definition) => indexes.statisticsOf(definition).progress);
  };
  assert.deepEqual(
    progressAfter(() => "a"),
    [1, 1],
  );
  assert.deepEqual(
    progressAfter((i) => `a${i}`),
    [0, 1],
  );
  assert.equal(found("*", "LIMIT", 0, 0), "101");
});

test("SORTBY puts missing values last, reverses ties with DESC, and takes a name with or without @", () => {
  create("SCHEMA n NUMERIC t TEXT SORTABLE u TEXT");
  c.run("HSET", "none", "other", 1);
  for (const [key, n, text] of [
    ["x", 2, "a"],
    ["y", 1, "B"],
    ["z", 2, "c"],
  ] as const)
    c.run("HSET", key, "n", n, "t", text, "u", text);
  assert.equal(found("*", "SORTBY", "n"), "4 y x z none");
  assert.equal(found("*", "SORTBY", "@n", "DESC"), "4 z x y none");
  assert.equal(found("*", "SORTBY", "t", "LIMIT", 1, 2), "4 y z");
  assert.equal(found("*", "SORTBY", "u"), "4 y x z none");
  assert.equal(found("*", "SORTBY", "!n"), "-Property `!n` not loaded nor in schema");
});

test("the distances of results count toward the memory of a query", () => {
  create("SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2");
  for (let i = 0; i < 10; i++) c.run("HSET", i, "v", vector(i));
  using _ = lowerLimits({ searchHeapBytesMax: 3_000 });
  const within = (attributes: string) =>
    found(`@v:[VECTOR_RANGE 100 $q]${attributes}`, "PARAMS", 2, "q", vector(0));
  assert.match(within(""), /^10 /);
  assert.match(within("=>{$YIELD_DISTANCE_AS: d}"), /^-TOO_LARGE FT.SEARCH needs too much memory/);
});

/** Returns the score of each key. */
function scores(query: string, ...options: string[]): Record<string, number> {
  const [, ...words] = found(query, "WITHSCORES", ...options).split(" ");
  return Object.fromEntries(words.flatMap((key, at) => (at % 2 === 0 ? [[key, Number(words[at + 1])]] : [])));
}

test("scores follow the formulas of Redis 8", () => {
  create("SCHEMA title TEXT WEIGHT 10.5 body TEXT WEIGHT 0.5 tag TAG n NUMERIC");
  // The lengths are 13 and 1, because each word counts with the whole part of its weight, and at least once.
  c.run("HSET", "long", "title", "rains", "body", "rains rainy snow", "tag", "x,y", "n", 1);
  c.run("HSET", "short", "body", "snow", "tag", "x");
  const [rare, common] = [Math.log(2), Math.log(1.2)];
  const bm25 = (f: number, length: number = 13): number =>
    (f * 2.2) / (f + 1.2 * (0.25 + (0.75 * length) / 7));
  for (const [query, expected, ...options] of [
    ["snow", { short: common * bm25(1, 1), long: common * bm25(1) }],
    ["rains", { long: rare * (bm25(11) + bm25(3)) }],
    ["@body:rains", { long: rare * bm25(11) }, "VERBATIM"],
    ["rains=>{$weight: 2}", { long: rare * (2 * bm25(11) + bm25(3)) }],
    ["rai*", { long: rare * bm25(11) }],
    ["*", { short: bm25(1, 1), long: bm25(1) }],
    ["@tag:{x|y} @n:[1]", { long: (common + rare) * bm25(1) }],
    ["-rains", { short: 0 }],
    ["snow", { short: 1, long: 1 / 11 }, "SCORER", "TFIDF"],
    ["rains @n:[1]", { long: (11 + 3 + 1) / 11 }, "SCORER", "TFIDF"],
  ] as const) {
    const rounded = (all: Record<string, number>) =>
      Object.entries(all).map(([key, score]) => [key, score.toFixed(9)]);
    assert.deepEqual(rounded(scores(query, ...options)), rounded(expected), query);
  }
  assert.deepEqual([found("*"), found("@tag:{x}")], ["2 long short", "2 long short"]);
});

test("a text is indexed in pieces, with all its words and repetitions", () => {
  using _ = lowerLimits({ searchPieceBytes: 16 });
  create("SCHEMA t TEXT NOSTEM g TAG");
  const words = Array.from({ length: 140_000 }, (_, i) => (i % 2 === 0 ? "often" : `w${i % 30_000}`));
  c.run("HSET", "k", "t", words.join(" "), "g", words.slice(0, 99).join());
  assert.equal(found('"w29999 often w1 often w3 often w5 often w7" @g:{w97}'), "1 k");
  assert.equal(found('"w1 w3"'), "0");
  assert.deepEqual(
    [scores("w1", "SCORER", "TFIDF"), infoOf("num_records")],
    [{ k: 5 / 70_000 }, 15_001 + 50],
  );
});

test("a read that waits for a build continues with the index that FT.ALTER or an alias has made current", () => {
  using _ = lowerLimits({ indexStepsPerSlice: 1, keysPerSlice: 1 });
  for (let i = 0; i < 100; i++) c.run("HSET", `${i % 2}:${i}`, "t", "x");
  for (const [change, total] of [
    ["FT.ALTER live SCHEMA ADD n NUMERIC", 100],
    ["FT.ALIASUPDATE live j", 50],
  ] as const) {
    c.run("FT.DROPINDEX", "i");
    create("SCHEMA t TAG");
    for (const line of ["FT.CREATE j PREFIX 1 1: SCHEMA t TAG", "FT.ALIASADD live i"])
      c.run(...line.split(" "));
    const reads = [startRead("FT.SEARCH", "live", "*", "LIMIT", "0", "0"), startRead("FT.INFO", "live")];
    assert.equal(c.run(...change.split(" ")), "OK");
    const [search, info] = reads.map(function finish(read): string {
      return read() ?? finish(read);
    });
    assert.equal(search, `[${total}]`);
    assert.match(info!, new RegExp(`num_docs, "?${total}\\b`));
  }
});

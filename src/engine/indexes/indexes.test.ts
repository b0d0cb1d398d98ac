import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import {
  argumentsOf,
  commandOf,
  type EngineClient,
  newestClient,
  show,
} from "../../../test/support/engine/harness.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { SnapshotImage } from "../snapshot/image.ts";
import { heapBytesOf } from "../state/indexes/definitions.ts";
import { IndexMemory } from "./index-memory.ts";

let c: EngineClient;

beforeEach(() => {
  c = newestClient();
});

function create(name: string, definition: string = "SCHEMA t TEXT"): string {
  return c.run("FT.CREATE", name, ...definition.split(" "));
}

/** Returns the number of matches in the index `i`, or the error. */
function count(query: string = "*", limit: number = 0): string {
  const reply = c.reply("FT.SEARCH", "i", query, "NOCONTENT", "LIMIT", 0, limit);
  return Array.isArray(reply) ? String(reply[0]) : show(reply);
}

function wordsOf(document: number, length: number): string {
  return Array.from({ length }, (_, i) => `d${document}w${i}`).join(" ");
}

function statistics() {
  return c.engine.indexes.statisticsOf(c.engine.indexes.find("i")!);
}

test("an index names the latest documents that still fail", () => {
  using _ = lowerLimits({ indexFailuresListed: 2 });
  const failing = (): string => {
    while (c.engine.maintain());
    const { failures, latestFailures } = statistics();
    for (const { error } of latestFailures) assert.match(error, /./);
    return [failures, ...latestFailures.map(({ key }) => key.slice(0, 4))].join(" ");
  };
  for (const key of ["b", "d", "a", "c"]) c.run("HSET", key, "n", "x");
  create("i", "SCHEMA n NUMERIC");
  assert.equal(failing(), "4 c a");
  for (const [line, expected] of [
    ["HSET c n 1", "3 a d"],
    ["HSET b n y", "3 b a"],
    ["RENAME a e", "3 e b"],
    [`RENAME e ${"long".repeat(200)}`, "3 long"],
    [`DEL ${"long".repeat(200)} b`, "1 d"],
    ["HDEL d n", "0"],
  ] as const) {
    const [name, ...words] = line.split(" ");
    c.run(name!, ...words);
    assert.equal(failing(), expected, line);
  }
});

const removals: Record<string, () => void> = {
  "FT.DROPINDEX": () => c.run("FT.DROPINDEX", "i"),
  FLUSHDB: () => c.run("FLUSHDB"),
  DEL: () => c.run("DEL", ...Array.from({ length: 20 }, (_, i) => i)),
  expiry: () => c.engine.advance(c.now + 2_000, 100),
};
for (const [name, remove] of Object.entries(removals))
  test(`the memory of an index is counted, and returns after ${name}`, () => {
    const { engine } = c;
    create("i");
    engine.maintain();
    const emptyBytes = engine.indexes.residentBytes;
    for (let i = 0; i < 20; i++) c.run("HSETEX", i, "PX", 1_000, "FIELDS", 1, "t", wordsOf(i, 50));
    assert.equal(count(), "20");
    assert.ok(engine.indexes.residentBytes > emptyBytes + 20 * 50 * 50);
    assert.ok(engine.residentBytes > engine.indexes.residentBytes + engine.keyspaces[0]!.usedBytes);
    remove();
    while (engine.maintain());
    if (engine.indexes.all.length === 0) assert.equal(engine.indexes.residentBytes, 0);
    else assert.ok(engine.indexes.residentBytes < emptyBytes + 20_000, `${engine.indexes.residentBytes}`);
  });

test("small indexes share pages, and leave the page count for log entries alone", () => {
  const { engine } = c;
  for (let i = 0; i < 20; i++) c.run("HSET", i, "t", wordsOf(i, i));
  const { leastLeft } = engine.pages;
  for (let i = 0; i < 10; i++) create(`i${i}`);
  const after = engine.pages.leastLeft;
  let taken = 0;
  const take = engine.pages.take.bind(engine.pages);
  engine.pages.take = () => {
    taken++;
    return take();
  };
  create("i");
  assert.equal(count(), "20");
  while (engine.maintain());
  assert.ok(taken < 10, `${taken} pages`);
  assert.deepEqual([after, engine.pages.leastLeft], [leastLeft, leastLeft]);
});

test("a paused build is no work, and continues when there is room", () => {
  const { engine } = c;
  for (let i = 0; i < 40; i++) c.run("HSET", i, "t", "x".repeat(50_000));
  engine.indexes.room.freeBytes = () => -1;
  create("i", "SCHEMA t TEXT SORTABLE NOINDEX");
  assert.match(count(), /^-OOM the index is incomplete/);
  assert.ok(engine.indexes.residentBytes < 1_600_000);
  assert.deepEqual([engine.maintain(), statistics().isPaused], [false, true]);
  engine.indexes.room.freeBytes = () => 1e9;
  while (engine.maintain());
  assert.deepEqual([statistics().progress, statistics().documents], [1, 40]);
});

/** Counts the keys that builds visit from now on. */
function countVisits(): { keys: number } {
  const keyspace = c.engine.keyspaces[0]!;
  const walk = keyspace.walk.bind(keyspace);
  const visits = { keys: 0 };
  keyspace.walk = (from, count, visit) =>
    walk(from, count, (handle, hash) => {
      visits.keys++;
      visit(handle, hash);
    });
  return visits;
}

function documentCounts(): number[] {
  const { indexes } = c.engine;
  return indexes.all.map((definition) => indexes.statisticsOf(definition).documents);
}

test("indexes that are created during a build, or built after SWAPDB, share one scan", () => {
  using _ = lowerLimits({ indexStepsPerSlice: 1 });
  for (let i = 0; i < 1_000; i++) c.run("HSET", `${i % 20}:${i}`, "t", "x");
  const visits = countVisits();
  for (let i = 0; i < 20; i++) {
    create(`i${i}`, `PREFIX 2 ${i}: ${i}:1 SCHEMA t TEXT`);
    c.engine.maintain();
  }
  while (c.engine.maintain());
  assert.deepEqual([visits.keys, documentCounts()], [2_000, Array(20).fill(50)]);
  for (const documents of [0, 50]) {
    c.run("SWAPDB", 0, 1);
    assert.ok(c.engine.indexes.isBuilding);
    while (c.engine.maintain());
    assert.deepEqual(documentCounts(), Array(20).fill(documents));
  }
  assert.equal(visits.keys, 3_000);
});

test("a query does not wait for the build of an older index", () => {
  using _ = lowerLimits({ indexStepsPerSlice: 1 });
  for (let i = 0; i < 500; i++) c.run("HSET", i, "t", "x");
  create("older");
  c.engine.maintain();
  create("i", "PREFIX 1 49 SCHEMA t TEXT");
  assert.equal(count(), "11");
  assert.ok(documentCounts()[1]! < 100);
});

test("a large document enters many indexes in several slices, even if it is written between them", () => {
  using _ = lowerLimits({ indexStepsPerSlice: 1 });
  c.run("HSET", "k", "t", wordsOf(0, 2_000));
  c.transaction(...["a", "b", "c", "i"].map((name) => ["FT.CREATE", name, "SCHEMA", "t", "TEXT"]));
  const { indexes, revision } = c.engine;
  indexes.buildUpTo(revision);
  assert.deepEqual(documentCounts(), [1, 0, 0, 0]);
  for (let i = 0; i < 4 && indexes.buildUpTo(revision) !== "ready"; i++) c.run("HSET", "k", "views", i);
  assert.deepEqual([indexes.isBuilding, documentCounts()], [false, [1, 1, 1, 1]]);
});

test("without page numbers, a changed document waits for a build instead of being lost", (t) => {
  create("i");
  c.run("HSET", "key", "t", "old");
  assert.equal(count("old"), "1");
  const hasPages = t.mock.getter(IndexMemory.prototype, "hasPages", () => false);
  c.run("HSET", "key", "t", "new");
  assert.match(count("new"), /^-OOM/);
  hasPages.mock.restore();
  assert.deepEqual([count("old"), count("new")], ["0", "1"]);
});

test("documents that are replaced in a full store cannot grow an index without bound", () => {
  create("i", "SCHEMA t TEXT SORTABLE NOINDEX");
  for (let i = 0; i < 14; i++) c.run("HSET", i, "t", "x");
  assert.equal(count(), "14");
  c.engine.indexes.room.freeBytes = () => -1;
  const large = Buffer.alloc(1_000_000, "x");
  for (let i = 0; i < 14; i++) {
    c.run("HSET", i, "t", large);
    if (i === 6) assert.equal(count(), "14");
  }
  assert.match(count(), /^-OOM/);
  assert.ok(c.engine.indexes.residentBytes < 11_000_000);
});

test("each write is indexed before the next, but small writes to a large document share an analysis", () => {
  using _ = lowerLimits({ indexStepsPerSlice: 1 });
  create("i");
  for (let i = 0; i < 5; i++) {
    c.run("HSET", i, "t", wordsOf(i, 1_000));
    c.engine.maintain();
    assert.equal(c.engine.indexes.hasMarks, false);
  }
  let analyses = 0;
  for (let i = 0; i < 400; i++) {
    c.run("HSET", 0, "views", i);
    c.engine.maintain();
    if (!c.engine.indexes.hasMarks) analyses++;
    assert.ok(c.engine.indexes.open(c.engine.indexes.all[0]!).marks.count <= 1);
  }
  assert.ok(analyses > 1 && analyses < 15, `${analyses} analyses`);
});

test("a transaction with too many marks makes the build start again", () => {
  using _ = lowerLimits({ indexMarkBytesMax: 1_000 });
  create("i");
  for (const [writes, isKept] of [
    [5, true],
    [300, false],
  ] as const) {
    count();
    c.transaction(...Array.from({ length: writes }, (_, i) => ["HSET", `${"k".repeat(100)}${i}`, "t", "x"]));
    assert.equal(c.engine.indexes.statisticsOf(c.engine.indexes.all[0]!).progress === 1, isKept);
    assert.equal(count("x"), `${writes}`);
  }
});

test("a query excludes more expired documents, and DD deletes more documents, than fit one batch", () => {
  create("i");
  for (let i = 0; i < 40; i++) {
    c.run("HSET", i, "t", "x");
    if (i % 2 === 0) c.run("PEXPIRE", i, 10);
  }
  c.run("SET", "other", "x");
  assert.equal(count(), "40");
  using _ = lowerLimits({ indexMarkBytesMax: 10, searchDeletedKeyBytes: 10 });
  c.now += 20;
  assert.equal(count(), "20");
  assert.equal(c.run("FT.DROPINDEX", "i", "DD"), "OK");
  assert.equal(c.run("KEYS", "*"), '["other"]');
});

test("a snapshot that advances between the slices of DD has every document", () => {
  using _ = lowerLimits({ elementsAtOnce: 1, elementsPerSlice: 1 });
  create("i");
  for (let i = 0; i < 50; i++) c.run("HSET", `document${i}`, "t", "x");
  const image = new SnapshotImage(c.engine);
  const words = ["FT.DROPINDEX", "i", "DD"];
  const slice = c.engine.executor.execute(commandOf(words), argumentsOf(words), 0, new ReplyWriter())!;
  const keyspace = c.engine.keyspaces[0]!;
  while (keyspace.records > 25) slice();
  const saved: number[] = [];
  const { save } = keyspace.saver!;
  keyspace.saver!.save = function (handle) {
    saved.push(handle);
    return save.call(this, handle);
  };
  // The deleted records are already in a chunk. Otherwise the cursor would search for them forever.
  assert.ok(!keyspace.hasUncommitted);
  const remaining = keyspace.records;
  while (image.next(10));
  assert.equal(saved.length, remaining);
  while (!slice());
  image.close();
  assert.equal(c.run("DBSIZE"), "0");
});

test("the number of indexes, their names and the heap of their definitions are limited", () => {
  assert.equal(create("n".repeat(1_024)), "OK");
  assert.match(create("n".repeat(1_025)), /^-TOO_LARGE the name of an index may have 1024 bytes/);
  {
    using _ = lowerLimits({ searchIndexesMax: 2 });
    assert.equal(create("a"), "OK");
    assert.match(create("b"), /^-TOO_LARGE there may be 2 indexes/);
  }
  const definitions = c.engine.indexDefinitions;
  using _ = lowerLimits({
    searchDefinitionsHeapBytesMax: definitions.heapBytes + heapBytesOf(definitions.find("a")!),
  });
  assert.match(create("bb"), /^-TOO_LARGE the definitions of all indexes/);
  assert.equal(create("b"), "OK");
  c.run("FT.DROPINDEX", "a");
  assert.equal(create("c"), "OK");
});

test("queries fail while a document exceeds the limit of size, values or work, and DD deletes it", () => {
  using _ = lowerLimits({ searchDocumentBytesMax: 20, searchValuesMax: 3, searchFieldWorkMax: 1_000 });
  const incomplete = /^-TOO_LARGE the index is incomplete, because the key `k` has/;
  create("i", "SCHEMA t TEXT u TEXT");
  const search = (t: number, u: number): string => {
    c.run("HSET", "k", "t", "x".repeat(t), "u", "y".repeat(u));
    return c.run("FT.SEARCH", "i", "*", "NOCONTENT");
  };
  assert.match(search(9, 10), incomplete);
  assert.match(search(21, 0), incomplete);
  assert.equal(search(9, 9), '[1, "k"]');
  using _larger = lowerLimits({ searchDocumentBytesMax: 1_000 });
  assert.equal(search(100, 100), '[1, "k"]');
  assert.match(search(100, 200), incomplete);
  assert.deepEqual([c.run("FT.DROPINDEX", "i", "DD"), c.run("EXISTS", "k")], ["OK", "0"]);
  create("i", "ON JSON SCHEMA $[*] AS t TAG");
  c.run("JSON.SET", "k", "$", "[true,true,true,true]");
  assert.match(c.run("FT.TAGVALS", "i", "t"), incomplete);
  c.run("JSON.ARRPOP", "k");
  assert.equal(count(), "1");
});

test("a document that exceeds the memory for one is given up early, and leaves no terms", () => {
  const { indexes } = c.engine;
  const incomplete = /^-TOO_LARGE the index is incomplete, because the key `k`/;
  indexes.room.documentBytesMax = () => 200_000;
  c.run("HSET", "small", "t", "d0w1 running");
  for (const isBuilt of [false, true]) {
    c.run("HSET", "k", "t", `running walking walked ${wordsOf(0, 10_000)}`);
    if (!isBuilt) create("i");
    assert.match(count(), incomplete);
    assert.equal(statistics().terms, 4);
    c.run("HSET", "k", "t", "x ".repeat(60_000));
    assert.match(count(), incomplete);
    c.run("HSET", "k", "t", wordsOf(0, 1_100));
    assert.deepEqual([count("d0w1"), count("run"), count("walk")], ["2", "1", "0"]);
  }
});

test("the heap and the work of a query are limited", () => {
  create("i");
  for (let i = 0; i < 300; i++) c.run("HSET", i, "t", `x word${i}`);
  {
    using _ = lowerLimits({ searchHeapBytesMax: 10_000 });
    assert.deepEqual([count("x", 10), count("word1*")], ["300", "111"]);
    for (const reply of [count("x", 100), count("word*")])
      assert.match(reply, /^-TOO_LARGE FT.SEARCH needs too much memory/);
  }
  using _ = lowerLimits({ slicedWorkMax: 10_000 });
  assert.equal(count("word7"), "1");
  assert.match(count("x"), /^-TOO_LARGE FT.SEARCH would take longer/);
});

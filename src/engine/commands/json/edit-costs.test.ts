import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient, newestClient, type Word } from "../../../../test/support/engine/harness.ts";
import { etcdTxn } from "../../../../test/support/etcd/engine-calls.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { limits } from "../../../base/limits.ts";
import { ChangeReader } from "../../state/history/change-reader.ts";
import { slabBytesMax } from "../../storage/memory/size-classes.ts";
import { introducedIn } from "../../version.ts";

const append = ["JSON.ARRAPPEND", "doc", "$.list", '"hi"'];
const expire = ["EXPIRE", "doc", 3_600];

function withDocument(bytes: number, c: EngineClient = newestClient()): EngineClient {
  c.run("JSON.SET", "doc", "$", `{"n":0,"body":"${"x".repeat(bytes)}","list":[]}`);
  c.run(...expire);
  c.run("ETCD", "KEEP", "");
  return c;
}

function earlierClient(): EngineClient {
  const c = new EngineClient();
  c.engine.raiseVersion(introducedIn.documentDeltas - 1);
  return c;
}

/** Returns what a watch from a revision receives for each change: the text without its body, or why there is none. */
function versionsFrom(c: EngineClient, revision: number): string[] {
  const { engine } = c;
  if (revision > engine.revision) return [];
  const { changes, next } = new ChangeReader(engine).read(0, revision, 100, () => true);
  const texts = changes.map(({ state, isValueOmitted }) =>
    isValueOmitted ? "omitted" : (state?.value.toString().replace(/"body":"x*",/, "") ?? "deleted"),
  );
  return [...texts, ...versionsFrom(c, next)];
}

const smallChanges: Record<string, (c: EngineClient) => unknown> = {
  "a command": (c) => c.run(...append),
  "a command with an expiry option": (c) => c.run("JSON.SET", "doc", "$.n", 1, "EX", 3_600),
  "a transaction": (c) => c.transaction(append, expire),
  "a transaction that begins with EXPIRE": (c) => c.transaction(expire, append, append),
  "a script": (c) => c.run("EVAL", "redis.call(unpack(ARGV)) redis.call(unpack(ARGV))", 0, ...append),
  "JSON.MSET": (c) => c.run("JSON.MSET", "doc", "$.n", 1, "doc", "$.n", 2),
};

for (const [name, change] of Object.entries(smallChanges))
  test(`a small change in ${name} stays in its record, and keeps under 1 KB of history`, (t) => {
    const c = withDocument(testSize(500_000, 4_000_000));
    const { history, pages, revision } = c.engine;
    assert.ok(c.engine.recordBytes > slabBytesMax, "a copy of the record would call takeLarge");
    const { mock } = t.mock.method(pages, "takeLarge");
    // The record moves once at its 256th version, which needs a longer header.
    for (let i = 0; i < 80; i++) change(c);
    assert.equal(c.engine.revision, revision + 80);
    assert.equal(mock.callCount(), 0);
    assert.ok(history.bytes < 80 * 1_000, `${history.bytes} bytes`);
  });

test("the history saves whole versions at intervals, which stay under 1 KB per change", () => {
  const c = withDocument(100_000);
  for (let i = 0; i < 2_000; i++) c.run(...append);
  assert.ok(c.engine.history.of(0).journal.largeBytes > 300_000);
  assert.ok(c.engine.history.bytes < 2_000 * 1_000);
});

test("large changes are followed by a whole version once they add up to the document", () => {
  const c = withDocument(1_000_000);
  for (let i = 0; i < 100; i++) c.run("JSON.SET", "doc", "$.part", `"${String(i % 10).repeat(60_000)}"`);
  assert.equal(Math.floor(c.engine.history.of(0).journal.largeBytes / 1_000_000), 3);
});

test("restoring a version counts toward the work limits", () => {
  const c = withDocument(1_000_000);
  const { revision } = c.engine;
  for (let i = 0; i < 3_000; i++) c.run(...append);
  c.run("KVORUM", "SCRIPTTIME", 20);
  using _ = lowerLimits({ etcdWorkMin: 1_000_000 });
  const read = (request: object): unknown => {
    const range = { key: Buffer.from("doc"), revision: BigInt(revision), ...request };
    return etcdTxn(c, { success: Array(4).fill({ request_range: range }) });
  };
  assert.throws(() => read({}), /too much data/);
  read({ count_only: true });
  c.transaction(["INCR", "committed"], ...Array(3).fill(["RANGE", "PREFIX", "doc", "AT", revision]));
  assert.equal(c.run("EXISTS", "committed"), "0");
});

test("FLUSHDB saves large documents only up to its limit, and keeps the history", () => {
  const c = withDocument(7_000_000);
  for (const key of ["b", "c"]) c.run("COPY", "doc", key);
  c.run("FLUSHDB");
  assert.equal(Math.round(c.engine.history.bytes / 1e6), 14);
  assert.deepEqual(versionsFrom(c, c.engine.revision), Array(3).fill("deleted"));
});

test("a watch gets every version of a large document, also after its replacement or deletion", () => {
  const c = withDocument(limits.historyValueBytesMax);
  const from = c.engine.revision + 1;
  c.run(...append);
  c.transaction(["JSON.NUMINCRBY", "doc", "$.n", 1], append);
  c.run("JSON.SET", "doc", "$", `{"body":"${"x".repeat(3_000_000)}","list":[]}`);
  c.run(...append);
  c.transaction(append, ["DEL", "doc"]);
  assert.deepEqual(versionsFrom(c, from), [
    '{"n":0,"list":["hi"]}',
    '{"n":1,"list":["hi","hi"]}',
    '{"list":[]}',
    '{"list":["hi"]}',
    "deleted",
  ]);
});

test("a write with an expiry option keeps the earlier versions, also if it deletes the document", () => {
  for (const name of ["JSON.SET", "JSON.MERGE"]) {
    const c = withDocument(100_000);
    const from = c.engine.revision + 1;
    c.run("PERSIST", "doc");
    c.run(name, "doc", "$.n", 1, "EX", 100);
    c.run(name, "doc", "$.n", 22, "EX", 200);
    assert.equal(c.run(name, "doc", "$.missing.n", 3, "PXAT", 1), "nil");
    assert.equal(c.run(name, "doc", "$.n", 333, "PXAT", 1), "OK");
    assert.deepEqual(versionsFrom(c, from), [...[0, 1, 22].map((n) => `{"n":${n},"list":[]}`), "deleted"]);
  }
});

test("versions whose deltas depend on a compacted value are reported as omitted", () => {
  const c = withDocument(100_000);
  const from = c.engine.revision + 1;
  for (const words of [append, append, ["JSON.SET", "doc", "$", "1"]]) c.run(...words);
  c.run("KVORUM", "FORGET", c.engine.revision, "VALUES");
  assert.deepEqual(versionsFrom(c, from), ["omitted", "omitted", "1"]);
  assert.match(c.run("RANGE", "PREFIX", "doc", "AT", from), /^-COMPACTED/);
  assert.equal(c.run("RANGE", "PREFIX", "doc", "AT", from, "KEYSONLY"), '["doc"]');
});

test("a transaction is not charged for the large documents that it edits, except under earlier engine versions", () => {
  const outcomes = [newestClient(), earlierClient()].map((c) => {
    const edits = Array.from({ length: 12 }, (_, key): Word[] => ["JSON.NUMINCRBY", key, "$[0]", 1]);
    for (const key of edits.keys()) c.run("JSON.SET", key, "$", `[0,"${"x".repeat(2_000_000)}"]`);
    c.run("KVORUM", "SCRIPTTIME", 20);
    c.transaction(...edits);
    return c.run("JSON.GET", 11, "$[0]");
  });
  assert.deepEqual(outcomes, ['"[1]"', '"[0]"']);
});

test("JSON.MSET copies a document once, and old log entries keep their error", () => {
  const updates = Array.from({ length: 50 }, (_, i) => ["doc", `$.m${i}`, i]).flat();
  const clients = [newestClient(), earlierClient()].map((c) => withDocument(1_000_000, c));
  using _ = lowerLimits({ atOnceWorkMax: 1_900_000 });
  const [current, earlier] = clients.map((c) => c.run("JSON.MSET", ...updates));
  assert.equal(current, "OK");
  assert.match(earlier!, /^-TOO_LARGE/);
});

test("JSON.MSET has the result of its updates in order, or none", () => {
  const updates = [
    ["$.list", "[{}]"],
    ["$.list[0].a", `"${"y".repeat(3_000)}"`],
    ["$.body", "1"],
    ["$.list[*].a", `"${"z".repeat(30_000)}"`],
    ["$.n", "2"],
  ];
  for (let count = 1; count <= updates.length; count++) {
    const [together, apart] = [withDocument(20_000), withDocument(20_000)];
    const words = updates.slice(0, count).flatMap((update) => ["doc", ...update]);
    assert.match(together.run("JSON.MSET", ...words, "doc", "$.list[9]", "0"), /^-ERR/);
    assert.equal(together.run("JSON.GET", "doc"), apart.run("JSON.GET", "doc"));
    together.run("JSON.MSET", ...words);
    for (const update of updates.slice(0, count)) apart.run("JSON.SET", "doc", ...update);
    assert.equal(together.run("RANGE", "PREFIX", "doc"), apart.run("RANGE", "PREFIX", "doc"));
    assert.equal(together.run("TTL", "doc"), "3600");
  }
});

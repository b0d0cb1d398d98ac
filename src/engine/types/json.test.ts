import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { argumentsOf, commandOf, EngineClient } from "../../../test/support/engine/harness.ts";
import { chunksOf, fresh } from "../../../test/support/engine/snapshot-chunks.ts";
import { type encoded, etcdEngine, etcdPut, etcdTxn } from "../../../test/support/etcd/engine-calls.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import { encodeDump } from "../../rdb/dump.ts";
import { newestWithin } from "../commands/versions.ts";
import { hasRecords, loadChunk } from "../snapshot/chunk.ts";
import { journalKind, readJournalChunk } from "../snapshot/journal-chunk.ts";
import { ChangeReader, type KeyChange } from "../state/history/change-reader.ts";
import { engineVersionMax, introducedIn } from "../version.ts";
import { jsonType } from "./json.ts";
import type { TextFormat } from "./value-type.ts";

let c: EngineClient;
/** The revision at which the document "doc" was `first`. It is `second` now. */
let earlier: number;
const [first, second] = ['{"n":1,"tags":["a"]}', '{"n":2,"tags":["a"]}'];
const key = Buffer.from("doc");
const all = { key: Buffer.from("a"), range_end: Buffer.from("z") };

beforeEach(() => {
  c = etcdEngine(engineVersionMax);
  c.run("JSON.SET", "doc", "$", '{ "n": 1, "tags": [ "a" ] }');
  earlier = c.engine.revision;
  c.run("JSON.NUMINCRBY", "doc", "$.n", 1);
});

function payloadOf(text: string): Buffer {
  return encodeDump(9, (writer) => writer.document(Buffer.from(text), 0, Buffer.byteLength(text)));
}

function changesFrom(revision: number): KeyChange[] {
  return new ChangeReader(c.engine).read(0, revision, 100, () => true).changes;
}

function etcdValues(request: Parameters<typeof encoded<"RangeRequest">>[1]): string[] {
  const { responses } = etcdTxn(c, { success: [{ request_range: request }] });
  return responses[0]!.response_range!.kvs.map(({ value }) => String(value));
}

test("RANGE returns the text of a document, also at a past revision", () => {
  assert.equal(c.run("RANGE", "PREFIX", "d"), `["doc", "${second}"]`);
  c.run("DEL", "doc");
  assert.equal(c.run("RANGE", "PREFIX", "d", "AT", earlier), `["doc", "${first}"]`);
  assert.ok(c.run("RANGE", "PREFIX", "d", "AT", earlier, "FULL").includes(`["ReJSON-RL", "${first}", `));
});

test("etcd requests read, sort, compare and delete a document by its text, but do not replace it", () => {
  etcdPut(c, "plain", '{"n":10');
  assert.deepEqual(etcdValues({ key, revision: BigInt(earlier) }), [first]);
  assert.deepEqual(etcdValues({ ...all, sort_target: 4, sort_order: 1 }), ['{"n":10', second]);
  for (const range of [{ key }, { key, range_end: Buffer.from("e") }])
    for (const value of [second, first, second.slice(0, -1), `${second} `]) {
      const compare = [{ ...range, target: 3, value: Buffer.from(value) }];
      assert.equal(etcdTxn(c, { compare }).succeeded, value === second, value);
    }
  assert.match(etcdPut(c, "doc"), /type ReJSON-RL, which a put does not replace/);
  const { responses } = etcdTxn(c, { success: [{ request_delete_range: { key, prev_kv: true } }] });
  assert.equal(String(responses[0]!.response_delete_range!.prev_kvs[0]!.value), second);
});

test("IF VALUE compares the text, and IF NUMBER never holds", () => {
  c.run("JSON.SET", "five", "$", "5");
  const conditions = [`doc VALUE = ${second}`, `doc VALUE > ${first}`, "doc VALUE = {", "five NUMBER = 5"];
  assert.deepEqual(
    conditions.map((condition) => c.transaction(["IF", ...condition.split(" ")])[0]),
    ["1", "1", "0", "0"],
  );
});

test("writes and reads of keys format no document, and comparisons only a prefix", (t) => {
  const { mock } = t.mock.method(jsonType.text as TextFormat, "format");
  c.run("JSON.NUMINCRBY", "doc", "$.n", 1);
  for (const answer of ["KEYSONLY", "COUNT"]) c.run("RANGE", "PREFIX", "", "AT", earlier, answer);
  etcdValues({ ...all, keys_only: true, sort_target: 3 });
  etcdValues({ ...all, keys_only: true, revision: BigInt(earlier) });
  etcdTxn(c, { compare: [{ key, target: 3, value: Buffer.from("abc") }] });
  etcdTxn(c, { success: [{ request_delete_range: all }] });
  assert.deepEqual(
    mock.calls.map(({ result }) => String(result)),
    ['{"n"'],
  );
});

test("formatting counts toward the work limits of RANGE and of etcd requests", () => {
  const text = "x".repeat(200_000);
  c.run("JSON.SET", "doc", "$", `"${text}"`);
  c.run("SET", "plain", text);
  c.run("KVORUM", "SCRIPTTIME", 20);
  using _ = lowerLimits({ atOnceWorkMax: 1_000_000, etcdWorkMin: 1_000_000 });
  assert.match(c.run("RANGE", "PREFIX", "doc"), /^-TOO_LARGE RANGE would take longer/);
  assert.match(c.run("RANGE", "PREFIX", "plain"), /^\["plain", "x/);
  const readOften = (name: string): unknown =>
    etcdTxn(c, { success: Array(20).fill({ request_range: { key: Buffer.from(name) } }) });
  assert.throws(() => readOften("doc"), /too much data/);
  readOften("plain");
});

test("a change reports the bytes that formatting adds to both versions", () => {
  const escaped = JSON.stringify("\u0001".repeat(1_000));
  for (let i = 0; i < 2; i++) c.run("JSON.SET", "escaped", "$", escaped);
  const thousands = changesFrom(c.engine.revision - 1).map(({ gapBytes }) => Math.round(gapBytes! / 1_000));
  assert.deepEqual(thousands, [5, 10]);
});

test("under engine version 9, the history omits a large document, but keeps its type", () => {
  c = etcdEngine(introducedIn.documentDeltas - 1);
  c.run("JSON.SET", "doc", "$", `"${"x".repeat(limits.historyValueBytesMax)}"`);
  c.run("DEL", "doc");
  const [written, deleted] = changesFrom(c.engine.revision - 1);
  assert.equal(written!.isValueOmitted, true);
  assert.deepEqual([deleted!.previous!.type, deleted!.previous!.value.length], ["ReJSON-RL", 0]);
});

test("FLUSHDB records few documents in the history, and discards it for many", () => {
  c.run("FLUSHDB");
  assert.equal(String(changesFrom(c.engine.revision)[0]!.previous!.value), second);
  for (let i = 0; i < 17; i++) c.run("JSON.SET", i, "$", `"${"x".repeat(2 ** 20)}"`);
  c.run("FLUSHDB");
  assert.equal(c.engine.history.oldest(0), c.engine.revision);
});

test("a snapshot with a damaged document or an unknown type is rejected", () => {
  const chunks = chunksOf(c.engine);
  const damaged = (chunk: Buffer, at: number): Buffer => Buffer.from(chunk).fill(0x1f, at, at + 1);
  const records = chunks.find(hasRecords)!;
  const value = records.indexOf("doc") + "doc".length;
  for (const at of [value + 1, records.indexOf("tags") - 1])
    assert.throws(() => loadChunk(fresh(c.engine), damaged(records, at)), /damaged value/);
  const journal = chunks.find((chunk) => chunk[0] === journalKind)!;
  assert.throws(() => readJournalChunk(damaged(journal, journal.indexOf("tags") - 1)), /damaged version/);
});

test("RESTORE normalizes a document, and rejects invalid text without a change", () => {
  assert.equal(c.run("RESTORE", "new", 0, payloadOf('{ "a": 1e2 }')), "OK");
  assert.deepEqual(c.reply("DUMP", "new"), payloadOf('{"a":100.0}'));
  for (const text of ["", '{"a":', "1 2", "[".repeat(1_000)])
    assert.match(c.run("RESTORE", "doc", 0, payloadOf(text), "REPLACE"), /^-/, text);
  assert.equal(c.run("JSON.GET", "doc"), `"${second}"`);
  assert.equal(c.run("RESTORE", "doc", 1, payloadOf("1"), "REPLACE", "ABSTTL"), "OK");
  assert.equal(c.run("EXISTS", "doc"), "0");
});

test("DUMP and RESTORE count the formatting and parsing toward the time limit of a script", () => {
  const text = `"${"x".repeat(2_500_000)}"`;
  c.run("JSON.SET", "doc", "$", text);
  c.run("SET", "plain", text);
  c.run("KVORUM", "SCRIPTTIME", 20);
  const outcomes = ["plain", "doc"].flatMap((name) => [
    c.run("EVAL", "redis.call('dump', KEYS[1])", 1, name),
    c.run(
      "EVAL",
      "redis.call('restore', KEYS[1], 0, ARGV[1])",
      1,
      `new ${name}`,
      c.reply("DUMP", name) as Buffer,
    ),
  ]);
  assert.deepEqual(
    outcomes.map((reply) => /^-.*(?:time|long)/.test(reply)),
    [false, false, true, true],
    outcomes.join(),
  );
  assert.equal(c.run("EXISTS", "new doc"), "0");
});

test("RESTORE of a document needs engine version 9, and old log entries keep their error", () => {
  const words = ["RESTORE", "new", 0, payloadOf(first)];
  assert.equal(newestWithin(commandOf(words), argumentsOf(words)).since, introducedIn.jsonDocuments);
  const old = new EngineClient();
  old.engine.raiseVersion(introducedIn.jsonDocuments - 1);
  assert.equal(old.run(...words), "-ERR kvorum cannot hold a value of the module ReJSON-RL");
});

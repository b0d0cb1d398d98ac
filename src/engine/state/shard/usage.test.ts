import assert from "node:assert/strict";
import { test } from "node:test";
import { argumentsOf, type EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { importScript } from "../../../protocol/commands/import-script.ts";
import { keySlot } from "../../../protocol/key-slot.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { applyTransaction } from "../../executor/apply-transaction.ts";
import { encodeTransaction } from "../../executor/transaction.ts";

/** The keys b and c are below this slot, and a and d are above it. */
const middle = 8192;

function conflictsOf({ engine }: EngineClient, cut = middle, sinceMs = 0): string {
  const conflicts = engine.shard.usage.conflicts(sinceMs, (min, max) => min < cut && cut <= max);
  return conflicts.map(({ kind, command, detail }) => `${kind} ${command} ${detail}`.trim()).join();
}

test("commands and scripts that a split would break are recorded, and no others", () => {
  const spanning = [
    ...[
      "MSET a 1 b 2",
      "MSETNX c 1 b 1 a 1",
      "RENAME a b",
      "COPY a b",
      "SINTER a b",
      "PFCOUNT a b",
      "LCS a b",
    ],
    ...["BITOP AND a b", "ZUNIONSTORE a 1 b", "LMPOP 2 a b LEFT", "BLPOP a b 1", "XREAD STREAMS a b 0 0"],
    ...[
      "SORT a STORE b",
      "GEORADIUS a 0 0 1 m STORE b",
      "EVAL return 2 a b",
      "EVAL redis.call('SET','b',1) 1 a",
    ],
    "EVAL_RO redis.call('MGET','a','b') 1 a",
  ];
  const harmless = [
    ...["MGET a b", "DEL a b", "EXISTS a b", "MSET a 1 d 2", "MSET {a}b 1 {a}c 2", "KEYS *", "FLUSHALL"],
    ...["EVAL redis.call('GET','b') 0", "EVAL redis.call('KEYS','{a}*') 1 a", "LEASE ID a", "LOCK HOLDER a"],
    "ETCD DATABASE 1 MOVE",
  ];
  for (const [line, expected] of [
    ...spanning.map((line) => [line, `keys ${line.split(" ")[0]} "b" and "a"`]),
    ...harmless.map((line) => [line, ""]),
    ["EVAL redis.call('GET','a') 0", 'keys EVAL no declared keys and "a"'],
    ["EVAL redis.call('SELECT',1);redis.call('GET','a') 1 a", 'keys EVAL another database and "a"'],
    ["EVAL redis.call('KEYS','*') 0", "allKeys KEYS EVAL"],
    ["SORT a BY w*", "keys SORT a key pattern and a key pattern"],
    [`RENAME {b}\r\n {a}${"x".repeat(99)}`, `keys RENAME "{b}\\x0d\\x0a" and "{a}${"x".repeat(45)}..."`],
    ["LEASE GRANT 1000", "database LEASE GRANT"],
    ["LOCK TRY a 1", "database LOCK TRY"],
    ["RANGE PREFIX a", "database RANGE"],
    ["MOVE a 2", "database MOVE"],
  ]) {
    const client = newestClient();
    for (const db of line!.includes("SELECT") ? [0] : [1, 0]) {
      client.db = db;
      client.run(...line!.split(" "));
      assert.equal(conflictsOf(client), db === 0 ? expected : "", `${line} in database ${db}`);
    }
  }
});

test("the batches of an import are not recorded, unlike a similar script", () => {
  const client = newestClient();
  for (const [script, expected] of [
    [importScript, ""],
    [importScript.replaceAll("failed", "missed"), 'keys EVAL "b" and "a"'],
  ]) {
    client.run("EVAL", script!, 2, "a", "b", "SET", 1, 2);
    assert.deepEqual([client.run("GET", "b"), conflictsOf(client)], ['"2"', expected]);
  }
});

test("a transaction counts as a whole, with its watched keys", () => {
  for (const [watched, lines, expected] of [
    [[], ["GET a", "SET b 1"], 'keys MULTI "b" and "a"'],
    [[], ["DEL a b"], 'keys MULTI "b" and "a"'],
    [["b"], ["EVAL return 1 a"], 'keys MULTI "b" and "a"'],
    [[], ["CLIENT SETNAME x", "GET a"], 'keys MULTI CLIENT SETNAME and "a"'],
    [[], ["FLUSHDB"], "allKeys FLUSHDB MULTI"],
    [["d"], ["PING", "SCRIPT LOAD return", "GET a"], ""],
  ] as const) {
    const client = newestClient();
    const queued = lines
      .map((line) => argumentsOf(line.split(" ")))
      .map(({ bytes, from, to }) => ({ db: 0, bytes: bytes.subarray(from, to) }));
    const watches = watched.map((key) => ({ db: 0, key: Buffer.from(key), revision: 0 }));
    applyTransaction(client.engine.executor, encodeTransaction(watches, queued), new ReplyWriter(), () => {});
    assert.equal(conflictsOf(client), expected);
  }
});

test("one spanning command among many others is found for exactly its cuts, until it is too old", () => {
  const client = newestClient();
  for (let i = 0; i < 5_000; i++, client.now += 10)
    client.run(
      "MSET",
      ...(i === 2_500 ? ["c", 1, "d", 1] : i % 2 ? ["b", 1, "c", 1] : [`{${i}}a`, 1, `{${i}}b`, 1]),
    );
  const [min, max] = [keySlot(Buffer.from("c")), keySlot(Buffer.from("d"))];
  assert.deepEqual(
    [min, min + 1, max, max + 1].map((cut) => conflictsOf(client, cut)),
    ['keys MSET "b" and "c"', 'keys MSET "c" and "d"', 'keys MSET "c" and "d"', ""],
  );
  assert.equal(conflictsOf(client, middle, client.now - 20_000), "");
  client.run("MSET", "c", 1, "d", 1);
  assert.notEqual(conflictsOf(client, middle, client.now - 20_000), "");
});

test("two keys conflict exactly if their slots differ, whatever their braces", () => {
  const keys = [
    "",
    "a",
    "ab",
    "{a}",
    "{a}b",
    "{ab}",
    "{a",
    "{}a",
    "{}b",
    "{}{a}b",
    "{}{a}c",
    "}a",
    "}b",
    "{{a}b",
    "{{a}c",
  ];
  keys.push(...["a", "b", "{a}"].map((end) => "x".repeat(48) + end));
  const client = newestClient();
  for (const one of keys)
    for (const other of keys) {
      client.now += 20_000;
      client.run("MSET", one, 1, other, 1);
      const differs = keySlot(Buffer.from(one)) !== keySlot(Buffer.from(other));
      assert.equal(
        client.engine.shard.usage.conflicts(client.now, () => true).length,
        Number(differs),
        `${one} ${other}`,
      );
    }
});

test("the sides of a cut are measured by their memory, not by their keys", () => {
  const client = newestClient();
  for (let i = 0; i < 5_000; i++) {
    client.run("SET", `{b}${i}`, 1);
    client.run("RPUSH", "a", "x".repeat(1_000));
  }
  const steps = client.engine.shard.measureCut(middle);
  let step = steps.next();
  while (!step.done) step = steps.next();
  const { keptBytes, movedBytes } = step.value;
  assert.ok(
    keptBytes > 1e5 && keptBytes < 5e5 && movedBytes > 5e6 && movedBytes < 8e6,
    JSON.stringify(step.value),
  );
});

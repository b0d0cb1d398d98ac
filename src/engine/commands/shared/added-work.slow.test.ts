import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient, newestClient, type Word } from "../../../../test/support/engine/harness.ts";
import { withLimits } from "../../../../test/support/with-limits.ts";
import { introducedIn } from "../../version.ts";

function repeat<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

function addLeasedKeys(client: EngineClient): void {
  assert.equal(client.run("LEASE", "GRANT", 60_000), "1");
  for (let i = 0; i < 500; i++) client.run("LEASE", "SET", 1, `key${i}`, "");
}

function addExpiredKeys(client: EngineClient): void {
  for (let i = 0; i < 2000; i++) client.run("SET", `key${i}`, "", "PX", 1);
  client.now += 10;
}

function addHistory(client: EngineClient): void {
  client.run("ETCD", "KEEP", "");
  for (let i = 0; i < 500; i++) client.run("SET", `key${i}`, "");
}

function addLibrary(client: EngineClient): void {
  client.run(
    "FUNCTION",
    "LOAD",
    `#!lua name=l\nredis.register_function('f', function() end) --${"x".repeat(150_000)}`,
  );
}

/** A command whose work depends on stored data, what creates that data, and how many repetitions exceed a transaction's limit. */
const cases: readonly (readonly [line: string, prepare: (client: EngineClient) => unknown, count: number])[] =
  [
    ["LEASE KEYS 1", addLeasedKeys, 100],
    ["SWAPDB 0 1", addLeasedKeys, 25],
    ["DBSIZE", addExpiredKeys, 250],
    ["RANGE PREFIX key LIMIT 1", addExpiredKeys, 30],
    ["RANGE PREFIX key COUNT", addExpiredKeys, 30],
    ["RANGE PREFIX key AT 1 COUNT", addHistory, 1000],
    ["FUNCTION DUMP", addLibrary, 40],
    ["FUNCTION LIST WITHCODE", addLibrary, 150],
    ["OBJECT ENCODING list", (client) => client.run("RPUSH", "list", ...repeat(4000, () => 1)), 120],
    ["PFCOUNT absent missing", () => {}, 2500],
    ["BLPOP list 1e4932", () => {}, 150],
    ["INCRBYFLOAT number 1e4999", () => {}, 150],
    [
      `SMISMEMBER set${" absent".repeat(100)}`,
      (client) => client.run("SADD", "set", ...repeat(1000, String)),
      120,
    ],
  ];

/** Whether a transaction with `count` copies of a command stays within a work limit of 20 ms. */
function fits(client: EngineClient, words: readonly Word[], count: number): boolean {
  const before = client.engine.revision;
  withLimits({ transactionWorkMax: 20_000_000 }, () =>
    client.transaction(["INCR", "executed"], ...repeat(count, () => words)),
  );
  return client.engine.revision > before;
}

for (const [line, prepare, count] of cases) {
  test(`${line.slice(0, 30)} counts its work from engine version 8 on`, () => {
    const words = line.split(" ");
    const client = new EngineClient();
    client.engine.raiseVersion(introducedIn.applications);
    prepare(client);
    assert.ok(fits(client, words, count), "old log entries keep their result");
    client.engine.raiseVersion(introducedIn.completeCommandCosts);
    assert.ok(fits(client, words, 3));
    assert.ok(!fits(client, words, count));
  });
}

test("the added work of a single command counts in full", () => {
  const client = newestClient();
  client.run("LEASE", "GRANT", 60_000);
  for (let i = 0; i < 11_000; i++) client.run("LEASE", "SET", 1, i, "");
  assert.ok(!fits(client, ["SWAPDB", 0, 1], 1));
  assert.deepEqual(client.transaction(["SWAPDB", 0, 1]), ["OK"]);
});

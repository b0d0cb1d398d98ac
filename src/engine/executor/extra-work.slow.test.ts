import assert from "node:assert/strict";
import { test } from "node:test";
import { execute, itemOf, type Words } from "../../../test/support/engine/costly-transactions.ts";
import { clientWithTimeLimit, EngineClient, newestClient } from "../../../test/support/engine/harness.ts";
import { withLimits } from "../../../test/support/with-limits.ts";
import { stepsPerChange } from "../costs.ts";
import { introducedIn } from "../version.ts";

const members = Array.from({ length: 2_000 }, (_, i) => `member:${i}`);

function filled(client: EngineClient): EngineClient {
  client.run("SADD", "set", ...members);
  client.run("ZADD", "zset", ...members.flatMap((member, i) => [i, member]));
  return client;
}

/** Returns the steps that a transaction of one command counts. */
function stepsOf({ engine }: EngineClient, words: Words): number {
  execute(engine, itemOf([]));
  const all = engine.budget.stepsLeft(false);
  assert.match(execute(engine, itemOf([words])), /^\*1\r\n[^-]/);
  return all - engine.budget.stepsLeft(false);
}

const lookups: Words = ["SMISMEMBER", "set", ...members];

test("searches in a large collection count from engine version 8 on", () => {
  const old = new EngineClient();
  old.engine.raiseVersion(introducedIn.applications);
  const current = filled(newestClient());
  filled(old);
  const missing = ["SMISMEMBER", "nil", ...members];
  assert.equal(stepsOf(old, lookups), stepsOf(old, missing));
  assert.ok(stepsOf(current, lookups) > 4 * stepsOf(current, missing));
});

test("a write to a large collection counts more than one to a small collection", () => {
  const client = filled(newestClient());
  client.run("HSET", "hash", ...members.flatMap((member) => [member, 1]));
  for (const [name, key, ...rest] of [
    ["SADD", "set", "new"],
    ["HSET", "hash", "new", "1"],
    ["ZADD", "zset", "1", "new"],
  ] as const)
    assert.ok(
      stepsOf(client, [name, key, ...rest]) > stepsOf(client, [name, key.toUpperCase(), ...rest]),
      name,
    );
});

test("searches count towards the time limit of a transaction and of a script", () => {
  const script = "for i = 1, 50 do redis.call('smismember', KEYS[1], unpack(ARGV)) end";
  for (const [key, reply] of [
    ["nil", /^\*/],
    ["set", /^-EXECABORT.* takes longer than 40 ms/],
  ] as const) {
    const repeated = Array.from({ length: 100 }, () => ["SMISMEMBER", key, ...members]);
    for (const commands of [repeated, [["EVAL", script, 1, key, ...members]]])
      assert.match(execute(filled(clientWithTimeLimit(40)).engine, itemOf(commands)), reply);
  }
});

test("a transaction that release 0.1.0 accepts fits into the lowest time limit", () => {
  const { engine } = filled(clientWithTimeLimit(1));
  assert.match(execute(engine, itemOf(Array(50).fill(lookups))), /^\*50\r\n/);
  assert.match(execute(engine, itemOf(Array(100).fill(lookups))), /^-EXECABORT.* takes longer than 20 ms/);
});

test("searches do not count towards the memory that a transaction holds", () => {
  const client = filled(newestClient());
  const increment = ["ZINCRBY", "zset", 1, members[0]!];
  const steps = stepsOf(client, increment);
  withLimits({ transactionWriteWorkMax: 0.6 * steps }, () => {
    assert.match(execute(client.engine, itemOf([increment])), /^\*1\r\n/);
    assert.match(execute(client.engine, itemOf([increment, increment])), /held for a rollback/);
  });
});

test("one command is charged all of its work, even if that is most of the time limit", () => {
  const client = newestClient();
  const lease = client.run("LEASE", "GRANT", 60_000);
  for (const member of members) assert.match(client.run("LEASE", "SET", lease, member, 1), /^\d+$/);
  const steps = members.length * stepsPerChange;
  withLimits({ transactionWorkMax: 2 * steps }, () => assert.ok(stepsOf(client, ["FLUSHDB"]) > steps));
});

test("rejecting a corrupt payload counts towards the time limit", () => {
  for (const words of [
    ["RESTORE", "k", 0, "corrupt"],
    ["FUNCTION", "RESTORE", "corrupt"],
  ]) {
    const item = itemOf(Array(20_000).fill(words));
    assert.match(execute(clientWithTimeLimit(100).engine, item), /^-EXECABORT.* takes longer than 100 ms/);
  }
});

test("adding members one by one counts a search for each", () => {
  const client = filled(newestClient());
  const some = members.slice(0, 100);
  assert.ok(stepsOf(client, ["SADD", "set", ...some]) > stepsOf(client, ["SMISMEMBER", "set", ...some]));
});

test("a loop counts more in a function that is too large for V8 to optimize, but not beside one", () => {
  const client = newestClient();
  const filler = `if ARGV[1] then local x = 0 ${"x = x + 1 ".repeat(1_000)} end`;
  const loop = "for i = 1, 1e6 do end";
  const [inside, beside] = [`${filler} ${loop}`, `local function f() ${filler} end ${loop}`].map((script) => {
    client.run("SCRIPT", "LOAD", script);
    return stepsOf(client, ["EVAL", script, 0]);
  });
  assert.ok(inside! > 4 * beside!, `${inside} and ${beside} steps`);
});

test("an intersection of small sets counts its linear searches", () => {
  const client = newestClient();
  client.run("SADD", "numbers", ...Array.from({ length: 500 }, (_, i) => i));
  assert.ok(stepsOf(client, ["SINTERCARD", 2, "numbers", "numbers"]) > 500 * 500 * 4);
});

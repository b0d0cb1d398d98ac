import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { limitsOf } from "../../replicated-limits.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
});

function fill(from: number, to: number): void {
  for (let i = from; i < to; i++) c.run("HSET", "h", `field:${i}`, `value ${i}`);
}

test("a small hash keeps insertion order", () => {
  c.run("HSET", "h", "b", 1, "a", 2, "c", 3);
  c.run("HSET", "h", "a", "another");
  assert.equal(c.run("HGETALL", "h"), '["b", "1", "a", "another", "c", "3"]');
  assert.equal(c.run("HKEYS", "h"), '["b", "a", "c"]');
  assert.equal(c.run("HVALS", "h"), '["1", "another", "3"]');
  assert.equal(c.run("HSCAN", "h", 0, "COUNT", 1), '["0", ["b", "1", "a", "another", "c", "3"]]');
  assert.equal(c.run("HSCAN", "h", 7, "MATCH", "[ab]", "NOVALUES"), '["0", ["b", "a"]]');
  c.protocol = 3;
  assert.equal(c.run("HGETALL", "h"), '{"b": "1", "a": "another", "c": "3"}');
});

test("HSCAN checks the cursor, then the key, then its options", () => {
  assert.equal(c.run("HSCAN", "none", "x", "BAD"), "-ERR invalid cursor");
  assert.equal(c.run("HSCAN", "none", 0, "BAD"), '["0", []]');
  c.run("HSET", "h", "a", 1);
  assert.equal(c.run("HSCAN", "h", 0, "BAD"), "-ERR syntax error");
  assert.equal(c.run("HSCAN", "h", 0, "TYPE", "hash"), "-ERR syntax error");
  assert.equal(c.run("HSCAN", "h", 0, "COUNT", 0), "-ERR syntax error");
});

test("HSCAN returns each remaining field exactly once while others are added and deleted", () => {
  fill(0, 1_000);
  const found = new Map<string, number>();
  let cursor = "0";
  let calls = 0;
  do {
    const [next, fields] = c.reply("HSCAN", "h", cursor, "COUNT", 20, "NOVALUES") as [Buffer, Buffer[]];
    assert.ok(fields.length < 30);
    for (const field of fields) found.set(String(field), (found.get(String(field)) ?? 0) + 1);
    cursor = String(next);
    calls++;
    fill(1_000 + calls * 40, 1_040 + calls * 40);
    c.run("HDEL", "h", ...Array.from({ length: 10 }, (_, i) => `field:${500 + calls * 10 + i}`));
  } while (cursor !== "0");
  assert.ok(calls > 40);
  for (let i = 0; i < 500; i++) assert.equal(found.get(`field:${i}`), 1, `field:${i}`);
});

test("HRANDFIELD picks every field with the expected frequency", () => {
  assert.equal(c.run("HRANDFIELD", "none"), "nil");
  assert.equal(c.run("HRANDFIELD", "none", 3), "[]");
  assert.equal(c.run("HRANDFIELD", "none", -(2 ** 40)), "[]");
  for (const size of [10, 1_000]) {
    fill(0, size);
    const draws = c.reply("HRANDFIELD", "h", -size * 20) as Buffer[];
    const counts = new Map<string, number>();
    for (const field of draws) counts.set(String(field), (counts.get(String(field)) ?? 0) + 1);
    assert.equal(draws.length, size * 20);
    assert.equal(counts.size, size);
    for (const [field, count] of counts) assert.ok(count > 1 && count < 50, `${field}: ${count}`);
    const few = (c.reply("HRANDFIELD", "h", size / 2) as Buffer[]).map(String);
    assert.equal(new Set(few).size, size / 2);
    assert.equal((c.reply("HRANDFIELD", "h", size + 1) as Buffer[]).length, size);
  }
});

test("HRANDFIELD returns pairs in RESP3 and a flat array in RESP2", () => {
  c.run("HSET", "h", "a", 1);
  assert.equal(c.run("HRANDFIELD", "h"), '"a"');
  assert.equal(c.run("HRANDFIELD", "h", 5, "withvalues"), '["a", "1"]');
  assert.equal(c.run("HRANDFIELD", "h", -2, "withvalues"), '["a", "1", "a", "1"]');
  c.protocol = 3;
  assert.equal(c.run("HRANDFIELD", "h", -2, "withvalues"), '[["a", "1"], ["a", "1"]]');
});

test("HRANDFIELD rejects invalid counts with the Redis error messages", () => {
  const run = (...words: (string | number)[]): string => c.run("HRANDFIELD", "h", ...words);
  c.run("HSET", "h", "a", 1);
  assert.equal(run("x"), "-ERR value is not an integer or out of range");
  assert.equal(
    run("-9223372036854775808"),
    "-ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
  );
  assert.equal(run("-9223372036854770000", "withvalues"), "-ERR value is out of range");
  assert.equal(run(1, "values"), "-ERR syntax error");
  assert.equal(run(1, "withvalues", "x"), "-ERR syntax error");
});

test("HRANDFIELD in a transaction picks the same fields on every member", () => {
  const other = new EngineClient();
  for (const client of [c, other]) for (let i = 0; i < 500; i++) client.run("HSET", "h", i, "value");
  c.run("HRANDFIELD", "h");
  const commands = [
    ["HRANDFIELD", "h"],
    ["HRANDFIELD", "h", 5],
    ["HRANDFIELD", "h", -5],
  ];
  assert.deepEqual(c.transaction(...commands), other.transaction(...commands));
});

test("a listing that would be too long is rejected, but HSCAN can iterate over the hash", () => {
  const value = Buffer.alloc(limitsOf(1).elementBytesMax);
  for (let i = 0; i < 17; i++) c.run("HSET", "h", i, value);
  assert.equal(
    c.run("HVALS", "h"),
    `-TOO_LARGE HVALS would answer more than ${limitsOf(1).listingBytesMax} bytes, use HSCAN`,
  );
  const names = Array.from({ length: 17 }, (_, i) => i);
  assert.match(c.run("HGETDEL", "h", "FIELDS", 17, ...names), /^-TOO_LARGE HGETDEL .* ask for fewer fields$/);
  assert.equal(c.run("HLEN", "h"), "17");
  const [cursor, found] = c.reply("HSCAN", "h", 0, "COUNT", 100) as [Buffer, Buffer[]];
  assert.notEqual(String(cursor), "0");
  assert.equal(found.length, 2);
});

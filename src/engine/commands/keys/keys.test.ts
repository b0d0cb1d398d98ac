import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
});

test("DEL and UNLINK remove keys and count each once", () => {
  c.run("MSET", "a", 1, "b", 2, "c", 3);
  assert.equal(c.run("DEL", "a", "a", "absent"), "1");
  assert.equal(c.run("UNLINK", "b", "c"), "2");
  assert.equal(c.run("DBSIZE"), "0");
  assert.equal(c.changes("DEL", "a"), false);
});

test("after DEL of many keys with a TTL, the others expire in order", () => {
  const keys = Array.from({ length: 600 }, (_, i) => `key:${i}`);
  const ttlOf = (i: number): number => 1 + ((i * 7_919) % 100);
  for (const [i, key] of keys.entries())
    c.run("SET", key, "v", ...(i % 2 === 0 ? ["PX", ttlOf(i)] : ["PXAT", c.now + ttlOf(i)]));
  assert.equal(c.run("DEL", ...keys.filter((_, i) => i % 3 === 0)), "200");
  for (let ms = 1; ms <= 100; ms++) {
    c.engine.advance(c.now + ms, 1_000);
    assert.equal(c.engine.keyspaces[0]!.records, keys.filter((_, i) => i % 3 > 0 && ttlOf(i) > ms).length);
  }
});

test("EXISTS and TOUCH count a key as often as it is named", () => {
  c.run("MSET", "a", 1, "b", 2);
  assert.equal(c.run("EXISTS", "a", "b", "a", "absent"), "3");
  assert.equal(c.run("TOUCH", "a", "b", "a", "absent"), "3");
});

test("an expired key is not counted, not removed by name, and has no type", () => {
  c.run("SET", "a", 1, "PX", 1);
  c.now += 1;
  assert.equal(c.run("EXISTS", "a"), "0");
  assert.equal(c.run("TYPE", "a"), "none");
  assert.equal(c.run("RENAME", "a", "b"), "-ERR no such key");
  assert.equal(c.run("DEL", "a"), "0");
});

test("RENAME moves the value and deadline, overwriting the destination", () => {
  const large = "x".repeat(300_000);
  c.run("SET", "a", large, "PX", 100);
  c.run("SET", "b", "old");
  assert.equal(c.run("RENAME", "a", "b"), "OK");
  assert.equal(c.run("EXISTS", "a"), "0");
  assert.equal(c.run("GET", "b"), `"${large}"`);
  assert.equal(c.run("PTTL", "b"), "100");
  assert.equal(c.run("SET", "n", "v"), "OK");
  assert.equal(c.run("RENAME", "n", "b"), "OK");
  assert.equal(c.run("TTL", "b"), "-1");
});

test("RENAME takes an expired key's name", () => {
  c.run("SET", "gone", "v", "PX", 1);
  c.run("SET", "a", "w");
  c.now += 1;
  assert.equal(c.run("RENAMENX", "a", "gone"), "1");
  assert.equal(c.run("GET", "gone"), '"w"');
  assert.equal(c.run("TTL", "gone"), "-1");
});

test("RENAME to the same name does nothing, but requires the key to exist", () => {
  assert.equal(c.run("RENAME", "a", "a"), "-ERR no such key");
  c.run("SET", "a", 1);
  assert.equal(c.changes("RENAME", "a", "a"), false);
  assert.equal(c.run("RENAME", "a", "a"), "OK");
  assert.equal(c.run("RENAMENX", "a", "a"), "0");
});

test("RENAMENX moves only to a free name", () => {
  assert.equal(c.run("RENAMENX", "a", "b"), "-ERR no such key");
  c.run("MSET", "a", 1, "b", 2);
  assert.equal(c.run("RENAMENX", "a", "b"), "0");
  assert.equal(c.changes("RENAMENX", "a", "b"), false);
  assert.equal(c.run("RENAMENX", "a", "c"), "1");
  assert.equal(c.run("MGET", "a", "b", "c"), '[nil, "2", "1"]');
});

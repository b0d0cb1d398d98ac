import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
});

test("HSET returns the number of new fields, and HMSET only OK", () => {
  assert.equal(c.run("HSET", "h", "a", 1, "b", 2, "a", 3), "2");
  assert.equal(c.run("HSET", "h", "a", 4, "c", 5), "1");
  assert.equal(c.run("HMSET", "h", "d", 6), "OK");
  assert.equal(c.run("HMGET", "h", "a", "x", "d"), '["4", nil, "6"]');
  assert.equal(c.run("HSET", "h", "a", 1, "b"), "-ERR wrong number of arguments for 'hset' command");
  assert.equal(c.run("HMSET", "h", "a", 1, "b"), "-ERR wrong number of arguments for 'hmset' command");
});

test("small collections return strings of any length, and overwrite a value of equal length in place", () => {
  const lengths = [0, 3, 9, 10, 16, 99, 100, 252];
  const texts = lengths.map((length) => "abcd".repeat(63).slice(0, length));
  const list = (words: readonly string[]): string => `[${words.map((word) => `"${word}"`).join(", ")}]`;
  const pairs = texts.flatMap((text) => [text, text]);
  // Strings of 253 bytes or more have a longer length prefix.
  for (const more of [[], ["e".repeat(253)], ["f".repeat(300)]]) {
    c.run("DEL", "h", "l", "s");
    c.run("HSET", "h", ...pairs, ...more, ...more);
    c.run("RPUSH", "l", ...texts, ...more);
    c.run("SADD", "s", ...texts, ...more);
    assert.equal(c.run("HGETALL", "h"), list([...pairs, ...more, ...more]));
    assert.equal(c.run("LRANGE", "l", 1, -1), list([...texts.slice(1), ...more]));
    assert.equal(c.run("SMEMBERS", "s"), list([...texts, ...more]));
    for (const text of texts) {
      const other = text.toUpperCase();
      assert.equal(c.changes("HSET", "h", text, other), true);
      assert.equal(c.run("HGET", "h", text), `"${other}"`);
      assert.equal(c.run("HGET", "h", `${text}x`), "nil");
    }
    assert.equal(c.run("HLEN", "h"), String(texts.length + more.length));
  }
});

test("HSETNX sets a missing field, and changes nothing else", () => {
  assert.equal(c.run("HSETNX", "h", "a", 1), "1");
  assert.equal(c.changes("HSETNX", "h", "a", 2), false);
  assert.equal(c.run("HGET", "h", "a"), '"1"');
});

test("a missing hash is treated as empty", () => {
  assert.equal(c.run("HGET", "h", "a"), "nil");
  assert.equal(c.run("HMGET", "h", "a", "b"), "[nil, nil]");
  assert.equal(c.run("HGETALL", "h"), "[]");
  assert.equal(c.run("HKEYS", "h"), "[]");
  assert.equal(c.run("HLEN", "h"), "0");
  assert.equal(c.run("HEXISTS", "h", "a"), "0");
  assert.equal(c.run("HSTRLEN", "h", "a"), "0");
  assert.equal(c.run("HDEL", "h", "a"), "0");
  c.protocol = 3;
  assert.equal(c.run("HGETALL", "h"), "{}");
});

test("deleting the last field deletes the key", () => {
  c.run("HSET", "h", "a", 1, "b", 2);
  assert.equal(c.run("HDEL", "h", "a", "x", "b", "a"), "2");
  assert.equal(c.run("EXISTS", "h"), "0");
  assert.equal(c.changes("HDEL", "h", "a"), false);
});

test("a key of another type is rejected, after HINCRBY has checked its arguments", () => {
  const wrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value";
  c.run("SET", "s", "v");
  for (const words of [
    ["HSET", "s", "a", 1],
    ["HSETNX", "s", "a", 1],
    ["HGET", "s", "a"],
    ["HMGET", "s", "a"],
    ["HGETALL", "s"],
    ["HKEYS", "s"],
    ["HVALS", "s"],
    ["HDEL", "s", "a"],
    ["HEXISTS", "s", "a"],
    ["HLEN", "s"],
    ["HSTRLEN", "s", "a"],
    ["HINCRBY", "s", "a", 1],
    ["HINCRBYFLOAT", "s", "a", 1],
    ["HRANDFIELD", "s"],
    ["HRANDFIELD", "s", 1],
    ["HSCAN", "s", 0, "BAD"],
  ])
    assert.equal(c.run(...words), wrongType, words.join(" "));
  assert.equal(c.run("HINCRBY", "s", "a", "x"), "-ERR value is not an integer or out of range");
  assert.equal(c.run("HINCRBYFLOAT", "s", "a", "x"), "-ERR value is not a valid float");
});

test("HINCRBY and HINCRBYFLOAT add to a number, and leave the hash unchanged on error", () => {
  assert.equal(c.run("HINCRBY", "h", "n", 5), "5");
  assert.equal(c.run("HINCRBYFLOAT", "h", "n", "0.5"), '"5.5"');
  assert.equal(c.run("HINCRBY", "h", "n", 1), "-ERR hash value is not an integer");
  c.run("HSET", "h", "n", "9223372036854775807", "t", "text");
  assert.equal(c.run("HINCRBY", "h", "n", 1), "-ERR increment or decrement would overflow");
  assert.equal(c.run("HINCRBY", "h", "n", -1), "9223372036854775806");
  assert.equal(c.run("HINCRBYFLOAT", "h", "t", 1), "-ERR hash value is not a float");
  assert.equal(c.run("HINCRBYFLOAT", "new", "t", "+inf"), "-ERR value is NaN or Infinity");
  assert.equal(c.run("EXISTS", "new"), "0");
});

test("OBJECT ENCODING follows the Redis limits, and never converts back", () => {
  const encoding = (key: string): string => c.run("OBJECT", "ENCODING", key);
  c.run("HSET", "h", "f".repeat(64), "v".repeat(64));
  assert.equal(encoding("h"), '"listpack"');
  c.run("HSET", "h", "g", "v".repeat(65));
  assert.equal(encoding("h"), '"hashtable"');
  c.run("HDEL", "h", "g");
  assert.equal(encoding("h"), '"hashtable"');
  for (let i = 0; i < 512; i++) c.run("HSET", "many", i, "");
  assert.equal(encoding("many"), '"listpack"');
  c.run("HSET", "many", "one more", "");
  assert.equal(encoding("many"), '"hashtable"');
  const same = Array.from({ length: 513 }, () => ["f", "v"]).flat();
  c.run("HSET", "same", ...same);
  assert.equal(encoding("same"), '"hashtable"');
});

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { defaultEncodingLimits } from "../../structures/collections/encodings.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
});

test("OBJECT ENCODING reports the same encoding as Redis", () => {
  const encodings: readonly (readonly [string, string])[] = [
    ["", "embstr"],
    ["0", "int"],
    ["-9223372036854775808", "int"],
    ["9223372036854775808", "embstr"],
    ["01", "embstr"],
    ["a".repeat(44), "embstr"],
    ["a".repeat(45), "raw"],
  ];
  for (const [value, encoding] of encodings) {
    c.run("SET", "k", value);
    assert.equal(c.run("OBJECT", "ENCODING", "k"), `"${encoding}"`, value);
  }
  assert.equal(c.run("OBJECT", "ENCODING", "absent"), "nil");
});

test("an edited value stays raw until it is set again, under any name", () => {
  const encoding = (key: string): string => c.run("OBJECT", "ENCODING", key);
  c.run("APPEND", "k", "5");
  assert.equal(encoding("k"), '"int"');
  c.run("APPEND", "k", "");
  assert.equal(encoding("k"), '"raw"');
  c.run("EXPIRE", "k", 10);
  c.run("RENAME", "k", "renamed");
  c.run("COPY", "renamed", "copy");
  c.run("GETEX", "copy", "PERSIST");
  assert.equal(encoding("renamed"), '"raw"');
  assert.equal(encoding("copy"), '"raw"');
  c.run("INCR", "copy");
  assert.equal(encoding("copy"), '"int"');
  c.run("SET", "renamed", 5);
  assert.equal(encoding("renamed"), '"int"');
  c.run("SETRANGE", "made", 0, 5);
  assert.equal(encoding("made"), '"raw"');
});

test("OBJECT ENCODING uses this node's limits, but in a transaction those shared by all members", () => {
  const encoding = (key: string): string => c.run("OBJECT", "ENCODING", key);
  c.run("HSET", "h", "f", "v".repeat(20));
  c.run("SADD", "numbers", 1, 2, 3);
  c.run("SADD", "words", "a", "b");
  c.run("ZADD", "z", 1, "m", 2, "n");
  c.run("RPUSH", "l", "a", "b", "c");
  const keys = ["h", "numbers", "words", "z", "l"];
  const usual = ["listpack", "intset", "listpack", "listpack", "listpack"].map((name) => `"${name}"`);
  assert.deepEqual(keys.map(encoding), usual);
  c.engine.forms = {
    ...defaultEncodingLimits,
    hashBytes: 10,
    intsetEntries: 0,
    setEntries: 2,
    zsetEntries: 0,
    listSize: 2,
  };
  const own = ["hashtable", "hashtable", "listpack", "skiplist", "quicklist"].map((name) => `"${name}"`);
  assert.deepEqual(keys.map(encoding), own);
  assert.deepEqual(c.transaction(...keys.map((key) => ["OBJECT", "ENCODING", key])), usual);
  c.engine.forms = { ...defaultEncodingLimits, hashBytes: 10_000 };
  c.run("HSET", "h", "g", "v".repeat(9_000));
  assert.equal(encoding("h"), '"listpack"');
});

test("in a transaction no reply depends on member-local state", () => {
  c.engine.eviction.setPolicy("allkeys-lfu");
  c.run("SET", "k", "v");
  assert.match(c.run("OBJECT", "FREQ", "k"), /^\d+$/);
  assert.match(c.run("OBJECT", "IDLETIME", "k"), /^-ERR An LFU/);
  const [frequency, idle] = c.transaction(["OBJECT", "FREQ", "k"], ["OBJECT", "IDLETIME", "k"]);
  assert.match(frequency!, /^-ERR An LFU/);
  assert.equal(idle, "0");
});

test("a value that has outgrown an encoding stays converted, also under lower limits", () => {
  c.run("SADD", "s", 1, 2, "word");
  c.run("SREM", "s", "word");
  c.engine.forms = { ...defaultEncodingLimits, setBytes: 32 };
  assert.equal(c.run("OBJECT", "ENCODING", "s"), '"listpack"');
});

test("OBJECT REFCOUNT reports small integers as shared", () => {
  c.run("MSET", "a", 9999, "b", 10_000, "c", -1, "d", "x");
  assert.equal(c.run("OBJECT", "REFCOUNT", "a"), "2147483647");
  for (const key of ["b", "c", "d"]) assert.equal(c.run("OBJECT", "REFCOUNT", key), "1");
  c.run("APPEND", "a", "");
  assert.equal(c.run("OBJECT", "REFCOUNT", "a"), "1");
  assert.equal(c.run("OBJECT", "REFCOUNT", "absent"), "nil");
});

test("OBJECT FREQ and IDLETIME reply even if no access was recorded", () => {
  assert.equal(c.run("OBJECT", "FREQ", "absent"), "nil");
  assert.equal(c.run("OBJECT", "IDLETIME", "absent"), "nil");
  c.now += 100_000;
  c.run("SET", "k", "v");
  assert.equal(c.run("OBJECT", "IDLETIME", "k"), "0");
  c.now += 100_000;
  assert.equal(c.run("OBJECT", "IDLETIME", "k"), "100", "no write has followed");
  c.run("SET", "later", "v");
  c.now += 5_000;
  assert.equal(c.run("OBJECT", "IDLETIME", "k"), "105");
  assert.equal(c.run("OBJECT", "IDLETIME", "later"), "5");
  c.run("TOUCH", "k");
  c.now += 2_500;
  assert.equal(c.run("OBJECT", "IDLETIME", "k"), "2");
  assert.equal(c.run("OBJECT", "IDLETIME", "later"), "7");
  c.run("SET", "k", "w");
  assert.equal(c.run("OBJECT", "IDLETIME", "k"), "0");
  assert.match(
    c.run("OBJECT", "FREQ", "k"),
    /^-ERR An LFU maxmemory policy is not selected, access frequency/,
  );
});

test("MEMORY USAGE counts the record, its share of the index, and its deadline", () => {
  c.run("SET", "k", "v");
  const small = Number(c.run("MEMORY", "USAGE", "k"));
  assert.ok(small >= 16 + 8 && small <= 40, String(small));
  c.run("EXPIRE", "k", 10);
  assert.ok(Number(c.run("MEMORY", "USAGE", "k", "SAMPLES", 0)) >= small + 12 + 4);
  c.run("SET", "large", "x".repeat(100_000));
  const large = Number(c.run("MEMORY", "USAGE", "large"));
  assert.ok(large >= 100_000 && large < 115_000, String(large));
  assert.equal(c.run("MEMORY", "USAGE", "absent"), "nil");
});

test("MEMORY USAGE is the same for a brief history and a long one", () => {
  const usages = new Set<string>();
  c.run("SET", "often", "v");
  for (let i = 0; i < 300; i++) {
    c.run("SET", "often", "v");
    usages.add(c.run("MEMORY", "USAGE", "often"));
  }
  assert.deepEqual([...usages], ["42"]);
});

test("MEMORY USAGE checks its options before the key", () => {
  assert.equal(c.run("MEMORY", "USAGE", "absent", "foo"), "-ERR syntax error");
  assert.equal(c.run("MEMORY", "USAGE", "absent", "SAMPLES"), "-ERR syntax error");
  assert.equal(c.run("MEMORY", "USAGE", "absent", "SAMPLES", -1), "-ERR syntax error");
  assert.equal(
    c.run("MEMORY", "USAGE", "absent", "SAMPLES", "a"),
    "-ERR value is not an integer or out of range",
  );
});

test("MEMORY USAGE summed over all keys is close to the engine's memory use", () => {
  for (let i = 0; i < 50_000; i++) c.run("SET", `key:${i}`, "x".repeat(i % 100));
  let reported = 0;
  for (let i = 0; i < 50_000; i++) reported += Number(c.run("MEMORY", "USAGE", `key:${i}`));
  const held = c.engine.keyspaces[0]!.residentBytes;
  assert.ok(Math.abs(reported / held - 1) < 0.1, `${reported} reported, ${held} held`);
});

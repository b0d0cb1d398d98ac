import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient, type Word } from "../../../../test/support/engine/harness.ts";

let c: EngineClient;
let events: string[];

beforeEach(() => {
  c = new EngineClient();
  c.engine.raiseVersion(4);
  events = [];
  c.engine.changes.listen((changes) => events.push(...changes.map(({ event }) => event)));
});

/** Runs a command and shows its reply with the events that it caused. */
function reported(...words: Word[]): string {
  events.length = 0;
  return [c.run(...words), ...events].join(" ");
}

const missing = "-ERR Mandatory argument FIELDS is missing or not at the right position";
const mismatch = "-ERR The `numfields` parameter must match the number of arguments";

test("HEXPIRE returns a result for each field", () => {
  c.run("HSET", "h", "a", 1, "b", 2, "c", 3);
  assert.equal(reported("HPEXPIRE", "h", 1000, "NX", "FIELDS", 1, "a"), "[1] hexpire");
  assert.equal(c.run("HPEXPIRE", "h", 1000, "nx", "fields", 3, "a", "b", "x"), "[0, 1, -2]");
  assert.equal(c.run("HPEXPIRE", "h", 900, "GT", "FIELDS", 2, "a", "c"), "[0, 0]");
  assert.equal(c.run("HPEXPIRE", "h", 1000, "GT", "FIELDS", 1, "a"), "[0]");
  assert.equal(c.run("HPEXPIRE", "h", 2000, "GT", "FIELDS", 1, "a"), "[1]");
  assert.equal(c.run("HPEXPIRE", "h", 1500, "LT", "FIELDS", 3, "a", "b", "c"), "[1, 0, 1]");
  assert.equal(c.run("HPEXPIREAT", "h", c.now + 5000, "XX", "FIELDS", 1, "c"), "[1]");
  assert.equal(c.run("HPTTL", "h", "FIELDS", 4, "a", "b", "c", "x"), "[1500, 1000, 5000, -2]");
  assert.equal(c.run("HEXPIRE", "none", 1, "FIELDS", 2, "a", "b"), "[-2, -2]");
  assert.equal(c.changes("HPEXPIRE", "h", 1, "NX", "FIELDS", 1, "a"), false);
});

test("a past deadline deletes the field, and the key along with its last field", () => {
  c.run("HSET", "h", "a", 1, "b", 2, "c", 3);
  c.run("HEXPIRE", "h", 100, "FIELDS", 1, "c");
  assert.equal(
    reported("HPEXPIREAT", "h", c.now - 1, "NX", "FIELDS", 4, "a", "b", "x", "c"),
    "[2, 2, -2, 0] hdel",
  );
  assert.equal(reported("HEXPIRE", "h", 0, "FIELDS", 1, "c"), "[2] hdel del");
  assert.equal(c.run("EXISTS", "h"), "0");
});

test("HEXPIRE checks the key, then the time, then the fields", () => {
  const time = (name: string): string => `-ERR invalid expire time in '${name}' command`;
  c.run("SET", "s", "v");
  c.run("HSET", "h", "a", 1);
  assert.match(c.run("HEXPIRE", "s", "x", "FIELDS", 1, "a"), /^-WRONGTYPE/);
  assert.equal(c.run("HEXPIRE", "h", "x", "y", "z", 1), "-ERR value is not an integer or out of range");
  assert.equal(c.run("HEXPIRE", "h", -1, "FIELDS", 1, "a"), "-ERR invalid expire time, must be >= 0");
  assert.equal(
    c.run("HEXPIRE", "h", 2 ** 46 / 1000, "FIELDS", 1, "a"),
    "-ERR value is not an integer or out of range",
  );
  assert.equal(c.run("HEXPIRE", "h", Math.floor(2 ** 46 / 1000), "FIELDS", 1, "a"), time("hexpire"));
  assert.equal(c.run("HPEXPIREAT", "h", 2 ** 46, "FIELDS", 1, "a"), time("hpexpireat"));
  assert.equal(c.run("HPEXPIREAT", "h", 2 ** 46 - 1, "FIELDS", 1, "a"), "[1]");
  assert.equal(c.run("HEXPIRE", "h", 1, "ABC", "FIELDS", 1, "a"), "-ERR unknown argument: ABC");
  assert.equal(
    c.run("HEXPIRE", "h", 1, "FIELDS", 0, "a"),
    "-ERR Parameter `numFields` should be greater than 0",
  );
  assert.equal(c.run("HEXPIRE", "h", 1, "FIELDS", 2, "a"), "-ERR wrong number of arguments");
  for (const name of ["HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME", "HPERSIST", "HGETDEL"]) {
    assert.match(c.run(name, "s", "FIELDS", 1, "a"), /^-WRONGTYPE/);
    assert.equal(c.run(name, "h", "a", 1, "a"), missing, name);
    assert.equal(c.run(name, "h", "FIELDS", "x", "a"), "-ERR Number of fields must be a positive integer");
    assert.equal(c.run(name, "h", "FIELDS", 1, "a", "b"), mismatch);
  }
});

test("times in seconds are rounded up", () => {
  c.run("HSET", "h", "a", 1, "b", 2);
  c.run("HPEXPIRE", "h", 1001, "FIELDS", 1, "a");
  assert.equal(c.run("HTTL", "h", "FIELDS", 3, "a", "b", "x"), "[2, -1, -2]");
  assert.equal(c.run("HPTTL", "h", "FIELDS", 1, "a"), "[1001]");
  assert.equal(c.run("HEXPIRETIME", "h", "FIELDS", 1, "a"), `[${c.now / 1000 + 2}]`);
  assert.equal(c.run("HPEXPIRETIME", "h", "FIELDS", 1, "a"), `[${c.now + 1001}]`);
});

test("from its deadline on, a field is absent for all reads and writes", () => {
  for (const size of [3, 1000]) {
    c.run("DEL", "h");
    for (let i = 0; i < size; i++) c.run("HSET", "h", `f${i}`, i);
    const gone = ["f0", "f1"];
    c.run("HPEXPIRE", "h", 100, "FIELDS", 1, "f0");
    c.run("HPEXPIREAT", "h", c.now + 100, "FIELDS", 1, "f1");
    c.now += 99;
    assert.equal(c.run("HLEN", "h"), String(size));
    c.now++;
    assert.equal(c.run("HLEN", "h"), String(size - 2));
    assert.equal(c.run("HMGET", "h", ...gone), "[nil, nil]");
    assert.equal(c.run("HEXISTS", "h", "f0"), "0");
    assert.equal(c.run("HSTRLEN", "h", "f0"), "0");
    assert.equal(c.run("HTTL", "h", "FIELDS", 2, ...gone), "[-2, -2]");
    assert.equal(c.run("HPERSIST", "h", "FIELDS", 2, ...gone), "[-2, -2]");
    assert.equal(c.run("HEXPIRE", "h", 9, "FIELDS", 2, ...gone), "[-2, -2]");
    assert.equal(c.run("HDEL", "h", ...gone), "0");
    const listed = [
      c.reply("HKEYS", "h"),
      c.reply("HRANDFIELD", "h", size),
      c.reply("HRANDFIELD", "h", size - 2),
      (c.reply("HSCAN", "h", 0, "COUNT", 5000, "NOVALUES") as unknown[])[1],
    ] as Buffer[][];
    for (const fields of listed) {
      assert.equal(fields.length, size - 2);
      assert.ok(!fields.map(String).some((field) => gone.includes(field)));
    }
    for (let i = 0; i < 50; i++) assert.ok(!gone.includes(String(c.reply("HRANDFIELD", "h"))));
    assert.equal(c.run("HINCRBY", "h", "f0", 7), "7");
    assert.equal(c.run("HSET", "h", "f1", "new"), "1");
    assert.equal(c.run("HTTL", "h", "FIELDS", 2, ...gone), "[-1, -1]");
  }
});

test("HSET and HPERSIST remove a deadline, and HINCRBY keeps it", () => {
  c.run("HSET", "h", "a", 1, "b", 2, "c", 3, "d", 4);
  c.run("HEXPIRE", "h", 10, "FIELDS", 4, "a", "b", "c", "d");
  c.run("HSET", "h", "a", 5);
  c.run("HINCRBY", "h", "b", 5);
  c.run("HINCRBYFLOAT", "h", "c", "0.5");
  assert.equal(reported("HPERSIST", "h", "FIELDS", 3, "d", "a", "x"), "[1, -1, -2] hpersist");
  assert.equal(c.run("HTTL", "h", "FIELDS", 4, "a", "b", "c", "d"), "[-1, 10, 10, -1]");
  assert.equal(c.run("HGETALL", "h"), '["a", "5", "b", "7", "c", "3.5", "d", "4"]');
  assert.equal(c.changes("HPERSIST", "h", "FIELDS", 1, "a"), false);
  assert.equal(c.run("OBJECT", "ENCODING", "h"), '"listpackex"');
});

test("expired fields are removed with one event per hash, and the key is deleted with the last one", () => {
  c.run("HSET", "h", "a", 1, "b", 2, "c", 3);
  c.run("HEXPIRE", "h", 1, "FIELDS", 2, "a", "b");
  c.run("HEXPIRE", "h", 2, "FIELDS", 1, "c");
  assert.equal(c.engine.earliestDeadline, c.now + 1000);
  events.length = 0;
  assert.equal(c.engine.advance(c.now + 1000, 100), 2);
  assert.deepEqual(events, ["hexpired"]);
  assert.equal(c.engine.advance(c.now + 2000, 100), 1);
  assert.deepEqual(events, ["hexpired", "hexpired", "del"]);
  assert.equal(c.engine.earliestDeadline, Number.POSITIVE_INFINITY);
  assert.equal(c.run("EXISTS", "h"), "0");
});

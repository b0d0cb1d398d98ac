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
  c.run("HSET", "h", "a", 1, "b", 2);
});

/** Runs a command and shows its reply with the events that it caused. */
function reported(...words: Word[]): string {
  events.length = 0;
  return [c.run(...words), ...events].join(" ");
}

test("HGETDEL returns the values of fields and deletes them", () => {
  assert.equal(reported("HGETDEL", "h", "FIELDS", 3, "a", "x", "a"), '["1", nil, nil] hdel');
  assert.equal(reported("HGETDEL", "h", "FIELDS", 2, "x", "b"), '[nil, "2"] hdel del');
  assert.equal(reported("HGETDEL", "h", "FIELDS", 1, "b"), "[nil]");
});

test("HGETEX returns the values of fields, and sets or removes their deadlines", () => {
  assert.equal(reported("HGETEX", "h", "FIELDS", 2, "a", "x"), '["1", nil]');
  assert.equal(reported("HGETEX", "h", "EX", 10, "FIELDS", 2, "a", "x"), '["1", nil] hexpire');
  assert.equal(reported("HGETEX", "h", "PXAT", c.now + 5, "FIELDS", 1, "b"), '["2"] hexpire');
  assert.equal(c.run("HPTTL", "h", "FIELDS", 2, "a", "b"), "[10000, 5]");
  assert.equal(reported("HGETEX", "h", "PERSIST", "FIELDS", 2, "a", "b"), '["1", "2"] hpersist');
  assert.equal(reported("HGETEX", "h", "PERSIST", "FIELDS", 1, "a"), '["1"]');
  assert.equal(reported("HGETEX", "h", "PX", 0, "FIELDS", 1, "a"), '["1"] hdel');
  assert.equal(reported("HGETEX", "h", "EXAT", 1, "FIELDS", 1, "b"), '["2"] hdel del');
  assert.equal(c.run("HGETEX", "h", "EX", -1, "FIELDS", 1, "a"), "-ERR invalid expire time, must be >= 0");
  assert.match(c.run("HGETEX", "h", "EX", 10, "FIELDS"), /^-ERR wrong number of arguments/);
});

test("options may follow the fields", () => {
  assert.equal(reported("HSETEX", "h", "FIELDS", 1, "c", 3, "PX", 7, "FNX"), "1 hset hexpire");
  assert.equal(reported("HGETEX", "h", "FIELDS", 1, "a", "PX", 5), '["1"] hexpire');
  assert.equal(reported("HPEXPIRE", "h", 6, "FIELDS", 2, "a", "b", "NX"), "[0, 1] hexpire");
  assert.equal(c.run("HPTTL", "h", "FIELDS", 4, "a", "b", "c", "PX"), "[5, 6, 7, -2]");
});

test("HSETEX sets fields with a deadline, or keeps their current one", () => {
  assert.equal(reported("HSETEX", "h", "EX", 10, "FIELDS", 2, "a", 3, "c", 4), "1 hset hexpire");
  assert.equal(reported("HSETEX", "h", "KEEPTTL", "FIELDS", 2, "a", 5, "d", 6), "1 hset");
  assert.equal(c.run("HTTL", "h", "FIELDS", 4, "a", "b", "c", "d"), "[10, -1, 10, -1]");
  assert.equal(reported("HSETEX", "h", "FIELDS", 1, "a", 7), "1 hset");
  assert.equal(c.run("HTTL", "h", "FIELDS", 1, "a"), "[-1]");
  assert.equal(reported("HSETEX", "h", "PXAT", 1, "FIELDS", 2, "a", 8, "x", 9), "1 hset hdel");
  assert.equal(c.run("HGETALL", "h"), '["b", "2", "c", "4", "d", "6"]');
  assert.equal(reported("HSETEX", "new", "PX", 0, "FIELDS", 1, "a", 8), "1 hset hdel del");
});

test("HSETEX sets all fields or none, according to FNX and FXX", () => {
  assert.equal(c.run("HSETEX", "h", "FNX", "FIELDS", 2, "c", 3, "a", 3), "0");
  assert.equal(c.run("HSETEX", "h", "FXX", "FIELDS", 2, "a", 3, "c", 3), "0");
  assert.equal(c.run("HGETALL", "h"), '["a", "1", "b", "2"]');
  assert.equal(c.run("HSETEX", "h", "EX", 5, "FNX", "FIELDS", 1, "c", 3), "1");
  assert.equal(c.run("HSETEX", "h", "FXX", "EX", 5, "FIELDS", 2, "a", 4, "b", 5), "1");
  assert.equal(c.run("HSETEX", "none", "FXX", "FIELDS", 1, "a", 4), "0");
  assert.equal(c.run("HSETEX", "none", "FNX", "FIELDS", 1, "a", 4), "1");
});

test("HSETEX rejects invalid arguments before it checks the key", () => {
  const count = "-ERR wrong number of arguments";
  const refusals: [string, Word[]][] = [
    ["-ERR unknown argument: XX", ["XX", "FIELDS", 1, "a", 1]],
    ["-ERR Only one of FXX or FNX arguments can be specified", ["FXX", "FNX", "FIELDS", 1, "a", 1]],
    [
      "-ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified",
      ["EX", 5, "KEEPTTL", "FIELDS", 1, "a", 1],
    ],
    ["-ERR invalid number of fields", ["FIELDS", 0, "a", 1]],
    [count, ["FIELDS", 2, "a", 1]],
    ["-ERR unknown argument: b", ["FIELDS", 1, "a", 1, "b"]],
    [count, ["EX", 5, "FIELDS", 1, "a"]],
    ["-ERR value is not an integer or out of range", ["EX", "x", "FIELDS", 1, "a", 1]],
    ["-ERR invalid expire time in 'hsetex' command", ["PXAT", 2 ** 46, "FIELDS", 1, "a", 1]],
  ];
  c.run("SET", "s", "v");
  for (const [error, words] of refusals) assert.equal(c.run("HSETEX", "s", ...words), error, words.join(" "));
  assert.match(c.run("HSETEX", "s", "FIELDS", 1, "a", 1), /^-WRONGTYPE/);
});

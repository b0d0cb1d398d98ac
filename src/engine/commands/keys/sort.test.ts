import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { introducedIn } from "../../version.ts";

test("SORT orders numbers, texts, and elements by the values of other keys", () => {
  const c = new EngineClient();
  c.run("RPUSH", "l", 3, 10, 1, 2);
  assert.equal(c.run("SORT", "l"), '["1", "2", "3", "10"]');
  assert.equal(c.run("SORT", "l", "ALPHA", "DESC"), '["3", "2", "10", "1"]');
  assert.equal(c.run("SORT_RO", "l", "LIMIT", 1, 2), '["2", "3"]');
  assert.equal(c.run("SORT", "l", "LIMIT", -5, -1), '["1", "2", "3", "10"]');
  c.run("MSET", "w:1", 9, "w:2", 8, "w:3", 7, "w:10", 6);
  assert.equal(
    c.run("SORT", "l", "BY", "w:*", "GET", "#", "GET", "w:*"),
    '["10", "6", "3", "7", "2", "8", "1", "9"]',
  );
  c.run("HSET", "h:1", "n", "one");
  assert.equal(c.run("SORT", "l", "BY", "nosort", "GET", "h:*->n"), '[nil, nil, "one", nil]');
  assert.equal(c.run("SORT", "l", "BY", "nosort"), '["3", "10", "1", "2"]');
});

test("SORT … STORE replaces any value with a list, and deletes the key if the result is empty", () => {
  const c = new EngineClient();
  c.run("SADD", "s", "b", "a", "c");
  c.run("SET", "to", "v");
  assert.equal(c.run("SORT", "s", "BY", "nosort", "STORE", "to"), "3");
  assert.equal(c.run("LRANGE", "to", 0, -1), '["a", "b", "c"]');
  assert.equal(c.run("SORT", "absent", "STORE", "to"), "0");
  assert.equal(c.run("EXISTS", "to"), "0");
  assert.match(c.run("SORT", "s"), /^-ERR One or more scores can't be converted into double/);
  assert.match(c.run("SORT_RO", "s", "STORE", "to"), /^-ERR syntax error/);
  c.run("SET", "text", "v");
  assert.match(c.run("SORT", "text"), /^-WRONGTYPE /);
});

test("from engine version 8, BY nosort disables sorting even if another BY follows", () => {
  const c = new EngineClient();
  c.run("RPUSH", "l", 3, 1, 2);
  c.run("MSET", "w_1", 9, "w_2", 8, "w_3", 10);
  assert.equal(c.run("SORT", "l", "BY", "nosort", "BY", "w_*"), '["2", "1", "3"]');
  c.engine.raiseVersion(introducedIn.constantSortPattern);
  assert.equal(c.run("SORT", "l", "BY", "nosort", "BY", "w_*"), '["3", "1", "2"]');
  assert.equal(c.run("SORT", "l", "BY", "w_*", "BY", "nosort"), '["3", "1", "2"]');
});

test("each of many GET patterns is applied with its own prefix, suffix and field", () => {
  const c = new EngineClient();
  c.run("RPUSH", "l", 1);
  c.run("MSET", "1", "bare", "a1z", "both", "k1->", "arrow");
  c.run("HSET", "h1x", "f", "field");
  const gets = ["", "#", "##", "*", "a*z", "k*->", "h*x->f", "h*x->g"].flatMap((each) => ["GET", each]);
  const values = 'nil, "1", nil, "bare", "both", "arrow", "field", nil';
  assert.equal(
    c.run("SORT", "l", ...Array(500).fill(gets).flat()),
    `[${Array(500).fill(values).join(", ")}]`,
  );
});

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { limitsOf } from "../../replicated-limits.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
  c.run("MSET", "a", "ohmytext", "b", "mynewtext");
});

test("LCS returns the common subsequence or its length", () => {
  assert.equal(c.run("LCS", "a", "b"), '"mytext"');
  assert.equal(c.run("LCS", "a", "b", "LEN"), "6");
  assert.equal(c.run("LCS", "a", "a"), '"ohmytext"');
});

test("a missing key is treated as an empty value", () => {
  assert.equal(c.run("LCS", "a", "absent"), '""');
  assert.equal(c.run("LCS", "absent", "absent", "LEN"), "0");
  assert.equal(c.run("LCS", "absent", "b", "IDX"), '["matches", [], "len", 0]');
});

test("IDX returns the match positions, last one first", () => {
  const all = '["matches", [[[4, 7], [5, 8]], [[2, 3], [0, 1]]], "len", 6]';
  assert.equal(c.run("LCS", "a", "b", "IDX"), all);
  assert.equal(c.run("LCS", "a", "b", "idx", "minmatchlen", -5), all);
  assert.equal(c.run("LCS", "a", "b", "IDX", "MINMATCHLEN", 4), '["matches", [[[4, 7], [5, 8]]], "len", 6]');
  assert.equal(
    c.run("LCS", "a", "b", "IDX", "MINMATCHLEN", 4, "WITHMATCHLEN"),
    '["matches", [[[4, 7], [5, 8], 4]], "len", 6]',
  );
  assert.equal(
    c.run("LCS", "a", "b", "IDX", "MINMATCHLEN", "9223372036854775807"),
    '["matches", [], "len", 6]',
  );
});

test("in RESP3, IDX returns a map", () => {
  c.protocol = 3;
  assert.equal(c.run("LCS", "a", "b", "IDX", "MINMATCHLEN", 4), '{"matches": [[[4, 7], [5, 8]]], "len": 6}');
});

test("among equally long results, LCS returns the same one as Redis", () => {
  c.run("MSET", "p", "abcbdab", "q", "bdcaba");
  assert.equal(c.run("LCS", "p", "q"), '"bdab"');
  assert.equal(c.run("LCS", "q", "p"), '"bcba"');
  assert.equal(c.run("LCS", "p", "q", "IDX"), '["matches", [[[5, 6], [3, 4]], [[3, 4], [0, 1]]], "len", 4]');
});

test("unknown or conflicting options are rejected", () => {
  const both = "-ERR If you want both the length and indexes, please just use IDX.";
  assert.equal(c.run("LCS", "a", "b", "LEN", "IDX"), both);
  assert.equal(c.run("LCS", "a", "b", "foo"), "-ERR syntax error");
  assert.equal(c.run("LCS", "a", "b", "MINMATCHLEN"), "-ERR syntax error");
  assert.equal(c.run("LCS", "a", "b", "MINMATCHLEN", "x"), "-ERR value is not an integer or out of range");
});

test("values that would take too long are refused", () => {
  c.run("SET", "a", "x".repeat(2047));
  c.run("SET", "b", "x".repeat(2047));
  assert.equal(c.run("LCS", "a", "b", "LEN"), "2047");
  c.run("APPEND", "b", "x");
  assert.equal(
    c.run("LCS", "a", "b", "LEN"),
    `-TOO_LARGE LCS compares values whose lengths multiply to ${limitsOf(1).lcsCellsMax} at most`,
  );
});

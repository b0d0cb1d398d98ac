import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../src/protocol/reply.ts";
import { newestClient } from "../support/engine/harness.ts";
import { differenceOf } from "../support/search/check-reply.ts";
import { readPointOf } from "../support/search/read-point.ts";

test("the comparison with the plain evaluation rejects each kind of wrong reply", () => {
  const client = newestClient();
  client.run("FT.CREATE", "index", "SCHEMA", "title", "TEXT");
  for (const [key, title] of Object.entries({ long: "red fox", older: "fox", newer: "fox", other: "box" }))
    client.run("HSET", key, "title", title);
  const words = ["FT.SEARCH", "index", "fox", "WITHSCORES", "LIMIT", "0", "2"];
  const readPoint = readPointOf(client.engine, "index", { revision: 0, timeMs: 0 });
  const problemOf = (...parts: readonly Reply[][]): string =>
    differenceOf(readPoint, words, parts.flat()).split(" at revision")[0]!;
  const [, ...all] = client.reply(...words.with(-1, "3")) as Reply[];
  const [older, newer, long] = [all.slice(0, 3), all.slice(3, 6), all.slice(6)];

  assert.equal(problemOf([3], older, newer), "");
  assert.equal(problemOf([2], older, newer), "The total is not 3");
  assert.equal(problemOf([3], older), "The page has the wrong length");
  assert.equal(problemOf([3], newer, older), "newer has the wrong position");
  assert.equal(problemOf([3], older, long), "long has the wrong position");
  assert.equal(problemOf([3], older, older), "A key does not match, or is repeated");
  assert.equal(problemOf([3], older, newer.with(0, "other")), "A key does not match, or is repeated");
  assert.equal(problemOf([3], older, newer.with(1, Number(newer[1]) + 1e-9)), "newer has the wrong score");
  assert.match(problemOf([3], older, newer.with(2, long[2]!)), /^The attributes of newer/);
});

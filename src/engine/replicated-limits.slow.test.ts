import assert from "node:assert/strict";
import { test } from "node:test";
import { smallClient } from "../../test/support/engine/small-client.ts";
import { introducedIn } from "./version.ts";

/** These tests fill the smallest container that has a budget. Its size is replicated, so a test cannot lower it. */
for (const [count, setup, words] of [
  [20_000, "'SET', i, 1", `'DEL', i, unpack({${"'absent',".repeat(30)}})`],
  [12_000, "'RPUSH', 'list', s", "'LPOP', 'list'"],
  [12_000, "'SET', i, 1", "'MOVE', i, 1"],
] as const)
  test(`a script in a full store is charged only for what it holds: ${words.split(",")[0]}`, () => {
    const client = smallClient();
    const run = (from: number, to: number, call: string): string =>
      client.run(
        "EVAL",
        `local s = ('x'):rep(1e4) for i = ${from}, ${to} do redis.call(${call}) end return 1`,
        0,
      );
    for (let i = 0; i < count; i += 1_000) assert.equal(run(i + 1, i + 1_000, setup), "1");
    assert.match(run(1, count, words), /can hold for a rollback/);
    client.engine.raiseVersion(introducedIn.freeMemoryBudgets);
    assert.equal(run(1, count, words), "1");
  });

test("a script can empty a full database that has a history", () => {
  const count = 90_000;
  const client = smallClient(introducedIn.freeMemoryBudgets);
  const run = (from: number, to: number, call: string): string =>
    client.run(
      "EVAL",
      `local s = ('x'):rep(1e3) for i = ${from}, ${to} do redis.call(${call}) end return 1`,
      0,
    );
  for (let i = 0; i < count; i += count / 3) assert.equal(run(i + 1, i + count / 3, "'SET', i, s"), "1");
  client.run("ETCD", "KEEP", "");
  assert.equal(run(1, count, "'DEL', i"), "1");
});

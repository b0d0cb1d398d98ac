import assert from "node:assert/strict";
import { test } from "node:test";
import { smallClient } from "../../../test/support/engine/small-client.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { introducedIn } from "../version.ts";

/**
 * Transactions, and the bytes that they are charged in the releases 0.3.0 and 0.4.0. These decide which log
 * entries are rolled back, so they must never change. FILL spends enough of the budget to have values measured.
 */
const charges: readonly (readonly [lines: string, legacy: number, current: number])[] = [
  ["SET a 1", 7_064, 6_904],
  ["MSET a 1 b 2 c 3", 9_170, 8_690],
  ["SET a 1; FLUSHDB", 50_741, 45_301],
  ["FILL", 1_750_374, 1_750_109],
  ["FILL; SET a 1; SET a 2; DEL a", 1_751_064, 1_750_226],
  ["FILL; RPUSH l a b c; LPOP l; COPY l m DB 1", 1_759_039, 1_750_323],
  ["FILL; XADD s 1 f v; SADD a x; SUNIONSTORE b a", 1_751_832, 1_750_615],
  ["EVAL redis.call('publish','news','message') 0", 516, 516],
];

test("a transaction is charged for the same memory as in the release of its engine version", () => {
  const found = charges.map(([lines]) => [
    lines,
    ...[introducedIn.memoryBudgets, introducedIn.freeMemoryBudgets].map((version) => {
      const client = smallClient(version);
      const commands = lines.replace("FILL", "SETRANGE large 1400000 x").split("; ");
      client.transaction(...commands.map((line) => line.split(" ")));
      const { budget, limits } = client.engine;
      return limits.heldBytesMax - budget.bytesLeft;
    }),
  ]);
  assert.deepEqual(found, charges);
});

test("a transaction may use its whole memory budget, and no byte or change more", () => {
  const { budget, limits, now } = smallClient().engine;
  for (const [bytes, changes] of [
    [limits.heldBytesMax, 0],
    [0, limits.transactionChangesMax],
  ] as const) {
    budget.begin(now, false);
    assert.deepEqual([budget.chargeMemory(bytes, changes), budget.error], [true, ""]);
    assert.equal(budget.chargeMemory(Math.sign(bytes), Math.sign(changes)), false);
    assert.match(budget.error, /^TOO_LARGE .* smallest member can hold/);
  }
});

test("a script is rolled back if its writes or messages exceed the work that can be held", () => {
  using _limits = lowerLimits({ transactionWriteWorkMax: 50_000 });
  for (const [call, most] of [
    ["'set', i, ARGV[1]", 20],
    ["'publish', 'news', ARGV[1]", 12],
  ] as const) {
    const client = smallClient();
    const run = (count: number) =>
      client.run("EVAL", `for i = 1, ${count} do redis.call(${call}) end`, 0, "v".repeat(1_000));
    assert.match(run(most + 1), /^-TOO_LARGE .* than can be held for a rollback/);
    assert.deepEqual([client.run("DBSIZE"), run(most)], ["0", "nil"]);
  }
});

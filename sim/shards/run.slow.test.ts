import assert from "node:assert/strict";
import { after, test } from "node:test";
import { testSize } from "../../test/support/test-size.ts";
import { SeedPool } from "../run/pool.ts";
import { describeFailure } from "../run/seeds.ts";
import { Totals } from "../run/totals.ts";
import { aimedFaultNames } from "./faults.ts";

// A node that is killed while it starts leaves a real timer behind, which would keep this process alive.
const pool = new SeedPool(1);
after(() => pool.close());

test("a seed with shards always has the same trace", async () => {
  const options = { shards: 2, voters: 1, seconds: 2 };
  const [one, other, again] = [
    await pool.run(1, options),
    await pool.run(2, options),
    await pool.run(1, options),
  ];
  assert.deepEqual(again, one);
  assert.notEqual(other.traceHash, one.traceHash);
});

test("a run checks queries, and then splits", async () => {
  const options = { shards: 2, voters: 3, clients: 0, faults: [], isCalm: true };
  const result = await pool.run(1, options);
  assert.equal(result.violations.length, 0, describeFailure(result, options));
  const counts = new Map(result.faults);
  assert.ok(counts.has("query-repeated") && counts.has("split released"), result.faults.join("; "));
});

test("splits keep every guarantee with each kind of fault at each step", async (t) => {
  const fullRuns = testSize(1, 60);
  const totals = new Totals(aimedFaultNames);
  for (let seed = 1; seed <= fullRuns || totals.neverReached.length > 0; seed++) {
    assert.ok(seed <= fullRuns + 20, `never reached: ${totals.neverReached.join(", ")}`);
    // Later runs aim at the remaining combinations. A founder can only rejoin a shard of several members.
    const options =
      seed <= fullRuns ? { shards: 4 } : { shards: 3, voters: 3, clients: 2, aims: totals.neverReached };
    await t.test(`seed ${seed}`, async () => {
      const result = await pool.run(seed, options);
      totals.add(result);
      assert.equal(result.violations.length, 0, describeFailure(result, options));
    });
  }
  // A run in which clients get no replies cannot find bugs.
  assert.ok(totals.median >= 100, `a median of ${totals.median} acknowledged operations`);
});

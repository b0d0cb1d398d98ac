import assert from "node:assert/strict";
import { after, test } from "node:test";
import { testSize } from "../../../test/support/test-size.ts";
import { SeedPool } from "../../run/pool.ts";
import { describeFailure } from "../../run/seeds.ts";
import { Totals } from "../../run/totals.ts";
import { stepFaultNames } from "./faults.ts";
import { controlEvents } from "./run.ts";

const pool = new SeedPool(1);
after(() => pool.close());

test("a seed with supervisors always has the same trace", async () => {
  const options = { operations: 1, voters: 1, clients: 0 };
  assert.deepEqual(await pool.run(1, options), await pool.run(1, options));
});

test("the controller and the supervisors complete and cancel every kind of operation with faults at every step", async (t) => {
  const runs = testSize(1, 40);
  // The usual size requires one fault at each step, of each kind in turn.
  const optional = stepFaultNames.filter((_, at) => (at + Math.floor(at / 3)) % testSize(3, 1) !== 0);
  if (runs === 1) optional.push("dead machine drained");
  const totals = new Totals(controlEvents.filter((name) => !optional.includes(name)));
  for (let seed = 1; seed <= runs || totals.neverReached.length > 0; seed++) {
    assert.ok(seed <= runs + 20, `never reached: ${totals.neverReached.join(", ")}`);
    // After the runs with random faults, the others aim at the combinations that are left.
    const aims = totals.neverReached.filter((name) => stepFaultNames.includes(name));
    const size = seed <= runs ? { clients: seed % 4 === 1 ? 8 : 1 } : { clients: 1, voters: 3, aims };
    const options = { operations: 9, ...size };
    await t.test(`seed ${seed}`, async () => {
      const result = await pool.run(seed, options);
      totals.add(result);
      assert.equal(result.violations.length, 0, describeFailure(result, options));
    });
  }
  assert.ok(totals.median >= 100, `a median of ${totals.median} acknowledged operations`);
});

test("operations and writes complete while a client fills the session tables", async () => {
  const options = { operations: 8, voters: 1, clients: 2, faults: [] };
  const result = await pool.run(7, options);
  assert.match(result.description, /leaks sessions/);
  assert.equal(result.violations.length, 0, describeFailure(result, options));
});

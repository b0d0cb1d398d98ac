import assert from "node:assert/strict";
import { after, test } from "node:test";
import { testSize } from "../../../test/support/test-size.ts";
import { SeedPool } from "../../run/pool.ts";
import { describeFailure } from "../../run/seeds.ts";
import { failovers } from "./failovers.ts";

const pool = new SeedPool(1);
after(() => pool.close());

test("forwarded commands are executed once, in order and without errors in each kind of failover", async (t) => {
  const options = { shards: 2, failovers: failovers.length };
  for (let seed = 1; seed <= testSize(1, 40); seed++)
    await t.test(`seed ${seed}`, async () => {
      const result = await pool.run(seed, options);
      assert.equal(result.violations.length, 0, describeFailure(result, options));
    });
});

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { testSize } from "../../test/support/test-size.ts";
import { SeedPool } from "../run/pool.ts";
import { describeFailure } from "../run/seeds.ts";

const pool = new SeedPool(1);
after(() => pool.close());

for (const shards of [1, 2])
  test(`each command gets the reply of a single node, once and in order, with ${shards} shards`, async (t) => {
    const options = { shards, commands: 30 };
    for (let seed = 1; seed <= testSize(1, 100); seed++)
      await t.test(`seed ${seed}`, async () => {
        const result = await pool.run(seed, options);
        assert.equal(result.violations.length, 0, describeFailure(result, options));
      });
  });

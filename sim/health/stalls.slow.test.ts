import assert from "node:assert/strict";
import { after, test } from "node:test";
import { testSize } from "../../test/support/test-size.ts";
import type { RunOptions } from "../run/options.ts";
import { SeedPool } from "../run/pool.ts";
import { describeFailure } from "../run/seeds.ts";

const pool = new SeedPool(1);
after(() => pool.close());

const clusters: Readonly<Record<string, RunOptions>> = {
  "a single node": { stalls: 4, voters: 1 },
  "three members": { stalls: 10, voters: 3 },
  "two shards": { stalls: 10, voters: 3, shards: 2 },
};

for (const [name, options] of Object.entries(clusters))
  test(`health reports are true and requests time out under long faults, with ${name}`, async (t) => {
    for (let seed = 1; seed <= testSize(1, 20); seed++)
      await t.test(`seed ${seed}`, async () => {
        const result = await pool.run(seed, options);
        assert.equal(result.violations.length, 0, describeFailure(result, options));
      });
  });

test("a read that follows a held write keeps the deadline of its pipeline", async () => {
  const result = await pool.run(6, { stalls: 2 });
  assert.equal(result.violations.length, 0, describeFailure(result, { stalls: 2 }));
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { testSize } from "../../test/support/test-size.ts";
import { mutants } from "../mutants/index.ts";
import { Planted } from "../mutants/plant.ts";
import { SeedPool } from "./pool.ts";
import type { RunResult } from "./run.ts";
import { shrink } from "./shrink.ts";

const bug = "linearizable-reads-stale";
/** Long enough that shortening the run outweighs the additional events of a cluster without faults. */
const initial = { bug, ...testSize({ seconds: 16, programs: 0, applications: 0 }, {}) };

async function firstFailure(pool: SeedPool): Promise<RunResult> {
  for (let seed = 1; ; seed++) {
    const result = await pool.run(seed, initial);
    if (result.violations.length > 0) return result;
  }
}

test("a failure becomes smaller, and what is left fails in the same way each time", async () => {
  using planted = new Planted(mutants.filter(({ name }) => name === bug));
  const pool = new SeedPool(1, { script: planted.seedWorker });
  try {
    const failure = await firstFailure(pool);
    const told: string[] = [];
    const [smallest, options] = await shrink(pool, failure, initial, (line) => told.push(line));
    const { checker } = failure.violations[0]!;
    assert.ok(told.length > 1, told.join("\n"));
    // The bug needs no fault to show.
    assert.deepEqual(options.faults, []);
    assert.ok(smallest.events < failure.events, `${smallest.events} events of ${failure.events}`);
    assert.ok(smallest.violations.some((violation) => violation.checker === checker));
    // Rerunning with the reported options reproduces this run.
    const { traceHash, violations } = await pool.run(failure.seed, options);
    assert.equal(traceHash, smallest.traceHash);
    assert.deepEqual(violations, smallest.violations);
  } finally {
    await pool.close();
  }
});

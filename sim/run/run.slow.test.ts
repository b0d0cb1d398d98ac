import assert from "node:assert/strict";
import { test } from "node:test";
import { engineVersionMax } from "../../src/engine/version.ts";
import { firstSeed as first } from "../../test/support/seed.ts";
import { testSize } from "../../test/support/test-size.ts";
import { SimRun } from "./run.ts";
import { runChecked } from "./run-checked.ts";

/** KVORUM_TESTS_SEED and KVORUM_SEEDS select other seeds. Use `npm run sim` for longer runs. */
const count = Number(process.env.KVORUM_SEEDS ?? testSize(2, 6));

test("a seed is a run: the same one twice has one trace, another one has another", async () => {
  // The seeds cover a network that duplicates, partitions and corrupts, crashes, and a quiet run.
  const hashes = new Set<unknown>();
  for (const seed of [8, 11, 24]) {
    const one = await new SimRun(seed, { seconds: 5 }).run();
    const again = await new SimRun(seed, { seconds: 5 }).run();
    assert.equal(one.traceHash, again.traceHash, `seed ${seed}`);
    assert.equal(one.traceLines.join("\n"), again.traceLines.join("\n"));
    assert.deepEqual(one.operations, again.operations);
    assert.ok(one.reached.length > 0);
    assert.deepEqual(one.reached, again.reached);
    hashes.add(one.traceHash);
  }
  assert.equal(hashes.size, 3);
});

test(`clusters keep every promise under all faults (seeds ${first} to ${first + count - 1})`, async () => {
  const known: number[] = [];
  for (let seed = first; seed < first + count; seed++) {
    known.push((await runChecked(seed)).operations.known);
  }
  // A run in which clients get no replies cannot find bugs.
  const median = known.sort((a, b) => a - b)[known.length >> 1]!;
  assert.ok(median >= 300, `${median} acknowledged operations in the run in the middle`);
});

test("no fault raises the engine version above engine-version-max", async () => {
  let raises = 0;
  for (let seed = first; seed < first + testSize(2, 6); seed++) {
    // Programs rely on the rules of the newest engine version.
    const run = new SimRun(seed, { seconds: 5, programs: 0, applications: 0 });
    run.world.network.engineVersionHold = engineVersionMax - 1;
    const { violations, reached } = await run.run();
    assert.deepEqual(violations, [], `seed ${seed}`);
    raises += new Map(reached).get("engine-version-raised") ?? 0;
  }
  assert.ok(raises > 0, "the clusters reach the held version");
});

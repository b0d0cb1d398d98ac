import assert from "node:assert/strict";
import { test } from "node:test";
import { runChecked } from "./run-checked.ts";

/** `run.slow.test.ts` has more seeds, and lets them run for longer. */
test("a cluster keeps every promise under all faults, and its seed repeats the run", async () => {
  const { traceHash, operations } = await runChecked(1, { seconds: 3, voters: 3 });
  assert.ok(operations.known > 50, `${operations.known} acknowledged operations`);
  assert.equal((await runChecked(1, { seconds: 3, voters: 3 })).traceHash, traceHash);
});

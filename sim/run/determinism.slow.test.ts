import assert from "node:assert/strict";
import { test } from "node:test";
import { runChecked } from "./run-checked.ts";

/** `run.slow.test.ts` repeats larger clusters. */
test("a seed repeats its run", async () => {
  const options = { seconds: 3, voters: 3, learners: 0 };
  const { traceHash, operations } = await runChecked(1, options);
  assert.ok(operations.known > 50, `${operations.known} acknowledged operations`);
  assert.equal((await runChecked(1, options)).traceHash, traceHash);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { runChecked } from "./run-checked.ts";

/** `run.slow.test.ts` has more seeds, and lets them run for longer. */
test("a cluster keeps every promise under all faults", async () => {
  const { operations } = await runChecked(1, { seconds: 3, voters: 3 });
  assert.ok(operations.known > 50, `${operations.known} acknowledged operations`);
});

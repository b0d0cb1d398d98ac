import assert from "node:assert/strict";
import { test } from "node:test";
import { TimeoutMargin } from "./timeout-margin.ts";

test("the margin follows the longest recent stall up to a limit, and returns to zero", () => {
  const margin = new TimeoutMargin(100, 500);
  assert.equal(margin.at(0), 0);
  for (const delayMs of [100, 2_001]) margin.observe(delayMs);
  assert.equal(margin.at(10), 0, "a normal delay and an outage are no stalls");
  for (const delayMs of [300, 150]) margin.observe(delayMs);
  assert.equal(margin.at(20), 600);
  margin.observe(1_900);
  assert.deepEqual(
    [30, 30_000, 59_000, 60_000].map((nowMs) => margin.at(nowMs)),
    [1_500, 1_500, 1_500, 0],
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { IdleThrottle } from "./idle-throttle.ts";

test("periodic work skips ticks only while its inputs do not change, and resumes at the next tick", () => {
  const throttle = new IdleThrottle(10);
  const runs = (ticks: number, version: number | undefined): number =>
    Array.from({ length: ticks }).filter(() => throttle.isDue(version)).length;
  assert.equal(runs(20, 1), 20);
  assert.equal(runs(105, 1), 11);
  assert.equal(runs(20, 2), 20);
  assert.equal(runs(100, undefined), 100);
});

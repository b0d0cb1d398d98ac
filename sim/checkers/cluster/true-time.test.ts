import assert from "node:assert/strict";
import { test } from "node:test";
import { TrueTime } from "./true-time.ts";

/** Returns the violations after cluster time has gained 2 s between the samples of terms 1 and 3. */
function violationsAfterJump(skewMs: number, downtimeTerm?: number): string[] {
  const checker = new TrueTime();
  const clocks = { rateMin: 1, rateMax: 1, stoppedMs: 0, wallMinMs: 9_000, wallMaxMs: 9_000 + skewMs };
  const sample = (term: number, trueMs: number, timeMs: number): void =>
    checker.sampled({
      ...{ node: "n1", term, trueMs, timeMs, appliedMs: timeMs, wallAheadMs: 0, clocks },
      ...{ canLogDowntime: true, deadlineMs: Number.POSITIVE_INFINITY, hasTtls: true },
      ...{ isSoleVoter: false, servingMs: 0, isIdle: false },
    });
  sample(1, 0, 0);
  if (downtimeTerm !== undefined) checker.countedDowntime(downtimeTerm, clocks);
  // The first leader does not know yet that it was deposed.
  sample(1, 0, 0);
  sample(3, 1_000, 3_100);
  return checker.finish().map(({ text }) => text);
}

const shortened = ["At 1000 ms, n1, which leads term 3, shortens running TTLs by 2000 ms."];

test("wrong clocks may overstate a downtime, even if the leader that counted it was never sampled", () => {
  assert.deepEqual(violationsAfterJump(2_000, 2), []);
  assert.deepEqual(violationsAfterJump(2_000, 3), []);
});

test("cluster time must not jump with correct clocks, or without a downtime", () => {
  assert.deepEqual(violationsAfterJump(0, 2), shortened);
  assert.deepEqual(violationsAfterJump(2_000), shortened);
});

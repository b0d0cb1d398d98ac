import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskSpeed } from "./disk-speed.ts";

function isFastAfter(...durations: readonly number[]): boolean {
  const speed = new DiskSpeed();
  for (const ms of durations) speed.add(ms);
  return speed.isFast;
}

test("a disk is fast while some recent write was, unless a later one was very slow", () => {
  assert.equal(isFastAfter(2, 2, 2), false);
  assert.equal(isFastAfter(0.3, 4, 3, 6), true);
  assert.equal(isFastAfter(0.3, ...Array(16).fill(2)), false);
  assert.equal(isFastAfter(0.3, 200), false);
});

test("the delay of a write is the time that its size does not explain at 50 MB/s", () => {
  const speed = new DiskSpeed();
  speed.add(3);
  speed.add(14, 500_000);
  speed.add(2, 500_000);
  speed.addDelay(5);
  assert.deepEqual(speed.delays, { count: 4, sumMs: 3 + 4 + 5, squareSum: 9 + 16 + 25 });
});

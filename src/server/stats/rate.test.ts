import assert from "node:assert/strict";
import { test } from "node:test";
import { Rate } from "./stats.ts";

test("a burst gives the same rate if an idle node has skipped samples before it", () => {
  for (const gapMs of [100, 500, 1_000]) {
    const rate = new Rate(0);
    rate.sample(gapMs, 1_600);
    assert.equal(rate.perSecond, 1_000);
  }
});

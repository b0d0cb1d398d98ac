import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../../test/support/engine/harness.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { RecentSpans } from "./recent-spans.ts";

const { ownership } = newestClient().engine.shard;

test("only the latest spans are kept", () => {
  using _limits = lowerLimits({ slotSpansMax: 2 });
  const spans = new RecentSpans();
  for (const min of [10, 20, 30]) spans.add({ min, max: min + 1, keys: `from ${min}` }, ownership, 0);
  assert.deepEqual(
    [10, 20, 30].map((slot) => spans.latest((min) => min === slot)?.keys),
    [undefined, "from 20", "from 30"],
  );
});

test("the calls of a period are sampled after many of them, and only if one spans more than half of the shard", () => {
  using _limits = lowerLimits({ slotSpansMax: 2 });
  const spans = new RecentSpans();
  const checked = (nowMs: number) =>
    Array.from({ length: 62 }, (_, i) => i + 1).filter(() => !spans.skipsNext(nowMs));
  spans.add({ min: 0, max: 8_192, keys: "" }, ownership, 0);
  assert.equal(checked(0).length, 62);
  spans.add({ min: 0, max: 8_193, keys: "" }, ownership, 0);
  assert.deepEqual([checked(9_999), checked(10_000).length], [[1, 2, 31, 62], 62]);
});

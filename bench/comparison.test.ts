import assert from "node:assert/strict";
import { test } from "node:test";
import { compare } from "./comparison.ts";

const metric = { name: "SET throughput", unit: "op/s", better: "higher", ours: [90, 100, 200] } as const;

test("the ratio is the median of the pairs' ratios, not the ratio of the medians", () => {
  const { ratio } = compare("row", { ...metric, peer: [100, 200, 100] });
  assert.deepEqual(ratio, { median: 0.9, min: 0.5, max: 2 });
});

test("there is no ratio to a missing peer or to 0", () => {
  for (const peer of [[], [1, 0, 1]]) assert.equal(compare("row", { ...metric, peer }).ratio, undefined);
});

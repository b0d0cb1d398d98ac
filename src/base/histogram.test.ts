import assert from "node:assert/strict";
import { test } from "node:test";
import { Histogram } from "./histogram.ts";

test("each duration is counted in the smallest power-of-two bucket that holds it", () => {
  const histogram = new Histogram();
  for (const micros of [0, 1, 2, 3, 4, 5, 1024, 1025]) histogram.add(micros / 1000);
  const counts = [0, 1, 2, 3, 9, 10, 11].map((power) => histogram.countUpTo(power));
  assert.deepEqual(counts, [2, 3, 5, 6, 6, 7, 8]);
  assert.equal(histogram.count, 8);
  assert.deepEqual(histogram.classes().slice(0, 12), [2, 1, 2, 1, 0, 0, 0, 0, 0, 0, 1, 1]);
});

test("a percentile is a close upper bound on the duration of that share of events", () => {
  const histogram = new Histogram();
  histogram.add(0.01, 98);
  histogram.add(3, 2);
  assert.deepEqual(
    [0, 0.5, 0.98, 0.99, 1].map((share) => Math.round(histogram.micros(share))),
    [10, 10, 10, 3025, 3025],
  );
});

test("one sample can represent many events, and durations of years are counted too", () => {
  const histogram = new Histogram();
  histogram.add(0.5, 61);
  histogram.add(1e12);
  assert.equal(histogram.count, 62);
  assert.equal(histogram.countUpTo(9), 61);
  assert.equal(histogram.countUpTo(36), 62);
});

test("the difference from an earlier copy has only the later events", () => {
  const histogram = new Histogram();
  histogram.add(100, 5);
  const earlier = histogram.minus(new Histogram());
  histogram.add(3);
  const added = histogram.minus(earlier);
  assert.deepEqual([added.count, added.sumMs, Math.round(added.micros(0.99))], [1, 3, 3025]);
});

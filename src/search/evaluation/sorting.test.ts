import assert from "node:assert/strict";
import { test } from "node:test";
import type { Context } from "./context.ts";
import { FirstItems, sortInSlices } from "./sorting.ts";

const orders: Record<string, (at: number) => number> = {
  ascending: (at) => at,
  descending: (at) => -at,
  scattered: (at) => (at * 7_919) % 10_007,
  "with ties": (at) => (at * 7) % 5,
};

for (const [name, valueAt] of Object.entries(orders))
  test(`items are sorted stably and in short slices: ${name}`, () => {
    const items = Array.from({ length: 10_000 }, (_, at) => ({ at, value: valueAt(at) }));
    let [comparisons, longest] = [0, 0];
    const compare = (a: { value: number }, b: { value: number }) => {
      longest = Math.max(longest, ++comparisons);
      return a.value - b.value;
    };
    const context = { isDue: () => comparisons > 100 } as Context;
    const finish = <Result>(steps: Generator<void, Result>): Result => {
      for (; ; comparisons = 0) {
        const next = steps.next();
        if (next.done) return next.value;
      }
    };
    const expected = items.toSorted((a, b) => a.value - b.value);
    assert.deepEqual(finish(sortInSlices(context, [...items], compare)), expected);
    assert.ok(longest < 20_000, `${longest} comparisons in one slice`);

    for (const count of [0, 1, 2, 7, 3_000, 10_001]) {
      const first = new FirstItems<(typeof items)[number]>(count, (a, b) => compare(a, b) || a.at - b.at);
      const dropped = items.flatMap((item) => first.add(item) ?? []);
      assert.deepEqual(finish(first.sorted(context)), expected.slice(0, count));
      assert.deepEqual(
        new Set(dropped.map(({ at }) => at)),
        new Set(expected.slice(count).map(({ at }) => at)),
      );
    }
  });

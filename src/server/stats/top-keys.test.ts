import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../test/support/chance.ts";
import { firstSeed } from "../../../test/support/seed.ts";
import { TopKeys } from "./top-keys.ts";

test("weights are never too high, and too low by at most 2 / capacity of the total", () => {
  const capacity = 64;
  for (let seed = firstSeed; seed < firstSeed + 20; seed++) {
    const chance = new Chance(seed);
    const keys = new TopKeys(capacity);
    const exact = new Map<string, number>();
    for (let i = 0; i < 10_000; i++) {
      // The hot keys change, so that some of them arrive when all counters are in use.
      const key = chance.percent(20) ? `hot ${i >> 11}` : `cold ${chance.below(3_000)}`;
      const weight = 1 + chance.below(chance.percent(1) ? 1_000 : 10);
      keys.add(key, weight);
      exact.set(key, (exact.get(key) ?? 0) + weight);
    }
    const found = new Map(keys.top(exact.size));
    assert.ok(found.size <= capacity);
    for (const [key, weight] of exact) {
      const missing = weight - (found.get(key) ?? 0);
      assert.ok(missing >= 0 && missing <= (2 * keys.total) / capacity, `seed ${seed}: ${key}`);
    }
  }
});

test("a light key that is used often is found among many heavier ones that are used once", () => {
  const keys = new TopKeys(64);
  for (let i = 0; i < 100_000; i++) keys.add(i % 10 === 0 ? `once ${i}` : "often", i % 10 === 0 ? 50 : 1);
  assert.deepEqual(keys.top(1), [["often", 90_000]]);
});

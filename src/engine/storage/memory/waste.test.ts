import assert from "node:assert/strict";
import { test } from "node:test";
import { Arena } from "./arena.ts";
import { PagePool } from "./pages.ts";
import { Waste } from "./waste.ts";

const MiB = 1 << 20;

function newWaste() {
  const [arena, pressure] = [new Arena(new PagePool()), { isTight: false }];
  const waste = new Waste(arena, pressure);
  const isHighAt = (freeBytes: number, residentBytes: number = 30 * MiB): boolean => {
    Object.assign(arena, { residentBytes, usedBytes: residentBytes - freeBytes });
    return waste.isHigh();
  };
  return { waste, pressure, isHighAt };
}

test("waste is high from 8 MiB and 20 % of the memory, or from 1 MiB and 1 % if memory is tight", () => {
  for (const [isTight, freeMiB, residentMiB, sparseFraction] of [
    [false, 8, 30, 0.75],
    [false, 20, 100, 0.75],
    [true, 1, 30, 0.97],
    [true, 3, 300, 0.97],
  ] as const) {
    const { waste, pressure, isHighAt } = newWaste();
    pressure.isTight = isTight;
    assert.equal(isHighAt(freeMiB * MiB - 1, residentMiB * MiB), false);
    assert.equal(isHighAt(freeMiB * MiB, residentMiB * MiB), true);
    assert.equal(waste.sparseFraction, sparseFraction);
  }
});

test("waste that could not be released is ignored until it is reused, or memory becomes tight", () => {
  const { waste, pressure, isHighAt } = newWaste();
  const isHighAfter = (...freeBytes: number[]): boolean[] => freeBytes.map((bytes) => isHighAt(bytes));
  isHighAt(10 * MiB);
  waste.accept();
  assert.deepEqual(isHighAfter(10 * MiB, 18 * MiB - 1, 18 * MiB), [false, false, true]);
  assert.deepEqual(isHighAfter(4 * MiB, 12 * MiB - 1, 12 * MiB), [false, false, true]);
  pressure.isTight = true;
  assert.ok(isHighAt(4 * MiB));
  waste.accept();
  assert.deepEqual(isHighAfter(5 * MiB - 1, 5 * MiB, 0, MiB), [false, true, false, true]);
});

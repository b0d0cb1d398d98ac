import assert from "node:assert/strict";
import { test } from "node:test";
import { asin, cos, sin } from "./trigonometry.ts";

/** Distance of two doubles in units of the last place. */
function distance(a: number, b: number): number {
  const unit = 2 ** Math.max(-1074, Math.floor(Math.log2(Math.abs(b))) - 52);
  return Math.abs(a - b) / unit;
}

test("values are within a unit in the last place of those of Math", () => {
  for (let i = 1; i < 20_000; i++) {
    const share = i / 20_000;
    for (const [ours, theirs] of [
      [sin(share * Math.PI), Math.sin(share * Math.PI)],
      [sin(-share * 0.01), Math.sin(-share * 0.01)],
      [cos((share - 0.5) * Math.PI), Math.cos((share - 0.5) * Math.PI)],
      [asin(share), Math.asin(share)],
      [asin(share * 1e-4), Math.asin(share * 1e-4)],
    ]) {
      assert.ok(distance(ours!, theirs!) <= 1, `${ours} ${theirs}`);
    }
  }
});

test("boundary and known values are exact", () => {
  assert.deepEqual([sin(0), cos(0), asin(0), asin(1)], [0, 1, 0, Math.PI / 2]);
  assert.equal(sin(Math.PI), 1.2246467991473532e-16);
  assert.equal(sin(1), 0.8414709848078965);
  assert.equal(cos(1), 0.5403023058681398);
  assert.equal(asin(0.25), 0.25268025514207865);
  assert.ok(Number.isNaN(asin(1.0000000000000002)));
});

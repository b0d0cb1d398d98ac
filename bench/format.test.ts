import assert from "node:assert/strict";
import { test } from "node:test";
import { format } from "./format.ts";

test("counts are short, and never become four digits by rounding", () => {
  const shown = [0, 512, 9_999, 10_000, 12_345, 123_456, 999_499, 999_500, 20_000_000].map(format.count);
  assert.deepEqual(shown, ["0", "512", "9999", "10 k", "12.3 k", "123 k", "999 k", "1 M", "20 M"]);
});

test("measured values show three digits", () => {
  assert.equal(format.value(692_963, "op/s"), "693 k op/s");
  assert.equal(format.value(1.4, "µs/op"), "1.40 µs/op");
  assert.equal(format.value(0.12049, "ms"), "0.120 ms");
  assert.equal(format.value(117.4, "B/key"), "117 B/key");
  assert.equal(format.value(1.856, "x"), "1.86x");
});

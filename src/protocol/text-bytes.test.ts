import assert from "node:assert/strict";
import { test } from "node:test";
import { writeNumber } from "./text-bytes.ts";

test("integers are written as decimal digits, also around each power of ten", () => {
  const buffer = Buffer.alloc(32);
  const powers = Array.from({ length: 16 }, (_, i) => 10 ** i);
  const near = [...powers, 999_999e9, 2 ** 31, 2 ** 32, 2 ** 53 - 2].flatMap((each) => [
    each - 1,
    each,
    each + 1,
  ]);
  for (const value of near.flatMap((each) => [each, 0 - each]))
    assert.equal(buffer.toString("latin1", 3, writeNumber(buffer, 3, value)), String(value));
});

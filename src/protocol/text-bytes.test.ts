import assert from "node:assert/strict";
import { test } from "node:test";
import { readText, writeNumber } from "./text-bytes.ts";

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

test("text of any length is read with one character per byte", () => {
  const buffer = Buffer.from(Array.from({ length: 256 }, (_, i) => 255 - i));
  for (let length = 0; length <= 40; length++)
    for (const from of [0, 120, 256 - length])
      assert.equal(readText(buffer, from, from + length), buffer.toString("latin1", from, from + length));
});

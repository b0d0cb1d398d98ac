import assert from "node:assert/strict";
import { test } from "node:test";
import { classBytes, classOf, isOversized, mediumBytesMax, slabBytesMax, slotBytes } from "./size-classes.ts";

test("a size maps to the smallest class that fits it", () => {
  for (let size = 1; size <= slabBytesMax; size += size < 5000 ? 1 : 13) {
    const found = classOf(size);
    assert.ok(classBytes[found]! >= size, `${size} fits`);
    assert.ok(found === 0 || classBytes[found - 1]! < size, `${size} would not fit into a smaller one`);
  }
  assert.equal(classBytes[classOf(slabBytesMax)], slabBytesMax);
});

test("above 64 bytes at most an eighth of a slot is wasted, and every size is word-aligned", () => {
  for (let size = 65; size <= slabBytesMax; size += 7) {
    assert.ok(classBytes[classOf(size)]! <= size * 1.125 + 8);
  }
  assert.ok(classBytes.every((bytes) => bytes % 8 === 0));
});

test("slots over 256 KiB have the sizes of release 0.1.0, on which the results of log entries depend", () => {
  for (let size = mediumBytesMax + 1; size < 2 * slabBytesMax; size += 1_023)
    assert.equal(slotBytes(size), Math.ceil(size / 16_384) * 16_384);
});

test("a slot is oversized if a smaller one frees more than a sixteenth of it", () => {
  assert.deepEqual([isOversized(1_024, 952), isOversized(1_024, 953)], [true, false]);
});

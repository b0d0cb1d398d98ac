import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/fast-check.ts";
import { readField, writeField } from "./bit-field.ts";
import { toInt64 } from "./int64.ts";

const size = 24;

/** Interprets all bytes as one big-endian integer. */
function whole(bytes: Uint8Array): bigint {
  return BigInt(`0x${Buffer.from(bytes).toString("hex")}`);
}

test("a number of any width is read and written at any bit, and no other bit changes", async () => {
  const bits = fc.uint8Array({ minLength: size, maxLength: size });
  const given = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);
  await fc.assert(
    fc.property(bits, given, fc.integer({ min: 1, max: 64 }), fc.nat(100), (bytes, number, width, offset) => {
      const after = BigInt(size * 8 - offset - width);
      const before = whole(bytes);
      const field = BigInt.asUintN(width, before >> after);
      if (width < 64) {
        assert.equal(readField(bytes, 0, size, offset, width, false), toInt64(field));
      }
      assert.equal(readField(bytes, 0, size, offset, width, true), toInt64(BigInt.asIntN(width, field)));
      writeField(bytes, 0, offset, width, toInt64(number));
      const written = BigInt.asUintN(width, number);
      assert.equal(whole(bytes), before + ((written - field) << after));
      assert.equal(readField(bytes, 0, size, offset, width, true), toInt64(BigInt.asIntN(width, number)));
    }),
    { numRuns: 2_000 },
  );
});

test("bytes past the end read as zeros", () => {
  const bytes = new Uint8Array(16).fill(0xff);
  assert.equal(readField(bytes, 3, 5, 8, 16, false), 0xff00);
  assert.equal(readField(bytes, 3, 5, 2 ** 32 - 8, 63, false), 0);
});

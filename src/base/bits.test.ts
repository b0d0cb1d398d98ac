import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/fast-check.ts";
import { countBits, findBit } from "./bits.ts";
import { windowBytes } from "./kernels/bitmap.ts";

/** Long runs of equal bytes, with others in between. */
const value = fc
  .array(
    fc.tuple(
      fc.constantFrom(0, 0, 0xff, 0xff, 0x80, 0x01, 0x7f, 0xfe, 0x5a),
      fc.integer({ min: 1, max: 40 }),
    ),
    { minLength: 1, maxLength: 6 },
  )
  .map((runs) => runs.flatMap(([byte, count]) => Array<number>(count).fill(byte)));

/** A value at an arbitrary offset in a page, with a range of its bits. */
const place = value.chain((bytes) =>
  fc.record({
    bytes: fc.constant(bytes),
    start: fc.integer({ min: 0, max: 9 }),
    range: fc.tuple(fc.nat(bytes.length * 8 - 1), fc.nat(bytes.length * 8 - 1)),
  }),
);

test("counting and finding bits matches a bit-by-bit reference", async () => {
  await fc.assert(
    fc.property(place, ({ bytes, start, range }) => {
      const page = Buffer.alloc(512, 0xa5);
      page.set(bytes, start);
      const words = new Int32Array(page.buffer);
      const [first, last] = [Math.min(...range), Math.max(...range)];
      const bits = bytes.flatMap((byte) => [...byte.toString(2).padStart(8, "0")].map(Number));
      const chosen = bits.slice(first, last + 1);
      assert.equal(countBits(page, start, first, last), chosen.filter((bit) => bit === 1).length);
      for (const bit of [0, 1]) {
        const at = chosen.indexOf(bit);
        assert.equal(findBit(page, start, first, last, bit, words), at < 0 ? -1 : first + at);
      }
    }),
    { numRuns: 2_000 },
  );
});

test("long values are scanned to their ends and no further, at any offset", () => {
  const size = 2 * windowBytes + 200;
  const edges = [0, 4_096, 8_192, windowBytes, 2 * windowBytes, size - 2];
  const offsets = [...edges.flatMap((edge) => [edge, edge + 1]), 999, 4_095, windowBytes - 1, 20_000];
  for (const [i, offset] of offsets.entries()) {
    for (const bit of [0, 1]) {
      const [start, position] = [i + 1, offset * 8 + (i % 8)];
      // The value has `bit` at one position only, and the bytes around it have nothing else.
      const page = Buffer.alloc(size + 64, bit * 0xff).fill((1 - bit) * 0xff, start, start + size);
      const words = new Int32Array(page.buffer);
      page[start + offset]! ^= 0x80 >>> (i % 8);
      assert.equal(findBit(page, start, 0, size * 8 - 1, bit, words), position);
      assert.equal(countBits(page, start, 0, size * 8 - 1), bit === 1 ? 1 : size * 8 - 1);
      if (position > 0) assert.equal(findBit(page, start, 0, position - 1, bit, words), -1);
      assert.equal(findBit(page, start, position + 1, size * 8 - 1, bit, words), -1);
    }
  }
});

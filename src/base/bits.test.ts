import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/fast-check.ts";
import { countBits, findBit } from "./bits.ts";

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

test("counting and finding bits matches a bit-by-bit reference", () => {
  fc.assert(
    fc.property(place, ({ bytes, start, range }) => {
      const page = new Uint8Array(512).fill(0xa5);
      page.set(bytes, start);
      const words = new Int32Array(page.buffer);
      const [first, last] = [Math.min(...range), Math.max(...range)];
      const bits = bytes.flatMap((byte) => [...byte.toString(2).padStart(8, "0")].map(Number));
      const chosen = bits.slice(first, last + 1);
      assert.equal(countBits(page, words, start, first, last), chosen.filter((bit) => bit === 1).length);
      for (const bit of [0, 1]) {
        const at = chosen.indexOf(bit);
        assert.equal(findBit(page, words, start, first, last, bit), at < 0 ? -1 : first + at);
      }
    }),
    { numRuns: 2_000 },
  );
});

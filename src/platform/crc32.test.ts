import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { crc32 as zlibCrc32 } from "node:zlib";
import { fc } from "../../test/support/fast-check.ts";
import { crc32 } from "./crc32.ts";

test("checksums match zlib for any length, offset and seed", async () => {
  const range = fc.tuple(
    fc.uint8Array({ maxLength: 1000 }),
    fc.nat(50),
    fc.nat(50),
    fc.integer({ min: 0, max: 0xffffffff }),
  );
  await fc.assert(
    fc.property(range, ([bytes, before, after, seed]) => {
      const from = Math.min(before, bytes.length);
      const to = Math.max(from, bytes.length - after);
      const expected = from === to ? seed : zlibCrc32(bytes.subarray(from, to), seed);
      assert.equal(crc32(bytes, from, to, seed), expected);
    }),
  );
  assert.equal(crc32(Buffer.from("123456789"), 0, 9), 0xcbf43926);
});

test("a range in two pieces has the checksum of the whole", () => {
  const bytes = Buffer.from("as much as one wants to be sure of".repeat(30));
  for (let cut = 0; cut <= bytes.length; cut++)
    assert.equal(crc32(bytes, cut, bytes.length, crc32(bytes, 0, cut)), zlibCrc32(bytes));
});

test("long ranges match zlib around the minimum length for folding, and around whole windows", () => {
  const bytes = createHash("shake128", { outputLength: 110_000 }).digest();
  for (const center of [16_384, 4_800 + 32_768, 4_800 + 32_768 + 4_800, 4_800 + 3 * 32_768])
    for (let length = center - 17; length <= center + 17; length++) {
      const from = length % 5;
      for (const seed of [0, 0xffff_ffff, bytes.readUInt32LE(length)]) {
        const expected = zlibCrc32(bytes.subarray(from, from + length), seed);
        assert.equal(crc32(bytes, from, from + length, seed), expected, `${length} bytes`);
      }
    }
});

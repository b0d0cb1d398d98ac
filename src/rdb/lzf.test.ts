import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/fast-check.ts";
import { canUnpackTo, packLzf, unpackLzf } from "./lzf.ts";

function pack(bytes: Uint8Array, room = bytes.length - 4): Buffer {
  const into = Buffer.alloc(Math.max(bytes.length, room) + 8, 0xee);
  const size = packLzf(bytes, 0, bytes.length, into, 4, room);
  assert.ok(size <= Math.max(room, 0));
  assert.ok(
    into.subarray(4 + Math.max(room, 0)).every((byte) => byte === 0xee) || room < 0,
    "no byte is written past the output range",
  );
  return into.subarray(4, 4 + size);
}

test("compressed data round-trips, and stays within its size limit", async () => {
  const piece = fc.oneof(
    fc.uint8Array({ maxLength: 50 }),
    fc.tuple(fc.nat(255), fc.nat(600)).map(([byte, count]) => new Uint8Array(count).fill(byte)),
    fc.constantFrom("GET key", '{"name":"', "aaaaaaaaaaaab").map((text) => Buffer.from(text)),
  );
  let packedOnes = 0;
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 60 }), (pieces) => {
      const bytes = Buffer.concat(pieces);
      if (bytes.length <= 20) return;
      const packed = pack(bytes);
      if (packed.length === 0) return;
      packedOnes++;
      const unpacked = Buffer.alloc(bytes.length);
      assert.ok(canUnpackTo(packed.length, bytes.length));
      assert.ok(unpackLzf(packed, 0, packed.length, unpacked, bytes.length));
      assert.deepEqual(unpacked, bytes);
      assert.ok(!unpackLzf(packed, 0, packed.length, unpacked, bytes.length - 1), "too long");
      assert.ok(!unpackLzf(packed, 0, packed.length - 1, unpacked, bytes.length), "cut off");
    }),
  );
  assert.ok(packedOnes > 20);
});

test("repeats of any length and distance round-trip", () => {
  for (const distance of [1, 2, 3, 255, 256, 8_191, 8_192, 8_193]) {
    for (const count of [3, 8, 9, 263, 264, 265, 600]) {
      const bytes = Buffer.alloc(distance + count + 5);
      for (let i = 0; i < bytes.length; i++)
        bytes[i] = i < distance ? (i * i * 7919) >>> 5 : bytes[i - distance]!;
      const packed = pack(bytes, 2 * bytes.length);
      const unpacked = Buffer.alloc(bytes.length);
      assert.ok(unpackLzf(packed, 0, packed.length, unpacked, bytes.length));
      assert.deepEqual(unpacked, bytes);
    }
  }
});

test("damaged input is rejected or yields a string, and never writes beyond it", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(500), (bytes, size) => {
      const into = Buffer.alloc(size + 300, 0xee);
      unpackLzf(bytes, 0, bytes.length, into, size);
      assert.ok(into.subarray(size).every((byte) => byte === 0xee));
    }),
  );
});

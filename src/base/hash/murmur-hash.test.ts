import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../test/support/fast-check.ts";
import { murmurHash64 } from "./murmur-hash.ts";

const factor = 0xc6a4a7935bd1e995n;
const seed = 0xadc83b19;

function times(a: bigint): bigint {
  return BigInt.asUintN(64, a * factor);
}

/** Reference implementation with 64-bit BigInt arithmetic. */
function expected(bytes: Uint8Array): bigint {
  let hash = BigInt(seed) ^ times(BigInt(bytes.length));
  for (let at = 0; at < bytes.length; at += 8) {
    const part = bytes.subarray(at, at + 8);
    const word = part.reduce((sum, byte, i) => sum | (BigInt(byte) << BigInt(8 * i)), 0n);
    if (part.length < 8) {
      hash = times(hash ^ word);
    } else {
      const mixed = times(word);
      hash = times(hash ^ times(mixed ^ (mixed >> 47n)));
    }
  }
  hash = times(hash ^ (hash >> 47n));
  return hash ^ (hash >> 47n);
}

test("the hash is exact for any bytes at any offset", async () => {
  const hash = new Int32Array(2);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), fc.nat(5), (bytes, start) => {
      const buffer = new Uint8Array(start + bytes.length + 3).fill(0xee);
      buffer.set(bytes, start);
      murmurHash64(new DataView(buffer.buffer), start, bytes.length, seed, 0, hash);
      const [low, high] = [hash[0]! >>> 0, hash[1]! >>> 0];
      assert.equal((BigInt(high) << 32n) | BigInt(low), expected(bytes));
    }),
    { numRuns: 2_000 },
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { BufferPool } from "./buffer-pool.ts";

test("sizes are rounded up to a power of two, and reused, up to the largest size class", () => {
  for (const [bufferBytesMax, bytes, length, isReused] of [
    [8_192, 1, 2_048, true],
    [8_192, 2_049, 4_096, true],
    [8_192, 8_192, 8_192, true],
    [8_192, 8_193, 8_193, false],
    [8_191, 4_096, 4_096, true],
    [8_191, 4_097, 4_097, false],
    [2_047, 1, 1, false],
  ] as const) {
    const pool = new BufferPool(1e6, bufferBytesMax);
    const taken = pool.take(bytes);
    pool.give(taken);
    assert.deepEqual([taken.buffer.length, pool.take(bytes) === taken], [length, isReused]);
  }
});

test("the spare buffers are bounded, and can be dropped", () => {
  const pool = new BufferPool(4_096);
  const taken = [pool.take(1), pool.take(1), pool.take(1)];
  for (const one of taken) pool.give(one);
  assert.equal(pool.spareBytes, 4_096);
  pool.dropSpares();
  assert.equal(pool.spareBytes, 0);
  assert.ok(!taken.includes(pool.take(1)));
});

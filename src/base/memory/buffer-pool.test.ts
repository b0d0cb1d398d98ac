import assert from "node:assert/strict";
import { test } from "node:test";
import { BufferPool } from "./buffer-pool.ts";

test("sizes are rounded up to a power of two, and reused, up to the largest size class", () => {
  for (const [bytes, length, isReused] of [
    [1, 2_048, true],
    [2_048, 2_048, true],
    [2_049, 4_096, true],
    [262_144, 262_144, true],
    [262_145, 262_145, false],
  ] as const) {
    const pool = new BufferPool(1e6);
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

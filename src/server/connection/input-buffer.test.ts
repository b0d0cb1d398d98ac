import assert from "node:assert/strict";
import { test } from "node:test";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import { BufferPool } from "../../base/memory/buffer-pool.ts";
import { InputBuffer } from "./input-buffer.ts";

function newPool(): BufferPool {
  return new BufferPool(limits.inputSpareBytes);
}

test("a command of many long arguments is copied a bounded number of times", () => {
  const input = new InputBuffer(newPool());
  const read = Buffer.alloc(1_000);
  let copied = 0;
  for (let argument = 1; argument <= 200; argument++)
    for (let i = 0; i < 10; i++) {
      const { length } = input;
      if (input.add(read, 0, read.length, argument * 10 * read.length)) copied += length;
    }
  assert.ok(copied < 2 * input.length, `${copied} bytes were copied for ${input.length}`);
});

test("a large command is not copied again when its last read includes the next commands", () => {
  const input = new InputBuffer(newPool());
  const read = Buffer.alloc(limits.receiveBytes);
  const announced = 4 * limits.wholeArgumentBytesMax + 1;
  while (input.length < announced) input.add(read, 0, read.length, announced);
  assert.equal(input.capacity, announced + limits.receiveBytes);
});

test("a pipeline whose commands are split between reads keeps using one buffer", () => {
  const input = new InputBuffer(newPool());
  const read = Buffer.alloc(limits.receiveBytes);
  let allocations = 0;
  for (let i = 0; i < 100; i++) {
    if (input.add(read, 0, read.length, 0)) allocations++;
    input.drop(input.length - 500 - i);
  }
  assert.equal(allocations, 2);
});

test("a buffer is reused after it was outgrown, shrunk or emptied, but not after `clear`", () => {
  const pool = newPool();
  const input = new InputBuffer(pool);
  const read = Buffer.alloc(200_000);
  input.add(read, 0, 10, 0);
  input.add(read, 0, read.length, 0);
  assert.equal(pool.spareBytes, 2_048);
  input.drop(read.length + 10);
  assert.equal(pool.spareBytes, 262_144 + 2_048);
  input.add(Buffer.alloc(300_000), 0, 300_000, 0);
  input.drop(300_000 - 10);
  assert.equal(pool.spareBytes, 262_144);
  input.drop(10);
  assert.equal(pool.spareBytes, 262_144 + 2_048);
  input.add(read, 0, read.length, 0);
  input.clear();
  input.drop(read.length);
  assert.equal(pool.spareBytes, 2_048);
});

test("the buffer of a large command is not reused, because the replication layer references it", () => {
  const pool = newPool();
  using _ = lowerLimits({ wholeArgumentBytesMax: 3_000 });
  for (const remainder of [0, 10])
    for (const bytes of [3_000, 3_001]) {
      const input = new InputBuffer(pool);
      input.add(Buffer.alloc(bytes + remainder), 0, bytes + remainder, 0);
      const before = input.bytes;
      input.drop(bytes);
      const isReused = input.bytes === before || pool.take(bytes).buffer === before;
      assert.equal(isReused, bytes === 3_000);
    }
});

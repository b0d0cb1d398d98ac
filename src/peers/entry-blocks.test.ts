import assert from "node:assert/strict";
import { test } from "node:test";
import { lowerLimits } from "../../test/support/with-limits.ts";
import { EntryBlocks } from "./entry-blocks.ts";

test("large entries share a few blocks of limited size, and never overlap", () => {
  using _limits = lowerLimits({ partBytes: 100, bulkBlockBytes: 10_000 });
  const blocks = new EntryBlocks();
  const entries = Array.from({ length: 200 }, (_, i) => blocks.allocate(100 + i).fill(i));
  for (const [i, entry] of entries.entries()) assert.deepEqual(entry, Buffer.alloc(100 + i, i));
  const sizes = [...new Set(entries.map(({ buffer }) => buffer))].map(({ byteLength }) => byteLength);
  assert.deepEqual(sizes, [100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000, 10_000]);
  assert.notEqual(blocks.allocate(99).buffer, entries.at(-1)!.buffer, "a small entry retains no block");
});

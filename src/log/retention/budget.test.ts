import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { retainedBytesMax } from "./budget.ts";
import type { RetainedFile } from "./plan.ts";

/** Returns the limit of each shard, if they have retained `sizes` on a volume that has `capacity` for them. */
function limitsOf(sizes: number[], { capacity = 1200, reserveBytes = 200, configured = 0 } = {}): number[] {
  const freeBytes = sizes.reduce((rest, bytes) => rest - bytes, capacity);
  return sizes.map((bytes, at) => {
    const file: RetainedFile = { kind: "segment", name: "", bytes, firstIndex: 1, salt: 1, previousSalt: 0 };
    return retainedBytesMax([file], configured, {
      freeBytes,
      reserveBytes,
      neighborBytes: sizes.toSpliced(at, 1),
    });
  });
}

test("only the shards above an equal share of the budget have to delete files", () => {
  assert.deepEqual(limitsOf([1100]), [1000]);
  assert.deepEqual(limitsOf([100, 1000]), [500, 900]);
  assert.deepEqual(limitsOf([600, 500]), [500, 500]);
  assert.deepEqual(limitsOf([100, 0, 300, 700]), [350, 300, 450, 600]);
  assert.deepEqual(limitsOf([100, 1000], { reserveBytes: 2000 }), [0, 0]);
});

test("by default, all shards together use 90 % of the space", () => {
  assert.deepEqual(limitsOf([5000, 5000], { capacity: 10_000 }), [4500, 4500]);
});

test("log-retention-size applies to each shard, and cannot exceed its share of the volume", () => {
  assert.deepEqual(limitsOf([300, 300, 300], { configured: 320 }), [320, 320, 320]);
  assert.deepEqual(limitsOf([0, 9000], { capacity: 10_000, configured: 9500 }), [4900, 9500]);
});

test("each shard has a fixed default if the free space is unknown", () => {
  const { retentionFallbackBytes: bytes } = limits;
  assert.deepEqual(limitsOf([0, bytes], { capacity: Number.POSITIVE_INFINITY }), [bytes, bytes]);
});

test("the default is enough for four times the largest retained snapshot", () => {
  const snapshot: RetainedFile = { kind: "snapshot", name: "", bytes: 2400, index: 1, wallMs: 1 };
  assert.equal(
    retainedBytesMax([snapshot], 0, { freeBytes: 7600, reserveBytes: 0, neighborBytes: [] }),
    9600,
  );
});

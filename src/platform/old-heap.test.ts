import assert from "node:assert/strict";
import { test } from "node:test";
import { oldHeapBytesOf } from "./old-heap.ts";

const MiB = 2 ** 20;

test("the old generation has half of the memory, or the size in the last option", () => {
  assert.equal(oldHeapBytesOf("", 1024 * MiB, 524 * MiB), 512 * MiB);
  assert.equal(oldHeapBytesOf("", 256 * MiB, 259 * MiB), 256 * MiB);
  assert.equal(oldHeapBytesOf("--max-old-space-size=0", 512 * MiB, 259 * MiB), 256 * MiB);
  assert.equal(oldHeapBytesOf("--max-old-space-size=1", 512 * MiB, 259 * MiB), MiB);
  const options = '--max-old-space-size=100 --max_old_space_size="210" --max-semi-space-size=16';
  assert.equal(oldHeapBytesOf(options, 512 * MiB, 258 * MiB), 210 * MiB);
});

test("the old generation is unknown if something else has limited the heap", () => {
  assert.equal(oldHeapBytesOf("", 512 * MiB, 176 * MiB), undefined);
  assert.equal(oldHeapBytesOf("", 512 * MiB, 256 * MiB), undefined);
  for (const option of ["--max-heap-size=520", "--max-old-space-size-percentage=46"])
    assert.equal(oldHeapBytesOf(option, 1024 * MiB, 520 * MiB), undefined);
});

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { generatedPathOf, headerOf, kernelPaths } from "../../../scripts/kernels.ts";
import { allocations } from "../memory/allocations.ts";
import * as bitmap from "./bitmap.ts";
import { wasm } from "./bitmap-wasm.ts";
import { lazyKernels, plainKernels } from "./kernels.ts";

test("the binaries were generated from the current sources: if not, run node dist/scripts/kernels.js", () => {
  for (const path of kernelPaths)
    assert.ok(readFileSync(generatedPathOf(path), "utf8").startsWith(headerOf(path)), path);
});

/** Loads a variant of the bitmap module, and returns which version was chosen. */
function versionOf(binary: string, isAddressSpaceLimited: () => boolean): string {
  const kernels = lazyKernels({ memoryPages: 1, count: () => -1 }, binary);
  // The choice is made on the first call.
  const before = allocations.isAddressSpaceLimited;
  allocations.isAddressSpaceLimited = isAddressSpaceLimited;
  try {
    assert.equal(kernels(), kernels());
    return kernels().count() === -1 ? "plain" : "wasm";
  } finally {
    allocations.isAddressSpaceLimited = before;
  }
}

test("the source runs as JavaScript only if WebAssembly fails or the address space may be limited", () => {
  const [limited, unlimited] = [() => true, () => false];
  assert.equal(versionOf(wasm, unlimited), "wasm");
  assert.equal(versionOf(wasm.slice(0, 40), unlimited), "plain");
  assert.equal(versionOf(wasm, limited), "plain");
  assert.equal(versionOf(wasm, assert.fail), "plain");
});

test("modules that run as JavaScript each use their own memory", () => {
  const [one, other] = [plainKernels(bitmap), plainKernels(bitmap)];
  one.memory.fill(0xff);
  assert.deepEqual([one.count(1), other.count(1), one.count(1)], [8, 0, 8]);
});

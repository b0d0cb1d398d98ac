import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { assembleKernels } from "../../../scripts/kernels.ts";
import { allocations } from "../memory/allocations.ts";
import { bitmapModule } from "./bitmap.ts";
import { type KernelModule, lazyKernels } from "./kernels.ts";

test("the binaries match their .wat files: if not, run node dist/scripts/kernels.js", async () => {
  const modules = await assembleKernels();
  assert.ok(modules.size > 0);
  for (const [path, text] of modules) assert.equal(readFileSync(path, "utf8"), text, path);
});

/** Loads a variant of the bitmap module, and returns which version was chosen. */
function versionOf(changes: Partial<KernelModule<object>>, isAddressSpaceLimited: () => boolean): string {
  const before = allocations.isAddressSpaceLimited;
  allocations.isAddressSpaceLimited = isAddressSpaceLimited;
  try {
    const kernels = lazyKernels<object>({ ...bitmapModule, plain: () => ({ isPlain: true }), ...changes });
    assert.equal(kernels(), kernels());
    return "isPlain" in kernels() ? "plain" : "wasm";
  } finally {
    allocations.isAddressSpaceLimited = before;
  }
}

test("the TypeScript version is used only if WebAssembly fails or the address space may be limited", () => {
  const [limited, unlimited] = [() => true, () => false];
  assert.equal(versionOf({}, unlimited), "wasm");
  assert.equal(versionOf({ wasm: bitmapModule.wasm.slice(0, 40) }, unlimited), "plain");
  assert.equal(versionOf({}, limited), "plain");
  assert.equal(versionOf({}, assert.fail), "plain");
});

test("nothing is loaded before the first call", (t) => {
  const plain = t.mock.fn(bitmapModule.plain);
  const kernels = lazyKernels({ wasm: "", pages: 1, plain });
  assert.equal(plain.mock.callCount(), 0);
  kernels();
  assert.equal(plain.mock.callCount(), 1);
});

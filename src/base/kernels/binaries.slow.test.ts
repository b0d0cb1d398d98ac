import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { compileKernels, generatedPathOf, kernelPaths } from "../../../scripts/kernels.ts";

test("the compiler reproduces the committed binaries", () => {
  for (const path of kernelPaths)
    assert.equal(readFileSync(generatedPathOf(path), "utf8"), compileKernels(path));
});

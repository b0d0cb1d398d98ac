import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  type KernelModule,
  type Kernels,
  plainKernels,
  wasmKernels,
} from "../../src/base/kernels/kernels.ts";

/**
 * Returns a function that calls `run` with both versions of a module. It asserts that their results and memories are
 * the same, and returns the result.
 */
export function kernelComparer<Functions>(
  module: KernelModule<Functions>,
): <Result>(run: (kernels: Kernels<Functions>) => Result) => Result {
  const [wasm, plain] = [wasmKernels(module), plainKernels(module)];
  return (run) => {
    const result = run(plain);
    assert.deepEqual(run(wasm), result);
    assert.ok(wasm.memory.equals(plain.memory), "both versions leave the same memory");
    return result;
  };
}

/** Returns pseudorandom bytes that depend only on `seed`. */
export function noise(length: number, seed: number): Buffer {
  return createHash("shake128", { outputLength: length }).update(String(seed)).digest();
}

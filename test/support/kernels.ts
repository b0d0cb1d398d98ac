import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  type KernelSource,
  type Kernels,
  plainKernels,
  wasmKernels,
} from "../../src/base/kernels/kernels.ts";

/**
 * Returns a function that calls `run` with a module as WebAssembly and as JavaScript. It asserts that the results are the
 * same, and returns one.
 */
export function kernelComparer<Source extends KernelSource>(
  source: Source,
  wasm: string,
): <Result>(run: (kernels: Kernels<Source>) => Result) => Result {
  const [compiled, plain] = [wasmKernels(source, wasm), plainKernels(source)];
  return (run) => {
    const result = run(plain);
    assert.deepEqual(run(compiled), result);
    return result;
  };
}

/** Returns pseudorandom bytes that depend only on `seed`. */
export function noise(length: number, seed: number): Buffer {
  return createHash("shake128", { outputLength: length }).update(String(seed)).digest();
}

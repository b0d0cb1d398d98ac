import type { Int64 } from "../../../base/int64.ts";
import { lazyKernels } from "../../../base/kernels/kernels.ts";
import { copyBytes } from "../../../base/words.ts";
import { estimateOfHistogram, estimateOfSum } from "./estimate.ts";
import * as source from "./kernels.ts";
import { packedAt } from "./kernels.ts";
import { wasm } from "./kernels-wasm.ts";
import { denseBytes, headerBytes, isDense, registerCount } from "./registers.ts";
import { eachRun, runLength, runRank, shortRunLengths, valueRun } from "./sparse.ts";

/**
 * The union is the maximum of each register across the HyperLogLogs that the running command has added. It is kept in
 * the memory of the kernels, so there is only one.
 */
const kernels = lazyKernels(source, wasm);

/** Empties the union, and returns a view of it: the first `registerCount` bytes are its ranks. */
export function clearUnion(): Uint8Array {
  return kernels().memory.fill(0, 0, registerCount);
}

/** Adds the HyperLogLog in bytes [start, end) to the union. Returns false if it is corrupt. */
export function addToUnion(bytes: Uint8Array, start: number, end: number): boolean {
  const { memory, merge } = kernels();
  if (!isDense(bytes, start)) {
    return eachRun(bytes, start, end, (first, length, rank) => {
      if (rank === 0) return;
      for (let i = first; i < first + length; i++) if (rank > memory[i]!) memory[i] = rank;
    });
  }
  copyBytes(bytes, start + headerBytes, end, memory, packedAt);
  merge();
  return true;
}

/** Estimates the cardinality of the union. */
export function estimateOfUnion(): Int64 {
  const { memory, sumRanks, zeroRanks } = kernels();
  const sum = sumRanks();
  if (sum !== Infinity) return estimateOfSum(zeroRanks(), sum);
  histogram.fill(0);
  for (let i = 0; i < registerCount; i++) histogram[memory[i]!]!++;
  return estimateOfHistogram(histogram);
}

/**
 * Estimates the cardinality of the HyperLogLog in bytes [start, end). Returns undefined if it is corrupt. May replace
 * the union.
 */
export function estimateOf(bytes: Uint8Array, start: number, end: number): Int64 | undefined {
  if (isDense(bytes, start)) {
    clearUnion();
    addToUnion(bytes, start, end);
    return estimateOfUnion();
  }
  // A sparse rank is at most 32, so the sum is exact. Tables replace the branches, which would be unpredictable.
  let [registers, nonzero, sum] = [0, 0, 0];
  for (let at = start + headerBytes; at < end; at++) {
    const byte = bytes[at]!;
    const length = shortRunLengths[byte]!;
    registers += length > 0 ? length : runLength(bytes, at++, end);
    nonzero += length * (byte >>> 7);
    sum += runSums[byte]!;
  }
  return registers === registerCount ? estimateOfSum(registers - nonzero, sum) : undefined;
}

/** For the first byte of a sparse run, the sum of 2 ** -rank over its registers that are not 0. */
const runSums = Float64Array.from(shortRunLengths, (length, byte) =>
  byte < valueRun ? 0 : length / 2 ** runRank(Uint8Array.of(byte), 0),
);

/** The number of registers with each rank. */
const histogram = new Int32Array(64);

/** Writes the union to the registers of the dense HyperLogLog `target`. */
export function packUnion(target: Uint8Array): void {
  const { memory, pack } = kernels();
  pack();
  copyBytes(memory, packedAt, packedAt + denseBytes - headerBytes, target, headerBytes);
}

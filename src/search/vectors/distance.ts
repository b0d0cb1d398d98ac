import { lazyKernels } from "../../base/kernels/kernels.ts";
import { copyBytes, viewOf } from "../../base/words.ts";
import type { Distance } from "../query.ts";
import type { VectorField } from "../schema.ts";
import { newVectors, type Vectors } from "./elements.ts";
import * as source from "./kernels.ts";
import { blockBytes, storedAt } from "./kernels.ts";
import { wasm } from "./kernels-wasm.ts";

const kernels = lazyKernels(source, wasm);
/** The most bytes that are copied ahead. They fit into the second-level cache. */
const copiedBytesMax = 98_304;
/** The query that is in the memory of the kernels. */
let loaded: Uint8Array | undefined;

/**
 * Returns vectors in the form in which an index stores them, and does not change `numbers`. For COSINE, each is scaled to
 * the length 1. A zero vector stays zero, so its distance from any vector is 1.
 */
export function storedVectors(field: VectorField, numbers: Vectors): Vectors {
  const { metric, dimensions } = field;
  if (metric !== "COSINE") return numbers;
  const scaled = newVectors(field, numbers.length);
  for (let from = 0; from < numbers.length; from += dimensions) {
    let squares = 0;
    for (let i = from; i < from + dimensions; i++) squares += numbers[i]! * numbers[i]!;
    const factor = squares === 0 ? 0 : 1 / Math.sqrt(squares);
    for (let i = from; i < from + dimensions; i++) scaled[i] = numbers[i]! * factor;
  }
  return scaled;
}

/**
 * Returns a function that computes the distance to the stored vector at an offset, which need not be aligned. The result is
 * of the field's type, and is the same on every member. An overflow makes it infinite, but never NaN.
 * The function may keep a copy of the bytes that it has seen, so those must not change while it is in use.
 */
export function distanceFrom({ field, vector }: Distance): (bytes: Buffer, at: number) => number {
  if (field.elementType === "FLOAT64") return doubleDistanceFrom(field, storedVectors(field, vector));
  const { memory, products, squares } = kernels();
  const { buffer, byteOffset, byteLength: size } = storedVectors(field, vector);
  const query = new Uint8Array(buffer, byteOffset, size);
  const paddedSize = Math.ceil(size / blockBytes) * blockBytes;
  const isL2 = field.metric === "L2";
  /** The range of a buffer that is in the memory, and the end of the last vector in it. */
  let copied: Buffer | undefined;
  let [from, to, lastEnd] = [0, 0, 0];
  return (bytes, at) => {
    if (loaded !== query) {
      loaded = query;
      copied = undefined;
      memory.set(query);
      if (size < paddedSize) memory.fill(0, size, paddedSize).fill(0, storedAt + size, storedAt + paddedSize);
    }
    const isAfter = bytes === copied && at >= lastEnd && (at - from) % 4 === 0;
    if (!isAfter || at + size > to) {
      // Memory is read faster in long runs, so the copy grows while the vectors follow each other closely.
      const readsAhead = isAfter && at - lastEnd < size / 2 && size === paddedSize;
      const length = readsAhead ? Math.max(size, Math.min(2 * (at + size - from), copiedBytesMax)) : size;
      [copied, from, to] = [bytes, at, Math.min(at + length, bytes.length)];
      copyBytes(bytes, from, to, memory, storedAt);
    }
    lastEnd = at + size;
    const stored = storedAt + at - from;
    const distance = isL2 ? squares(stored, size) : Math.fround(1 - products(stored, size));
    return Number.isNaN(distance) ? Number.POSITIVE_INFINITY : distance;
  };
}

function doubleDistanceFrom({ metric }: VectorField, query: Vectors): (bytes: Buffer, at: number) => number {
  const isL2 = metric === "L2";
  return (bytes, at) => {
    const view = viewOf(bytes);
    let sum = 0;
    for (let i = 0; i < query.length; i++) {
      const stored = view.getFloat64(at + 8 * i, true);
      const difference = query[i]! - stored;
      sum += isL2 ? difference * difference : query[i]! * stored;
    }
    if (Number.isNaN(sum)) return Number.POSITIVE_INFINITY;
    return isL2 ? sum : 1 - sum;
  };
}

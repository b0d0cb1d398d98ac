import assert from "node:assert/strict";
import { test } from "node:test";
import { kernelComparer, noise } from "../../../test/support/kernels.ts";
import { fieldOf } from "../../../test/support/search/fixtures.ts";
import { limits } from "../../base/limits.ts";
import type { VectorField } from "../schema.ts";
import { distanceFrom, storedVectors } from "./distance.ts";
import * as source from "./kernels.ts";
import { storedAt } from "./kernels.ts";
import { wasm } from "./kernels-wasm.ts";

type Metric = VectorField["metric"];

function vectorField(metric: Metric, dimensions: number): VectorField {
  return fieldOf(`v VECTOR FLAT 6 TYPE FLOAT32 DIM ${dimensions} DISTANCE_METRIC ${metric}`);
}

function randomVector(dimensions: number, seed: number, scale: number = 1): Float32Array {
  const bytes = noise(4 * dimensions, seed);
  return Float32Array.from({ length: dimensions }, (_, i) => (bytes.readInt32LE(4 * i) / 2 ** 31) * scale);
}

/** Returns a function that computes the distance of two vectors. The second is unaligned, and has NaNs around it. */
function measurer(metric: Metric, a: ArrayLike<number>, b: ArrayLike<number>): () => number {
  const field = vectorField(metric, a.length);
  const bytes = Buffer.alloc(4 * b.length + 99, 0xff);
  bytes.set(new Uint8Array(storedVectors(field, Float32Array.from(b)).buffer), 3);
  const distance = distanceFrom({
    field,
    vector: Float32Array.of(9, ...Array.from(a)).subarray(1),
    name: "d",
  });
  return () => distance(bytes, 3);
}

function exactDistance(metric: Metric, a: Float32Array, b: Float32Array): number {
  const dot = (x: Float32Array, y: Float32Array): number => x.reduce((sum, n, i) => sum + n * y[i]!, 0);
  if (metric === "L2") return dot(a, a) + dot(b, b) - 2 * dot(a, b);
  return 1 - dot(a, b) / (metric === "IP" ? 1 : Math.sqrt(dot(a, a) * dot(b, b)));
}

test("both versions of the kernels give the same bits, also on overflow and underflow", () => {
  const compare = kernelComparer(source, wasm);
  for (const dimensions of [1, 16, 17, 768, limits.searchDimensionsMax])
    for (const scale of dimensions > 768 ? [1] : [1, 1e-21, 1e19, 1e38]) {
      const [query, stored] = [1, 2].map(
        (seed) => new Uint8Array(randomVector(dimensions, seed, scale).buffer),
      );
      compare(({ memory, products, squares }) => {
        memory.set(query!);
        memory.set(stored!, storedAt);
        return [products(storedAt, 4 * dimensions), squares(storedAt, 4 * dimensions)];
      });
    }
});

test("distances of any dimension are right, also if several are used in turn", () => {
  const cases = [limits.searchDimensionsMax, 768, 33, 17, 16, 15, 3, 1].flatMap((dimensions) => {
    const [a, b] = [randomVector(dimensions, 3), randomVector(dimensions, 4)];
    return (["COSINE", "L2", "IP"] as const).map(
      (metric) => [measurer(metric, a, b), exactDistance(metric, a, b)] as const,
    );
  });
  for (const [measure, exact] of [...cases, ...cases.toReversed()])
    assert.ok(Math.abs(measure() - exact) <= 1e-5 * Math.max(1, Math.abs(exact)), `${measure()} ${exact}`);
});

test("zero vectors and overflow give no NaN", () => {
  assert.equal(measurer("COSINE", [0, 0], [1, 2])(), 1);
  assert.equal(measurer("COSINE", [1, 2], [0, 0])(), 1);
  assert.equal(measurer("COSINE", [3e38, 0], [-1e-45, 0])(), 2);
  assert.equal(measurer("L2", [3e38, 0], [-3e38, 0])(), Number.POSITIVE_INFINITY);
  assert.equal(measurer("IP", [3e38, 3e38], [3e38, -3e38])(), Number.POSITIVE_INFINITY);
  assert.equal(measurer("IP", [3e38], [3e38])(), Number.NEGATIVE_INFINITY);
});

test("a distance is rounded to float32, as in Redis", () => {
  assert.equal(measurer("COSINE", [1, 1], [1, 2])().toPrecision(12), "0.0513167381287");
  assert.equal(measurer("IP", [1], [0.1])(), Math.fround(0.9));
});

test("each of several vectors is normalized by itself, in a copy", () => {
  const numbers = Float32Array.of(3, 4, 0, -2);
  assert.deepEqual(storedVectors(vectorField("COSINE", 2), numbers), Float32Array.of(0.6, 0.8, 0, -1));
  assert.deepEqual(storedVectors(vectorField("IP", 2), numbers), Float32Array.of(3, 4, 0, -2));
});

test("vectors that follow each other in a buffer have the same distances as single ones, in any order", () => {
  for (const [dimensions, gap] of [
    [768, 40],
    [16, 0],
    [16, 2],
    [17, 0],
    [32_768, 0],
  ] as const) {
    const query = { field: vectorField("L2", dimensions), vector: randomVector(dimensions, 1), name: "d" };
    const [count, stride] = [dimensions > 768 ? 3 : 150, 4 * dimensions + gap];
    const bytes = Buffer.alloc(count * stride, 0xff);
    for (let i = 0; i < count; i++)
      bytes.set(new Uint8Array(randomVector(dimensions, 2 + i).buffer), i * stride);
    const offsets = Array.from({ length: count }, (_, i) => i * stride);
    for (const order of [offsets, offsets.toReversed(), offsets.filter((_, i) => i % 7 !== 5)]) {
      const expected = order.map((at) => distanceFrom(query)(bytes, at));
      const distance = distanceFrom(query);
      assert.deepEqual(
        order.map((at) => distance(bytes, at)),
        expected,
      );
    }
  }
});

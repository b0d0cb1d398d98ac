import assert from "node:assert/strict";
import { test } from "node:test";
import { kernelComparer, noise } from "../../../test/support/kernels.ts";
import { firstSeed } from "../../../test/support/seed.ts";
import * as source from "./bitmap.ts";
import { operandAt, windowBytes } from "./bitmap.ts";
import { wasm } from "./bitmap-wasm.ts";

const onBoth = kernelComparer(source, wasm);
/** Every tail of a short operand, and some of the longest. */
const lengths = [...Array(100).keys(), ...[33, 16, 1, 0].map((missing) => windowBytes - missing)];
const random = noise(operandAt + windowBytes + 64, firstSeed);

test("count returns the number of set bits, whatever follows the operand", () => {
  for (const bytes of [random, Buffer.alloc(random.length, 0xff)]) {
    const sums = [0];
    for (const byte of bytes.subarray(operandAt))
      sums.push(sums.at(-1)! + byte.toString(2).replaceAll("0", "").length);
    for (const length of lengths) {
      const found = onBoth(({ memory, count }) => {
        memory.set(bytes);
        return count(length);
      });
      assert.equal(found, sums[length]);
    }
  }
});

test("combine applies the operation to each byte, and pads the operand with zeros", () => {
  for (const [differing, common, operate] of [
    [0, -1, (a: number, b: number) => a & b],
    [-1, -1, (a: number, b: number) => a | b],
    [-1, 0, (a: number, b: number) => a ^ b],
  ] as const) {
    for (const length of lengths) {
      const found = onBoth(({ memory, combine }) => {
        memory.set(random);
        combine(length, differing, common);
        return memory.subarray(0, windowBytes);
      });
      const expected = Buffer.from(random.subarray(0, windowBytes));
      for (let i = 0; i < Math.ceil(length / 16) * 16; i++)
        expected[i] = operate(random[i]!, i < length ? random[operandAt + i]! : 0);
      assert.ok(found.equals(expected), `${length} bytes`);
    }
  }
});

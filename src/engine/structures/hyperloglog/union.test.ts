import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../../test/support/fast-check.ts";
import { kernelComparer, noise } from "../../../../test/support/kernels.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { estimateOfHistogram } from "./estimate.ts";
import * as source from "./kernels.ts";
import { packedAt } from "./kernels.ts";
import { wasm } from "./kernels-wasm.ts";
import { denseBytes, headerBytes, registerCount, setRegister } from "./registers.ts";
import { estimateOf } from "./union.ts";

const onBoth = kernelComparer(source, wasm);
const runs = { numRuns: testSize(20, 2_000) };

/** Ranks in a random range, with a few outside of it. */
const someRanks = fc
  .tuple(
    fc.integer(),
    fc.nat(40),
    fc.nat(40),
    fc.array(fc.tuple(fc.nat(registerCount - 1), fc.nat(63)), { maxLength: 3 }),
  )
  .map(([seed, one, other, outliers]) => {
    const ranks = noise(registerCount, seed).map(
      (byte) => Math.min(one, other) + (byte % (Math.abs(one - other) + 1)),
    );
    for (const [index, rank] of outliers) ranks[index] = rank;
    return ranks;
  });

/** Returns a dense HyperLogLog at offset `start` of a buffer. */
function dense(ranks: Uint8Array, start: number = 0): Buffer {
  const bytes = Buffer.alloc(start + denseBytes);
  for (let i = 0; i < registerCount; i++) setRegister(bytes, start, i, ranks[i]!);
  return bytes;
}

test("merge keeps the maximum of each register, and pack encodes the result", async () => {
  await fc.assert(
    fc.property(someRanks, someRanks, (one, other) => {
      const found = onBoth(({ memory, merge, pack }) => {
        memory.fill(0xff).set(one);
        memory.set(dense(other).subarray(headerBytes), packedAt);
        merge();
        pack();
        return memory.subarray(0, packedAt + denseBytes - headerBytes);
      });
      const highest = one.map((rank, i) => Math.max(rank, other[i]!));
      assert.ok(found.equals(Buffer.concat([highest, dense(highest).subarray(headerBytes)])));
    }),
    runs,
  );
});

function summaryOf(ranks: Uint8Array): [zeros: number, sum: number] {
  return onBoth(({ memory, sumRanks, zeroRanks }) => {
    memory.set(ranks);
    const sum = sumRanks();
    return [zeroRanks(), sum];
  });
}

test("sumRanks is exact up to rank 40, also for the largest sums", () => {
  for (let rank = 0; rank < 64; rank++) {
    const term = rank > 40 ? Infinity : rank === 0 ? 0 : 1 / Number(1n << BigInt(rank));
    const zeros = rank === 0 ? 1 : 0;
    const ranks = new Uint8Array(registerCount).fill(rank);
    assert.deepEqual(summaryOf(ranks), [zeros * registerCount, term * registerCount]);
    ranks.fill(1)[rank * 260] = rank;
    assert.deepEqual(summaryOf(ranks), [zeros, (registerCount - 1) / 2 + term]);
  }
});

test("a dense HyperLogLog has the sum and the estimate of its histogram, at any offset", async () => {
  await fc.assert(
    fc.property(someRanks, fc.nat(16), (ranks, start) => {
      const histogram = new Int32Array(64);
      for (const rank of ranks) histogram[rank]!++;
      const sum = histogram.subarray(1).reduceRight((higher, count) => (higher + count) / 2, 0);
      assert.deepEqual(summaryOf(ranks), [histogram[0], ranks.some((rank) => rank > 40) ? Infinity : sum]);
      assert.equal(
        estimateOf(dense(ranks, start), start, start + denseBytes),
        estimateOfHistogram(histogram),
      );
    }),
    runs,
  );
});

test("a sparse HyperLogLog has the estimate of its histogram, unless it has too few or too many registers", async () => {
  const firstBytes = fc
    .uint8Array({ maxLength: 150 })
    .map((bytes) => bytes.filter((byte) => byte >> 6 !== 1));
  await fc.assert(
    fc.property(firstBytes, (short) => {
      const histogram = new Int32Array(64);
      for (const byte of short)
        if (byte < 128) histogram[0]! += byte + 1;
        else histogram[((byte >> 2) & 31) + 1]! += (byte & 3) + 1;
      const rest = registerCount - histogram.reduce((sum, count) => sum + count);
      histogram[0]! += rest;
      const [few, exact, many] = [rest - 1, rest, rest + 1].map((zeros) => {
        const header = Buffer.alloc(headerBytes, 1);
        const bytes = Buffer.concat([header, Uint8Array.of(64 | ((zeros - 1) >> 8), zeros - 1), short]);
        return estimateOf(bytes, 0, bytes.length);
      });
      assert.deepEqual([few, exact, many], [undefined, estimateOfHistogram(histogram), undefined]);
    }),
    runs,
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import { requestedPair } from "./merge.ts";

test("a merge joins a shard to its lower neighbor, by default in the pair with the least data", () => {
  const map = [
    [0, 1],
    [2, 9],
    [1, 3],
    [3, 4],
  ].map(
    ([shard, size]) => ({ shard, bytes: (20 - size!) * 2 ** 20, usedBytes: size! * 2 ** 20 }) as ShardInfo,
  );
  const numbersOf = (shard?: number): number[] =>
    Object.values(requestedPair(map, shard)).map((one) => one.shard);
  assert.deepEqual(numbersOf(), [3, 1]);
  assert.deepEqual(numbersOf(1), [1, 2]);
  assert.throws(() => numbersOf(0), /merge shard 2 into it/);
  assert.throws(() => numbersOf(4), /there is no shard 4/);
});

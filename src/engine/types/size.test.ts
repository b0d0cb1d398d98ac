import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../test/support/chance.ts";
import { EngineClient, newestClient, type Word } from "../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../test/support/engine/snapshot-chunks.ts";
import { SnapshotImage } from "../snapshot/image.ts";

const adders: Readonly<Record<string, (element: string, i: number) => Word[]>> = {
  RPUSH: (element) => [element],
  SADD: (element) => [element],
  HSET: (element, i) => [i, element],
  ZADD: (element, i) => [i, element],
};

test("MEMORY USAGE of a large collection is near the memory that it took, whatever the length of its elements", () => {
  for (const [command, wordsOf] of Object.entries(adders)) {
    for (const [count, length] of [
      [3_000, 1],
      [300, 520],
      [10, 50_000],
    ] as const) {
      const c = newestClient();
      const before = c.engine.recordBytes;
      for (let i = 0; i < count; i++) c.run(command, "k", ...wordsOf(String(i).padEnd(length, "x"), i));
      const share = Number(c.run("MEMORY", "USAGE", "k")) / (c.engine.recordBytes - before);
      assert.ok(share > 0.5 && share < 2, `${command} of ${count} × ${length}: ${share}`);
    }
  }
});

test("a member that starts from a snapshot computes the same byte count that the others tracked incrementally", () => {
  const chance = new Chance(7);
  const c = newestClient();
  const lines = [
    ...[
      "RPUSH l e e e",
      "LPUSH l e e e",
      "LSET l 3 e",
      "LPOP l 2",
      "LREM l 1 e",
      "LTRIM l 1 -2",
      "LMOVE l l LEFT RIGHT",
    ],
    ...[
      "SADD s e e e",
      "SREM s e",
      "SPOP s",
      "HSET h e e e e",
      "HDEL h e",
      "HPEXPIRE h 50 FIELDS 2 e e",
      "HPERSIST h FIELDS 1 e",
    ],
    ...["ZADD z 1 e 2 e 3 e", "ZINCRBY z 2 e", "ZREM z e", "ZPOPMAX z 2", "ZREMRANGEBYRANK z 5 6"],
    ...["ZUNIONSTORE u 2 s z", "SORT s ALPHA STORE o", "COPY h c REPLACE"],
  ];
  const element = (n: number): string => String(n).padEnd([1, 40, 300, 3_000][n % 4]!, "x");
  for (let round = 0; round < 4; round++) {
    for (let i = 0; i < 300; i++, c.now++) {
      const words = chance
        .pick(lines)
        .split(" ")
        .map((word) => (word === "e" ? element(chance.below(150)) : word));
      if (chance.percent(20)) c.transaction(words);
      else c.run(...words);
      c.engine.advance(c.now, 5);
    }
    const other = new EngineClient(loadedCopy(c.engine));
    for (const key of "lshzuoc")
      assert.equal(other.run("MEMORY", "USAGE", key), c.run("MEMORY", "USAGE", key), key);
  }
});

test("memory of an evicted collection that a snapshot retains does not cause further eviction", () => {
  const c = newestClient();
  for (let i = 0; i < 100; i++) c.run("HSET", "k", i, "x".repeat(2_000));
  const image = new SnapshotImage(c.engine);
  const before = c.engine.eviction.looseBytes;
  c.run("KVORUM", "EVICT", "ALLKEYS", "k");
  while (c.engine.eviction.collectGarbage());
  const credited = c.engine.eviction.looseBytes - before;
  image.close();
  assert.ok(credited > 200_000, `${credited} bytes`);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../test/support/chance.ts";
import { EngineClient, newestClient, type Word } from "../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../test/support/engine/snapshot-chunks.ts";
import { RdbInput, readText } from "../../rdb/input.ts";
import { Listpack } from "../../rdb/packed/listpack.ts";
import { Text } from "../../rdb/text.ts";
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

/** Returns a client whose stream `s` has `blocks` blocks of 10 entries and a last one. Each block is larger than the one before. */
function withGrowingBlocks(blocks: number): EngineClient {
  const c = newestClient();
  c.run("KVORUM", "SETTINGS", "ALWAYS", 0, "stream-node-max-entries", 10);
  c.run("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM");
  for (let i = 0; i <= 10 * blocks; i++)
    c.run("XADD", "s", i + 1, "f", "v".repeat(10 + 8 * Math.floor(i / 10)));
  return c;
}

// Scripts can store the result of MEMORY USAGE, so it must not change within an engine version.
test("MEMORY USAGE of a stream samples the first blocks, or the whole stream once deletions have shortened those", () => {
  const usageAfter = (blocks: number, ...words: Word[]): number => {
    const c = withGrowingBlocks(blocks);
    if (words.length > 0) c.run(words[0]!, "s", ...words.slice(1));
    return Number(c.run("MEMORY", "USAGE", "s"));
  };
  const [first, spread] = [9_730, 23_970];
  assert.equal(usageAfter(20), first);
  assert.equal(usageAfter(20, "XTRIM", "MINID", 3), first, "trimming shortens no block");
  for (const [id, expected] of [
    [1, spread],
    [50, spread],
    [51, first],
  ] as const)
    assert.equal(usageAfter(20, "XDEL", id), expected, `without ${id}`);
  assert.deepEqual([usageAfter(0), usageAfter(0, "XDEL", 1)], [282, 178]);
});

test("MEMORY USAGE of a stream estimates its idempotent IDs from 16 rows", () => {
  const usages = [1, 4, 60].map((ids) => {
    const c = newestClient();
    for (let i = 1; i <= ids; i++) c.run("XADD", "s", "IDMP", "p", "i".repeat(10 * i), "*", "f", "v");
    return Number(c.run("MEMORY", "USAGE", "s"));
  });
  assert.deepEqual(usages, [491, 1_317, 66_709]);
});

test("deleting a stream entry frees its fields, except in the last block", () => {
  const c = newestClient();
  c.engine.eviction.isTight = true;
  for (let id = 1; id <= 8; id++) c.run("XADD", "s", id, id === 3 ? "g" : "f", "v".repeat(900));
  const freed = [2, 3, 6].map((id) => {
    const before = c.engine.recordBytes;
    c.run("XDEL", "s", id);
    return before - c.engine.recordBytes > 700;
  });
  assert.deepEqual(freed, [true, true, false]);
  // Redis reads exported blocks as they are, and checks the counts in their headers.
  const dump = c.reply("DUMP", "s") as Buffer;
  const input = new RdbInput(dump, 2, dump.length);
  for (const text of [input.first, input.packed]) readText(input, text).next();
  const [pack, elements] = [new Listpack(input.packed, 0), [] as string[]];
  for (const text = new Text(); pack.next(text);)
    elements.push(text.bytes.toString("latin1", text.from, text.to).slice(0, 2));
  assert.equal(input.packed.bytes.readUInt16LE(input.packed.from + 4), elements.length);
  assert.equal(elements.join(" "), "2 2 1 f 0 2 0 0 vv 4 1 1 0 0 4 1 2 0 0 4 2 3 0 vv 4");
});

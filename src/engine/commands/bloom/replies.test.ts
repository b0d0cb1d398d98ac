import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { type EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { dumpFooterBytes } from "../../../rdb/dump.ts";

// The expected values in this file were recorded from Redis 8.8 with RedisBloom 8.8.0.

test("replies and errors are those of Redis", () => {
  const c = newestClient();
  const recorded = `
    SET text v → OK
    BF.EXISTS k a → 0
    BF.MEXISTS k a b → [0, 0]
    BF.CARD k → 0
    BF.INFO k → -ERR not found
    BF.SCANDUMP k 0 → -ERR not found
    BF.LOADCHUNK k 9 abcdefgh → -ERR not found
    BF.INSERT k NOCREATE ITEMS a → -ERR not found
    BF.EXISTS text a → 0
    BF.CARD text → -WRONGTYPE Operation against a key holding the wrong kind of value
    BF.INFO text → -WRONGTYPE Operation against a key holding the wrong kind of value
    BF.ADD text a → -WRONGTYPE Operation against a key holding the wrong kind of value
    BF.RESERVE text 0.1 9 → -WRONGTYPE Operation against a key holding the wrong kind of value
    BF.RESERVE k x 9 → -ERR bad error rate
    BF.RESERVE k 0 9 → -ERR error rate must be in the range (0.000000, 1.000000)
    BF.RESERVE k 1 9 → -ERR error rate must be in the range (0.000000, 1.000000)
    BF.RESERVE k 0.1 1.5 → -ERR bad capacity
    BF.RESERVE k 0.1 0 → -ERR capacity must be in the range [1, 1073741824]
    BF.RESERVE k 0.1 1073741825 → -ERR capacity must be in the range [1, 1073741824]
    BF.RESERVE k 0.1 9 EXPANSION → -ERR no expansion
    BF.RESERVE k 0.1 9 EXPANSION x → -ERR bad expansion
    BF.RESERVE k 0.1 9 EXPANSION -1 → -ERR expansion must be in the range [0, 32768]
    BF.RESERVE k 0.1 9 EXPANSION 32769 → -ERR expansion must be in the range [0, 32768]
    BF.RESERVE k 0.1 9 NONSCALING EXPANSION 1 → -Nonscaling filters cannot expand
    BF.RESERVE k 0.1 9 a b c d → -ERR wrong number of arguments for 'bf.reserve' command
    BF.INSERT k ERROR 0 ITEMS a → -Bad error rate
    BF.INSERT k ERROR 1 ITEMS a → -Bad error rate
    BF.INSERT k CAPACITY 0 ITEMS a → -Bad capacity
    BF.INSERT k CAPACITY 1073741825 ITEMS a → -Bad capacity
    BF.INSERT k EXPANSION -1 ITEMS a → -Bad expansion
    BF.INSERT k EXPANSION 32769 ITEMS a → -Bad expansion
    BF.INSERT k other ITEMS a → -Unknown argument received
    BF.INSERT k NONSCALING ITEMS → -ERR wrong number of arguments for 'bf.insert' command
    BF.INSERT k NONSCALING ERROR → -ERR wrong number of arguments for 'bf.insert' command
    BF.LOADCHUNK k 1 abc → -ERR received bad data
    EXISTS k → 0
    BF.ADD k a → 1
    BF.ADD k a → 0
    BF.MADD k b a b → [1, 0, 0]
    BF.MEXISTS k b c → [1, 0]
    BF.EXISTS k a → 1
    BF.CARD k → 2
    BF.INFO k → [Capacity, 100, Size, 240, Number of filters, 1, Number of items inserted, 2, Expansion rate, 2]
    BF.INFO k size → [240]
    BF.INFO k x → -Invalid information value
    BF.INFO k size items → -ERR wrong number of arguments for 'bf.info' command
    BF.RESERVE k 0.1 9 → -ERR item exists
    BF.INSERT k CAPACITY 1 NOCREATE ITEMS c items → [1, 1]
    TYPE k → MBbloom--
    BF.SCANDUMP k x → -Second argument must be numeric
    BF.SCANDUMP k -1 → [0, ]
    BF.SCANDUMP k 145 → [0, ]
    BF.LOADCHUNK k x a → -ERR Second argument must be numeric
    BF.LOADCHUNK k 1 ab → -ERR received bad data
    BF.LOADCHUNK k 2 ab → -ERR invalid offset - no link found
    BF.LOADCHUNK k 146 ab → -ERR invalid chunk - Too big for current filter
    BF.LOADCHUNK k 147 ab → -ERR invalid offset - no link found
    BF.LOADCHUNK k 145 ab → OK
    BF.SCANDUMP k 143 → [145, ab]
    BF.RESERVE fixed 0.0001 2 nonscaling → OK
    BF.MADD fixed a b a c a → [1, 1, 0, -ERR non scaling filter is full]
    BF.ADD fixed d → -ERR non scaling filter is full
    BF.ADD fixed b → 0
    BF.INFO fixed → [Capacity, 2, Size, 104, Number of filters, 1, Number of items inserted, 2, Expansion rate, nil]
    BF.INFO fixed EXPANSION → [nil]
    BF.INSERT zero EXPANSION 0 CAPACITY 1 ITEMS a b c → [1, -ERR non scaling filter is full]
    BF.RESERVE none 0.9 100 EXPANSION 0 → OK
    BF.INFO none → [Capacity, 100, Size, 136, Number of filters, 1, Number of items inserted, 0, Expansion rate, nil]
    BF.INSERT grows CAPACITY 1 EXPANSION 3 ERROR 0.9 ITEMS a a a → [1, 0, 0]
    BF.INFO grows → [Capacity, 1, Size, 104, Number of filters, 1, Number of items inserted, 1, Expansion rate, 3]
    BF.MADD grows b b b b b → [1, 0, 0, 0, 0]
    BF.INFO grows → [Capacity, 4, Size, 176, Number of filters, 2, Number of items inserted, 2, Expansion rate, 3]
    BF.MADD grows c d e → [1, 1, 1]
    BF.INFO grows → [Capacity, 13, Size, 248, Number of filters, 3, Number of items inserted, 5, Expansion rate, 3]
    BF.RESERVE widest 0.1 1 EXPANSION 32768 → OK
    BF.MADD widest a b → [1, 1]
    BF.INFO widest → [Capacity, 32769, Size, 31624, Number of filters, 2, Number of items inserted, 2, Expansion rate, 32768]`;
  for (const line of recorded.trim().split(/\n */)) {
    const [command, reply] = line.split(" → ") as [string, string];
    assert.equal(c.run(...command.split(" ")).replaceAll('"', ""), reply, command);
  }
});

test("RESP3 has booleans and maps", () => {
  const c = newestClient();
  c.protocol = 3;
  assert.equal(c.reply("BF.ADD", "k", "a"), true);
  assert.deepEqual(c.reply("BF.MADD", "k", "a", "b"), [false, true]);
  assert.deepEqual(c.reply("BF.MEXISTS", "k", "b", "c"), [true, false]);
  assert.equal(c.reply("BF.EXISTS", "absent", "a"), false);
  assert.equal(c.run("BF.INFO", "k", "ITEMS"), "{Number of items inserted: 2}");
  assert.match(c.run("BF.INFO", "k"), /^{Capacity: 100, Size: 240, /);
});

function chunksOf(c: EngineClient, key: string): [number, Buffer][] {
  const chunks: [number, Buffer][] = [];
  for (let iterator = 0; ;) {
    const chunk = c.reply("BF.SCANDUMP", key, iterator) as [number, Buffer];
    [iterator] = chunk;
    if (iterator === 0) return chunks;
    chunks.push(chunk);
  }
}

const filters = [
  ["0.01 100", 3000, 2979, 181, "3960a84cd8e1f1fc05e7fc2fc72b8c8f66a0f2aa"],
  ["0.0003 7 EXPANSION 1", 200, 188, 16, "25443947fd83a60dc03b303ca7b96cd34973530d"],
  ["0.2 50000 NONSCALING", 40000, 38314, 7135, "c68cbea4cdae23b4c71b00990374fa626bad36ef"],
  ["0.001 400000", 20000, 20000, 1000, "3a3f4d488a59e93df1d2ba02739c29ad6c7c2a3c"],
] as const;

for (const [options, count, added, found, sha1] of filters)
  test(`a filter with ${options} has the bits and false positives of Redis, also as a copy`, () => {
    const c = newestClient();
    const items = (prefix: string): string[] =>
      Array.from({ length: count }, (_, i) => prefix.repeat(i % 20) + i);
    const sum = (...words: string[]): number => (c.reply(...words) as number[]).reduce((a, b) => a + b);
    c.run("BF.RESERVE", "k", ...options.split(" "));
    assert.equal(sum("BF.MADD", "k", ...items("x")), added);
    for (const chunk of chunksOf(c, "k")) assert.equal(c.run("BF.LOADCHUNK", "loaded", ...chunk), "OK");
    assert.equal(c.run("RESTORE", "restored", 0, c.reply("DUMP", "k") as Buffer), "OK");
    for (const key of ["k", "loaded", "restored"]) {
      assert.equal(sum("BF.MEXISTS", key, ...items("y")), found, key);
      const bytes = Buffer.concat(chunksOf(c, key).map(([, chunk]) => chunk));
      assert.equal(createHash("sha1").update(bytes).digest("hex"), sha1, key);
    }
  });

test("DUMP returns the payload of Redis, apart from its version, and RESTORE accepts that", () => {
  const payload = Buffer.from(
    "B4EwFuWiib74BAIHAgICBQICAgQEexSuR+F6dD8CCATphi+yNQ4mQAJAQAIABQg6RaCOUNYpIwIEAggEexSuR+F6ZD8CCQRK99Se3vAoQAJAgAIABRABCcAEhEAIEjiAANBACQCJAgMADgB1LvAAAMT12g==",
    "base64",
  );
  const c = newestClient();
  c.run("BF.INSERT", "made", "CAPACITY", 4, "ITEMS", ..."abcdefg");
  assert.equal(c.run("RESTORE", "restored", 0, payload), "OK");
  for (const key of ["made", "restored"])
    assert.deepEqual(
      (c.reply("DUMP", key) as Buffer).subarray(0, -dumpFooterBytes),
      payload.subarray(0, -dumpFooterBytes),
    );
});

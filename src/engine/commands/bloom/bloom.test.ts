import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import {
  argumentsOf,
  clientWithTimeLimit,
  commandOf,
  EngineClient,
  newestClient,
  type Word,
} from "../../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { limits } from "../../../base/limits.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { headerFields, layerFields } from "../../../rdb/bloom/header.ts";
import { dumpFooterBytes, finishDump } from "../../../rdb/dump.ts";
import { Output } from "../../../rdb/output.ts";
import { Growth } from "../../executor/growth.ts";
import { stateHash } from "../../snapshot/state-hash.ts";

const numbers = (count: number, from = 0): number[] => Array.from({ length: count }, (_, i) => from + i);

function withFooter(value: Buffer): Buffer {
  const out = new Output();
  out.raw(value, 0, value.length);
  return finishDump(out, 9);
}

function assertRefused(c: EngineClient, error: RegExp, ...words: Word[]): void {
  c.engine.advance(c.now, 0);
  const [hash, bytes] = [stateHash(c.engine), c.engine.keyspaces[0]!.usedBytes];
  assert.match(c.run(...words), error);
  assert.deepEqual([stateHash(c.engine), c.engine.keyspaces[0]!.usedBytes], [hash, bytes]);
}

test("only a new item changes the key, and its TTL stays", () => {
  const c = newestClient();
  c.run("BF.ADD", "k", "a");
  c.run("EXPIREAT", "k", 4e9);
  assert.deepEqual(
    ["a", "b"].map((item) => c.changes("BF.ADD", "k", item)),
    [false, true],
  );
  c.run("BF.MADD", "k", ...numbers(200));
  assert.equal(c.run("EXPIRETIME", "k"), "4000000000");
});

test("a transaction copies no chunk, and its rollback restores bits, counts and layers", () => {
  const c = clientWithTimeLimit(20);
  c.run("BF.INSERT", "k", "CAPACITY", 100_000, "ITEMS", "a");
  c.run("BF.MADD", "small", ...numbers(90));
  const { executor, keyspaces } = c.engine;
  const { nodes } = keyspaces[0]!;
  const [words, out, bytes] = [["BF.MADD", "k", ...numbers(50)], new ReplyWriter(), nodes.usedBytes];
  executor.transaction(out, (step) => {
    step(commandOf(words), argumentsOf(words), 0);
    assert.equal(nodes.usedBytes, bytes);
  });
  const hash = stateHash(c.engine);
  const script = `for i = 1, 500 do redis.call('BF.ADD', 'k', i) redis.call('BF.ADD', 'small', i) end
    redis.call('DEL', 'k') while true do string.rep('x', 1e6) end`;
  assert.match(c.run("EVAL", script, 0), /^-TOO_LARGE/);
  assert.deepEqual([stateHash(c.engine), nodes.usedBytes, c.run("BF.CARD", "k")], [hash, bytes, "51"]);
});

test("a layer that no item needs is removed, and the size is that of a loaded copy", () => {
  const c = newestClient();
  c.run("BF.INSERT", "k", "CAPACITY", 3, "EXPANSION", 5_000, "ITEMS", "a");
  c.run("BF.ADD", "k", "z");
  const size = c.run("MEMORY", "USAGE", "k");
  assert.equal(c.run("BF.MADD", "k", "b", "b", "b"), "[1, 0, 0]");
  assert.equal(c.run("MEMORY", "USAGE", "k"), size);
  c.run("BF.ADD", "k", "c");
  assert.ok(Number(c.run("MEMORY", "USAGE", "k")) > Number(c.run("BF.INFO", "k", "SIZE").slice(1, -1)));
  assert.equal(
    new EngineClient(loadedCopy(c.engine)).run("MEMORY", "USAGE", "k"),
    c.run("MEMORY", "USAGE", "k"),
  );
});

test("a large layer is appended in slices, between which reads see the old filter", () => {
  const c = newestClient();
  c.run("BF.INSERT", "k", "CAPACITY", 100, "EXPANSION", 20_000, "ITEMS", ...numbers(99));
  const words = ["BF.MADD", "k", "a", "b", "c"];
  const slice = c.engine.executor.execute(commandOf(words), argumentsOf(words), 0, new ReplyWriter())!;
  let slices = 0;
  for (; !slice(); slices++) assert.equal(c.run("BF.MEXISTS", "k", 0, "a", "c"), "[1, 0, 0]");
  assert.ok(slices > 1);
  assert.deepEqual(
    [c.run("BF.MEXISTS", "k", 0, "a", "c"), c.run("BF.INFO", "k", "FILTERS")],
    ["[1, 1, 1]", "[2]"],
  );
});

test("a filter or layer above the maximum size or number changes nothing", () => {
  const c = newestClient();
  const tooLarge = /^-TOO_LARGE a Bloom filter may have 512 MiB/;
  assertRefused(c, tooLarge, "BF.RESERVE", "k", 0.01, 390_000_000);
  assertRefused(c, tooLarge, "BF.RESERVE", "k", 5e-324, 1);
  c.run("BF.INSERT", "k", "CAPACITY", 20_000, "EXPANSION", 32_768, "ITEMS", "a");
  assertRefused(c, tooLarge, "BF.MADD", "k", ...numbers(20_000));
  assertRefused(c, tooLarge, "BF.INSERT", "thin", "CAPACITY", 1, "EXPANSION", 1, "ITEMS", ...numbers(1_100));
  const [, header] = c.reply("BF.SCANDUMP", "k", 0) as [number, Buffer];
  header.writeUInt32LE(limits.filterBytesMax + 8, headerFields.end + layerFields.bytes);
  header.writeUIntLE(8 * (limits.filterBytesMax + 8), headerFields.end + layerFields.bits, 6);
  assertRefused(c, tooLarge, "BF.LOADCHUNK", "loaded", 1, header);
});

test("too many items for the work limit are refused before the first is added", (t) => {
  const c = newestClient();
  c.run("BF.RESERVE", "k", 0.01, 1_000);
  const usual = { ...limits };
  t.after(() => Object.assign(limits, usual));
  Object.assign(limits, { atOnceWorkMax: 50_000 });
  for (const words of [
    ["BF.MADD", "k"],
    ["BF.MADD", "absent"],
    ["BF.MEXISTS", "k"],
  ]) {
    assertRefused(c, /^-TOO_LARGE .* would take longer/, ...words, ...numbers(100));
    assert.match(c.run(...words, ...numbers(50)), /^\[/);
  }
});

test("the growth limit of a log entry covers all of its layers, also in a transaction", () => {
  const c = newestClient();
  c.run("BF.INSERT", "full", "CAPACITY", 10, "EXPANSION", 10_000, "ITEMS", ...numbers(10));
  const limit = (soft: number, hard: number): Word[] => ["KVORUM", "SCRIPTGROWTH", soft, hard];
  const reserve = (key: string): Word[] => ["BF.RESERVE", key, 0.01, 80_000];
  const entry = (...commands: Word[][]): string[] =>
    c
      .transaction(...commands)
      .slice(1)
      .map((reply) => reply.split(" the ")[0]!);
  assert.deepEqual(entry(limit(300_000, 1e9), reserve("a")), ["OK"]);
  assert.deepEqual(entry(limit(300_000, 1e9), reserve("b"), reserve("c")), ["OK", "-OOM"]);
  assert.deepEqual(entry(limit(300_000, 1e9), ["BF.MADD", "full", 0, "new"], ["BF.MADD", "full", 0, 1]), [
    "-OOM",
    "[0, 0]",
  ]);
  assert.deepEqual(entry([...limit(1e9, 1e9), 0], reserve("c"), ["BF.ADD", "small", "a"]), ["-OOM", "1"]);
  assert.equal(c.engine.growthLimit.totalBytes, 2 * 110_280);
  const script = (key: string): Word[] => [
    "EVAL",
    "return redis.call('BF.RESERVE', KEYS[1], 0.01, 80000)",
    1,
    key,
  ];
  assert.deepEqual(entry(limit(450_000, 1e9), script("c"), script("d"), script("e")), ["OK", "OK", "-OOM"]);
});

test("a pending write reserves a new filter, and the next layer once pending items may need it", () => {
  const c = newestClient();
  c.run("BF.RESERVE", "k", 0.01, 3, "EXPANSION", 1_000);
  const growth = new Growth(c.engine, c.engine.executor.table);
  const estimate = (...words: Word[]): number => growth.add(commandOf(words), argumentsOf(words), 0);
  assert.deepEqual([estimate("BF.MADD", "k", "a", "b", "c"), estimate("BF.ADD", "k", "d")], [0, 16_000]);
  growth.reset();
  assert.equal(estimate("BF.ADD", "k", "d"), 0);
  const { nodes } = c.engine.keyspaces[0]!;
  const hold = nodes.beginRead(c.engine.revision);
  assert.equal(estimate("BF.ADD", "k", "e"), 2 * 4_096);
  nodes.endRead(hold);
  assert.equal(estimate("BF.RESERVE", "new", 0.01, 80_000), 110_280);
  assert.equal(estimate("BF.LOADCHUNK", "new", 1, "header"), Number.POSITIVE_INFINITY);
});

test("a damaged payload or header gets an error, or gives a filter that works", () => {
  const c = newestClient();
  c.run("BF.INSERT", "k", "CAPACITY", 4, "ITEMS", ...numbers(7));
  const value = (c.reply("DUMP", "k") as Buffer).subarray(0, -dumpFooterBytes);
  const [, header] = c.reply("BF.SCANDUMP", "k", 0) as [number, Buffer];
  const chance = new Chance(1);
  const errors = new Set<string>();
  for (const original of [value, header])
    for (let at = 1; at < original.length; at++)
      for (const byte of [0, original[at]! ^ 1, 0xff, chance.bytes(1)[0]!, undefined]) {
        const damaged = Buffer.from(original.subarray(0, byte === undefined ? at : undefined));
        if (byte !== undefined) damaged[at] = byte;
        const reply =
          original === value
            ? c.run("RESTORE", "copy", 0, withFooter(damaged))
            : c.run("BF.LOADCHUNK", "copy", 1, damaged);
        if (reply === "OK") {
          assert.notEqual(byte, undefined);
          c.run("BF.MADD", "copy", ...numbers(4));
          assert.equal(c.run("BF.MEXISTS", "copy", ...numbers(4)), "[1, 1, 1, 1]");
        } else errors.add(reply.replace(/ of the module .*/, ""));
        assert.equal(c.run("DEL", "copy"), reply === "OK" ? "1" : "0");
      }
  assert.deepEqual(
    [...errors].sort().map((error) => error.slice(0, 48)),
    [
      "-ERR Bad data format",
      "-ERR kvorum cannot hold a Bloom filter with the ",
      "-ERR kvorum cannot hold a value",
      "-ERR received bad data",
      "-TOO_LARGE a Bloom filter may have 512 MiB and 1",
    ],
  );
});

test("RESTORE replaces a key with its TTL, and stores nothing that has expired or is too large", (t) => {
  const c = newestClient();
  c.run("BF.INSERT", "k", "CAPACITY", 1_000_000, "ITEMS", "a");
  const payload = c.reply("DUMP", "k") as Buffer;
  c.run("MSET", "copy", "v", "old", "v");
  assert.equal(c.run("RESTORE", "copy", 4e12, payload, "REPLACE", "ABSTTL"), "OK");
  assert.deepEqual(
    [c.turns > 1, c.run("PEXPIRETIME", "copy"), c.run("BF.EXISTS", "copy", "a")],
    [true, "4000000000000", "1"],
  );
  assert.deepEqual([c.run("RESTORE", "old", 1, payload, "REPLACE", "ABSTTL"), c.run("DBSIZE")], ["OK", "2"]);
  const usual = { ...limits };
  t.after(() => Object.assign(limits, usual));
  Object.assign(limits, { dumpBytesMax: 1_000_000 });
  assertRefused(
    c,
    /^-TOO_LARGE RESTORE takes Bloom filters of up to 1000000 bytes/,
    "RESTORE",
    "new",
    0,
    payload,
  );
  assertRefused(c, /^-TOO_LARGE DUMP/, "DUMP", "k");
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient, newestClient, type Word } from "../../../../test/support/engine/harness.ts";
import { newPagePool } from "../../../../test/support/engine/page-pool.ts";
import { Engine } from "../../engine.ts";
import { engineVersionMax } from "../../version.ts";
import { pagesAmple } from "../memory/demand.ts";

const text = (length: number): string => "x".repeat(length);
const set = (length: number, ...options: Word[]): Word[] => ["SET", "k", text(length), ...options];
const hash = ["HSET", "k", ...[..."abcdefghijklmnop"].flatMap((field) => [field, text(50)])];

/** Writes, of which the last one shortens a value by less than a quarter. */
const shortenings: Readonly<Record<string, readonly Word[][]>> = {
  "a string": [set(900), set(900), set(750)],
  "a string with a TTL": [set(900, "EX", 9), set(900, "EX", 9), set(750, "EX", 9)],
  "a hash": [hash, ["HSET", "k", "a", text(49)], ["HDEL", "k", "a", "b"]],
};

for (const [name, writes] of Object.entries(shortenings))
  test(`${name} that becomes shorter moves to a smaller slot only if memory is tight`, () => {
    const [relaxed, tight] = [false, true].map((isTight) => {
      const client = newestClient();
      const keyspace = client.engine.keyspaces[0]!;
      for (const words of writes.slice(0, -1)) client.run(...words);
      const before = keyspace.usedBytes;
      client.engine.eviction.isTight = isTight;
      client.run(...writes.at(-1)!);
      client.engine.eviction.isTight = true;
      keyspace.defragment();
      return { freed: before - keyspace.usedBytes, dump: client.run("DUMP", "k") };
    });
    assert.equal(relaxed!.freed, 0);
    assert.ok(tight!.freed > 100, `${tight!.freed}`);
    assert.equal(tight!.dump, relaxed!.dump);
  });

test("a shortened record gets a new page only while more are left than commands may need", () => {
  for (const [from, to, sparePages, hasFreeSlot, moves] of [
    [900, 750, 1, false, true],
    [900, 750, 0, false, false],
    [900, 750, 0, true, true],
    [500_000, 420_000, 1, false, true],
    [500_000, 420_000, 0, false, false],
  ] as const) {
    const pool = newPagePool();
    const client = new EngineClient(new Engine([1, 2], pool));
    client.engine.raiseVersion(engineVersionMax);
    const keyspace = client.engine.keyspaces[0]!;
    for (const _ of [1, 2]) client.run(...set(from));
    for (const _ of hasFreeSlot ? [1, 2] : []) client.run("SET", "j", text(to));
    const before = keyspace.usedBytes;
    pool.join({ pagesLeft: pagesAmple(pool) + sparePages });
    pool.recount();
    client.engine.eviction.isTight = true;
    client.run(...set(to));
    keyspace.defragment();
    assert.equal(keyspace.usedBytes < before, moves, `${from} bytes with ${sparePages} pages`);
    assert.equal(client.run("STRLEN", "k"), String(to));
  }
});

test("background work releases the free slots of records, trees and the ordered index", () => {
  const fills: Readonly<Record<string, (id: string) => Word[]>> = {
    records: (id) => ["SET", id, text(16_000)],
    trees: (id) => ["HSETEX", id, "EX", 100, "FIELDS", 1, "f", text(20_000)],
    "the ordered index": (id) => ["SET", id, ""],
    "the index of hashes with TTLs": (id) => ["HSETEX", id, "EX", 100, "FIELDS", 1, "f", "v"],
  };
  for (const [name, wordsOf] of Object.entries(fills)) {
    const client = newestClient();
    const keyspace = client.engine.keyspaces[0]!;
    const maintain = (): void => {
      for (let steps = 0; keyspace.maintain(); steps++) assert.ok(steps < 1_000, name);
    };
    const ids = Array.from({ length: 300 }, (_, i) => String(i).padEnd(name.includes("index") ? 16_000 : 0));
    for (const id of ids) client.run(...wordsOf(id));
    if (name === "the ordered index") keyspace.orderKeys();
    maintain();
    assert.notEqual(keyspace.order?.isComplete, false);
    client.run("DEL", ...ids.filter((_, i) => i % 8 > 0));
    while (client.engine.eviction.collectGarbage());
    assert.ok(keyspace.gapBytes > (name.includes("index") ? 8e6 : 4e6), `${name}: ${keyspace.gapBytes}`);
    assert.ok(keyspace.gapBytes < keyspace.residentBytes);
    client.engine.eviction.isTight = true;
    maintain();
    assert.ok(keyspace.gapBytes < (name.includes("index") ? 2.1e6 : 1.05e6), `${name}: ${keyspace.gapBytes}`);
    client.engine.advance(client.now + 100_000, 1_000);
    assert.equal(keyspace.records, name.includes("hashes") || name === "trees" ? 0 : 38, name);
  }
});

test("a write reports the expiry of a key that it replaces, but not for a key that it deletes, empties or renames", () => {
  for (const [line, isExpired, expected] of [
    ["SETRANGE k 5 x", true, "expired setrange"],
    ["SADD k x", true, "expired sadd"],
    ["DEL k", false, "del"],
    ["HDEL k f", false, "hdel del"],
    ["RENAME k j", false, "rename_from rename_to"],
  ] as const) {
    const client = newestClient();
    client.run("HSETEX", "k", "PX", 10, "FIELDS", 1, "f", "v");
    const events: string[] = [];
    client.engine.changes.listen((changes) => events.push(...changes.map(({ event }) => event)));
    client.now += isExpired ? 10 : 9;
    client.run(...line.split(" "));
    assert.equal(events.join(" "), expected);
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { type EngineClient, newestClient, type Word } from "../../../../test/support/engine/harness.ts";
import { anyWrite } from "../../../../test/support/engine/random-writes.ts";
import { Collector } from "../../../../test/support/rdb/collector.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { withDumpFooter } from "../../../rdb/dump.ts";
import { decodeIndex } from "../../../rdb/file.ts";
import { RdbReader } from "../../../rdb/read-file.ts";
import { RdbWriter } from "../../../rdb/write-file.ts";
import { SnapshotImage } from "../image.ts";
import { RdbExport } from "./export.ts";
import { dumpKey } from "./key-dump.ts";

const elements = Array.from({ length: 1_000 }, (_, i) => 1e6 + i);

function open({ engine }: EngineClient, bytesMax: number = Number.POSITIVE_INFINITY): RdbExport {
  return new RdbExport(engine, () => bytesMax);
}

/** Reads and closes an export. Returns one line per key, sorted. */
function read(source: RdbExport, afterChunk: () => void = () => {}): string[] {
  const [file, writer] = [new Collector(), new RdbWriter(source.version)];
  const reader = new RdbReader(file);
  reader.add(writer.take());
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) {
    reader.add(writer.passThrough(chunk));
    afterChunk();
  }
  reader.add(writer.end());
  reader.end();
  source.close();
  return file.keys
    .map(({ db, key, deadline }, i) => `${db} ${key} ${deadline} ${file.values[i]!.elements}`)
    .sort();
}

function treeWrite(chance: Chance): Word[] {
  const [key, element] = [`k${chance.below(12)}`, chance.pick(elements)];
  return chance.pick([
    [chance.pick(["RPUSH", "SADD", "HSET", "ZADD"]), key, ...elements],
    [chance.pick(["SREM", "HDEL", "ZREM"]), key, element],
    ["LSET", key, chance.below(1_000), "changed"],
  ]);
}

test("writes, transactions, a snapshot and another export do not affect an export", () => {
  using _ = lowerLimits({ rdbChunkBytes: 2_048, imageRecordsPerStep: 1 });
  for (let seed = 1; seed <= testSize(1, 100); seed++) {
    const [c, chance] = [newestClient(), new Chance(seed)];
    const write = (): void => {
      c.db = chance.below(3);
      const words = chance.percent(40) ? treeWrite(chance) : anyWrite(chance);
      if (chance.percent(30)) c.transaction(words, treeWrite(chance));
      else c.run(...words);
    };
    const exports = [60, 10].map((writes) => {
      for (let i = 0; i < writes; i++) write();
      return { expected: read(open(c)), source: open(c) };
    });
    const image = new SnapshotImage(c.engine);
    for (const { expected, source } of exports) {
      assert.deepEqual(read(source, write), expected, `seed ${seed}`);
      image.close();
    }
    assert.ok(c.engine.keyspaces.every(({ isRead, nodes }) => !isRead && nodes.heldBytes === 0));
  }
});

test("an export has the search indexes of its start", () => {
  const c = newestClient();
  for (const name of ["b", "a"]) c.run("FT.CREATE", name, "SCHEMA", "title", "TEXT");
  const source = open(c);
  c.run("FT.DROPINDEX", "a");
  c.run("FT.CREATE", "c", "SCHEMA", "title", "TEXT");
  const names: string[] = [];
  const reader = new RdbReader(
    Object.assign(new Collector(), {
      aux: (_: string, value: string) => names.push(decodeIndex(value).name),
    }),
  );
  reader.add(new RdbWriter(source.version).take());
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) reader.add(chunk);
  source.close();
  assert.deepEqual(names, ["a", "b"]);
});

test("a key expires with the lease that it had at the start", () => {
  const c = newestClient();
  const lease = c.run("LEASE", "GRANT", 5_000);
  c.run("LEASE", "SET", lease, "lock", "me");
  const source = open(c);
  c.run("LEASE", "REVOKE", lease);
  assert.deepEqual(read(source), [`0 lock ${c.engine.now + 5_000} me`]);
});

test("an export fails when old strings, tree nodes or flushed keys exceed its memory limit", () => {
  const value = new Chance(1).bytes(100_000);
  const writes: Word[][][] = [
    [["DEL", "string"]],
    [["LSET", "list", 0, "x"]],
    [["FLUSHALL"], ["SET", "new", value]],
  ];
  for (const commands of writes) {
    const c = newestClient();
    c.run("SET", "string", value);
    c.run("RPUSH", "list", value);
    const source = open(c, 50_000);
    for (const words of commands) {
      assert.equal(source.failure, "");
      c.run(...words);
    }
    assert.match(source.failure, /changed faster/);
  }
});

test("an export fails when the member replaces its data", () => {
  const c = newestClient();
  c.run("SET", "k", "v");
  const source = open(c);
  c.engine.reset();
  assert.match(source.failure, /replaced its data/);
});

test("the dump of a key equals its DUMP payload at the start, each time it is read", () => {
  const cases: (readonly [create: Word[], change: Word[]])[] = [
    [
      ["SET", "k", "short"],
      ["SETRANGE", "k", 0, "x"],
    ],
    [
      ["SETRANGE", "k", 1_100_000, "long"],
      ["SETRANGE", "k", 0, "x"],
    ],
    [
      ["ZADD", "k", ...elements],
      ["ZPOPMIN", "k"],
    ],
    [["HSETEX", "k", "EX", 9, "FIELDS", 500, ...elements], ["FLUSHALL"]],
    [
      ["XADD", "k", "*", "f", "v"],
      ["XADD", "k", "*", "f", "w"],
    ],
  ];
  for (const [create, change] of cases) {
    const c = newestClient();
    c.run(...create);
    const payload = c.reply("DUMP", "k");
    const dump = dumpKey(c.engine, 0, Buffer.from("k"))!;
    for (let i = 0; i < 2; i++) {
      c.run(...change);
      assert.deepEqual(Buffer.concat([...withDumpFooter(dump.chunks(), dump.version)]), payload);
    }
    dump.close();
  }
});

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { type EngineClient, newestClient } from "../../../test/support/engine/harness.ts";
import { Collector, give } from "../../../test/support/rdb/collector.ts";
import { RdbExport } from "../../engine/snapshot/rdb/export.ts";
import { RdbReader } from "../../rdb/read-file.ts";
import { valueTypes } from "../../rdb/value.ts";
import { RdbWriter } from "../../rdb/write-file.ts";
import { ExportSink } from "./export-sink.ts";

function everyType(): EngineClient {
  const c = newestClient();
  c.run("MSET", "number", 12_345, "compressed".repeat(9), "x".repeat(500), "empty", "");
  c.run("SET", "expiring", "v", "EX", 1_000);
  for (const size of [2, 1_200]) {
    const numbers = Array.from({ length: size }, (_, i) => i * 99);
    for (const command of ["RPUSH", "SADD", "HSET", "ZADD"]) c.run(command, command + size, ...numbers);
  }
  c.run("SADD", "words", "a", "b");
  c.run("JSON.SET", "document", "$", JSON.stringify({ text: "y".repeat(99) }));
  for (const key of ["stream", "released"]) {
    for (let id = 1; id <= 120; id++) c.run("XADD", key, `${id}-1`, "field", id);
    c.run("XGROUP", "CREATE", key, "group", 0);
    for (const name of ["a", "b"])
      c.run("XREADGROUP", "GROUP", "group", name, "COUNT", 2, "STREAMS", key, ">");
  }
  c.run("XNACK", "released", "group", "FAIL", "IDS", 1, "1-1");
  c.run("XADD", "released", "IDMP", "producer", "iid", "*", "field", "value");
  c.db = 3;
  c.run("SET", "other", "database");
  return c;
}

/** Returns the file that a member sends. */
function fileOf({ engine }: EngineClient): Buffer {
  const source = new RdbExport(engine, () => Number.POSITIVE_INFINITY);
  const writer = new RdbWriter(source.version, { "redis-bits": "64" });
  const pieces = [writer.take()];
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next())
    pieces.push(writer.passThrough(chunk));
  source.close();
  return Buffer.concat([...pieces, writer.end()]);
}

function convert(file: Buffer, sink: ExportSink, pieceBytes = file.length): Buffer {
  const reader = new RdbReader(sink);
  const pieces: Buffer[] = [];
  for (let at = 0; at < file.length; at += pieceBytes) {
    reader.add(file.subarray(at, at + pieceBytes));
    pieces.push(sink.open().take());
  }
  reader.end();
  return Buffer.concat([...pieces, sink.open().end()]);
}

function contentOf(file: Buffer): Pick<Collector, "keys" | "values"> {
  const found = new Collector();
  const reader = new RdbReader(found);
  reader.add(file);
  reader.end();
  return { keys: found.keys, values: found.values };
}

test("a file for Redis has the same content, in whichever pieces it arrives", () => {
  const c = everyType();
  c.run("BF.ADD", "filter", "item");
  for (const hasFieldTtls of [false, true]) {
    const file = fileOf(c);
    const sink = new ExportSink("redis", hasFieldTtls);
    const whole = convert(file, sink);
    assert.deepEqual(contentOf(whole), contentOf(file));
    assert.ok(sink.hasDocuments && sink.hasFilters && sink.open().types.has(valueTypes.stream5));
    assert.equal(sink.open().types.has(valueTypes.expiringHash), hasFieldTtls);
    for (const pieceBytes of [1, 7, 1_000])
      assert.ok(convert(file, new ExportSink("redis", hasFieldTtls), pieceBytes).equals(whole));
    c.run("HSETEX", "fields", "EX", 1_000, "FIELDS", 1, "a", 1);
  }
});

test("a file for Valkey has no encoding that only Redis reads", () => {
  const c = everyType();
  c.run("HSETEX", "fields", "EX", 1_000, "FIELDS", 1, "a", 1);
  const sink = new ExportSink("valkey", true);
  assert.deepEqual(contentOf(convert(fileOf(c), sink, 7)).keys, contentOf(fileOf(c)).keys);
  const { types } = sink.open();
  assert.ok(types.has(valueTypes.valkeyHash) && sink.hasAssignedReleased && sink.streamsWithoutIds === 1);
  assert.ok(!types.has(valueTypes.expiringHash) && !types.has(valueTypes.stream5));
  c.run("BF.ADD", "filter", "item");
  assert.throws(() => convert(fileOf(c), new ExportSink("valkey", true), 1), /filter is a Bloom filter/);
});

test("a member that has gained field TTLs adds no later encoding to the file", () => {
  const value = { kind: "set", elements: ["a", "b"] } as const;
  const writer = new RdbWriter(12);
  give(value, writer.key(0, 0, Buffer.from("key"), 0, 3), true);
  const sink = new ExportSink("redis", false);
  assert.deepEqual(contentOf(convert(writer.end(), sink)).values, [value]);
  assert.deepEqual([...sink.open().types], [valueTypes.set]);
  const c = newestClient();
  c.run("HSETEX", "fields", "EX", 1_000, "FIELDS", 1, "a", 1);
  assert.throws(() => convert(fileOf(c), new ExportSink("redis", false)), /run the command again/);
});

test("a damaged file is rejected, although its values are not decoded", () => {
  const file = fileOf(everyType());
  for (let at = 9; at < file.length; at += 211) {
    const damaged = Buffer.from(file);
    damaged[at]! ^= 1;
    assert.throws(() => convert(damaged, new ExportSink("redis", false)), { code: "ERR" });
  }
});

test("a long string is compressed only if a sample of it shrinks", () => {
  const noise = createHash("shake128", { outputLength: 5_000 }).digest();
  const sizeOf = (value: Buffer): number => {
    const c = newestClient();
    c.run("SET", "key", value);
    return fileOf(c).length;
  };
  assert.ok(sizeOf(Buffer.alloc(10_000, "text")) < 500);
  assert.ok(sizeOf(Buffer.concat([Buffer.alloc(5_000), noise])) > 10_000);
});

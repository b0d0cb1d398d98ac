import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { Collector, give, type Value } from "../../../../test/support/rdb/collector.ts";
import { examples } from "../../../../test/support/rdb/examples.ts";
import { payload } from "../../../../test/support/rdb/old-forms.ts";
import { decodeDump, encodeDump } from "../../../rdb/dump.ts";
import { limitsOf } from "../../replicated-limits.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { introducedIn } from "../../version.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
  c.engine.raiseVersion(introducedIn.collections);
});

function read(dump: Buffer): Value {
  const found = new Collector();
  decodeDump(dump, 0, dump.length, found);
  return found.values[0]!;
}

function dumpOf(key: string): Buffer {
  return c.reply("DUMP", key) as Buffer;
}

function versionOf(dump: Buffer): number {
  return dump.readUInt16LE(dump.length - 10);
}

/** Large sets and hashes have their own element order. */
function ordered({ kind, elements }: Value): Value {
  return { kind, elements: kind === "set" || kind === "hash" ? elements.toSorted() : elements };
}

test("DUMP returns every value that RESTORE accepted, for Redis 5 and later", () => {
  for (const [i, value] of examples.entries()) {
    const key = `key ${i}`;
    assert.equal(
      c.run(
        "RESTORE",
        key,
        0,
        encodeDump(i % 2 === 0 ? 9 : 11, (writer) => give(value, writer)),
      ),
      "OK",
    );
    const dump = dumpOf(key);
    assert.equal(versionOf(dump), 9);
    assert.deepEqual(unsigned(ordered(read(dump))), unsigned(ordered(value)), `value ${i}`);
  }
  assert.equal(c.run("DUMP", "absent"), "nil");
});

/** Small sorted sets lose the sign of zero, both in Redis and in the engine. */
function unsigned({ kind, elements }: Value): Value {
  if (kind !== "zset") return { kind, elements };
  return { kind, elements: elements.map((element) => [element[0]!, (element[1] as number) + 0]) };
}

test("fields are restored with their deadlines, and expired ones are skipped", () => {
  const later = c.now + 5_000;
  const value: Value = {
    kind: "hash",
    elements: [
      ["a", "1", 0],
      ["b", "2", later],
      ["c", "3", c.now - 1],
    ],
  };
  assert.equal(
    c.run(
      "RESTORE",
      "h",
      0,
      encodeDump(12, (writer) => give(value, writer)),
    ),
    "OK",
  );
  assert.equal(c.run("HPEXPIRETIME", "h", "FIELDS", 3, "a", "b", "c"), `[-1, ${later}, -2]`);
  const dump = dumpOf("h");
  assert.equal(versionOf(dump), 12, "only Redis 7.4 and later read it");
  assert.deepEqual(read(dump).elements, value.elements.slice(0, 2));
  c.now = later;
  assert.equal(c.run("HGETALL", "h"), '["a", "1"]');
  assert.equal(versionOf(dumpOf("h")), 9);
  const gone: Value = { kind: "hash", elements: [["a", "1", c.now - 1]] };
  assert.equal(
    c.run(
      "RESTORE",
      "h",
      0,
      encodeDump(12, (writer) => give(gone, writer)),
      "REPLACE",
    ),
    "OK",
  );
  assert.equal(c.run("EXISTS", "h"), "0");
});

test("RESTORE sets a relative or absolute TTL", () => {
  c.run("SET", "s", "v");
  c.run("RPUSH", "l", 1, 2);
  for (const key of ["s", "l"]) {
    const dump = dumpOf(key);
    assert.equal(c.run("RESTORE", key, 0, dump), "-BUSYKEY Target key name already exists.");
    assert.equal(c.run("RESTORE", key, 1500, dump, "REPLACE"), "OK");
    assert.equal(c.run("PTTL", key), "1500");
    assert.equal(c.run("RESTORE", key, c.now + 700, dump, "absttl", "replace"), "OK");
    assert.equal(c.run("PTTL", key), "700");
    assert.equal(c.run("RESTORE", key, 0, dump, "REPLACE"), "OK");
    assert.equal(c.run("PTTL", key), "-1");
    assert.equal(c.run("RESTORE", key, 5, dump, "ABSTTL", "REPLACE"), "OK");
    assert.equal(c.run("EXISTS", key), "0", "a point that has passed leaves no key");
  }
});

test("errors are checked in the same order as in Redis", () => {
  c.run("SET", "a", "v");
  const dump = dumpOf("a");
  const bad = Buffer.from(dump);
  bad[0]!++;
  const refusals: readonly (readonly [string, ...(string | number | Buffer)[]])[] = [
    ["ERR syntax error", "a", "x", bad, "REPLACE", "x"],
    ["ERR syntax error", "a", "x", bad, "IDLETIME"],
    ["ERR syntax error", "a", "x", bad, "IDLETIME", 1, "FREQ", 1],
    ["ERR value is not an integer or out of range", "a", "x", bad, "FREQ", "x"],
    ["ERR Invalid IDLETIME value, must be >= 0", "a", "x", bad, "IDLETIME", -1],
    ["ERR Invalid FREQ value, must be >= 0 and <= 255", "a", "x", bad, "FREQ", 256],
    ["BUSYKEY Target key name already exists.", "a", "x", bad],
    ["ERR value is not an integer or out of range", "b", "x", bad],
    ["ERR Invalid TTL value, must be >= 0", "b", -1, bad],
    ["ERR DUMP payload version or checksum are wrong", "b", 0, bad],
    ["ERR Bad data format", "b", 0, payload(0, Buffer.from("\x01ab"))],
    ["ERR invalid expire time in 'restore' command", "b", 2 ** 53, dump],
  ];
  for (const [error, ...words] of refusals) assert.equal(c.run("RESTORE", ...words), `-${error}`);
});

test("a damaged payload changes nothing", () => {
  c.run("SET", "a", "v");
  c.run("HSET", "h", "f", 1, "g", 2);
  const before = [stateHash(c.engine), c.engine.revision];
  const text = (value: string): Buffer => Buffer.from([value.length, ...Buffer.from(value)]);
  const bodies: readonly (readonly [type: number, body: Buffer])[] = [
    [1, Buffer.concat([Buffer.from([2]), text("a")])],
    [2, Buffer.concat([Buffer.from([2]), text("a"), text("a")])],
    [4, Buffer.concat([Buffer.from([2]), text("a"), text("1"), text("a"), text("2")])],
    [5, Buffer.concat([Buffer.from([2]), text("a"), Buffer.alloc(8), text("a"), Buffer.alloc(8)])],
    [99, text("a")],
  ];
  for (const key of ["a", "h", "new"])
    for (const [type, body] of bodies)
      assert.equal(c.run("RESTORE", key, 0, payload(type, body), "REPLACE"), "-ERR Bad data format");
  assert.deepEqual([stateHash(c.engine), c.engine.revision], before);
});

test("values that are too large or of an unknown type are rejected with a specific error", () => {
  const many: Value = { kind: "list", elements: Array(limitsOf(1).dumpElementsMax + 1).fill("x") };
  assert.match(
    c.run(
      "RESTORE",
      "l",
      0,
      encodeDump(9, (writer) => give(many, writer)),
    ),
    /^-TOO_LARGE RESTORE takes values of up to 100000 elements and \d+ bytes: copy this one in parts$/,
  );
  const long = encodeDump(9, (writer) => {
    writer.begin("list", 2);
    writer.item(Buffer.alloc(limitsOf(1).elementBytesMax + 1), 0, limitsOf(1).elementBytesMax + 1);
    writer.item(Buffer.from("x"), 0, 1);
    writer.end();
  });
  assert.match(c.run("RESTORE", "l", 0, long), /^-TOO_LARGE a value may have 8388608 bytes/);
  const part = Array.from({ length: 10_000 }, (_, i) => `m${i}`);
  for (let i = 0; i < 11; i++) c.run("RPUSH", "l", ...part);
  assert.match(c.run("DUMP", "l"), /^-TOO_LARGE DUMP takes/);
});

test("RESTORE keeps a key's access statistics", () => {
  c.run("SET", "a", "v");
  const dump = dumpOf("a");
  c.engine.eviction.setPolicy("allkeys-lru");
  c.run("RESTORE", "a", 0, dump, "REPLACE", "IDLETIME", 1_000);
  assert.equal(c.run("OBJECT", "IDLETIME", "a"), "1000");
  assert.equal(c.run("OBJECT", "IDLETIME", "a"), "1000");
  c.engine.eviction.setPolicy("allkeys-lfu");
  c.run("RESTORE", "a", 0, dump, "REPLACE", "FREQ", 100);
  assert.equal(c.run("OBJECT", "FREQ", "a"), "100");
});

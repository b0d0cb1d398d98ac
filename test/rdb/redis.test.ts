import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { Redis } from "ioredis";
import { decodeDump, encodeDump } from "../../src/rdb/dump.ts";
import { RdbReader } from "../../src/rdb/read-file.ts";
import type { RdbVersion } from "../../src/rdb/version.ts";
import { RdbWriter } from "../../src/rdb/write-file.ts";
import { Collector, give, type Value } from "../support/rdb/collector.ts";
import { examples, plainExamples } from "../support/rdb/examples.ts";
import { otherForms } from "../support/rdb/old-values.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** What kvorum and a real Redis write, each read by the other. */

test("Redis restores what kvorum dumps, in the forms of Redis 6 and 7", redis, async () => {
  await using server = await startRedis();
  await using client = connect(server.port);
  for (const version of [9, 10] satisfies RdbVersion[]) {
    for (const [i, value] of examples.entries()) {
      const dump = encodeDump(version, (writer) => give(value, writer, i % 2 === 0));
      await client.call("RESTORE", `${version}:${i}`, 0, dump);
      const found = await stored(client, `${version}:${i}`);
      assert.deepEqual(unsigned(found), sorted(unsigned(value)), `value ${i}`);
    }
  }
});

test("kvorum reads what Redis dumps", redis, async () => {
  await using server = await startRedis();
  await using client = connect(server.port);
  for (const [i, value] of examples.entries()) {
    await store(client, `${i}`, value);
    assert.deepEqual(sorted(read(await client.dumpBuffer(`${i}`))), sorted(unsigned(value)), `value ${i}`);
  }
});

test("kvorum and Redis 7.0 dump small values to the same bytes", redis, async () => {
  await using server = await startRedis();
  await using client = connect(server.port);
  for (const [i, value] of plainExamples.entries()) {
    await store(client, `${i}`, value);
    const dump = encodeDump(10, (writer) => give(value, writer));
    assert.equal(dump.toString("hex"), (await client.dumpBuffer(`${i}`)).toString("hex"), `value ${i}`);
  }
});

test("Redis reads the forms of older releases as kvorum does", redis, async () => {
  await using server = await startRedis();
  await using client = connect(server.port);
  for (const { name, dump, value, isOld } of otherForms) {
    if (!isOld) continue;
    await client.call("RESTORE", name, 0, dump);
    assert.deepEqual(await stored(client, name), sorted(value), name);
  }
});

test("Redis loads a file of kvorum at its start", redis, async () => {
  using folder = new TemporaryFolder();
  const file = new RdbWriter(10, { "redis-ver": "7.0.15", ctime: "1700000000" });
  const pieces: Buffer[] = [];
  for (const [i, value] of examples.entries()) {
    const key = Buffer.from(`${i}`);
    give(value, file.key(i % 3, i % 2 === 0 ? 0 : farAway + i, key, 0, key.length));
    if (file.waitingBytes > 10_000) pieces.push(file.take());
  }
  await writeFile(join(folder.path, "dump.rdb"), Buffer.concat([...pieces, file.end()]));
  await using server = await startRedis("--dir", folder.path);
  for (const db of [0, 1, 2]) {
    await using client = connect(server.port, db);
    for (const [i, value] of examples.entries()) {
      if (i % 3 !== db) continue;
      assert.deepEqual(await stored(client, `${i}`), sorted(value), `value ${i}`);
      assert.equal(await client.pexpiretime(`${i}`), i % 2 === 0 ? -1 : farAway + i);
    }
  }
});

test("kvorum reads a file of Redis, in pieces of any size", redis, async () => {
  using folder = new TemporaryFolder();
  await using server = await startRedis("--dir", folder.path, "--maxmemory-policy", "allkeys-lfu");
  await using client = connect(server.port);
  for (const [i, value] of examples.entries()) await store(client, `${i}`, value);
  const library = "#!lua name=mylib\nredis.register_function('f', function() return 1 end)";
  await client.call("FUNCTION", "LOAD", library);
  await client.xadd("stream", "*", "field", "value");
  await client.xgroup("CREATE", "stream", "group", "0");
  await client.xreadgroup("GROUP", "group", "consumer", "STREAMS", "stream", ">");
  await client.select(5);
  await client.set("last", "1", "PXAT", farAway);
  await client.save();

  const file = await readFile(join(folder.path, "dump.rdb"));
  for (const pieceBytes of [1_000, 65_536, file.length]) {
    const found = new Collector();
    const reader = new RdbReader(found);
    for (let at = 0; at < file.length; at += pieceBytes) reader.add(file.subarray(at, at + pieceBytes));
    reader.end();
    assert.deepEqual(found.others.toSorted(), [library, "a stream"]);
    assert.equal(found.auxFields.get("redis-bits"), "64");
    const keys = found.keys.filter(({ key }) => key !== "stream");
    assert.equal(keys.length, examples.length + 1);
    for (const [place, { key, db, deadline, frequency }] of keys.entries()) {
      const isLast = key === "last";
      const expected: Value = isLast ? { kind: "string", elements: ["1"] } : examples[Number(key)]!;
      assert.deepEqual(sorted(found.values[place]!), sorted(unsigned(expected)), `value ${key}`);
      assert.deepEqual([db, deadline], isLast ? [5, farAway] : [0, 0]);
      assert.ok(frequency >= 0 && frequency <= 255);
    }
  }
});

const farAway = 4_000_000_000_000;

type Client = Redis & AsyncDisposable;

function connect(port: number, db = 0): Client {
  const client = new Redis({ host: "127.0.0.1", port, db });
  return Object.assign(client, { [Symbol.asyncDispose]: async () => client.disconnect() });
}

function read(dump: Buffer): Value {
  const found = new Collector();
  // The payload is a slice of a larger buffer, as in a request.
  decodeDump(Buffer.concat([Buffer.from("before"), dump, Buffer.from("after")]), 6, 6 + dump.length, found);
  assert.equal(found.values.length, 1);
  return found.values[0]!;
}

/** A value with its elements in an order that does not depend on who stored it. */
function sorted({ kind, elements }: Value): Value {
  if (kind === "string" || kind === "list") return { kind, elements };
  const keyed = elements.map(
    (element) => [typeof element === "string" ? element : element[0], element] as const,
  );
  return { kind, elements: keyed.toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, element]) => element) };
}

/** The value with scores of 0 in the place of -0, whose sign Redis drops when it packs a small sorted set. */
function unsigned({ kind, elements }: Value): Value {
  return {
    kind,
    elements: elements.map((element) =>
      element.length === 2 && element[1] === 0 ? [element[0], 0] : element,
    ),
  };
}

async function store(client: Client, key: string, { kind, elements }: Value): Promise<void> {
  const command = { string: "SET", list: "RPUSH", set: "SADD", hash: "HSET", zset: "ZADD" }[kind];
  const args = elements.flatMap((element) => {
    if (typeof element === "string") return [element];
    return element.length === 2 ? [scoreText(element[1]), element[0]] : [element[0], element[1]];
  });
  await client.call(command, key, ...args.map((arg) => Buffer.from(arg, "latin1")));
}

function scoreText(score: number): string {
  return Object.is(score, -0) ? "-0" : String(score).replace("Infinity", "inf");
}

/** Reads a value with the commands of its kind. */
async function stored(client: Client, key: string): Promise<Value> {
  const kind = (await client.type(key)) as Value["kind"];
  const command = {
    string: ["GET"],
    list: ["LRANGE", 0, -1],
    set: ["SMEMBERS"],
    hash: ["HGETALL"],
    zset: ["ZRANGE", 0, -1, "WITHSCORES"],
  }[kind] as [string, ...(string | number)[]];
  const reply = await client.callBuffer(command[0], key, ...command.slice(1));
  const texts = [reply].flat(2).map((text) => (text as Buffer).toString("latin1"));
  if (kind !== "hash" && kind !== "zset") return sorted({ kind, elements: texts });
  const pairs = texts.flatMap((text, i) => (i % 2 === 0 ? [[text, texts[i + 1]!] as const] : []));
  return sorted({
    kind,
    elements: pairs.map(([text, other]) =>
      kind === "hash" ? [text, other, 0] : [text, Number(other.replace("inf", "Infinity"))],
    ),
  });
}

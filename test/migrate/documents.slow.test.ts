import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Redis } from "ioredis";
import { limits } from "../../src/base/limits.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { valueTypes } from "../../src/rdb/value.ts";
import { RdbWriter } from "../../src/rdb/write-file.ts";
import { type Ending, runKvorum } from "../support/command-line.ts";
import { hex, moduleValue } from "../support/rdb/documents.ts";
import { redis, redis8, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { Following, Store } from "./following.ts";
import { connect, importFrom } from "./source-keys.ts";

/** In 2100. */
const later = 4_102_444_800_000;
const exact = '{"b":2.0,"1":9223372036854775807,"a":[null,"ü\\n",{}]}';
const rows = Array.from({ length: 100_000 }, (_, id) => ({ id, name: `${id}`.repeat(20) }));
const documents = { exact, number: "12", large: JSON.stringify(rows) };

async function fill(client: Redis): Promise<void> {
  for (const [key, text] of Object.entries(documents)) await client.call("JSON.SET", key, "$", text);
  await client.pexpireat("exact", later);
  await client.pexpireat("large", later);
}

async function assertFilled(client: Redis): Promise<void> {
  for (const [key, text] of Object.entries(documents)) {
    assert.ok((await client.call("JSON.GET", key)) === text, key);
    assert.equal(await client.pexpiretime(key), key === "number" ? -1 : later);
  }
}

async function assertSucceeds(command: Promise<Ending>): Promise<string> {
  const { code, stdout, stderr } = await command;
  assert.deepEqual([code, stderr], [0, ""]);
  return stdout;
}

function exportTo(file: string, port: number): Promise<string> {
  return assertSucceeds(runKvorum(["export", file, "-c", `127.0.0.1:${port}`, "--force"]));
}

/** Returns an RDB file with encoded module values, which expire in 2100. */
function rdbFile(values: Readonly<Record<string, Buffer>>): Buffer {
  const writer = new RdbWriter(9);
  for (const [key, value] of Object.entries(values))
    writer
      .key(0, later, Buffer.from(key), 0, key.length)
      .beginEncoded(valueTypes.module)
      .raw(value, 0, value.length);
  return writer.end();
}

const asText = (json: string): Buffer => moduleValue(3, [Buffer.from(json)]);

test("documents are imported from a server and from its export, and verified", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using origin = await LiveServer.start();
  await using target = await LiveServer.start();
  await using theirs = connect(origin.port);
  await using ours = connect(target.port);
  await fill(theirs);
  assert.equal(
    await exportTo(file, origin.port),
    `${file}: 3 keys, for Redis 6.0 and later, with the JSON module\n`,
  );
  for (const source of [`redis://127.0.0.1:${origin.port}`, file]) {
    await ours.mset({ exact, number: "12", large: "" });
    assert.match((await importFrom(source, target.port, "--verify")).stderr, /^a different value .*, 3 keys/);
    await assertSucceeds(importFrom(source, target.port));
    await assertFilled(ours);
    assert.equal(await assertSucceeds(importFrom(source, target.port, "--verify")), "3 keys are the same\n");
    await ours.call("JSON.SET", "large", "$[99999].id", "0");
    assert.match(
      (await importFrom(source, target.port, "--verify")).stderr,
      /^a different value .*, 1 key: "large"/,
    );
  }
});

test("a document that is too large for DUMP is exported", async (context) => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using server = await LiveServer.start();
  await using client = connect(server.port);
  await fill(client);
  const usual = { ...limits };
  context.after(() => Object.assign(limits, usual));
  Object.assign(limits, { dumpBytesMax: 1_000, dumpPayloadBytesMax: 1_000 });
  await assert.rejects(client.dump("large"), /TOO_LARGE/);
  await exportTo(file, server.port);
  assert.equal(await assertSucceeds(importFrom(file, server.port, "--verify")), "3 keys are the same\n");
});

test("redis-check-rdb accepts an export with documents", redis8, async () => {
  using folder = new TemporaryFolder();
  const [file, checker] = [join(folder.path, "dump.rdb"), join(folder.path, "redis-check-rdb")];
  await using server = await LiveServer.start();
  await using client = connect(server.port);
  await fill(client);
  await exportTo(file, server.port);
  // redis-server checks a file if it is started under this name.
  symlinkSync(redis8.path, checker);
  assert.match(String(execFileSync(checker, [file])), /RDB looks OK.*3 keys read.*2 expires/s);
});

test("a file is imported in every encoding, except for documents that kvorum cannot hold", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using server = await LiveServer.start();
  await using client = connect(server.port);
  const readable = {
    valkey: asText('{ "b": 1.10, "a": [1E2, "\\u0041"] }'),
    cbor: moduleValue(4, [hex("a2 6162 f94000 6161 d855 44 9a99993e")]),
    nodes: moduleValue(0, [64, 2, 8, 7, 1]),
  };
  const deep = asText(`${"[".repeat(200)}${"]".repeat(200)}`);
  writeFileSync(file, rdbFile({ deep, future: moduleValue(5, []), ...readable }));
  for (const mode of [[], ["--verify"]]) {
    const { code, stdout, stderr } = await importFrom(file, server.port, ...mode);
    assert.equal(code, 1);
    assert.match(stdout + stderr, /copied 3 keys|3 keys are the same/);
    assert.match(stderr, /127.*, 1 key: "deep"/);
    assert.match(stderr, /cannot hold a JSON document in version 5 of its format, 1 key: "future"/);
  }
  const texts = await Promise.all(Object.keys(readable).map((key) => client.call("JSON.GET", key)));
  assert.deepEqual(texts, ['{"b":1.1,"a":[100.0,"A"]}', '{"b":2.0,"a":[0.3]}', "[7,null]"]);

  await client.call("JSON.SET", "cbor", "$", '{"a":[0.3],"b":2.0}');
  await client.call("JSON.SET", "nodes", "$[0]", "7.0");
  assert.match((await importFrom(file, server.port, "--verify")).stderr, /a different value .*, 2 keys/);

  writeFileSync(file, rdbFile({ first: asText("1"), damaged: moduleValue(4, [hex("82 01")]) }));
  assert.match((await importFrom(file, server.port)).stderr, /a JSON document with an incomplete value/);
  assert.equal(await client.exists("first"), 0);
});

test("the JSON commands of an AOF are applied to the documents of its preamble", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "appendonly.aof");
  await using server = await LiveServer.start();
  await using client = connect(server.port);
  const commands = [
    "SELECT 0",
    "JSON.NUMINCRBY base $.n 2",
    'JSON.MSET base $.list [1] other $ {"a":1}',
    "MULTI",
    "JSON.ARRAPPEND base .list 2.0",
    'JSON.MERGE other $ {"a":null,"b":true}',
    "EXEC",
    "JSON.SET gone $ 1",
    "JSON.DEL gone",
  ].map((line) => encodeRequest(line.split(" ")));
  writeFileSync(file, Buffer.concat([rdbFile({ base: asText('{"n":1}') }), ...commands]));
  assert.match(await assertSucceeds(importFrom(file, server.port)), /^copied 2 keys/);
  assert.equal(await client.call("JSON.GET", "base"), '{"n":3,"list":[1,2.0]}');
  assert.equal(await client.call("JSON.GET", "other"), '{"b":true}');
  assert.equal(await client.pexpiretime("base"), later);
  await assertSucceeds(importFrom(file, server.port, "--verify"));
});

test("an AOF of Valkey keeps emptied documents, and every document that changes is named", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "appendonly.aof");
  await using server = await LiveServer.start();
  await using client = connect(server.port);
  const amount = "123456789012345678901234";
  const rdb = rdbFile({ cart: asText('{"a":1}'), list: asText("[1]"), wallet: asText(amount) });
  const version = Buffer.from("\xfa\x0avalkey-ver\x058.1.0", "latin1");
  const preamble = [rdb.subarray(0, 9), version, rdb.subarray(9, -8), Buffer.alloc(8)];
  const commands = [
    "JSON.DEL cart $.a",
    "JSON.FORGET list [0]",
    "JSON.ARRAPPEND list $ 2",
    `JSON.MSET gone $ 1 ${amount} $ [[1]] sum $ ${amount} flags $ [true] product $ 9007199254740993`,
    "JSON.DEL gone .",
    `JSON.CLEAR ${amount} $[*]`,
    "JSON.CLEAR flags $[*]",
    "JSON.NUMMULTBY product $ 3",
  ].map((line) => encodeRequest(line.split(" ")));
  for (const [content, keys] of [
    [rdb, '"wallet"'],
    [Buffer.concat([...preamble, ...commands]), '"wallet","sum","flags","product"'],
  ] as const) {
    writeFileSync(file, content);
    for (const mode of [[], ["--verify"]]) {
      const { code, stderr } = await importFrom(file, server.port, ...mode);
      assert.deepEqual([code, String(stderr.match(/"\w+"/g))], [1, keys]);
    }
  }
  assert.deepEqual(await client.call("JSON.MGET", "cart", "list", "gone", "."), ["{}", "[2]", null]);
  assert.equal(await client.pexpiretime("cart"), later);
});

test("a destination without the JSON type gets the other keys", redis, async () => {
  await using origin = await LiveServer.start();
  await using target = await startRedis();
  await using client = connect(origin.port);
  await fill(client);
  await client.set("string", "text");
  const { code, stdout, stderr } = await importFrom(`redis://127.0.0.1:${origin.port}`, target.port);
  assert.match(stderr, /^the destination has no JSON type: load the JSON module .*, 3 keys/);
  assert.match(stdout + stderr, /copied 1 key/);
  assert.equal(code, 1);
});

test("a source without DUMP is read with the commands of each type", redis, async () => {
  await using source = await startRedis("--rename-command", "DUMP", "HIDDEN-DUMP");
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  await theirs.rpush("list", "a", "b");
  await assertSucceeds(importFrom(`redis://127.0.0.1:${source.port}`, target.port));
  assert.deepEqual(await ours.lrange("list", 0, -1), ["a", "b"]);
});

test("--follow copies changes of documents to a sharded cluster and back", async () => {
  await using server = await LiveServer.start();
  await using cluster = await ShardedProcesses.start({ shards: 2, machines: 1 });
  using single = new Store(server);
  using sharded = new Store(cluster.addressOf());
  const keys = Array.from({ length: 20 }, (_, i) => `document:${i}`);
  await single.run(...keys.map((key) => `JSON.SET ${key} $ {"n":0}`));
  for (const [from, to, count] of [
    [single, sharded, 1],
    [sharded, single, 2],
  ] as const) {
    await using following = new Following(from, to);
    await following.caughtUp();
    await from.run(...keys.map((key) => `JSON.NUMINCRBY ${key} $.n 1`), `JSON.DEL ${keys.pop()}`);
    await following.finishAndVerify();
    assert.equal(await to.call("DBSIZE"), keys.length);
    for (const key of keys) assert.equal(String(await to.call(`JSON.GET ${key}`)), `{"n":${count}}`);
  }
});

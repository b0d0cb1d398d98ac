import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Redis } from "ioredis";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { valueTypes } from "../../src/rdb/value.ts";
import { RdbWriter } from "../../src/rdb/write-file.ts";
import { runKvorum } from "../support/command-line.ts";
import { moduleValue } from "../support/rdb/documents.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { connect, importFrom } from "./source-keys.ts";

/** In 2100. */
const later = 4_102_444_800_000;
const items = Array.from({ length: 300 }, (_, i) => i);

async function fill(client: Redis): Promise<void> {
  await client.call("BF.MADD", "small", ...items);
  // The second layer has 10 MB, and most of its chunks stay empty.
  await client.call("BF.INSERT", "large", "CAPACITY", 298, "EXPANSION", 22_000, "ITEMS", ...items);
  for (const key of ["small", "large"]) await client.pexpireat(key, later);
}

test("filters are imported from a server and from its export bit for bit, and verified", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using origin = await LiveServer.start();
  await using target = await LiveServer.start();
  await using theirs = connect(origin.port);
  await using ours = connect(target.port);
  await fill(theirs);
  const exported = await runKvorum(["export", file, "-c", `127.0.0.1:${origin.port}`]);
  assert.equal(exported.stdout, `${file}: 2 keys, for Redis 6.0 and later, with the module RedisBloom\n`);
  const forValkey = await runKvorum([
    "export",
    `${file}2`,
    "-c",
    `127.0.0.1:${origin.port}`,
    "--for",
    "valkey",
  ]);
  assert.match(forValkey.stderr, /is a Bloom filter, which Valkey cannot load/);
  for (const source of [`redis://127.0.0.1:${origin.port}`, file]) {
    await ours.mset({ small: "", large: "" });
    assert.equal((await importFrom(source, target.port)).code, 0);
    for (const key of ["small", "large"]) {
      assert.ok((await ours.dumpBuffer(key)).equals(await theirs.dumpBuffer(key)), key);
      assert.equal(await ours.pexpiretime(key), later);
    }
    assert.equal((await importFrom(source, target.port, "--verify")).stdout, "2 keys are the same\n");
    await ours.call("BF.LOADCHUNK", "large", 9_000_000, "x");
    assert.match(
      (await importFrom(source, target.port, "--verify")).stderr,
      /^a different value .*, 1 key: "large"/,
    );
  }
});

test("the filters of Valkey and of old releases are reported, and an AOF does not create parts of them", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "appendonly.aof");
  const writer = new RdbWriter(9, { "valkey-ver": "9.0.0" });
  const values = { valkey: moduleValue(1, [1], "bloomfltr"), old: moduleValue(4, [0, 1, 4, 2], "MBbloom--") };
  for (const [key, value] of Object.entries(values))
    writer
      .key(0, 0, Buffer.from(key), 0, key.length)
      .beginEncoded(valueTypes.module)
      .raw(value, 0, value.length);
  writeFileSync(file, Buffer.concat([writer.end(), encodeRequest(["BF.ADD", "valkey", "a"])]));
  await using target = await LiveServer.start();
  await using ours = connect(target.port);
  const { code, stderr } = await importFrom(file, target.port);
  assert.match(stderr, /a value of the module bloomfltr, 1 key: "valkey"/);
  assert.match(stderr, /RedisBloom 2.0 or earlier, 1 key: "old"/);
  assert.deepEqual([code, await ours.dbsize()], [1, 0]);
});

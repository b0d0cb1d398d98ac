import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import type { Redis } from "ioredis";
import { limits } from "../../src/base/limits.ts";
import type { SendCommand } from "../../src/migrate/cluster-keys.ts";
import { ClusterKeys } from "../../src/migrate/cluster-keys.ts";
import { readStreamInPages } from "../../src/migrate/stream-pages.ts";
import type { StreamState } from "../../src/rdb/value.ts";
import { runKvorum } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { connect, importFrom } from "./source-keys.ts";

const entries = 12_000;
const add = `
for i = 1, ARGV[1] do
  if i % 7 == 0 then redis.call("XADD", KEYS[1], i .. "-1", "other", i, "fields", "")
  else redis.call("XADD", KEYS[1], i .. "-1", "text", string.rep("v", i % 1000 == 0 and 9000 or 100)) end
end`;

/** Everything that a client can see of the stream, except times and the shape of its tree. */
async function stateOf(client: Redis): Promise<unknown> {
  const info = (await client.xinfo("STREAM", "events")) as unknown[];
  const groups = (await client.xinfo("GROUPS", "events")) as string[][];
  const pending = (await client.xpending("events", "workers", "-", "+", entries)) as unknown[][];
  const consumers = (await client.xinfo("CONSUMERS", "events", "workers")) as unknown[][];
  return {
    info: [info.slice(0, 2), info.slice(6)],
    entries: await client.xrange("events", "-", "+"),
    groups,
    consumers: consumers.map((each) => each.slice(0, 4)),
    pending: pending.map(([id, owner, idleMs, deliveries]) => [
      id,
      owner,
      Number(idleMs) > 3_000_000,
      deliveries,
    ]),
    deadline: await client.pexpiretime("events"),
  };
}

test(
  "a stream too large for one payload is imported from Redis and from its file, and exported again",
  redis,
  async (context) => {
    // The server runs in this process: its DUMP and RESTORE then refuse the stream, and each of its consumers' lists.
    const usual = { ...limits };
    context.after(() => Object.assign(limits, usual));
    Object.assign(limits, { dumpElementsMax: 4_100 });
    using folder = new TemporaryFolder();
    const file = join(folder.path, "dump.rdb");
    await using source = await startRedis("--dir", folder.path, "--enable-debug-command", "yes");
    await using target = await LiveServer.start();
    await using theirs = connect(source.port);
    await using ours = connect(target.port);
    await theirs.eval(add, 1, "events", entries);
    await theirs.xgroup("CREATE", "events", "idle", "$");
    await theirs.xgroup("CREATE", "events", "workers", "0");
    await theirs.xreadgroup("GROUP", "workers", "ann", "COUNT", 5_000, "STREAMS", "events", ">");
    await theirs.xreadgroup("GROUP", "workers", "bob", "COUNT", 4_500, "STREAMS", "events", ">");
    await theirs.xgroup("CREATECONSUMER", "events", "workers", "cid");
    await theirs.xclaim("events", "workers", "bob", 0, "10-1", "IDLE", 3_600_000);
    // These stay pending, and the last one stays the last id.
    await theirs.xdel("events", "1-1", "4000-1", `${entries}-1`);
    await theirs.expire("events", 100_000);
    await theirs.save();
    const wanted = await stateOf(theirs);

    for (const from of [`redis://127.0.0.1:${source.port}`, file]) {
      await ours.flushall();
      assert.equal((await importFrom(from, target.port)).stderr, "");
      assert.deepEqual(await stateOf(ours), wanted);
      assert.equal((await importFrom(from, target.port, "--verify")).stdout, "1 key is the same\n");
    }
    assert.equal((await runKvorum(["export", file, "--force", "-c", `127.0.0.1:${target.port}`])).stderr, "");
    await theirs.call("DEBUG", "RELOAD", "NOSAVE");
    assert.deepEqual(await stateOf(theirs), wanted);
    await ours.xack("events", "workers", "9000-1");
    assert.match((await importFrom(file, target.port, "--verify")).stderr, /^a different value/);
  },
);

test("XRESTORE continues a stream, and changes nothing where it cannot", async () => {
  await using server = await LiveServer.start();
  await using client = connect(server.port);
  await client.xadd("s", "5-1", "f", "first");
  await client.xadd("more", "6-1", "f", "second");
  await client.xgroup("CREATE", "more", "g", "0");
  await client.xreadgroup("GROUP", "g", "ann", "STREAMS", "more", ">");
  await client.set("text", "t");
  const payload = await client.dumpBuffer("more");
  assert.equal(await client.call("XRESTORE", "s", payload), "OK");
  await assert.rejects(client.call("XRESTORE", "s", payload), /does not continue the stream/);
  const info = (await client.xinfo("STREAM", "s")) as unknown[];
  assert.equal(info[info.indexOf("entries-added") + 1], 2);
  await assert.rejects(client.call("XRESTORE", "s", payload.subarray(1)), /no DUMP of a stream/);
  await assert.rejects(client.call("XRESTORE", "none", payload), /no such key/);
  await assert.rejects(client.call("XRESTORE", "text", payload), /WRONGTYPE/);
  await assert.rejects(client.call("XRESTORE", "s", await client.dumpBuffer("text")), /no DUMP of a stream/);
  assert.deepEqual(
    [await client.xlen("s"), await client.xpending("s", "g")],
    [2, [1, "6-1", "6-1", [["ann", "1"]]]],
  );
});

test("entries that are too long for a normal part or page are still copied", redis, async (context) => {
  const usual = { ...limits };
  context.after(() => Object.assign(limits, usual));
  Object.assign(limits, { listingBytesMax: 12_000_000 });
  await using source = await startRedis();
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await theirs.eval(add, 1, "events", 3_000);
  await theirs.xadd("events", "*", "a", randomBytes(4_500_000), "b", randomBytes(4_500_000));
  await theirs.xadd("events", "*", "a", randomBytes(4_500_000));
  const url = `redis://127.0.0.1:${source.port}`;
  assert.equal((await importFrom(url, target.port)).stderr, "");
  Object.assign(limits, { dumpElementsMax: 1_000 });
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  assert.equal((await runKvorum(["export", file, "-c", `127.0.0.1:${target.port}`])).stderr, "");
  for (const from of [url, file])
    assert.equal((await importFrom(from, target.port, "--verify")).stdout, "1 key is the same\n");
});

test("reading a stream finishes while consumers work, and never returns half of a deleted stream", async () => {
  await using server = await LiveServer.start();
  await using client = connect(server.port);
  const keys = new ClusterKeys({
    addresses: [{ host: "127.0.0.1", port: server.port }],
    db: 0,
    username: undefined,
    password: undefined,
  });
  await client.eval(add, 1, "events", 300);
  for (const group of ["busy", "doomed"]) await client.xgroup("CREATE", "events", group, "$");
  /** Reads the stream, calling `meddle` before each query. */
  async function read(meddle: (words: string) => Promise<unknown>): Promise<StreamState> {
    const ask: SendCommand = async (words) => {
      await meddle(words.join(" "));
      return keys.ask(0, words);
    };
    const states: StreamState[] = [];
    await readStreamInPages(
      ask,
      Buffer.from("events"),
      { entry() {}, end: (state) => states.push(state) },
      async () => {},
    );
    return states[0]!;
  }
  try {
    const { groups } = await read(async (words) => {
      if (words === "XPENDING events doomed") await client.xgroup("DESTROY", "events", "doomed");
      await client.xadd("events", "*", "one", "more");
      await client.xreadgroup("GROUP", "busy", "ann", "STREAMS", "events", ">");
    });
    assert.deepEqual(
      groups.map(({ name }) => String(name)),
      ["busy"],
    );
    const deleting = read(async (words) => words.startsWith("XRANGE events 100-2") && client.del("events"));
    await assert.rejects(deleting, /no such key/);
    await client.eval(add, 1, "events", 300);
    const replacing = read(async (words) => {
      if (words.startsWith("XRANGE events 100-2"))
        await client.multi().del("events").xadd("events", "*", "a", 1).exec();
    });
    await assert.rejects(replacing, /deleted and recreated/);
  } finally {
    await keys.close();
  }
});

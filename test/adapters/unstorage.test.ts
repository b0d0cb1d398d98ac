import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { runInNewContext } from "node:vm";
import { createStorage, prefixStorage, restoreSnapshot, type Storage, snapshot } from "unstorage";
import { kvorumDriver } from "../../src/adapters/unstorage.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { LiveServer } from "../support/server/live-server.ts";

/** Covers the checks of unstorage's own driver suite, which is not published, and further cases. */
let node: LiveServer;
let client: KvClient;
let storage: Storage;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
  storage = createStorage({ driver: kvorumDriver({ keys: client.prefix("app:") }) });
});

afterEach(() => storage.clear());

after(async () => {
  await storage.dispose();
  assert.equal(await client.has("open"), false, "the client is whoever made it to close");
  await client.close();
  await node[Symbol.asyncDispose]();
});

const sorted = async (keys: Promise<string[]>): Promise<string[]> => (await keys).sort();

test("a snapshot is restored", async () => {
  await restoreSnapshot(storage, { initial: "works" });
  assert.equal(await storage.getItem("initial"), "works");
  assert.deepEqual(await snapshot(storage, ""), { initial: "works" });
});

test("a new storage is empty", async () => {
  assert.equal(await storage.hasItem("s1:a"), false);
  assert.equal(await storage.getItem("s2:a"), null);
  assert.equal(await storage.getItemRaw("s2:a"), null);
  assert.deepEqual(await storage.getKeys(), []);
  await storage.clear();
});

test("items are stored under their keys, without the query string", async () => {
  await storage.setItem("s1:a", "test_data");
  await storage.setItem("s2:a", "test_data");
  await storage.setItem("s3:a?q=1", "test_data");
  assert.equal(await storage.hasItem("s1:a"), true);
  assert.equal(await storage.getItem("s1:a"), "test_data");
  assert.equal(await storage.getItem("s3:a?q=2"), "test_data");
  assert.deepEqual(await sorted(storage.getKeys()), ["s1:a", "s2:a", "s3:a"]);
  assert.deepEqual(await storage.getKeys("s1"), ["s1:a"]);
  assert.equal(await client.get("app:s1:a"), "test_data");
});

test("keys are listed up to a maximum depth", async () => {
  const keys = ["d0_0", "d0:d1_0", "d0:d1_1", "d0:d1:d2_0", "d0:d1:d2_1"];
  for (const key of keys) await storage.setItem(key, "x");
  assert.deepEqual(await storage.getKeys(undefined, { maxDepth: 0 }), ["d0_0"]);
  assert.deepEqual(await sorted(storage.getKeys(undefined, { maxDepth: 1 })), ["d0:d1_0", "d0:d1_1", "d0_0"]);
  assert.deepEqual(await sorted(storage.getKeys(undefined, { maxDepth: 2 })), [...keys].sort());
});

test("objects, values with toJSON, numbers and booleans round-trip", async () => {
  const twice = { toJSON: () => ({ serialized: "works" }) };
  const values: Readonly<Record<string, object | number | boolean>> = {
    o: { json: 1 },
    n: 0,
    f: false,
    t: true,
  };
  for (const [key, value] of Object.entries(values)) await storage.setItem(key, value);
  for (const [key, value] of Object.entries(values)) assert.deepEqual(await storage.getItem(key), value);
  await storage.setItem("twice", twice);
  assert.deepEqual(await storage.getItem("twice"), { serialized: "works" });
});

test("what cannot be serialized is refused", async () => {
  class Test {}
  await assert.rejects(storage.setItem("bad", new Test()), /Cannot stringify value/);
});

test("bytes round-trip unchanged", async () => {
  const bytes = new Uint8Array([0, 1, 2, 0xff, 0xfe]);
  await storage.setItemRaw("raw.bin", bytes);
  assert.deepEqual(Buffer.from((await storage.getItemRaw("raw.bin")) as Buffer), Buffer.from(bytes));
});

test("raw items are the bytes of any buffer and of any view of it", async () => {
  const { buffer } = Uint8Array.of(9, 9, 0, 255, 13, 10, 9, 9);
  const shared = new SharedArrayBuffer(4);
  new Uint8Array(shared).set([0, 255, 13, 10]);
  const elsewhere = runInNewContext("Uint8Array.of(0, 255, 13, 10)") as Uint8Array<ArrayBuffer>;
  const values = {
    buffer: buffer.slice(2, 6),
    shared,
    view: new DataView(buffer, 2, 4),
    words: new Uint16Array(buffer, 2, 2),
    float: new Float32Array(buffer.slice(2, 6)),
    node: Buffer.from(buffer, 2, 4),
    elsewhere,
    elsewhereBuffer: elsewhere.buffer,
  };
  for (const [name, value] of Object.entries(values)) {
    await storage.setItemRaw(name, value, { ttl: 60 });
    assert.deepEqual([...(await storage.getItemRaw<Buffer>(name))!], [0, 255, 13, 10], name);
    assert.ok((await client.ttl(`app:${name}`))! <= 60_000);
  }
  await storage.setItemRaw("empty", new ArrayBuffer(0));
  assert.equal((await storage.getItemRaw<Buffer>("empty"))!.length, 0);
  await storage.setItemRaw("text", "ü");
  assert.equal(String(await storage.getItemRaw("text")), "ü");
  await storage.setItemRaw("text", undefined);
  assert.equal(await storage.hasItem("text"), false);
});

test("a value that would not round-trip is rejected as a raw item", async () => {
  for (const [value, type] of [
    [{ a: 1 }, "Object"],
    [[1, 2], "Array"],
    [null, "Null"],
    [true, "Boolean"],
    [new Blob(["x"]), "Blob"],
  ] as const)
    await assert.rejects(
      storage.setItemRaw("raw", value),
      new RegExp(`a raw item must be a string.* got ${type}$`),
    );
  assert.equal(await storage.hasItem("raw"), false);
});

test("keys with unusual characters are found, and cleared only by their own base", async () => {
  const keys = ["a*:1", "a[b]:1", "ab:1", "a\\b:1", "a b:ü🙂", "__proto__:x"];
  for (const key of keys) await storage.setItem(key, key);
  const stored = ["a*:1", "a[b]:1", "ab:1", "a:b:1", "a b:ü🙂", "__proto__:x"];
  assert.deepEqual(await sorted(storage.getKeys()), stored.sort());
  assert.deepEqual(await storage.getKeys("a*"), ["a*:1"]);
  const driver = kvorumDriver({ keys: client.prefix("app:") });
  for (const base of ["a*:", "a[b]:"]) await driver.clear!(base, {});
  assert.deepEqual(
    await sorted(storage.getKeys()),
    stored.filter((key) => key !== "a*:1" && key !== "a[b]:1"),
  );
});

test("custom metadata is returned with the ttl, and is removed with the item on request", async () => {
  const mtime = new Date(0);
  await storage.setItem("a", "x", { ttl: 60 });
  await storage.setMeta("a", { mtime, by: "Alice" });
  const { ttl, ...own } = await storage.getMeta("a");
  assert.ok(ttl! > 30 && ttl! <= 60, String(ttl));
  assert.deepEqual({ ...own }, { mtime, by: "Alice" });
  assert.deepEqual(await storage.getKeys(), ["a"]);
  await storage.removeItem("a", { removeMeta: true });
  assert.deepEqual({ ...(await storage.getMeta("a")) }, {});
});

test("a listener is notified of the changes that its own storage makes", async () => {
  const changes: string[] = [];
  const unwatch = await storage.watch((event, key) => changes.push(`${event} ${key}`));
  await storage.setItem("a", 1);
  await storage.setItemRaw("b", "x");
  await storage.removeItem("a");
  await unwatch();
  await storage.setItem("a", 2);
  assert.deepEqual(changes, ["update a", "update b", "remove a"]);
});

test("batch operations", async () => {
  await storage.setItems([
    { key: "t:1", value: "one" },
    { key: "t:2?q=1", value: "two" },
  ]);
  assert.deepEqual(await storage.getItems([{ key: "t:1" }, "t:2", "t:3"]), [
    { key: "t:1", value: "one" },
    { key: "t:2", value: "two" },
    { key: "t:3", value: null },
  ]);
});

test("items are removed individually and by mount", async () => {
  storage.mount("a", kvorumDriver({ keys: client.prefix("mount:") }));
  for (const key of ["a:1", "a:2", "b:1"]) await storage.setItem(key, "x");
  await storage.removeItem("a:1");
  assert.equal(await storage.hasItem("a:1"), false);
  assert.equal(await storage.getItem("a:1"), null);
  await storage.clear("a");
  assert.deepEqual(await storage.getKeys(), ["b:1"]);
  await storage.unmount("a");
});

test("a ttl is in seconds, comes from the item or the driver, and is reported", async () => {
  await storage.setItem("own", "x", { ttl: 60 });
  const { ttl = 0 } = await storage.getMeta("own");
  assert.ok(ttl > 30 && ttl <= 60, String(ttl));
  const short = createStorage({ driver: kvorumDriver({ keys: client.prefix("short:"), ttl: 30 }) });
  await short.setItem("a", "x");
  const ms = await client.ttl("short:a");
  assert.ok(ms !== null && ms > 15_000 && ms <= 30_000, String(ms));
  await short.clear();
});

test("a ttl of 0 means no expiry and overrides the driver's, and a numeric string is accepted", async () => {
  const short = createStorage({ driver: kvorumDriver({ keys: client.prefix("short:"), ttl: 30 }) });
  for (const [options, mostMs] of [
    ...[0, "0", "", false, Number.POSITIVE_INFINITY, Number.MAX_SAFE_INTEGER].map(
      (ttl) => [{ ttl }, Number.POSITIVE_INFINITY] as const,
    ),
    [{ ttl: "60" }, 60_000],
    [{ ttl: 59.5 }, 59_500],
    [{ ttl: null }, 30_000],
    [{}, 30_000],
  ] as const) {
    await short.setItem("one", "x", options);
    await short.setItemRaw("raw", "x", options);
    await short.setItems([{ key: "own", value: "x", options }]);
    await short.setItems([{ key: "common", value: "x" }], options);
    for (const key of ["one", "raw", "own", "common"]) {
      const ms = (await client.ttl(`short:${key}`))!;
      assert.ok(
        ms === mostMs || (ms < mostMs && ms > mostMs - 15_000),
        `${key} with ${JSON.stringify(options)}: ${ms}`,
      );
    }
  }
  for (const ttl of [Number.NaN, "60s", new Date(), true])
    await assert.rejects(short.setItem("wrong", "x", { ttl }), /ttl must be a number of seconds/);
  await assert.rejects(short.setItems([{ key: "wrong", value: "x" }], { ttl: "soon" }), TypeError);
  assert.equal(await short.hasItem("wrong"), false);
  for (const ttl of [0, "0"] as number[]) {
    const endless = createStorage({ driver: kvorumDriver({ keys: client.prefix("endless:"), ttl }) });
    await endless.setItem("a", "x");
    assert.equal(await client.ttl("endless:a"), Number.POSITIVE_INFINITY);
  }
  await short.clear();
});

test("options of the Redis driver are rejected, and the error lists the valid options", () => {
  for (const options of [
    { url: "redis://127.0.0.1:6379" },
    { keys: client, base: "app" },
    { host: "127.0.0.1", port: 1 },
  ])
    assert.throws(
      () => kvorumDriver(options as never),
      /no option `\w+`; the options are `keys` .* `ttl` \(in seconds/,
    );
  for (const options of [undefined, {}, { keys: { get: () => null } }])
    assert.throws(() => kvorumDriver(options as never), /needs the option `keys`: a KvClient, or/);
  assert.throws(() => kvorumDriver({ keys: client, ttl: "1h" as never }), /ttl must be a number of seconds/);
});

test("two storages on one client, and a mount, are isolated from each other", async () => {
  const other = createStorage({ driver: kvorumDriver({ keys: client.prefix("other:") }) });
  storage.mount("mounted", kvorumDriver({ keys: client.prefix("mount:") }));
  await other.setItem("a", "theirs");
  await prefixStorage(storage, "mounted").setItem("a", "mounted");
  await storage.clear();
  assert.equal(await other.getItem("a"), "theirs");
  assert.equal(await client.has("mount:a"), false, "what is mounted is a part of the storage");
  await other.clear();
  await storage.unmount("mounted");
});

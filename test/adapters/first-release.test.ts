import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Keyv } from "keyv-5";
import { createStorage } from "unstorage";
import { KvorumStore } from "../../src/adapters/express-session.ts";
import { KvorumKeyv } from "../../src/adapters/keyv.ts";
import { kvorumDriver } from "../../src/adapters/unstorage.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { LiveServer } from "../support/server/live-server.ts";

/** What the adapters of the first release (07cc468) wrote, key by key and byte by byte (latin1). */
const session = {
  cookie: { originalMaxAge: 10 ** 10, expires: "2100-01-01T00:00:00.000Z", httpOnly: true, path: "/" },
  user: "alice",
};
const written = {
  "cache:users:1": '{"value":{"name":"Alice","bytes":":base64:AP8="}}',
  "cache:users:a:b": '{"value":"::text","expires":4102444800000}',
  "cache:keyv:default": '{"value":1}',
  "cache:none": '{"value":[1]}',
  "cache:bare": '{"value":true}',
  "app:user:1": '{"name":"Alice"}',
  "app:text": "\xc3\xbc",
  "app:raw": "\x00\xff\r\n",
  "app:text$": '{"mtime":"1970-01-01T00:00:00.000Z"}',
  "session:abc": JSON.stringify(session),
};

let node: LiveServer;
let client: KvClient;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
  for (const [key, value] of Object.entries(written)) await client.set(key, Buffer.from(value, "latin1"));
});

after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

const keyvOf = (options: object): Keyv =>
  new Keyv({ store: new KvorumKeyv(client.prefix("cache:")), ...options });

test("Keyv finds what the first release wrote", async () => {
  const users = keyvOf({ namespace: "users" });
  assert.deepEqual(await users.getMany(["1", "a:b"]), [{ name: "Alice", bytes: Buffer.of(0, 255) }, ":text"]);
  assert.equal((await Array.fromAsync(users.iterator!(undefined))).length, 2);
  assert.equal(await keyvOf({}).get("default"), 1);
  assert.deepEqual(await keyvOf({ namespace: "" }).get("none"), [1]);
});

test("a miss on a key that the first release stored without its namespace reports where the key is", async () => {
  const warnings: string[] = [];
  const listen = (warning: Error): unknown => warnings.push(warning.message);
  process.on("warning", listen);
  const users = keyvOf({ namespace: "users", useKeyPrefix: false });
  for (const key of ["never", "bare", "none"]) assert.equal(await users.get(key), undefined);
  await new Promise(setImmediate);
  process.off("warning", listen);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0]!, /finds no "bare" in the namespace "users".* give Keyv `namespace: ""`/);
  assert.equal(await keyvOf({ namespace: "", useKeyPrefix: false }).get("bare"), true);
});

test("unstorage finds what the first release wrote", async () => {
  const storage = createStorage({ driver: kvorumDriver({ keys: client.prefix("app:") }) });
  assert.deepEqual((await storage.getKeys()).sort(), ["raw", "text", "user:1"]);
  assert.deepEqual(await storage.getItem("user:1"), { name: "Alice" });
  assert.equal(await storage.getItem("text"), "ü");
  assert.deepEqual(await storage.getItemRaw("raw"), Buffer.of(0, 255, 13, 10));
  assert.deepEqual((await storage.getMeta("text")).mtime, new Date(0));
});

test("express-session finds what the first release wrote", async () => {
  const store = new KvorumStore({ keys: client.prefix("session:") });
  const found = await new Promise((resolve, reject) => {
    store.get("abc", (error, data) => (error ? reject(error) : resolve(data)));
  });
  assert.deepEqual(found, session);
});

test("the adapters write the same keys and bytes today", async () => {
  await client.deleteMany(Object.keys(written).filter((key) => key !== "cache:bare"));
  const users = keyvOf({ namespace: "users" });
  await users.set("1", { name: "Alice", bytes: Buffer.of(0, 255) });
  await keyvOf({}).set("default", 1);
  await keyvOf({ namespace: "" }).set("none", [1]);
  const storage = createStorage({ driver: kvorumDriver({ keys: client.prefix("app:") }) });
  await storage.setItem("user:1", { name: "Alice" });
  await storage.setItem("text", "ü");
  await storage.setItemRaw("raw", Uint8Array.of(0, 255, 13, 10));
  await storage.setMeta("text", { mtime: new Date(0) });
  const store = new KvorumStore({ keys: client.prefix("session:") });
  await new Promise((resolve) => store.set("abc", structuredClone(session) as never, resolve));
  const { "cache:users:a:b": _, ...expected } = written;
  for (const [key, value] of Object.entries(expected))
    assert.equal((await client.get(key, { as: "bytes" }))?.toString("latin1"), value, key);
});

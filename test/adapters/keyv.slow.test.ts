import assert from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Keyv as Keyv6 } from "keyv";
import Keyv from "keyv-5";
import { KvorumKeyv } from "../../src/adapters/keyv.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { Running } from "../support/command-line.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";

let node: SpawnedNode;
let client: KvClient;

before(async () => {
  node = await SpawnedNode.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
});

after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

function store(): KvorumKeyv {
  return new KvorumKeyv(client.prefix("cache:"));
}

test("Keyv 6 stores, lists and clears the keys of its namespace, with their TTLs", async () => {
  const [users, orders] = ["users", "orders"].map(
    (namespace) => new Keyv6({ store: store(), namespace }),
  ) as [Keyv6, Keyv6];
  await users.set("1", { name: "Alice" }, 60_000);
  await users.setMany([{ key: "users:1", value: 2 }]);
  await orders.set("1", "three books");
  const ms = (await client.ttl("cache::users::1"))!;
  assert.ok(ms > 30_000 && ms <= 60_000, String(ms));
  assert.deepEqual(await users.getMany(["1", "users:1", "2"]), [{ name: "Alice" }, 2, undefined]);
  assert.deepEqual((await Array.fromAsync(users.iterator(), ([key]) => key)).sort(), ["1", "users:1"]);
  await users.clear();
  assert.deepEqual(await users.hasMany(["1", "users:1"]), [false, false]);
  assert.equal(await orders.delete("1"), true);

  await using gone = new KvClient({ addresses: ["127.0.0.1:1"], timeout: 50 });
  await assert.rejects(new Keyv6({ store: new KvorumKeyv(gone) }).get("1"), { name: "KvClientError" });
});

test("@keyv/test-suite passes under Vitest", async () => {
  const vitest = join(import.meta.dirname, "../../../node_modules/vitest/vitest.mjs");
  const { code, stdout, stderr } = await new Running(
    process.execPath,
    [vitest, "run", "--no-cache", "keyv.spec.js"],
    {
      directory: import.meta.dirname,
      environment: { KVORUM_CONNECT: `127.0.0.1:${node.port}` },
    },
  ).ended;
  assert.equal(code, 0, stdout + stderr);
  assert.match(stdout, /Tests +(\d+) passed \(\1\)/);
});

for (const useKeyPrefix of [true, false]) {
  const options = { useKeyPrefix, throwOnErrors: true };

  test(`namespaces have separate keys, and clear deletes only its own: useKeyPrefix ${useKeyPrefix}`, async () => {
    const [users, orders, none] = ["users", "orders", ""].map(
      (namespace) => new Keyv({ store: store(), namespace, ...options }),
    ) as [Keyv, Keyv, Keyv];
    await users.set("1", "Alice");
    await orders.set("1", "three books");
    await none.set("1", "nobody's");
    assert.equal(await users.get("1"), "Alice");
    assert.deepEqual(await users.getMany(["1", "2"]), ["Alice", undefined]);
    assert.deepEqual(await users.hasMany(["1", "2"]), [true, false]);
    assert.equal(await orders.delete("2"), false);
    await users.clear();
    assert.equal(await users.has("1"), false);
    assert.equal(await orders.get("1"), "three books");
    assert.equal(await none.get("1"), "nobody's");
    await none.clear();
    assert.equal(await orders.has("1"), false, "without a namespace, all of the prefix is cleared");
  });

  test(`unusual keys keep their names and values: useKeyPrefix ${useKeyPrefix}`, async () => {
    const keys = [
      ":a",
      "a",
      "a:",
      "odd",
      "x:odd:1",
      "::odd::a",
      "*",
      "[a-z]",
      "\\",
      " ",
      "ü\n🙂",
      "__proto__",
    ];
    const keyv = new Keyv({ store: store(), namespace: "odd", ...options });
    for (const key of keys) await keyv.set(key, `value of ${key}`);
    assert.deepEqual(
      await keyv.getMany(keys),
      keys.map((key) => `value of ${key}`),
    );
    const found = await Array.fromAsync(keyv.iterator!(undefined));
    assert.deepEqual(found.sort(), keys.map((key) => [key, `value of ${key}`]).sort());
    assert.equal(await keyv.deleteMany(keys), true);
    assert.deepEqual(await Array.fromAsync(client.scan({ match: "cache:*" })), []);
  });

  test(`a namespace that is changed later applies to every operation: useKeyPrefix ${useKeyPrefix}`, async () => {
    const keyv = new Keyv({ store: store(), namespace: "", ...options });
    await keyv.set("a", 0);
    for (const [value, namespace] of ["one", "two"].entries()) {
      keyv.namespace = namespace;
      assert.equal(await keyv.get("a"), undefined);
      await keyv.set("a", value);
    }
    await keyv.clear();
    assert.equal(await keyv.get("a"), undefined);
    keyv.namespace = "one";
    assert.equal(await keyv.get("a"), 0);
    keyv.namespace = "";
    await keyv.clear();
    assert.deepEqual(await Array.fromAsync(client.scan({ match: "cache:*" })), []);
  });
}

test("clearing a namespace does not clear another whose name begins with it", async () => {
  const [app, users] = ["app", "app:users"].map(
    (namespace) => new Keyv({ useKeyPrefix: false, store: store(), namespace }),
  ) as [Keyv, Keyv];
  await app.set("1", "settings");
  await users.set("1", "Alice");
  await app.clear();
  assert.equal(await app.get("1"), undefined);
  assert.equal(await users.get("1"), "Alice");
  await users.clear();
});

test("Keyvs that share a store keep their keys apart, as long as Keyv prefixes them with the namespace", async () => {
  const shared = store();
  const [users, orders, none] = ["users", "orders", ""].map(
    (namespace) => new Keyv({ store: shared, namespace }),
  ) as [Keyv, Keyv, Keyv];
  for (const namespace of ["a", "b", "c"]) users.namespace = namespace;
  for (const [value, keyv] of [users, orders, none].entries()) await keyv.set("1", value);
  for (const [value, keyv] of [users, orders, none].entries()) assert.equal(await keyv.get("1"), value);
  assert.deepEqual((await Array.fromAsync(client.scan({ match: "cache:*" }))).sort(), [
    "cache:1",
    "cache:c:1",
    "cache:orders:1",
  ]);
  await store().clear();
});

test("a store that serves several namespaces warns when it has to guess which one is meant", async () => {
  const shared = store();
  const [a, b] = ["a", "b"].map((namespace) => new Keyv({ store: shared, namespace })) as [Keyv, Keyv];
  await a.set("1", "A");
  await b.set("1", "B");
  const advice = /give each Keyv its own store/;
  await assert.rejects(Array.fromAsync(a.iterator!(undefined)), advice);
  const [[warning]] = await Promise.all([once(process, "warning"), b.clear()]);
  assert.match(warning.message, advice);
  assert.deepEqual([await a.get("1"), await b.get("1")], ["A", undefined]);
  await store().clear();
});

test("any number of Keyvs may share a store", async () => {
  const warnings: Error[] = [];
  const listen = (warning: Error): unknown => warnings.push(warning);
  process.on("warning", listen);
  const shared = store();
  for (let i = 0; i < 20; i++) new Keyv({ store: shared, namespace: String(i) });
  await new Promise(setImmediate);
  process.off("warning", listen);
  assert.deepEqual(warnings, []);
});

test("@keyv/redis options are rejected, and the error names their replacements", () => {
  for (const keys of [
    "redis://127.0.0.1:6379",
    { url: "redis://127.0.0.1:6379" },
    { get: () => null },
    { keys: client },
  ])
    assert.throws(() => new KvorumKeyv(keys as never), /takes a KvClient, or a prefixed view/);
  for (const options of [{ namespace: "users" }, { keyPrefixSeparator: ":" }])
    assert.throws(() => new KvorumKeyv(client, options as never), /`namespace`.* are options of Keyv/);
});

test("a ttl of 0 means no expiry, a numeric string is accepted, and a non-number is rejected", async () => {
  const keyv = new Keyv({ store: store(), namespace: "n", throwOnErrors: true });
  const raw = store();
  for (const never of [0, "0", "", null, undefined, Number.POSITIVE_INFINITY, Number.MAX_SAFE_INTEGER]) {
    await keyv.set("never", 1, never as number);
    assert.equal(await client.ttl("cache:n:never"), Number.POSITIVE_INFINITY, String(never));
    await raw.set("n:never", "{}", never as number);
    assert.equal(await client.ttl("cache:n:never"), Number.POSITIVE_INFINITY, String(never));
  }
  await keyv.set("text", 1, "60000" as never);
  const ms = (await client.ttl("cache:n:text"))!;
  assert.ok(ms > 30_000 && ms <= 60_000, String(ms));
  for (const wrong of [Number.NaN, "soon", new Date(), {}])
    await assert.rejects(keyv.set("wrong", 1, wrong as never), /ttl must be a number of milliseconds/);
  assert.equal(await keyv.has("wrong"), false);
  await keyv.clear();
});

test("a value that Keyv does not serialize is refused with the reason", async () => {
  const keyv = new Keyv({ store: store(), throwOnErrors: true });
  keyv.serialize = undefined;
  await assert.rejects(keyv.set("a", 1), /do not disable the serialization/);
});

test("keys with a ttl expire in the cluster, and keys without one do not", async () => {
  const keyv = new Keyv({ store: store(), namespace: "n" });
  await keyv.set("short", 1, 60_000);
  await keyv.set("long", 1);
  const ms = await client.ttl("cache:n:short");
  assert.ok(ms !== null && ms > 30_000 && ms <= 60_000, String(ms));
  assert.equal(await client.ttl("cache:n:long"), Number.POSITIVE_INFINITY);
  await keyv.clear();
});

test("batch set, get, has and delete", async () => {
  const keyv = new Keyv({ store: store(), namespace: "many" });
  const entries = [
    { key: "a", value: 1 },
    { key: "b", value: { c: 2 }, ttl: 60_000 },
  ];
  assert.deepEqual(await keyv.setMany(entries), [true, true]);
  assert.deepEqual(await keyv.getMany(["a", "b", "c"]), [1, { c: 2 }, undefined]);
  assert.deepEqual(await keyv.hasMany(["a", "c"]), [true, false]);
  assert.equal(await keyv.deleteMany(["a", "b"]), true);
  assert.deepEqual(await keyv.getMany(["a", "b"]), [undefined, undefined]);
});

test("clear deletes more keys than fit in one command, and no others", async () => {
  const keyv = new Keyv({ store: store(), namespace: "big*" });
  await client.set("cache:bigger", "stays");
  const entries = Array.from({ length: 1_201 }, (_, i) => ({ key: `k${i}`, value: i }));
  await keyv.setMany(entries);
  await keyv.clear();
  assert.deepEqual(await Array.fromAsync(client.scan({ match: "cache:big*" })), ["cache:bigger"]);
});

test("a batch may exceed the client's limit of pending operations", async () => {
  const keyv = new Keyv({ store: store(), namespace: "many", throwOnErrors: true });
  const entries = Array.from({ length: 70_000 }, (_, i) => ({ key: `k${i}`, value: i }));
  const keys = entries.map(({ key }) => key);
  assert.ok((await keyv.setMany(entries)).every((isSet) => isSet));
  assert.ok((await keyv.hasMany(keys)).every((exists) => exists));
  assert.equal(await keyv.deleteMany(keys), true);
  assert.deepEqual(await Array.fromAsync(client.scan({ match: "cache:many:*" })), []);
});

test("an unreachable cluster causes a Keyv error, not a crash", async () => {
  await using gone = new KvClient({ addresses: ["127.0.0.1:1"], timeout: 50 });
  const keyv = new Keyv({ store: new KvorumKeyv(gone) });
  const errors: unknown[] = [];
  keyv.on("error", (error) => errors.push(error));
  assert.equal(await keyv.set("a", 1), false);
  assert.match(String(errors[0]), /KvClientError/);
  assert.deepEqual(await keyv.setMany([{ key: "a", value: 1 }]), [false]);
  assert.equal(errors.length, 2);
  assert.equal(await keyv.get("a"), undefined);
  assert.equal(errors.length, 3, "the program hears of reads that fail, too");
  await assert.rejects(keyv.has("a"), { name: "KvClientError" });
  assert.equal(errors.length, 4);
  keyv.throwOnErrors = true;
  await assert.rejects(keyv.get("a"), { name: "KvClientError" });
});

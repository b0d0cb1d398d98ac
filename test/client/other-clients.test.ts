import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { LiveServer } from "../support/server/live-server.ts";

/** Programs written for ioredis or node-redis, whose arguments were not type-checked. */
let node: LiveServer;
let client: KvClient;
// biome-ignore lint/suspicious/noExplicitAny: that is what is tested.
let untyped: any;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient({ host: "127.0.0.1", port: node.port });
  untyped = client;
});

after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

test("set accepts expiry options and conditions in the syntax of other clients", async () => {
  const inAMinute = Date.now() + 60_000;
  const deadlines: readonly (readonly unknown[])[] = [
    [{ EX: 60 }],
    [{ ex: 60 }],
    [{ PX: 60_000 }],
    [{ EXAT: Math.floor(inAMinute / 1000) }],
    [{ PXAT: inAMinute }],
    [{ expiration: { type: "EX", value: 60 } }],
    ["EX", 60],
    ["px", "60000"],
    ["XX", "EX", 60],
  ];
  for (const given of deadlines) {
    await client.set("key", "old");
    for (const set of [
      () => untyped.set("key", "new", ...given),
      async () =>
        (
          await untyped
            .transaction()
            .set("key", "new", ...given)
            .commit()
        )[0],
    ]) {
      assert.equal(await set(), true);
      const ttl = await client.ttl("key");
      assert.ok(ttl !== null && ttl > 30_000 && ttl <= 60_000, `${JSON.stringify(given)}: ${ttl}`);
    }
    for (const kept of [[{ KEEPTTL: true }], [{ expiration: "KEEPTTL" }], ["KEEPTTL"]]) {
      assert.equal(await untyped.set("key", "newer", ...kept), true);
      assert.ok(Number.isFinite(await client.ttl("key")), `${JSON.stringify(kept)} keeps the deadline`);
    }
  }
  await client.set("key", "old");
  for (const given of [["NX"], [{ NX: true }], [{ condition: "NX" }], ["EX", 60, "NX"], [{ IFEQ: "other" }]])
    assert.equal(await untyped.set("key", "new", ...given), false, JSON.stringify(given));
  for (const given of [[{ NX: false }], [{ condition: "IFEQ", matchValue: "old" }], [{ EX: undefined }]]) {
    assert.equal(await untyped.set("key", "old", ...given), true, JSON.stringify(given));
    assert.equal(await client.ttl("key"), Number.POSITIVE_INFINITY);
  }
  assert.equal(await client.set("key", "IFREV", { ifValue: "old" }), true, "a value is no word of Redis");
});

test("an option that would have no effect is rejected, and nothing is executed", async () => {
  await client.set("key", "old");
  const calls: readonly (readonly [call: () => unknown, message: RegExp])[] = [
    [() => untyped.set("key", "new", 60), /ttl: MILLISECONDS/],
    [() => untyped.set("key", "new", { tll: 60 }), /^tll: .* did you mean ttl\?/],
    [() => untyped.set("key", "new", { GET: true }), /^GET: .* call\("SET"/],
    [() => untyped.set("key", "new", "SOON"), /^SOON: /],
    [() => untyped.set("key", "new", "EX"), /not an integer/],
    [() => untyped.set("key", "new", null), /^options: /],
    [() => untyped.set("key", "new", () => {}), /callback/],
    [() => untyped.get("key", () => {}), /callback/],
    [() => untyped.delete("key", "other"), /deleteMany/],
    [() => untyped.delete("key", { NX: true }), /^NX: /],
    [() => untyped.expire("key", 60, "NX"), /^options: /],
    [() => untyped.increment("n", 1, { ttl: 60 }), /^ttl: /],
    [() => untyped.append("key", "new", { ttl: 60 }), /^ttl: /],
    [() => untyped.setMany({ key: "new" }, { ttl: 60 }), /^ttl: /],
    [() => untyped.get("key", { EX: 60 }), /^EX: /],
    [() => untyped.send(["SET", "key", "new"], { EX: 60 }), /^EX: /],
    [() => untyped.acquire({ timeuot: 1 }), /^timeuot: .* did you mean timeout\?/],
    [async () => untyped.scan({ pattern: "a*" }), /^pattern: /],
    [async () => untyped.scan("0", "MATCH", "a*"), /^options: /],
    [async () => untyped.transaction().set("key", "new", { tll: 60 }), /^tll: /],
    [async () => untyped.transaction().set("key", "new", { w: 1 }), /^w: .* commit/],
    [() => untyped.transaction().set("key", "new").commit({ ttl: 60 }), /^ttl: /],
    [async () => untyped.transaction([["set", "key", "new"]]), /takes no commands/],
    [async () => untyped.transaction().expire("key", 60, "NX"), /^options: /],
    [async () => untyped.transaction().increment("n", 1, { ttl: 60 }), /^ttl: /],
  ];
  for (const [call, message] of calls)
    await assert.rejects(call as () => Promise<unknown>, { name: "KvClientError", code: "ERR", message });
  const lease = await client.acquire();
  await assert.rejects((lease as typeof untyped).send(["SET", "key", "new"], { w: 1 }), { message: /^w: / });
  lease.release();
  assert.equal(await client.get("key"), "old");
  assert.equal(await client.has("n"), false);
});

test("expire and ttl count milliseconds, in a transaction too", async () => {
  await client.set("key", "value");
  for (const expire of [
    () => client.expire("key", 60_000),
    () => client.transaction().expire("key", 60_000).commit(),
  ]) {
    await client.persist("key");
    await expire();
    const ttl = await client.ttl("key");
    assert.ok(ttl !== null && ttl > 30_000 && ttl <= 60_000, `${ttl}`);
  }
});

test("a single key is not split into characters, and a flat list is read as pairs", async () => {
  await untyped.setMany(["abc", "1", "a", "2", "b", 3]);
  assert.deepEqual(await client.getMany(["abc", "a", "b"]), ["1", "2", "3"]);
  assert.deepEqual(await untyped.getMany("abc"), ["1"]);
  assert.deepEqual(await untyped.getMany(Buffer.from("abc")), ["1"]);
  assert.equal(await untyped.deleteMany("abc"), 1);
  assert.equal(await client.deleteMany(["a", "b"]), 2);
  const app = client.prefix("app:");
  await app.set("xy", 1);
  // biome-ignore lint/suspicious/noExplicitAny: no compiler has seen it.
  assert.equal(await (app as any).deleteMany("xy"), 1);
});

test("scan takes MATCH and COUNT", async () => {
  await client.setMany({ "scan:1": 1, "scan:2": 2, "other:1": 1 });
  const keys: string[] = [];
  for await (const key of client.scan({ MATCH: "scan:*", COUNT: 1 })) keys.push(key);
  assert.deepEqual([...new Set(keys)].sort(), ["scan:1", "scan:2"]);
});

test("irrelevant options are ignored, so one object works for reads and writes", async () => {
  const options = { ttl: 60_000, timeout: 5_000, as: "bytes" } as const;
  await client.set("key", "value", options);
  assert.deepEqual(await client.get("key", options), Buffer.from("value"));
  assert.equal(await client.has("key", options), true);
  assert.equal(await client.delete("key", options), true);
  await Promise.all(["a", "b"].map(untyped.get.bind(client)));
});

test("listening for an unknown event warns, except for `error`, which is never emitted", async () => {
  const warned = once(process, "warning");
  untyped.on("error", () => {});
  untyped.on("ready", () => {});
  const [warning] = await warned;
  assert.equal(warning.name, "KvClientWarning");
  assert.match(warning.message, /"ready"; there are connect, /);
});

test("a wrong argument in place of the options gets specific advice", async () => {
  await assert.rejects(client.expire("x", 60_000, "NX" as never), /call\("PEXPIRE", key, 60000, "NX"\)/);
  assert.throws(() => client.scan("x*" as never), /a pattern is an option: \{ match:/);
  await assert.rejects(async () => client.set("x", "1", null as never), /null; leave the options out/);
  assert.equal(await client.set("mixed", "1", { NX: true } as never, "EX", 60), true);
  assert.equal(await client.set("mixed", "2", { NX: true } as never, "EX", 60), false);
  assert.ok((await client.ttl("mixed"))! <= 60_000);
});

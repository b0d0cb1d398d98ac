import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, beforeEach, test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import type { Namespace } from "../../src/client/api/namespace.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";

/** Prefixed views of a client, against a real node. */
let node: LiveServer;
let client: KvClient;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
});
beforeEach(() => client.call("FLUSHALL"));
after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

async function take<T>(source: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const element of source) if (taken.push(element) === count) break;
  return taken;
}

const keysOf = (entries: readonly { key: string }[]): string[] => entries.map(({ key }) => key);

/** The parts of a nested prefix, and keys outside it: its neighbors, and those that it matches as a pattern. */
const prefixes: Record<string, { parts: (string | Buffer)[]; outside: (string | Buffer)[] }> = {
  text: { parts: ["app:"], outside: ["app", "app;", "a"] },
  nested: { parts: ["größe:", "", "😀/"], outside: ["größe:", "größe:😀0"] },
  glob: { parts: ["t[a-z]*", "?\\"], outside: ["tab\\k", "tabk"] },
  binary: {
    parts: [Buffer.of(0xe2, 0x2a), Buffer.of(0xff)],
    outside: [Buffer.of(0xe2, 0x2b, 0xff), "\ufffd*\ufffd"],
  },
  last: { parts: [Buffer.of(0xff, 0xff)], outside: [Buffer.of(0xff), Buffer.of(0xff, 0xfe)] },
};

for (const [kind, { parts, outside }] of Object.entries(prefixes)) {
  const view = (): Namespace => parts.reduce<Namespace>((outer, part) => outer.prefix(part), client);
  const full = (key: string | Buffer): Buffer =>
    Buffer.concat([...parts, key].map((part) => Buffer.from(part)));
  const writeOutside = (): Promise<void> => client.setMany(outside.map((key) => [key, "outside"] as const));

  test(`a range and a scan under a ${kind} prefix return its keys, without the prefix`, async () => {
    const names = Array.from({ length: 1_100 }, (_, i) => `k${String(i).padStart(4, "0")}`);
    await writeOutside();
    await client.setMany(names.map((name) => [full(name), name] as const));
    const app = view();
    const all = app.range("", { history: true });
    assert.deepEqual(keysOf(await all.toArray()), names);
    assert.equal(await all.count(), names.length);
    assert.deepEqual(keysOf(await app.range("", { reverse: true }).toArray()), names.toReversed());
    assert.deepEqual(keysOf(await app.range("k1", { from: "k1098" }).toArray()), ["k1098", "k1099"]);
    assert.deepEqual(keysOf(await app.range("", { to: "k0002" }).toArray()), ["k0000", "k0001"]);
    assert.deepEqual([...new Set(await take(app.scan(), -1))].sort(), names);
  });

  test(`a watch under a ${kind} prefix reports its keys, binary ones too`, async () => {
    const app = view();
    const binary = Buffer.of(0x80, 0xff);
    await writeOutside();
    await app.set("", "empty");
    const [watch, ofBytes] = [app.watch("", { initial: true }), app.watch(Buffer.of(0x80))];
    await Promise.all([watch.ready, ofBytes.ready]);
    await writeOutside();
    await app.set("é", 1);
    await app.set(binary, 2);
    await app.delete("é");
    assert.deepEqual(
      (await take(watch, 4)).map(({ key, keyBytes, value }) => [keyBytes ?? key, value]),
      [
        ["", "empty"],
        ["é", "1"],
        [binary, "2"],
        ["é", null],
      ],
    );
    assert.deepEqual((await take(ofBytes, 1))[0]!.keyBytes, binary);
    assert.deepEqual((await app.range(Buffer.of(0x80)).toArray())[0]!.keyBytes, binary);
  });

  test(`leases, locks and elections under a ${kind} prefix create only keys under it`, async () => {
    const app = view();
    await using lease = await app.lease();
    await lease.set("worker", "busy");
    assert.equal(await client.get(full("worker")), "busy");

    const lock = await app.lock("job");
    assert.equal(await client.has(full(lock.key)), true);
    assert.equal(await app.lock("job", { wait: 0 }), null);
    assert.equal(await client.withLock("job", () => "another lock", { wait: 0 }), "another lock");
    const fenced = app.transaction().if(lock.key, "created", "=", lock.token);
    assert.equal((await fenced.do((tx) => tx.has("worker")).commit()).held, true);
    const next = app.withLock("job", ({ token }) => token);
    await until(async () => (await app.range("job/").count()) === 2);
    await lock.release();
    assert.ok((await next) > lock.token);

    await using term = await app.election("boss").campaign("one");
    await term.announce("two");
    assert.deepEqual(await take(app.election("boss").leaders(), 1), ["two"]);
    assert.equal(await client.election("boss").leader(), null);
    assert.equal(await client.call("DBSIZE"), await app.range("").count());
  });

  test(`services, configuration, consumers, scripts and channels work under a ${kind} prefix`, async () => {
    const app = view();
    await using _registration = await app.service("api").register({ address: "a:1" });
    assert.equal(await client.has(full("services/api/a:1")), true);
    assert.deepEqual(await take(app.service("api").instances(), 1), [[{ address: "a:1" }]]);

    await using config = await app.config("shop");
    await config.set("limit", 5);
    assert.deepEqual([config.current.limit, await client.get(full("shop/limit"))], [5, "5"]);

    await app.stream("mails").add({ to: "ada" });
    for await (const mail of app.consume("mails", "senders")) {
      await mail.done();
      break;
    }
    assert.deepEqual(await client.call("XINFO", "CONSUMERS", full("mails"), "senders"), []);
    assert.equal(await app.eval("return redis.call('GET', KEYS[1]) .. ARGV[1]", ["shop/limit"], ["!"]), "5!");
    assert.equal(await client.call("DBSIZE"), await app.range("").count());

    const subscriptions = [app.subscribe("news"), app.subscribe("*", { pattern: true })];
    await Promise.all(subscriptions.map(({ ready }) => ready));
    for (const channel of ["news", ...outside]) assert.equal(await client.call("PUBLISH", channel, "no"), 0);
    assert.equal(await app.publish("news", "hello"), 2);
    for (const one of subscriptions)
      assert.deepEqual(await take(one, 1), [{ channel: "news", message: "hello" }]);
  });
}

test("a lock under a prefix is the client's lock with the full name, and notices a deleted key", async () => {
  const lock = await client.prefix("app:").lock("job", { ttl: 1_500 });
  assert.equal(await client.lock("app:job", { wait: 0 }), null);
  await Promise.all([once(lock.signal, "abort"), client.delete(`app:${lock.key}`)]);
});

test("a registration under a prefix restores its deleted key", async () => {
  await client.set("services/api/a:1", "outside");
  await using _ = await client.prefix("app:").service("api").register({ address: "a:1" }, { ttl: 900 });
  await client.delete("app:services/api/a:1");
  await until(() => client.has("app:services/api/a:1"));
});

test("ping answers on a client and a view, and fails without a member or after close", async () => {
  assert.deepEqual([await client.ping(), await client.prefix("app:").ping()], ["PONG", "PONG"]);
  await using gone = await LiveServer.start();
  await using other = new KvClient(`127.0.0.1:${gone.port}`);
  await other.ping();
  await gone[Symbol.asyncDispose]();
  await assert.rejects(other.ping({ timeout: 50 }), { code: "TIMEOUT", applied: "no" });
  await other.close();
  await assert.rejects(other.ping(), { code: "CLOSED" });
});

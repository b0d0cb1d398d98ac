import assert from "node:assert/strict";
import { test } from "node:test";
import { createStorage } from "unstorage";
import { kvorumDriver } from "../../src/adapters/unstorage.ts";
import { formatAddress } from "../../src/base/address.ts";
import { ShellConnection } from "../../src/cli/shell/connection.ts";
import { KvClient, type KvClientOptions, Script } from "../../src/client/index.ts";
import { FaultProxy } from "../client/fault-proxy.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

const [low, low2] = keysInSlots(0, 4_095, 2) as [string, string];
const [high, high2, high3] = keysInSlots(12_288, 16_383, 3) as [string, string, string];
const many = Array.from({ length: 300 }, (_, i) => `many:${i}`).sort();

function nameOf(cluster: ShardedCluster, id: string): string {
  return formatAddress(cluster.addressOf(id));
}

function clientOf(cluster: ShardedCluster, ids: string[], options: KvClientOptions = {}): KvClient {
  const addresses = ids.map((id) => nameOf(cluster, id));
  return new KvClient(addresses, { timeout: 30_000, ...options });
}

/** A client that never refreshes its map by itself, and so does not know of later splits. */
async function unaware(cluster: ShardedCluster, options: KvClientOptions = {}): Promise<KvClient> {
  const client = clientOf(cluster, ["n1"], { refreshInterval: 3_600_000, ...options });
  await client.connect();
  return client;
}

async function scanned(keys: AsyncIterable<string>): Promise<string[]> {
  const all: string[] = [];
  for await (const key of keys) all.push(key);
  return all.sort();
}

for (const redirect of ["forward", "moved"]) {
  test(`redirect ${redirect}: counters stay exact through splits and leader kills`, async () => {
    await using cluster = await ShardedCluster.start(3, { redirect });
    await using admin = clientOf(cluster, ["n1"]);
    await admin.call("ACL", "SETUSER", "app", "on", ">secret", "+@read", "+@write", "~many:*");
    await using client = clientOf(cluster, ["n1"], {
      refreshInterval: 300,
      username: "app",
      password: "secret",
    });
    const counts = many.slice(0, 24).map(() => 0);
    let isRunning = true;
    const callers = Promise.all(
      counts.map(async (_, i) => {
        while (isRunning) {
          assert.equal(await client.increment(many[i]!), ++counts[i]!);
          if (i % 2 === 0)
            assert.equal(await client.get(many[i]!, { consistency: "stale" }), String(counts[i]));
        }
      }),
    );
    const progress = (): Promise<unknown> => {
      const before = [...counts];
      return Promise.race([callers, until(() => counts.every((count, i) => count > before[i]! + 2), 30)]);
    };
    try {
      await progress();
      await cluster.split(0);
      await cluster.kill(await cluster.leaderOf(0));
      await progress();
      await cluster.split(1);
      await cluster.kill(await cluster.leaderOf(2));
      await progress();
    } finally {
      isRunning = false;
    }
    await callers;
    assert.deepEqual(await client.getMany(many.slice(0, counts.length)), counts.map(String));
    await until(() => client.nodes.length === 9);
  });

  test(`redirect ${redirect}: a write whose reply was lost is not repeated in the new shard`, async () => {
    await using cluster = await ShardedCluster.start(1, { redirect });
    const { host, port } = cluster.addressOf("n1");
    await using proxy = await FaultProxy.before(port, host);
    await using client = new KvClient(proxy.address, { timeout: 30_000, silence: 30_000 });
    await using observer = await unaware(cluster);
    await client.set(low, "opens the session");
    proxy.begin("hold");
    const increment = client.increment(high);
    await until(async () => (await observer.get(high)) === "1");
    await cluster.split(0);
    proxy.begin("kill");
    assert.equal(await increment, 1);
    assert.equal(await observer.get(high), "1");
  });

  test(`redirect ${redirect}: documents are read and written in the shards of their keys`, async () => {
    await using cluster = await ShardedCluster.start(1, { redirect });
    await using stale = await unaware(cluster);
    for (const key of [low, high, high2]) await stale.json.set(key, "$", { key });
    await cluster.split(0);
    await using client = await unaware(cluster);
    for (const { json } of [stale, client]) {
      assert.deepEqual(await json.getMany([high, low, low2, high2], "$.key"), [high, low, null, high2]);
      assert.deepEqual(await json.getMany([high]), [{ key: high }]);
      const ifRevision = (await json.getWithRevision(high2))!.revision;
      assert.ok((await json.merge(high2, "$", { n: 1 }, { ifRevision, ttl: 60_000 }))! > ifRevision);
      assert.equal(await json.set(high2, "$", {}, { ifRevision }), null);
    }
  });

  test(`redirect ${redirect}: commands cover all shards, also for a client that has missed the split`, async () => {
    await using cluster = await ShardedCluster.start(1, { redirect });
    await using stack = new Clients();
    const stale = await Promise.all(Array.from({ length: 6 }, async () => stack.add(await unaware(cluster))));
    await stale[0]!.setMany(many.map((key) => [key, key] as const));
    await stale[0]!.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@read", "+@write");
    const login = { username: "app", password: "secret" };
    const restricted = stack.add(await unaware(cluster, login));
    assert.deepEqual(await scanned(restricted.scan({ count: 20 })), many);
    await cluster.split(0);
    await cluster.split(1);
    // The moved keys still await deletion, and must not be counted twice.
    assert.equal(
      (await cluster.map()).reduce((sum, { keys }) => sum + keys, 0),
      many.length,
    );

    // The map needs no permission.
    for (const one of [restricted, stack.add(clientOf(cluster, ["n1.1"], login))]) {
      assert.deepEqual(await scanned(one.scan()), many);
      assert.deepEqual(await one.getMany(many.slice(0, 9)), many.slice(0, 9));
    }

    assert.deepEqual(await stale[0]!.getMany([...many, "absent"]), [...many, null]);
    assert.deepEqual(await scanned(stale[1]!.scan({ count: 20 })), many);
    assert.equal(await stale[2]!.call("DBSIZE"), many.length);
    assert.deepEqual(((await stale[3]!.call("KEYS", "*")) as string[]).sort(), many);
    assert.equal(await stale[4]!.deleteMany([...many.slice(100), "absent"]), 200);
    assert.equal(await stale[4]!.call("EXISTS", ...many), 100);
    await stale[5]!.call("FLUSHALL");

    // This client's only seed is in the last shard, and its first command precedes the map.
    await using client = clientOf(cluster, ["n1.2"]);
    assert.equal(await client.call("DBSIZE"), 0);
    assert.equal(await client.call("RANDOMKEY"), null);
    await client.set(high, "1");
    assert.equal(await client.call("RANDOMKEY"), high);
    assert.equal(client.leader, nameOf(cluster, "n1"));

    const storage = createStorage({ driver: kvorumDriver({ keys: client.prefix("app:") }) });
    await storage.setItems(many.map((key) => ({ key, value: 1 })));
    assert.deepEqual((await storage.getKeys()).sort(), many);
    await storage.clear();
    assert.equal(await client.call("DBSIZE"), 1);

    const sha = (await client.call("SCRIPT", "LOAD", "return KEYS[1]")) as string;
    for (const key of [low, high]) assert.equal(await client.call("EVALSHA", sha, 1, key), key);
    const echo = new Script("return KEYS[1] .. '!'");
    for (const key of [low, high]) assert.equal(await client.eval(echo, [key]), `${key}!`);
    assert.deepEqual(await client.transaction().increment(`{${high}}a`).increment(high).commit(), [1, 2]);

    const crossSlot = { code: "CROSSSLOT", applied: "no" };
    await assert.rejects(client.transaction().set(low, 1).set(high, 1).commit(), crossSlot);
    await assert.rejects(client.eval(echo, [low, high]), crossSlot);
    await assert.rejects(client.setMany({ [low]: 1, [high]: 1 }), crossSlot);

    // `close` waits for all parts.
    const removed = client.deleteMany([low, high, `{${high}}a`]);
    await client.close();
    assert.equal(await removed, 2);
  });

  test(`redirect ${redirect}: dedicated connections, Pub/Sub and the cache follow a split`, async () => {
    await using cluster = await ShardedCluster.start(1, { redirect });
    await using client = await unaware(cluster);
    await using cached = await unaware(cluster, { cache: true });
    await using writer = await unaware(cluster);
    await using other = await unaware(cluster);
    const isCached = async (key: string): Promise<boolean> => {
      const { operations } = cached.stats;
      await cached.get(key);
      return cached.stats.operations === operations;
    };
    await until(() => isCached(high3));
    using lease = await client.acquire();
    const popped = lease.send(["BLPOP", high, 0], { timeout: 0 });
    await using tasks = Object.assign(client.consume(high2, "group"), {
      [Symbol.asyncDispose]: async (): Promise<void> => void (await tasks.return()),
    });
    const task = tasks.next();
    await until(async () => /blocked_clients:2/.test(String(await writer.call("INFO", "clients"))));
    await cluster.split(0);

    await writer.list(high).push("element");
    assert.deepEqual(await popped, [high, "element"]);
    await writer.stream(high2).add({ to: "ada" });
    assert.deepEqual((await task).value?.fields, { to: "ada" });
    for (const value of ["first", "second"]) {
      await writer.set(high3, value);
      await until(async () => (await cached.get(high3)) === value);
      await until(() => isCached(high3));
    }

    // `other` has missed the split, and learns of it inside a transaction.
    using late = await other.acquire();
    for (const words of [["MULTI"], ["INCR", `{${high}}late`]]) await late.send(words);
    assert.deepEqual(await late.call("EXEC"), [1]);

    assert.equal(await lease.call("GET", high3), "second");
    await lease.call("WATCH", low2);
    await Promise.all([lease.call("MULTI"), lease.call("INCR", low2)]);
    assert.deepEqual(await lease.call("EXEC"), [1]);
    const pipeline = [["MULTI"], ["INCR", high], ["INCR", high], ["EXEC"]];
    assert.deepEqual((await Promise.all(pipeline.map((words) => lease.send(words)))).at(-1), [1, 2]);

    await using away = clientOf(cluster, ["n1.1"], { database: 1 });
    await using news = away.subscribe("news");
    await news.ready;
    await writer.publish("news", "hello");
    assert.equal((await news.next()).value?.message, "hello");
    await using watch = away.watch(high);
    await watch.ready;
    await away.withLock("lock", () => away.set(high, "in database 1"));
    assert.equal((await watch.next()).value?.value, "in database 1");

    const refused = { code: "ERR", message: /database 0 of a sharded cluster/ };
    await assert.rejects(client.watch("a").ready, refused);
    await assert.rejects(client.range("a").count(), refused);
    await assert.rejects(client.lock("a"), refused);
    await assert.rejects(client.lease(), refused);
    await assert.rejects(client.election("a").campaign("me"), refused);
    await assert.rejects(client.config("a/"), refused);
  });
}

test("a client that can reach only its seed uses it for all shards", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split(0);
  // Nothing listens on this port.
  const translateAddress = (): string => `${cluster.addressOf("n1").host}:6999`;
  await using client = clientOf(cluster, ["n1.1"], { translateAddress, consistency: "stale" });
  await client.connect();
  for (const key of [low, high]) {
    assert.equal(await client.increment(key), 1);
    assert.equal(await client.get(key), "1");
  }
  assert.equal(await client.deleteMany([low, high]), 2);
});

test("the shell follows MOVED, except in a transaction", async () => {
  await using cluster = await ShardedCluster.start(1, { redirect: "moved" });
  await cluster.split(0);
  const notices: string[] = [];
  const target = { addresses: [cluster.addressOf("n1")], username: undefined, password: undefined, db: 0 };
  const shell = new ShellConnection(target, { notice: (text) => notices.push(text) });
  const run = (...words: string[]): Promise<unknown> => shell.run(words.map((word) => Buffer.from(word)));
  try {
    await shell.connect();
    assert.equal(await run("INCR", high), 1);
    assert.deepEqual(notices, [`redirected to ${nameOf(cluster, "n1.1")}`]);
    await run("MULTI");
    assert.equal(((await run("INCR", low)) as { code: string }).code, "MOVED");
    assert.equal(shell.prompt, `${nameOf(cluster, "n1.1")}(TX)> `);
  } finally {
    await shell.close();
  }
});

/** Clients that are closed together. */
class Clients {
  readonly #all: KvClient[] = [];

  add(client: KvClient): KvClient {
    this.#all.push(client);
    return client;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#all.map((client) => client.close()));
  }
}

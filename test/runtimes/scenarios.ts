import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { Etcd3 } from "etcd3";
import { Redis } from "ioredis";
import { Keyv } from "keyv";
import { KvClient, KvClientError } from "kvorum";
import { KvorumStore } from "kvorum/express-session";
import { KvorumKeyv } from "kvorum/keyv";
import { RawNode } from "kvorum/raft";
import { startCluster, startNode } from "kvorum/server";
import { kvorumDriver } from "kvorum/unstorage";
import { createStorage } from "unstorage";
import { certificate, privateKey } from "../support/certificate.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** Uses of the installed package, which runtimes.slow.test.ts executes in each test runner and bundle. */
type Scenarios = Readonly<Record<string, () => Promise<void>>>;

async function advanceTime(): Promise<void> {
  await using node = await startNode({ memory: true });
  await using cluster = await startCluster();
  for (const [store, address] of [
    [node, node.address],
    [cluster, cluster.addresses[0]!],
  ] as const) {
    await using client = new KvClient(address);
    await client.set("hour", "x", { ttl: 3_600_000 });
    await client.set("day", "x", { ttl: 86_400_000 });
    await store.advanceTime(3_600_000);
    assert.deepEqual([await client.get("hour"), await client.get("day")], [null, "x"]);
    using connection = await client.acquire();
    assert.equal(await connection.call("BLPOP", "empty", "0.05"), null, "the clock keeps running");
  }
}

/** These run with real timers, and again with the runner's fake timers. */
export const withAnyTimers: Scenarios = {
  advanceTime,

  async "the client handles binary data, collections, errors, locks and configuration"() {
    await using node = await startNode({ memory: true, requirepass: "secret" });
    await using client = new KvClient(node.url);
    const keys = client.prefix(Buffer.from([255]));
    await keys.set(Buffer.from([254, 1]), new Uint8Array([97]));
    assert.equal(await client.get(new Uint8Array([255, 254, 1])), "a");
    await client.call("HSET", "hash", "field", "value");
    assert.deepEqual(await client.call("HGETALL", "hash"), new Map([["field", "value"]]));
    await assert.rejects(client.get("hash"), KvClientError);
    assert.equal(await client.withLock("lock", ({ signal }) => client.get("absent", { signal })), null);
    await client.set("app/limits", '{"rates":[1]}');
    const config = await client.config("app/");
    assert.deepEqual(config.current.limits, { rates: [1] });
    await config.close();
  },

  async "the adapters and the Raft core load"() {
    await using node = await startNode();
    await using client = new KvClient(node.address);
    const cache = new Keyv({ store: new KvorumKeyv(client.prefix("keyv:")) });
    await cache.set("key", 1);
    assert.equal(await cache.get("key"), 1);
    const storage = createStorage({ driver: kvorumDriver({ keys: client.prefix("unstorage:") }) });
    await storage.setItem("key", 2);
    assert.equal(await storage.getItem("key"), 2);
    await client.set("session:key", "{}");
    const store = new KvorumStore({ keys: client.prefix("session:") });
    assert.equal(await promisify(store.length.bind(store))(), 1);
    assert.equal(typeof RawNode, "function");
  },

  async "a data directory is locked, and keeps its snapshot and log"() {
    using folder = new TemporaryFolder();
    const large = "x".repeat(1_000_000);
    const names = Array.from({ length: 20 }, (_, i) => `key:${i}`);
    {
      await using node = await startNode({ data: folder.path });
      await using client = new KvClient(node.address);
      await assert.rejects(startNode({ data: folder.path }), /in use/);
      await Promise.all(names.map((name) => client.set(name, large)));
      await client.call("SAVE");
      await client.call("EVAL", "redis.call('SET', KEYS[1], cjson.encode({1}))", 1, "last");
    }
    await using node = await startNode({ data: folder.path });
    await using client = new KvClient(node.address);
    for (const value of await Promise.all(names.map((name) => client.get(name)))) assert.ok(value === large);
    assert.equal(await client.get("last"), "[1]");
    assert.match(String(await client.call("INFO")), /used_memory:\d/);
  },

  async "a cluster survives the loss of its leader"() {
    const errors: string[] = [];
    const logger = { error: (line: string) => void errors.push(line), info() {}, debug() {} };
    await using cluster = await startCluster({ logger });
    await using client = new KvClient({ addresses: cluster.addresses });
    await client.set("order", "paid");
    const leader = await cluster.leader();
    await cluster.kill(leader);
    assert.equal(await client.get("order"), "paid");
    await cluster.restart(leader);
    assert.doesNotMatch(errors.join("\n"), /liveness thread/);
  },

  async "a node serves TLS and a Unix domain socket"() {
    using folder = new TemporaryFolder();
    const pathOf = (name: string): string => join(folder.path, name);
    const files = { tlsCertFile: pathOf("cert"), tlsKeyFile: pathOf("key"), unixsocket: pathOf("socket") };
    writeFileSync(files.tlsCertFile, certificate);
    writeFileSync(files.tlsKeyFile, privateKey);
    await using node = await startNode({ memory: true, ...files });
    await using secure = new KvClient({
      addresses: [node.address],
      tls: { ca: certificate, servername: "localhost" },
    });
    await using local = new KvClient(files.unixsocket);
    const large = "x".repeat(500_000);
    await secure.set("key", large);
    for (const client of [secure, local]) assert.ok((await client.get("key")) === large);
  },
};

/** These use other clients, which need real timers. */
export const withRealTimers: Scenarios = {
  async "ioredis and etcd3 see the same keys"() {
    await using node = await startNode({ etcdListen: 0 });
    const redis = new Redis(node.url);
    const etcd = new Etcd3({ hosts: node.etcdUrl });
    try {
      await etcd.put("theme").value("dark");
      assert.equal(await redis.get("theme"), "dark");
      const watcher = await etcd.watch().key("theme").create();
      const [[{ value }]] = await Promise.all([once(watcher, "put"), redis.set("theme", "light")]);
      await watcher.cancel();
      assert.equal(String(value), "light");
    } finally {
      redis.disconnect();
      etcd.close();
    }
  },

  async "the dashboard, the metrics and etcd's HTTP endpoints respond"() {
    await using node = await startNode({ httpListen: 0, etcdListen: 0 });
    const read = async (url: string): Promise<string> => text((await once(get(url), "response"))[0]);
    assert.match(await read(node.dashboardUrl), /^<!doctype html>/i);
    assert.match(await read(`${node.dashboardUrl}/page.js`), /createElement/);
    assert.match(await read(`${node.dashboardUrl}/metrics`), /^kvorum_/m);
    assert.match(await read(`${node.etcdUrl}/version`), /etcdserver/);
  },
};

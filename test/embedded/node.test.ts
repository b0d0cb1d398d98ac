import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { Redis } from "ioredis";
import { settingTypesPath, settingTypesSource } from "../../scripts/setting-types.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { type NodeOptions, startCluster, startNode } from "../../src/node/index.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { call } from "./call.ts";

test("the option types match the setting definitions: if not, run node dist/scripts/docs.js", () => {
  assert.equal(readFileSync(settingTypesPath, "utf8"), settingTypesSource());
});

test("nodes in one process have their own ports and data, and write no files", async () => {
  const files = readdirSync(".");
  await using a = await startNode({ memory: true, listen: "127.0.0.1:0" });
  await using b = await startNode();
  for (const node of [a, b]) {
    assert.equal(node.replica.store.version, engineVersionMax);
    assert.equal(await call(node, "INCR", "count"), 1);
    assert.equal(await node.ready, true);
    assert.deepEqual([node.address, node.url], [`127.0.0.1:${node.port}`, `redis://127.0.0.1:${node.port}`]);
  }
  assert.equal(await call(b, "SAVE"), "OK");
  assert.deepEqual(readdirSync("."), files);
});

test("engineVersionMax holds a node at that version, unless its data is newer", async () => {
  using folder = new TemporaryFolder();
  const [data, held] = [folder.path, engineVersionMax - 1];
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (message: string) => void errors.push(message) };
  const versionWith = async (options: NodeOptions): Promise<number> => {
    await using node = await startNode({ ...options, logger });
    assert.equal(await call(node, "SET", "key", "value"), "OK");
    return node.replica.store.version;
  };
  assert.equal(await versionWith({ memory: true, engineVersionMax: held }), held);
  assert.equal(await versionWith({ memory: true, engineVersionMax: 1_000 }), engineVersionMax);
  assert.equal(await versionWith({ data, engineVersionMax: held }), held);
  assert.equal(await versionWith({ data }), engineVersionMax);
  assert.deepEqual([...errors], []);
  await using late = await startNode({ data, logger, engineVersionMax: held });
  assert.equal(await call(late, "GET", "key"), "value");
  await until(() => errors.length > 0);
  assert.match(
    errors.join(),
    /^n1: engine-version-max is \d+, but .* cannot be undone: set it to \d+ .* or remove it$/,
  );
});

test("the process' KVORUM_ENGINE_VERSION_MAX holds nodes and clusters, unless they have their own value", async (t) => {
  const held = engineVersionMax - 1;
  process.env.KVORUM_ENGINE_VERSION_MAX = String(held);
  t.after(() => delete process.env.KVORUM_ENGINE_VERSION_MAX);
  const cases: [NodeOptions, number][] = [
    [{}, held],
    [{ memory: true }, held],
    [{ environment: { KVORUM_MAXMEMORY: "1gb", KVORUM_ENGINE_VERSION_MAX: "" } }, held],
    [{ environment: { KVORUM_ENGINE_VERSION_MAX: "0" } }, engineVersionMax],
    [{ engineVersionMax: 0 }, engineVersionMax],
  ];
  for (const [options, version] of cases) {
    await using node = await startNode(options);
    assert.equal(await call(node, "HSET", "key", "field", "value"), 1);
    assert.equal(node.replica.store.version, version);
  }
  await using cluster = await startCluster();
  const first = cluster.members[0]!;
  assert.equal(await call(first, "HSET", "key", "field", "value"), 1);
  assert.match(String(await call(first, "KVORUM", "STATUS")), new RegExp(`,engine_version,${held},`));
});

test("every enabled port is exposed, and a disabled one names its setting", async () => {
  await using node = await startNode({ memory: true, etcdListen: 0, "http-listen": 0, sentinelListen: 0 });
  assert.match(await (await fetch(`${node.etcdUrl}/version`)).text(), /etcdserver/);
  assert.equal(await (await fetch(`${node.dashboardUrl}/readyz`)).text(), "ok\n");
  const master = await call(node.sentinel, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster");
  assert.deepEqual(master, [node.host, String(node.port)]);
  await using plain = await startNode({ memory: true });
  assert.throws(() => plain.etcdUrl, /no etcd port: start it with etcdListen: 0/);
  assert.throws(() => plain.peerAddress, /no peer port/);
});

test("the URL contains the password", async () => {
  await using node = await startNode({ memory: true, requirepass: "p@ss:/ #%ü" });
  assert.match(String(await call(node, "GET", "key")), /^-NOAUTH/);
  const redis = new Redis(node.url);
  assert.equal(await redis.set("key", "value").finally(() => redis.disconnect()), "OK");
});

test("invalid options are rejected with their names", async () => {
  const cases: readonly (readonly [unknown, RegExp])[] = [
    [{ maxmemory: "lots" }, /^maxmemory \(.*\): expected a number of bytes.*got "lots"$/],
    [{ etcdLsiten: 0 }, /^etcdLsiten \(option\): there is no such setting; did you mean etcdListen\?$/],
    [
      { engineVersionMax: 11 },
      /from 12 on .*remove the setting from all members while they run 0.6.0.*got "?11/,
    ],
    [{ port: 6379 }, /did you mean listen\?/],
    [{ requirepass: false }, /^requirepass \(option\): expected text.*got false$/],
    [{ data: new URL("file:///data") }, /^data \(option\): expected a directory, got an object$/],
    [{ readMode: "stale", "read-mode": "quorum" }, /also given as readMode/],
    [{ memory: true, data: "unused" }, /keeps nothing on a disk/],
    [{ logger: () => {} }, /^logger \(option\): expected an object with the methods/],
    [{ timeout: -1, nodes: 3 }, /^nodes .*\ntimeout /],
    ["127.0.0.1:0", /expected an object of options/],
    [null, /expected an object of options/],
  ];
  for (const [options, message] of cases)
    await assert.rejects(startNode(options as NodeOptions), { name: "KvorumError", message });
});

test("variables are read only on request, and options take precedence", async (t) => {
  process.env.KVORUM_MAXCLIENTS = "7";
  t.after(() => delete process.env.KVORUM_MAXCLIENTS);
  const maxclientsWith = async (options: NodeOptions): Promise<string> => {
    await using node = await startNode({ memory: true, ...options });
    return String(await call(node, "CONFIG", "GET", "maxclients"));
  };
  assert.notEqual(await maxclientsWith({}), "maxclients,7");
  assert.equal(await maxclientsWith({ environment: process.env }), "maxclients,7");
  assert.equal(await maxclientsWith({ environment: process.env, maxclients: 8 }), "maxclients,8");
});

test("a logger receives the messages of its level", async () => {
  const lines: string[] = [];
  const logger = { ...silentLogger, info: (line: string) => void lines.push(line) };
  await (await startNode({ logger, loglevel: "error" })).stop();
  assert.equal(lines.length, 0);
  await (await startNode({ logger })).stop();
  assert.match(lines.join("\n"), /^n1: recovered up to entry/m);
});

test("the memory of the process does not count toward maxmemory", async () => {
  await using node = await startNode({ memory: true, maxmemory: "8mb" });
  assert.equal(await call(node, "SET", "small", "value"), "OK");
  await call(node, "SETRANGE", "large", 2 ** 24, "x");
  assert.match(String(await call(node, "SET", "more", "value")), /^-OOM/);
});

test("a data directory survives a kill, and backups are written to the real disk", async () => {
  using folder = new TemporaryFolder();
  const [data, backupDir] = [join(folder.path, "data"), join(folder.path, "backups")];
  await using first = await startNode({ data });
  await assert.rejects(startNode({ data }), /is in use by process/);
  await call(first, "SET", "key", "value");
  using blocked = await RawClient.connect(first.port);
  blocked.send("BLPOP nothing 0\r\n");
  await until(async () => /blocked_clients:1/.test(String(await call(first, "INFO", "clients"))));
  await first.kill();
  assert.equal((await blocked.rest()).text, "");
  await using second = await startNode({ data });
  assert.equal(await call(second, "GET", "key"), "value");
  await using backedUp = await startNode({ backupDir, backupInterval: 1 });
  await call(backedUp, "SET", "key", "value");
  await until(() => existsSync(backupDir) && readdirSync(backupDir).length > 0);
});

test("a replica joins through the peer address, and is not ready while it cannot", async () => {
  await using master = await startNode();
  await call(master, "SET", "key", "value");
  await using replica = await startNode({ id: "n2", replicaOf: master.peerAddress });
  assert.equal(await replica.ready, true);
  assert.equal(replica.replica.store.keyspace(0).keys, 1);
  const rejected = await startNode({ id: "n3", join: master.peerAddress, clusterSecret: "another" });
  await rejected.stop();
  assert.equal(await rejected.ready, false);
});

test("a node works while the test uses fake timers", async (t) => {
  const nowSeconds = Math.floor(Date.now() / 1000);
  t.mock.timers.enable();
  await using node = await startNode();
  const redis = new Redis(node.url, { disconnectTimeout: 0 });
  try {
    assert.equal(await redis.blpop("nothing", 0.05), null);
    assert.ok(Number((await redis.time())[0]) >= nowSeconds);
  } finally {
    redis.disconnect();
  }
});

test("a node runs in a worker thread, which exits after stop", async () => {
  const entry = new URL("../../src/node/index.js", import.meta.url);
  const source = `
    const { parentPort } = require("node:worker_threads");
    import("${entry}").then(async ({ startNode }) => {
      const node = await startNode();
      parentPort.once("message", node.stop).postMessage({ host: node.host, port: node.port });
    });`;
  const worker = new Worker(source, { eval: true });
  const [address] = await once(worker, "message");
  assert.equal(await call(address, "INCR", "count"), 1);
  worker.postMessage("stop");
  assert.deepEqual(await once(worker, "exit"), [0]);
});

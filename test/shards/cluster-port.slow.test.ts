import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { GlideClusterClient, Logger } from "@valkey/valkey-glide";
import { Cluster, Redis, type RedisOptions } from "ioredis";
import { formatAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/index.ts";
import { clusterClientPortFor } from "../../src/peers/member-metadata.ts";
import { keySlot } from "../../src/protocol/key-slot.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import type { ShardOperation } from "../../src/protocol/shard-operation.ts";
import { runKvorum } from "../support/command-line.ts";
import { requireProgram } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { callAt } from "../support/sharded-tools.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

Logger.init("off");
const [low, high] = [keysInSlots(0, 4_095)[0]!, keysInSlots(12_288, 16_383)[0]!];
const redisCli = requireProgram("redis-cli");
const supervised = { shards: "1" };
const countKeys = "return redis.call('DBSIZE')";

function addressOf(cluster: ShardedCluster, id: string): { host: string; port: number } {
  const { host, port } = cluster.addressOf(id);
  return { host, port: clusterClientPortFor(port) };
}

function connect(cluster: ShardedCluster, id: string): Promise<RawClient> {
  const { host, port } = addressOf(cluster, id);
  return RawClient.connect(port, host);
}

async function masterPorts(client: RawClient): Promise<Reply[]> {
  return ((await client.call("CLUSTER", "SLOTS")) as Reply[][][]).map((range) => range[2]![1]!);
}

function errorOf(reply: Reply): string {
  assert.match(String(reply), /^-/);
  return String(reply).slice(1);
}

test("plain and cluster clients are both right after a split", async (t) => {
  await using cluster = await ShardedCluster.start(1, supervised);
  const plain = await cluster.client("n1");
  await plain.call("MSET", low, "l", high, "h");
  await cluster.split();
  const masters = [await connect(cluster, "n1"), await connect(cluster, "n1.1")] as const;
  const atEach = (...words: string[]): Promise<Reply[]> =>
    Promise.all(masters.map((one) => one.call(...words)));

  await t.test("the slot map and MOVED name the ports for cluster clients", async () => {
    for (const client of [plain, ...masters]) assert.deepEqual(await masterPorts(client), [12_555, 12_556]);
    const moved = `MOVED ${keySlot(Buffer.from(high))} ${formatAddress(addressOf(cluster, "n1.1"))}`;
    assert.equal(errorOf(await masters[0].call("GET", high)), moved);
    assert.equal(errorOf(await masters[0].call("SSUBSCRIBE", high)), moved);
    assert.deepEqual(await masters[0].call("MGET", high, low), ["h", "l"]);
    assert.match(errorOf(await masters[0].call("MSET", high, "1", low, "1")), /^CROSSSLOT/);
  });

  await t.test("each key counts once, whatever the connection has sent before", async () => {
    assert.equal(await plain.call("DBSIZE"), 2);
    assert.deepEqual(await atEach("KEYS", "*"), [[low], [high]]);
    assert.deepEqual(await atEach("EVAL", countKeys, "0"), [1, 1]);
    await atEach("MULTI");
    await atEach("DBSIZE");
    await atEach("EVAL", countKeys, "0");
    assert.deepEqual((await atEach("EXEC")).flat(), [1, 1, 1, 1]);
    assert.match(errorOf(await plain.call("EVAL", countKeys, "0")), /needs all shards/);
  });

  await t.test("redis-cli --cluster counts each key once, at any member and port", redisCli, async () => {
    for (const id of ["n1", "n1.1"])
      for (const address of [cluster.addressOf(id), addressOf(cluster, id)].map(formatAddress))
        for (const verb of ["info", "check"]) {
          const { stdout } = await promisify(execFile)(redisCli.path, ["--cluster", verb, address]);
          assert.match(stdout, / 2 keys in 2 masters/, `${verb} ${address}`);
        }
  });

  await t.test("DBSIZE covers all shards after any other use of CLUSTER NODES", async () => {
    for (const lines of [
      "CLUSTER NODES",
      "INFO, CLUSTER SLOTS",
      "INFO server, CLUSTER NODES",
      "PING, INFO, CLUSTER NODES",
      "INFO, PING, CLUSTER NODES",
      "INFO, CLUSTER NODES, PING",
      "INFO, CLUSTER NODES, DBSIZE",
    ]) {
      using client = await cluster.client("n1");
      for (const line of lines.split(", ")) await client.call(...line.split(" "));
      assert.equal(await client.call("DBSIZE"), 2, lines);
    }
    using client = await cluster.client("n1");
    for (const words of [["INFO"], ["CLUSTER", "NODES"]]) await client.call(...words);
    assert.deepEqual(await client.call("KEYS", "*"), [low, high]);
  });

  await t.test("each subscriber counts once", async () => {
    const subscriber = await cluster.client("n1");
    await subscriber.call("SUBSCRIBE", "news");
    await subscriber.call("SSUBSCRIBE", high);
    assert.deepEqual((await atEach("PUBSUB", "NUMSUB", "news")).flat(), ["news", 1, "news", 0]);
    assert.deepEqual(await atEach("PUBSUB", "SHARDCHANNELS"), [[], [high]]);
  });

  await t.test("KvClient covers all shards although its seed is a port for cluster clients", async () => {
    await using client = new KvClient(formatAddress(addressOf(cluster, "n1.1")));
    assert.equal(await client.call("DBSIZE"), 2);
    assert.deepEqual(await client.getMany([low, high]), ["l", "h"]);
  });

  await t.test("a member whose default port is in use advertises another", async () => {
    await cluster.kill("n1.1");
    const other = createServer().listen(addressOf(cluster, "n1.1")).unref();
    await once(other, "listening");
    await (await cluster.startNode("n1.1")).ready;
    await until(async () => (await masterPorts(plain))[1] !== 12_556, 20);
    const client = await RawClient.connect(
      Number((await masterPorts(plain))[1]),
      cluster.addressOf("n1").host,
    );
    assert.deepEqual(await client.call("KEYS", "*"), [high]);
    other.close();
  });
});

test("the port has the TLS settings of the client port", async (t) => {
  using folder = new TemporaryFolder();
  const pathOf = (file: string): string => join(folder.path, "tls", file);
  const read = (file: string): string => readFileSync(pathOf(file), "utf8");
  const servername = "db.example";
  assert.equal((await runKvorum(["cert", pathOf(""), "--host", servername, "--user", "app"])).code, 0);
  await using cluster = await ShardedCluster.start(1, {
    ...supervised,
    "tls-cert-file": pathOf("node.crt"),
    "tls-key-file": pathOf("node.key"),
    "tls-ca-cert-file": pathOf("ca.crt"),
    "tls-auth-clients": "yes",
    "tls-plain": "no",
    "tls-cluster": "yes",
  });
  const anonymous = { servername, ca: read("ca.crt") };
  const tls = { ...anonymous, cert: read("client.crt"), key: read("client.key") };
  const open = (options: Pick<RedisOptions, "host" | "port" | "tls">): Redis => {
    const redis = new Redis({ ...options, retryStrategy: () => null }).on("error", () => {});
    t.after(() => redis.disconnect());
    return redis;
  };
  await open({ ...cluster.addressOf("n1"), tls }).acl("SETUSER", "app", "on", "+@all", "~*");
  await cluster.split();

  const client = new Cluster([cluster.addressOf("n1")], {
    redisOptions: { tls },
    slotsRefreshTimeout: 10_000,
  });
  t.after(() => client.disconnect());
  assert.deepEqual([await client.incr(low), await client.incr(high)], [1, 1]);
  const masters = client.nodes("master");
  assert.deepEqual(masters.map(({ options }) => options.port).sort(), [12_555, 12_556]);
  for (const master of masters)
    assert.deepEqual([await master.dbsize(), await master.acl("WHOAMI")], [1, "app"]);

  const address = addressOf(cluster, "n1.1");
  const certified = open({ ...address, tls });
  await assert.rejects(certified.get(low), /MOVED \d+ \S+:12555$/);
  await assert.rejects(open(address).ping());
  await assert.rejects(open({ ...address, tls: anonymous }).ping());
  await certified.config("SET", "tls-auth-clients", "optional");
  assert.equal(await open({ ...address, tls: anonymous }).acl("WHOAMI"), "default");
});

/** Increments counters of both shards with ioredis, valkey-glide and KvClient during `steps`, which must cause no error. */
async function underLoad(cluster: ShardedCluster, ...steps: (() => Promise<unknown>)[]): Promise<void> {
  const seed = cluster.addressOf("n1");
  const glide = await GlideClusterClient.createClient({ addresses: [seed], requestTimeout: 30_000 });
  const ioredis = new Cluster([seed], { slotsRefreshTimeout: 10_000 });
  await using own = new KvClient(formatAddress(seed), { timeout: 30_000, refreshInterval: 3_600_000 });
  const counters = [glide, ioredis, { incr: (key: string) => own.increment(key) }].flatMap((client, at) =>
    [low, high].map((tag) => ({ client, key: `{${tag}}${at}`, count: 0 })),
  );
  let isRunning = true;
  const load = Promise.all(
    counters.map((one) =>
      until(async () => {
        assert.equal(await one.client.incr(one.key), ++one.count, one.key);
        return !isRunning;
      }, 2),
    ),
  );
  const progress = (): Promise<void> => {
    const before = counters.map(({ count }) => count);
    return until(() => !isRunning || counters.every(({ count }, at) => count > before[at]! + 5), 10);
  };
  try {
    for (const step of [progress, ...steps]) await Promise.race([load, step().then(progress)]);
    assert.deepEqual([await glide.dbsize(), await own.call("DBSIZE")], [6, 6]);
    isRunning = false;
    await load;
  } finally {
    isRunning = false;
    glide.close();
    ioredis.disconnect();
  }
}

test("cluster clients see no error when a leader stops", async () => {
  await using cluster = await ShardedCluster.start(3, supervised);
  await cluster.split();
  await underLoad(cluster, async () => {
    const leader = await cluster.leaderOf(1);
    const reader = await connect(cluster, leader);
    await reader.call("READONLY");
    const stopped = cluster.nodes.get(leader)!.stop();
    // The member keeps redirecting a client that has not left yet, even one that may read from followers.
    let redirects = 0;
    await until(
      async () => String(await reader.call("GET", high)).startsWith("-MOVED") && ++redirects === 5,
      20,
    );
    await stopped;
  });
});

async function merge(cluster: ShardedCluster, shard: number): Promise<void> {
  const shards = cluster.nodes.get("n1")!.shards!;
  await shards.ask(0, "start-merge", { token: `merge-${shard}`, shard });
  await until(async () => {
    const { state, error } = (await shards.ask(0, "operation")).operation as ShardOperation;
    assert.notEqual(state, "failed", error);
    return state === "done";
  }, 20);
}

test("cluster clients see no error when a shard is merged away", async () => {
  await using cluster = await ShardedCluster.start(1, supervised);
  await cluster.split();
  const [blocked, subscriber] = [await connect(cluster, "n1.1"), await connect(cluster, "n1.1")];
  await subscriber.call("SSUBSCRIBE", high);
  const popped = blocked.call("BLPOP", high, 20);
  await underLoad(cluster, async () => {
    await merge(cluster, 1);
    assert.match(errorOf(await popped), /^MOVED \d+ \S+:(12555|7000)$/);
    assert.deepEqual(await subscriber.reply(), ["sunsubscribe", high, 0]);
    assert.equal((await masterPorts(blocked)).length, 1);
    assert.equal(await blocked.call("DBSIZE"), 0);
    assert.equal(await blocked.call("SCRIPT", "FLUSH"), "OK");
    await cluster.nodes.get("n1.1")!.stop();
  });
  assert.deepEqual(await masterPorts(await cluster.client("n1")), [7_000]);
});

test("redirect moved: a KvClient that has missed a merge finds each key", async () => {
  await using cluster = await ShardedCluster.start(1, { redirect: "moved" });
  await cluster.split();
  const create = (id: string): KvClient =>
    new KvClient(formatAddress(cluster.addressOf(id)), { timeout: 30_000, refreshInterval: 3_600_000 });
  await using writer = create("n1.1");
  await using scanner = create("n1");
  await using counter = create("n1");
  const keys = keysInSlots(0, 16_383, 200);
  await Promise.all([counter.connect(), ...keys.map((key) => writer.set(key, "1"))]);
  const found = new Set<string>();
  let isMerged = false;
  for await (const key of scanner.scan({ count: 10 })) {
    if (found.add(key).size < 130 || isMerged) continue;
    isMerged = true;
    await merge(cluster, 1);
    assert.equal(await counter.call("DBSIZE"), keys.length);
    await cluster.kill("n1.1");
  }
  assert.deepEqual(found, new Set(keys));
  assert.deepEqual([await writer.increment(high), await writer.increment(low)], [2, 2]);
  assert.deepEqual(writer.nodes, [formatAddress(cluster.addressOf("n1"))]);
});

test("an idle KvClient learns of the member that replaces its only seed", async () => {
  await using cluster = await ShardedCluster.start(1, supervised);
  await using client = new KvClient(formatAddress(cluster.addressOf("n1")), { refreshInterval: 3_600_000 });
  await client.set(low, "kept");
  await cluster.startNode("n2", { join: cluster.peerOf("n1") });
  await until(
    async () => !String(await callAt(cluster, "n1", "KVORUM", "TRANSFER", "n2")).startsWith("-"),
    50,
  );
  await until(() => client.nodes.length === 2);
  await until(async () => (await callAt(cluster, "n2", "KVORUM", "REMOVE", "n1")) === "OK", 50);
  await cluster.kill("n1");
  assert.equal(await client.get(low), "kept");
});

test("a node that needs no port for cluster clients starts although the announced one is in use", async (t) => {
  const other = createServer().listen(0, "127.0.0.1");
  t.after(() => other.close());
  await once(other, "listening");
  const address = `127.0.0.1:${(other.address() as AddressInfo).port}`;
  const flags = ["--cluster-client-listen", address, "--cluster-client-announce", address];
  for (const mode of ["--redirect=moved", "--redis-mode=standalone"]) {
    await using node = await SpawnedNode.start(mode, ...flags);
    await node.running.sees(/the port for cluster-client-announce is not open: .*in use/, "stderr");
  }
  await assert.rejects(SpawnedNode.start(...flags), /in use/);
});

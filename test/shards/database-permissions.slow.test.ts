import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { KvClient } from "../../src/client/index.ts";
import { introducedIn } from "../../src/engine/version.ts";
import { runKvorum } from "../support/command-line.ts";
import { requireProgram, requirePythonModule } from "../support/programs.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { callAt, outputOf } from "../support/sharded-tools.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const denied = "-NOPERM No permissions to access database";
const redisCli = requireProgram("redis-cli");
const python = requirePythonModule("redis");
/** One key of database 0 in each shard. */
const keys = [...keysInSlots(0, 100), ...keysInSlots(16_300, 16_383)];

describe("a user of database 3 in a cluster of two shards", () => {
  let cluster: ShardedCluster;
  const ids = ["n1", "n1.1"];
  const urlOf = (id: string): string =>
    `redis://shop:secret@${cluster.addressOf(id).host}:${cluster.addressOf(id).port}/3`;
  const logIn = async (id: string): Promise<RawClient> => {
    const client = await cluster.client(id);
    await client.call("HELLO", 3, "AUTH", "shop", "secret");
    return client;
  };
  before(async () => {
    cluster = await ShardedCluster.start(1, { "notify-keyspace-events": "EA" });
    await cluster.split();
    assert.equal(
      await callAt(cluster, "n1.1", ..."ACL SETUSER shop on >secret ~* &* +@all db=3".split(" ")),
      "OK",
    );
  });
  after(() => cluster?.[Symbol.asyncDispose]());

  test("is denied other databases in forwarded commands, transactions and scripts", async () => {
    for (const id of ids) {
      using shop = await logIn(id);
      const inDatabase0 = [
        ...keys.map((key) => ["GET", key]),
        ["MGET", ...keys],
        ["KEYS", "*"],
        ["SCAN", 0],
        ["DBSIZE"],
        ["RANDOMKEY"],
        ["FLUSHDB"],
        ["CLUSTER", "GETKEYSINSLOT", 0, 1],
      ];
      assert.deepEqual(new Set(await shop.pipeline(inDatabase0)), new Set([denied]));
      const transaction = await shop.pipeline([
        ["MULTI"],
        ["SELECT", 3],
        ["SET", "k", id],
        ["EXEC"],
        ["GET", "k"],
      ]);
      assert.deepEqual(transaction.slice(-2), [["OK", "OK"], id]);
      for (const line of ["FLUSHALL", "MOVE k 4", "COPY k k DB 4", "SWAPDB 3 4"])
        assert.equal(await shop.call(...line.split(" ")), denied, line);
      assert.match(String(await shop.call("EVAL", "return redis.call('select', 0)", 0)), /access database/);
      using admin = await cluster.client(id);
      const [, foreign] = await admin.pipeline([
        ["SELECT", 4],
        ["LEASE", "GRANT", 60_000],
      ]);
      await admin.call("LEASE", "SET", String(foreign), "private", "v");
      for (const name of ["KEYS", "REVOKE"])
        assert.equal(await shop.call("LEASE", name, String(foreign)), denied);
      assert.equal(await shop.call("LEASE", "REVOKE", String(await shop.call("LEASE", "GRANT", 60_000))), 1);
    }
  });

  test("gets the events and invalidations of only its database from all shards", async () => {
    for (const id of ids)
      for (const line of ["PSUBSCRIBE __keyevent*", "CLIENT TRACKING ON BCAST"]) {
        using shop = await logIn(id);
        using control = await cluster.client(id);
        await control.call("HELLO", 3);
        for (const client of [shop, control]) await client.call(...line.split(" "));
        using admin = await cluster.client(id);
        await admin.pipeline([
          ...keys.map((key) => ["SET", key, 1]),
          ["SELECT", 4],
          ["SET", "private", 1],
          ["SELECT", 3],
          ["SET", "own", 1],
        ]);
        let seen = "";
        await until(() => {
          seen += control.take().join();
          return [...keys, "private", "own"].every((key) => seen.includes(key));
        });
        const pushes = [await shop.reply()];
        assert.equal(await shop.call("PING"), "PONG");
        assert.deepEqual(
          pushes.map((push) => String((push as unknown[]).at(-1))),
          ["own"],
          `${line} at ${id}`,
        );
      }
  });

  test("logs in through a URL with ioredis, node-redis and the kvorum tool", async () => {
    for (const url of ids.map(urlOf)) {
      const ioredis = new Redis(url);
      assert.equal(await ioredis.set("url", url).finally(() => ioredis.disconnect()), "OK");
      const nodeRedis = await createClient({ url }).connect();
      assert.equal(await nodeRedis.get("url").finally(() => nodeRedis.destroy()), url);
      assert.equal(outputOf(await runKvorum(["get", "url", "-c", url])).trim(), url);
    }
  });

  test("logs in through a URL with redis-cli", redisCli, async () => {
    const { stdout } = await promisify(execFile)(redisCli.path, ["-u", urlOf("n1.1"), "incr", "cli"]);
    assert.equal(stdout, "1\n");
  });

  test("logs in through a URL with redis-py", python, async () => {
    const program = "import redis, sys; print(redis.from_url(sys.argv[1]).incr('python'))";
    assert.equal((await promisify(execFile)(python.path, ["-c", program, urlOf("n1.1")])).stdout, "1\n");
  });

  test("uses keys and locks with KvClient, without any denial", async () => {
    for (const id of ids) await callAt(cluster, id, "ACL", "LOG", "RESET");
    for (const url of ids.map(urlOf)) {
      await using kv = new KvClient(url);
      await kv.withLock("lock", () => kv.set("locked", url));
      assert.equal(await kv.get("locked"), url);
    }
    for (const id of ids) assert.deepEqual(await callAt(cluster, id, "ACL", "LOG"), []);
  });
});

test("the rules are refused until every shard has their engine version", async () => {
  using folder = new TemporaryFolder();
  const aclfile = join(folder.path, "users.acl");
  writeFileSync(aclfile, "user shop on nopass ~* alldbs +@all\n");
  await using cluster = await ShardedCluster.start(1, {
    aclfile,
    "engine-version-max": String(introducedIn.databasePermissions - 1),
  });
  const change = async (id: string, rule: string) =>
    String(await callAt(cluster, id, "ACL", "SETUSER", "shop", rule));
  const release = async (id: string): Promise<void> => {
    await cluster.kill(id);
    const node = await cluster.startNode(id, { "engine-version-max": "0" });
    await until(() => node.replica.store.version >= introducedIn.databasePermissions);
  };
  const refusal =
    /^-ERR 'db=, alldbs or resetdbs' needs a newer release than engine-version-max allows on n1:/;
  for (const rule of ["db=1", "ALLDBS", "resetdbs", "(db=1 +get)", "(+get resetdbs)"])
    assert.match(await change("n1", rule), refusal);
  assert.equal(await change("n1", "&db=1"), "OK");
  await cluster.split();
  await release("n1");
  for (const id of ["n1", "n1.1"])
    assert.match(await change(id, "db=1"), /needs engine version 13, which shard 1 has not confirmed/);
  writeFileSync(aclfile, "user shop on nopass ~* +@all db=2 (db=1 alldbs +ping)\n");
  assert.match(String(await callAt(cluster, "n1", "ACL", "LOAD")), /shard 1 has not confirmed/);
  await release("n1.1");
  assert.equal(await callAt(cluster, "n1", "ACL", "LOAD"), "OK");
  assert.match(
    String(await callAt(cluster, "n1.1", "ACL", "LIST")),
    /shop on nopass ~\* resetchannels db=2 \+@all \(resetchannels -@all \+ping\)/,
  );
});

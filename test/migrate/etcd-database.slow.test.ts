import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { runKvorum } from "../support/command-line.ts";
import { Front } from "../support/etcd/front.ts";
import { etcd, startEtcd } from "../support/etcd/real-etcd.ts";
import { redis as needsRedis, startRedis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { EtcdKeys } from "./etcd-source.ts";
import { importFrom } from "./source-keys.ts";

const needsBoth = { skip: etcd.skip || needsRedis.skip };

test("imports with --delete keep the keys of etcd and Redis clients apart", needsBoth, async () => {
  await using target = await Front.start({ etcdDatabase: 15 });
  await using etcdSource = await startEtcd();
  await using redisSource = await startRedis();
  await using theirs = await EtcdKeys.connect(etcdSource.port);
  await using ours = await EtcdKeys.connect(target.port);
  using source = await RawClient.connect(redisSource.port);
  using redis = await RawClient.connect(target.redis.port);
  using folder = new TemporaryFolder();
  await theirs.put("object", "1");
  await source.call("SET", "cached", "1");
  await redis.call("SET", "cached", "1");
  const file = join(folder.path, "dump.rdb");
  assert.equal((await runKvorum(["export", file, "-c", `127.0.0.1:${target.redis.port}`])).code, 0);
  await ours.put("outdated object", "1");

  const removedBy = async (from: string): Promise<number> => {
    await redis.call("SET", "outdated", "1");
    const { stdout, stderr } = await importFrom(from, target.redis.port, "--delete", "--json", "--no-users");
    assert.deepEqual(await ours.orders(), await theirs.orders(), stderr);
    return JSON.parse(stdout).removed;
  };
  assert.equal(await removedBy(`etcd://127.0.0.1:${etcdSource.port}`), 1);
  assert.equal(await redis.call("DBSIZE"), 2);
  for (const from of [`redis://127.0.0.1:${redisSource.port}`, file]) {
    assert.equal(await removedBy(from), 1);
    assert.deepEqual(await redis.call("KEYS", "*"), ["cached"]);
  }
});

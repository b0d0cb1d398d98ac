import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { Front } from "../support/etcd/front.ts";
import { etcd, startEtcd } from "../support/etcd/real-etcd.ts";
import { reservePort } from "../support/ports.ts";
import { EtcdKeys } from "./etcd-source.ts";
import { connect, importFrom } from "./source-keys.ts";

test("a running etcd is imported with its revision order and its leases", etcd, async () => {
  await using source = await startEtcd();
  await using target = await Front.start();
  await using theirs = await EtcdKeys.connect(source.port);
  await using ours = await EtcdKeys.connect(target.port);
  await theirs.grant(77n, 1_000n);
  await theirs.grant(78n, 9n);
  // The last key is created first, and the first one changed last.
  for (const name of ["z", "m", "lock/b", "lock/a", "b", "a"])
    await theirs.put(name, `first ${name}`, name.startsWith("lock/") ? 77n : 0n);
  await theirs.put("lock/b", "second", 77n);
  await theirs.put("z", "second");
  await theirs.put("b", "second");
  await theirs.delete("m");
  await theirs.put("m", "again");
  await theirs.put(Buffer.from([0, 255, 13]), "bytes");

  const url = `etcd://127.0.0.1:${source.port}`;
  const { port } = target.redis;
  const copied = await importFrom(url, port);
  match(copied.stdout, /^copied 7 keys in [\d.]+ s\n$/, copied.stderr);
  deepEqual(await ours.orders(), await theirs.orders());
  const timeToLive = await ours.timeToLive(77n);
  deepEqual([timeToLive.grantedTTL, timeToLive.keys.map(String)], [1_000n, ["lock/a", "lock/b"]]);
  ok(timeToLive.TTL > 900n && timeToLive.TTL <= 1_000n);
  // A lease without keys is imported too, with its remaining TTL.
  ok((await ours.timeToLive(78n)).TTL <= (await theirs.timeToLive(78n)).TTL + 2n);
  equal((await ours.timeToLive(78n)).grantedTTL, 9n);
  const { code, stdout, stderr } = await importFrom(url, port, "--verify");
  deepEqual([code, stdout, stderr], [0, "7 keys are the same\n", ""]);
});

test("the same import again writes only what differs, and keeps the order", etcd, async () => {
  await using source = await startEtcd();
  await using target = await Front.start();
  await using theirs = await EtcdKeys.connect(source.port);
  await using ours = await EtcdKeys.connect(target.port);
  const url = `etcd://127.0.0.1:${source.port}`;
  const { port } = target.redis;
  await theirs.grant(77n, 1_000n);
  for (let i = 0; i < 300; i++) await theirs.put(`k${i}`, `${i}`, i < 100 ? 77n : 0n);
  await importFrom(url, port);
  await theirs.put("k200", "changed");
  await theirs.delete("k201");
  await theirs.put("k201", "201");
  await theirs.delete("k202");
  // A Redis collection has the same name as an etcd key.
  await using redis = connect(port);
  await redis.del("k299");
  await redis.rpush("k299", "item");
  await ours.put("only here", "1");
  const wrong = await importFrom(url, port, "--verify");
  equal(wrong.stdout, "297 keys are the same, 4 differ\n");
  deepEqual(wrong.stderr.trim().split("\n").sort(), [
    'a different value in the cluster, 2 keys: "k299", "k200"',
    'only in the cluster, 2 keys: "k202", "only here"',
  ]);
  const again = await importFrom(url, port, "--delete", "--json");
  const { copied, same, removed } = JSON.parse(again.stdout);
  deepEqual([copied, same, removed], [3, 296, 2], again.stderr);
  deepEqual(await ours.orders(), await theirs.orders());
  // The leases have expired here, while their owners kept renewing them in etcd.
  await redis.call("LEASE", "REVOKE", 77);
  equal(JSON.parse((await importFrom(url, port, "--json")).stdout).copied, 100);
  const orders = async (keys: EtcdKeys) =>
    (await keys.orders()).map((order) => order.filter((line) => line.endsWith(" 77")));
  deepEqual(await orders(ours), await orders(theirs));
});

test("a refused key is reported with the database of etcd clients", etcd, async () => {
  await using source = await startEtcd();
  await using target = await Front.start({ etcdDatabase: 15 });
  await using theirs = await EtcdKeys.connect(source.port);
  await theirs.put("k".repeat(limits.keyBytesMax + 1), "1");
  const { code, stderr } = await importFrom(`etcd://127.0.0.1:${source.port}`, target.redis.port);
  equal(code, 1);
  match(stderr, /, 1 key: "k+" in database 15$/m);
});

test("a source that is not etcd is rejected with the reason", async () => {
  await using target = await Front.start();
  const { port } = target.redis;
  const refusals: readonly (readonly [source: string, reason: RegExp])[] = [
    [`etcd://127.0.0.1:${await reservePort()}`, /^kvorum: etcd at [^ ]+: connect ECONNREFUSED/],
    [`etcd://127.0.0.1:${port}`, /^kvorum: etcd at [^ ]+: /],
    [`etcd://127.0.0.1:${target.port}`, /belongs to the cluster into which its keys would be copied/],
    ["etcd://127.0.0.1:1/keys", /^kvorum: the source is not a valid etcd URL: expected etcd:/],
  ];
  for (const [source, reason] of refusals) {
    const { code, stdout, stderr } = await importFrom(source, port);
    deepEqual([code === 0, stdout], [false, ""]);
    match(stderr, reason);
    equal(stderr.split("\n").length, 2);
  }
});

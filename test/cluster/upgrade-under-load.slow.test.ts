import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd3 } from "etcd3";
import { KvClient } from "../../src/client/api/client.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { whileBlocked } from "../support/blocked-workers.ts";
import { Cluster } from "../support/cluster.ts";
import { endpoint, endpoints, ids } from "../support/etcd/members.ts";
import { oldRelease, previous, requirePreviousRelease } from "../support/old-release.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { until } from "../support/until.ts";

const script = "return redis.call('incrby', KEYS[1], ARGV[1])";
const library =
  "#!lua name=lib\nredis.register_function('add', function(keys) return redis.call('hincrby', keys[1], 'n', 1) end)";

/** Round `i` of the workload: a write to every data type. Most replies reveal a write that was lost or applied twice. */
function writes(i: number, sha: string): string[][] {
  return [
    `APPEND string ${i},`,
    `SETBIT bitmap ${i} 1`,
    `PFADD hyperloglog ${i}`,
    `HSET hash field${i} ${i}`,
    `HPEXPIREAT hash ${4_000_000_000_000 + i} FIELDS 1 field${i}`,
    `RPUSH list ${i}`,
    `SADD set member${i}`,
    `ZINCRBY sorted-set 1.5 member${i % 200}`,
    `GEOADD geo ${i % 180} ${i % 80} place${i}`,
    `XADD stream ${i}-1 round ${i}`,
    "XREADGROUP GROUP group consumer COUNT 1 STREAMS stream >",
    `XACK stream group ${i >> 1}-1`,
    `EVALSHA ${sha} 1 by-script ${i}`,
    "FCALL add 1 by-function",
    `SET watched/${i} ${i}`,
  ].map((line) => line.split(" "));
}

const reads = [
  "GET string",
  "BITCOUNT bitmap",
  "PFCOUNT hyperloglog",
  "HLEN hash",
  "HPEXPIRETIME hash FIELDS 2 field1 field30",
  "LRANGE list 0 -1",
  "SORT_RO set ALPHA",
  "ZRANGE sorted-set 0 -1 WITHSCORES",
  "GEOSEARCH geo FROMLONLAT 5 5 BYRADIUS 900 km ASC",
  "XRANGE stream - +",
  "XPENDING stream group",
  "GET by-script",
  "HGET by-function n",
].map((line) => line.split(" "));

/** Loads the script and the function, and creates the consumer group. Returns the script's SHA-1. */
async function prepare(client: KvClient): Promise<string> {
  await client.call("FUNCTION", "LOAD", library);
  await client.call("XGROUP", "CREATE", "stream", "group", "0", "MKSTREAM");
  return String(await client.call("SCRIPT", "LOAD", script));
}

test(
  `a rolling upgrade from ${previous.name} keeps every data type, scripts, blocked clients, watches and leases in use`,
  requirePreviousRelease("test/golden.test.ts opens its data"),
  upgradeUnderLoad,
);

async function upgradeUnderLoad(t: TestContext): Promise<void> {
  await using cluster = new Cluster(ids);
  const start = (id: string, ...options: string[]) =>
    cluster.start(id, "--cluster", cluster.list, "--etcd-listen", endpoint(cluster, id), ...options);
  cluster.program = oldRelease();
  for (const id of ids) start(id);
  for (const id of ids) await cluster.serving(id);
  // A node that is never restarted gets the same commands, and supplies the expected replies.
  await using single = await SpawnedNode.startForLong();
  await using reference = new KvClient(`127.0.0.1:${single.port}`);
  await using client = new KvClient(ids.map((id) => cluster.clientsOf(id)));
  const etcd = new Etcd3({ hosts: endpoints(cluster, "n1").map((address) => `http://${address}`) });
  t.after(() => etcd.close());
  const sha = await prepare(client);
  await prepare(reference);

  const lease = etcd.lease(20);
  await lease.put("leased").value("v");
  const seenByEtcd: string[] = [];
  const etcdWatcher = await etcd.watch().prefix("watched/").create();
  etcdWatcher.on("put", ({ value }) => seenByEtcd.push(String(value)));
  const seenByClient: string[] = [];
  const since = Number((await etcd.getAll().prefix("watched/").exec()).header.revision);
  const watching = (async () => {
    for await (const { key, value } of client.watch("watched/", { since })) {
      if (key === "watched/end") return;
      seenByClient.push(String(value));
    }
  })();

  let rounds = 0;
  let isWriting = true;
  const writing = (async () => {
    for (; isWriting; rounds++, await sleep(50))
      for (const [name, ...args] of writes(rounds + 1, sha))
        assert.deepEqual(await client.call(name!, ...args), await reference.call(name!, ...args), name);
  })();
  const writeMore = (): Promise<void> => {
    const target = rounds + 8;
    return Promise.race([writing, until(() => rounds >= target || !isWriting)]);
  };

  try {
    cluster.program = undefined;
    for (const id of ids) {
      const others = ids.filter((other) => other !== id).map((other) => cluster.addressOf(other));
      await whileBlocked(others, client, async () => {
        await writeMore();
        // The new release starts from a snapshot of the old one, and replays the log after it.
        assert.equal(await cluster.call(id, "SAVE"), "OK");
        await writeMore();
        assert.equal(await cluster.stop(id), 0);
        start(id, "--state-check-interval", "1");
        await cluster.serving(id);
        if (id !== ids.at(-1)) return;
        for (const each of ids)
          await cluster.logs(each, new RegExp(`upgraded to engine version ${engineVersionMax}:`));
      });
    }
    await writeMore();
  } finally {
    isWriting = false;
  }
  await writing;

  const expected = Array.from({ length: rounds }, (_, i) => String(i + 1));
  await until(() => seenByEtcd.length >= rounds);
  assert.deepEqual(seenByEtcd, expected);
  await etcdWatcher.cancel();
  await client.set("watched/end", "");
  await watching;
  assert.deepEqual(seenByClient, expected);

  using plain = await RawClient.connect(single.port);
  for (const id of ids)
    for (const read of reads)
      assert.deepEqual(await cluster.call(id, ...read), await plain.call(...read), `${id}: ${read[0]}`);

  assert.equal((await lease.keepaliveOnce()).TTL, "20");
  assert.equal(await cluster.call("n2", "GET", "leased"), "v");
  await lease.revoke();
  assert.equal(await cluster.call("n2", "GET", "leased"), null);
}

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { flood, info, shareOfLimit } from "../support/server/cache-load.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
/** With this length, the records of all keys here are in the same size class. */
const value = "v".repeat(1_100);
const roomBytes = 12_000_000;
/** The timeout for a condition that never becomes true. */
const patient = { timeout: 120_000 };

let cluster: Cluster;
/** A client at each member, the leader's first. */
let clients: [RawClient, RawClient, RawClient];
let order: string[];

before(async () => {
  // Memory held by a snapshot is in addition to the limit.
  cluster = await Cluster.startWith(["--snapshot-log-size", "0"], ...ids);
  for (const id of ids) await cluster.call(id, "SADD", "ready", id);
  const leader = await cluster.leader("n1");
  order = [leader, ...ids.filter((id) => id !== leader)];
  clients = (await Promise.all(order.map((id) => cluster.client(id)))) as typeof clients;
});

after(() => cluster[Symbol.asyncDispose]());

async function setting(client: RawClient, name: string): Promise<string> {
  return ((await client.call("CONFIG", "GET", name)) as string[])[1]!;
}

/** Empties the cache and sets its policy at a follower. Resolves when all members have the policy. */
async function begin(policy: string): Promise<void> {
  const [, follower] = clients;
  await follower.call("FLUSHALL");
  await follower.call(
    "CONFIG",
    "SET",
    "maxmemory",
    String((await info(follower, "used_memory_startup")) + roomBytes),
  );
  await follower.call("CONFIG", "SET", "maxmemory-policy", policy);
  for (const client of clients)
    await until(async () => (await setting(client, "maxmemory-policy")) === policy);
}

test("all members count the same baseline toward maxmemory", async () => {
  const baselines = await Promise.all(clients.map((client) => info(client, "used_memory_startup")));
  assert.equal(new Set(baselines).size, 1, baselines.join());
});

test("without eviction, each member keeps its own maxmemory", patient, async () => {
  const [leader, follower] = clients;
  await follower.call("CONFIG", "SET", "maxmemory", "1");
  // Settings reach the other members in order.
  await follower.call("CONFIG", "SET", "notify-keyspace-events", "g");
  await until(async () => (await setting(leader, "notify-keyspace-events")) === "g");
  assert.match(String(await follower.call("SET", "k", "v")), /^-OOM/);
  assert.equal(await leader.call("SET", "k", "v"), "OK");
});

test("a limit set on one member is kept when a policy is set on another", patient, async () => {
  const [leader, follower] = clients;
  await follower.call("CONFIG", "SET", "maxmemory", "1gb");
  await leader.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  for (const client of clients)
    await until(async () => (await setting(client, "maxmemory")) === String(2 ** 30));
});

const set = (key: string): string[] => ["SET", key, value];
const script = (key: string): string[] => ["EVAL", "redis.call('SET', KEYS[1], ARGV[1])", "1", key, value];

for (const [where, members, write] of [
  ["at a follower", [1, 1, 1], set],
  ["at the leader", [0, 0, 0], set],
  ["at all members", [0, 1, 2], set],
  ["by scripts at a follower", [2, 2, 2], script],
] as const)
  test(`all members stay within the limit and accept a flood of writes ${where}`, patient, async () => {
    await begin("allkeys-lru");
    let isWriting = true;
    const errors = Promise.all(
      members.map(async (member, writer) => {
        using client = await cluster.client(order[member]!);
        return await flood(client, 9_000, (i) => write(`${writer}:${i}`));
      }),
    ).finally(() => {
      isWriting = false;
    });
    let most = 0;
    await until(async () => {
      most = Math.max(most, ...(await Promise.all(clients.map(shareOfLimit))));
      return !isWriting;
    });
    assert.deepEqual((await errors).flat(), []);
    assert.ok(most <= 1.02, `a member had ${most} of its limit`);
    const left = Number(await clients[0].call("DBSIZE"));
    assert.ok(left > 7_000, `${left} keys fit in 12 MB`);
  });

test("a follower refuses writes when a volatile policy finds no more keys", patient, async () => {
  const [, follower] = clients;
  await begin("volatile-lru");
  assert.deepEqual(await flood(follower, 12_000, (i) => [...set(`ends:${i}`), "EX", "1000"]), []);
  assert.match(String(await flood(follower, 13_000, (i) => set(`stays:${i}`))), /^-OOM [^,]*$/);
  assert.deepEqual(await follower.call("KEYS", "ends:*"), []);
  assert.ok((await shareOfLimit(follower)) <= 1.02);
});

test("keys that are read on a follower are not evicted by writes on the leader", patient, async () => {
  const [leader, follower] = clients;
  await begin("allkeys-lfu");
  const hot = Array.from({ length: 100 }, (_, i) => `hot:${i}`);
  await flood(leader, hot.length, (i) => set(hot[i]!));
  await flood(follower, 500, () => ["TOUCH", ...hot]);
  for (const key of hot) await until(async () => Number(await leader.call("OBJECT", "FREQ", key)) > 6);
  assert.deepEqual(await flood(leader, 20_000, (i) => set(`cold:${i}`)), []);
  assert.equal(await leader.call("EXISTS", ...hot), hot.length);
});

test(
  "limit and policy survive a leader crash, and the old leader relearns them when it returns",
  patient,
  async () => {
    const [, follower] = clients;
    await begin("allkeys-random");
    const errors = flood(follower, 20_000, (i) => set(`key:${i}`));
    await until(
      async () => Number(await clients[2].call("EXISTS", "key:12000", "key:12001", "key:19999")) > 0,
    );
    await cluster.kill(order[0]!);
    assert.deepEqual(await errors, []);
    assert.ok((await shareOfLimit(follower)) <= 1.02);
    cluster.start(order[0]!);
    await cluster.serving(order[0]!);
    using back = await cluster.client(order[0]!);
    await until(async () => (await setting(back, "maxmemory-policy")) === "allkeys-random");
    assert.equal(await setting(back, "maxmemory"), await setting(follower, "maxmemory"));
  },
);

test("--cache limits the data in memory and evicts by LRU", async () => {
  await using node = await SpawnedNode.startWith({}, "--cache", String(roomBytes));
  using client = await RawClient.connect(node.port);
  assert.equal(await setting(client, "maxmemory-policy"), "allkeys-lru");
  assert.equal(await setting(client, "appendonly"), "no");
  assert.deepEqual(await flood(client, 25_000, (i) => set(`key:${i}`)), []);
  const bytes = await info(client, "used_memory_dataset");
  assert.ok(Math.abs(bytes / roomBytes - 1) <= 0.02, `${bytes} bytes of data`);
});

test("a cache whose maxmemory is too small for the process counts only its data", async () => {
  const limit = ["--maxmemory", String(roomBytes), "--maxmemory-policy", "allkeys-lru"];
  await using node = await SpawnedNode.start(...limit);
  using client = await RawClient.connect(node.port);
  assert.deepEqual(await flood(client, 15_000, (i) => set(`key:${i}`)), []);
  assert.ok(Math.abs((await shareOfLimit(client)) - 1) <= 0.02);
});

test("the policy of a replica evicts nothing from a store that is not a cache", patient, async () => {
  await using store = await Cluster.start("n1");
  using leader = await store.client("n1");
  await store.call("n1", "SET", "first", value);
  await flood(leader, 2_000, (i) => set(`key:${i}`));
  const limit = ["--maxmemory", "1mb", "--maxmemory-policy", "allkeys-lru"];
  store.start("n2", "--replica-of", store.peersOf("n1"), ...limit);
  await until(async () => (await store.call("n2", "DBSIZE")) === 2_001);
  assert.match(String(await store.call("n2", "SET", "more", value)), /^-OOM/);
  assert.equal(await leader.call("DBSIZE"), 2_001);
});

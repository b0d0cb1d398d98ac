import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { BackupRun } from "../../src/backups/backup-run.ts";
import { limits } from "../../src/base/limits.ts";
import type { ImportPart, MergeProgress } from "../../src/peers/actions/operations.ts";
import type { ShardOperation } from "../../src/protocol/shard-operation.ts";
import { Directory } from "../../src/shards/directory.ts";
import { ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";
import { poll, until } from "../support/until.ts";

/** Starts two shards. Shard 1 has `keys` keys with the hash tag {a}, and a list of as many elements. */
async function startShards(members: number, keys: number): Promise<ShardedCluster> {
  const cluster = await ShardedCluster.start(members);
  await cluster.split();
  using client = await cluster.client(await cluster.leaderOf(1));
  for (let first = 0; first < keys; first += 5_000) {
    const names = Array.from({ length: 5_000 }, (_, i) => `{a}${first + i}`);
    assert.equal(await client.call("MSET", ...names.flatMap((name) => [name, name.padEnd(100)])), "OK");
    await client.call("RPUSH", "{a}queue", ...names);
  }
  return cluster;
}

/** Drives a merge of shard 1 into shard 0 to its end. */
async function merge(cluster: ShardedCluster, ticket: number): Promise<MergeProgress> {
  let progress: MergeProgress | undefined;
  await until(async () => {
    const shards = cluster.nodes.get(await cluster.leaderOf(1))?.shards;
    progress = (await shards?.ask(1, "merge", { ticket, into: 0 }).catch(() => undefined)) as typeof progress;
    return progress?.phase === "released" || progress?.phase === "canceled";
  }, 20);
  return progress!;
}

/** Resolves as soon as a member of the target has imported some keys. */
function untilImporting(cluster: ShardedCluster, id: string): Promise<void> {
  const { shard } = cluster.nodes.get(id)!.replica.store;
  return new Promise((resolve) =>
    shard.listen(() => {
      const { importing } = shard.ownership;
      if (importing !== undefined && importing.keys > 0) resolve();
    }),
  );
}

/** Delays each batch that a source sends until `task` has finished. */
function beforeEachBatch(t: TestContext, task: () => Promise<void>): void {
  const { ask } = Directory.prototype;
  let done = Promise.resolve();
  t.mock.method(
    Directory.prototype,
    "ask",
    async function (this: Directory, ...args: Parameters<typeof ask>) {
      if (args[1] === "import-part") {
        if ((args[2] as ImportPart).offset === 0) done = done.then(task);
        await done;
      }
      return ask.apply(this, args);
    },
  );
}

/** Lets the controller merge shard 1. Resolves with the final state and error, and rejects if it refuses. */
async function controlMerge(cluster: ShardedCluster, token: string, force = false): Promise<string> {
  const shards = cluster.nodes.get("n1")!.shards!;
  await shards.ask(0, "start-merge", { token, force });
  return poll(async () => {
    const { state, error } = (await shards.ask(0, "operation")).operation as ShardOperation;
    return state !== "running" && `${state} ${error}`.trim();
  }, 20);
}

test("pipelines and blocked clients at both shards continue through a merge", async (t) => {
  const keys = testSize(20_000, 300_000);
  await using cluster = await startShards(3, keys);
  using blocked = await cluster.client("n2.1");
  const popped = blocked.call("BLPOP", "{a}empty", "0");
  using watcher = await cluster.client("n1");
  await watcher.call("WATCH", "{a}0");
  let [isMerged, slowestMs] = [false, 0];
  const writers = ["n1", "n2", "n3.1"].map(async (id) => {
    using client = await cluster.client(id);
    for (let count = 0; !isMerged; count += 3) {
      const startMs = performance.now();
      const [moved, ...replies] = await client.pipeline([
        ["LMOVE", "{a}queue", "{a}queue", "LEFT", "RIGHT"],
        ...Array(3).fill(["INCR", `{a}${id}`]),
      ]);
      assert.deepEqual(replies, [count + 1, count + 2, count + 3]);
      assert.match(String(moved), /^{a}/);
      slowestMs = Math.max(slowestMs, performance.now() - startMs);
    }
  });
  const startMs = performance.now();
  assert.deepEqual(await merge(cluster, 2), { phase: "released" });
  isMerged = true;
  await Promise.all(writers);
  t.diagnostic(
    `merged in ${Math.round(performance.now() - startMs)} ms; slowest pipeline ${Math.round(slowestMs)} ms`,
  );
  await watcher.call("MULTI");
  await watcher.call("RPUSH", "{a}empty", "x");
  assert.deepEqual(await watcher.call("EXEC"), [1]);
  assert.equal(String(await popped), "{a}empty,x");
  assert.deepEqual([await watcher.call("DBSIZE"), await watcher.call("LLEN", "{a}queue")], [keys + 4, keys]);
});

test("a crash of the source's leader cancels a merge, and one of the target's leader does not", async () => {
  await using cluster = await startShards(3, 20_000);
  const crashLeader = async (shard: number): Promise<void> => {
    await untilImporting(cluster, await cluster.leaderOf(0));
    await cluster.kill(await cluster.leaderOf(shard));
  };
  const [first] = await Promise.all([merge(cluster, 2), crashLeader(1)]);
  assert.ok(first.phase === "canceled" && !first.isRefused);
  const { store } = cluster.nodes.get(await cluster.leaderOf(0))!.replica;
  await until(() => store.keyspace(0).keys === 0);
  const [second] = await Promise.all([merge(cluster, 3), crashLeader(0)]);
  assert.deepEqual(second, { phase: "released" });
  using client = await cluster.client(await cluster.leaderOf(0));
  assert.equal(await client.call("DBSIZE"), 20_001);
});

test("a merge is refused at maxmemory, and copies again after FLUSHALL", async () => {
  await using cluster = await startShards(1, 20_000);
  using client = await cluster.client("n1");
  await client.call("CONFIG", "SET", "maxmemory", "1");
  assert.match(JSON.stringify(await merge(cluster, 2)), /too little memory.*"isRefused":true/);
  await client.call("CONFIG", "SET", "maxmemory", "0");
  const merged = merge(cluster, 3);
  await untilImporting(cluster, "n1");
  assert.equal(await client.call("FLUSHALL"), "OK");
  await until(async () => (await client.call("SET", "{a}new", "1")) === "OK");
  assert.deepEqual(await merged, { phase: "released" });
  assert.equal(String(await client.call("KEYS", "*")), "{a}new");
});

for (const { cause, lowered, write, error } of [
  {
    cause: "too many keys change",
    lowered: { mergeChangedBytesMax: 10_000 },
    write: ["MSET", ...Array.from({ length: 5_000 }, (_, i) => [`{a}${i}`, "new"]).flat()],
    error: /^keys change faster than they can be copied/,
  },
  {
    cause: "a large value keeps changing",
    lowered: { mergeLastRoundMsMax: 50 },
    write: ["SET", "{a}0", "new".padStart(300_003)],
    error: /^keys change faster .* such as "{a}0" \(300\d+ bytes\)/,
  },
])
  test(`a merge is canceled if ${cause}, and succeeds after the writes`, async (t) => {
    await using cluster = await startShards(1, 5_000);
    using client = await cluster.client("n1");
    const original = { ...limits };
    t.after(() => Object.assign(limits, original));
    Object.assign(limits, lowered);
    using writer = await cluster.client("n1");
    let isBusy = true;
    beforeEachBatch(t, async () => {
      // The delay stands for a slow network.
      if (isBusy) await Promise.all([writer.call(...write), sleep(60)]);
    });
    const progress = await merge(cluster, 2);
    assert.ok(progress.phase === "canceled" && progress.isRefused);
    assert.match(progress.reason, error);
    isBusy = false;
    Object.assign(limits, original);
    await until(() => cluster.nodes.get("n1")!.replica.store.keyspace(0).keys === 0);
    assert.equal(await client.call("DEL", "{a}queue"), 1);
    assert.deepEqual(await merge(cluster, 3), { phase: "released" });
    assert.deepEqual(
      [await client.call("DBSIZE"), await client.call("GETRANGE", "{a}0", -3, -1)],
      [5_000, "new"],
    );
  });

/** Starts two shards, each with 2,000 values of 4 kB. Each fits into maxmemory, but both together do not. */
async function startFullShards(policy: string): Promise<ShardedCluster> {
  const cluster = await startShards(1, 5_000);
  using client = await cluster.client("n1");
  for (const tag of "ab")
    await client.pipeline(
      Array.from({ length: 2_000 }, (_, i) => ["SET", `{${tag}}${i}`, tag.repeat(4_000), "EX", 999]),
    );
  await client.call("CONFIG", "SET", "maxmemory", "1gb");
  const { freeBytes } = await cluster.nodes.get("n1")!.shards!.ask(0, "memory");
  const maxmemory = Math.round(2 ** 30 - Number(freeBytes) + 5 * 2 ** 20);
  assert.equal(await client.call("CONFIG", "SET", "maxmemory", maxmemory, "maxmemory-policy", policy), "OK");
  return cluster;
}

test("a merge that does not fit is refused, fails before writes do if forced, and fits the advised maxmemory", async (t) => {
  await using cluster = await startFullShards("noeviction");
  using client = await cluster.client("n1");
  const replies = new Set<unknown>();
  using writer = await cluster.client("n1");
  beforeEachBatch(t, async () => void replies.add(await writer.call("SET", "{b}0", "new")));
  const refusal = await controlMerge(cluster, "checked").catch(String);
  const advised = /does not fit into the maxmemory of shard 0. Raise it to (\d+) MiB/.exec(refusal);
  assert.ok(advised, refusal);
  assert.equal(replies.size, 0);
  assert.match(await controlMerge(cluster, "forced", true), /^failed shard 0 has too little memory/);
  await until(() => cluster.nodes.get("n1")!.replica.store.keyspace(0).keys === 2_000);
  await client.call("CONFIG", "SET", "maxmemory", `${advised[1]}mb`);
  assert.equal(await controlMerge(cluster, "raised"), "done");
  assert.deepEqual([[...replies], await client.call("DBSIZE")], [["OK"], 7_001]);
});

for (const policy of ["allkeys-random", "volatile-lru"])
  test(`a full target with ${policy} evicts keys during the import, and damages none`, async (t) => {
    await using cluster = await startFullShards(policy);
    using client = await cluster.client("n1");
    const { store } = cluster.nodes.get("n1")!.replica;
    await client.call("CONFIG", "SET", "notify-keyspace-events", "Ke");
    using subscriber = await cluster.client("n1");
    await subscriber.call("PSUBSCRIBE", "__keyspace@0__:{?}[0-9]*");
    const bytesMax = store.residentBytes + 7 * 2 ** 20;
    const replies = new Set<unknown>();
    let [pushed, peakBytes] = [0, 0];
    beforeEachBatch(t, async () => {
      replies.add(await client.call("SET", "{b}new", "b"));
      if (pushed < 50) await client.call("RPUSH", "{a}queue", ++pushed);
      peakBytes = Math.max(peakBytes, store.residentBytes);
    });
    assert.deepEqual(await merge(cluster, 2), { phase: "released" });
    await client.call("CONFIG", "SET", "maxmemory", 0);
    assert.deepEqual([...replies], ["OK"]);
    assert.ok(peakBytes < bytesMax, `${peakBytes} of ${bytesMax} bytes`);
    const keys = (await client.call("KEYS", "{?}[0-9]*")) as string[];
    const isLong = (key: string): boolean => Number(key.slice(3)) < 2_000;
    const { length } = keys.filter(isLong);
    assert.ok(length > 2_000 && length < 4_000, `${length} long values`);
    assert.deepEqual(
      await client.call("MGET", ...keys),
      keys.map((key) => (isLong(key) ? key[1]!.repeat(4_000) : key.padEnd(100))),
    );
    const queued = await client.call("LLEN", "{a}queue");
    if (policy === "volatile-lru") assert.deepEqual([keys.length - length, queued], [3_000, 5_050]);
    else assert.ok(queued === 5_050 || queued === 0);
    const evicted = await subscriber.replies(7_000 - keys.length);
    assert.equal(new Set(evicted.map(String)).size, evicted.length);
  });

test("a merge is refused before any eviction if the source's keys alone would fill the target", async () => {
  await using cluster = await startFullShards("allkeys-random");
  using client = await cluster.client("n1");
  await client.pipeline(Array.from({ length: 4_000 }, (_, i) => ["SET", `{a}${i}`, "a".repeat(4_000)]));
  assert.match(await controlMerge(cluster, "forced", true), /^failed shard 0 has too little memory/);
  assert.equal(cluster.nodes.get("n1")!.replica.store.keyspace(0).keys, 2_000);
});

for (const named of ["n1", "n1.1"])
  test(`a backup at ${named} starts again if a merge erases a shard meanwhile`, async () => {
    await using cluster = await startShards(1, 5_000);
    using folder = new TemporaryFolder();
    const begin = async (phase: string): Promise<void> => {
      // The first snapshot has been read, and is about to be verified.
      if (phase === "reading" || !cluster.nodes.has("n1.1")) return;
      await merge(cluster, 2);
      await cluster.kill("n1.1");
    };
    await new BackupRun({
      file: join(folder.path, "all.kvorum"),
      target: { addresses: [cluster.addressOf(named)], username: undefined, password: undefined, db: 0 },
      isForced: false,
      allowsStale: false,
      progress: { begin, update() {}, stop() {} },
    }).save();
    assert.deepEqual(readdirSync(folder.path), ["all.kvorum"]);
  });

for (const mode of ["standalone", "cluster"])
  test(`a node reports the mode ${mode} again after its last merge`, async () => {
    await using cluster = await (mode === "cluster" ? ShardedCluster.start(1) : ShardedCluster.startSingle());
    const reports = async (): Promise<unknown[]> => {
      using client = await cluster.client("n1");
      const info = String(await client.call("INFO", "server", "replication", "cluster"));
      return [
        /mode,(\w+)/.exec(String(await client.call("HELLO")))![1],
        info.match(/^(?:redis_mode|cluster_enabled|role|connected_slaves):.*|^\w+/gm),
        await client.call("CONFIG", "GET", "cluster-enabled"),
      ];
    };
    const before = await reports();
    await cluster.split();
    assert.deepEqual([before[0], (await reports())[0]], [mode, "cluster"]);
    await merge(cluster, 2);
    await until(() => cluster.nodes.get("n1")!.replica.status!.configuration.members.length === 1);
    assert.deepEqual(await reports(), before);
    for (const id of ["n1.1", "n1"]) await cluster.kill(id);
    await (await cluster.startNode("n1")).ready;
    assert.deepEqual(await reports(), before);
    using client = await cluster.client("n1");
    assert.match(String(await client.call("CLUSTER", "SLOTS")), /^0,16383,/);
  });

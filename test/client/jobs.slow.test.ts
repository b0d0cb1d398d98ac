import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { KvClient, type KvClientError, type WorkerOptions } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster.ts";
import { Running } from "../support/command-line.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { ShardedCluster } from "../support/shards.ts";
import { testSize } from "../support/test-size.ts";
import { until, workloadTimeoutMs } from "../support/until.ts";
import { FaultProxy } from "./fault-proxy.ts";
import type { Counting } from "./worker-program.ts";
import { startWorker } from "./workers.ts";

function spawnWorker(addresses: readonly string[], options: WorkerOptions): Running {
  const args = [join(import.meta.dirname, "worker-program.js"), addresses.join(), JSON.stringify(options)];
  return new Running(process.execPath, args, { runMsMax: 600_000 });
}

test("jobs survive killed workers and leaders, and each finishing write happens once", async () => {
  const [total, rounds] = testSize([3_000, 2], [10_000, 10]);
  const ids = ["n1", "n2", "n3"];
  await using cluster = await Cluster.start(...ids);
  const addresses = ids.map((id) => cluster.clientsOf(id));
  await using client = new KvClient(addresses, { timeout: 60_000 });
  const [jobs, counts] = [client.jobs<Counting>("{jobs}"), client.hash("{jobs}counts")];
  const options = { concurrency: 25, takeOver: 1_500, backoff: Array<number>(30).fill(50) };
  const workers = [spawnWorker(addresses, options)];
  try {
    // The first worker suspends itself while it holds job 0, which another worker then finishes.
    await jobs.add({ number: 0, fault: "stop" });
    await until(
      async () => (await client.call("XPENDING", "{jobs}", "g").catch(() => null))?.toString()[0] === "1",
    );
    workers.push(spawnWorker(addresses, options), spawnWorker(addresses, options));
    let next = 1;
    const produce = async (end: number): Promise<void> => {
      while (next < end) {
        const number = next++;
        const fault = number % 50 === 0 ? "throw" : undefined;
        await jobs.add({ number, ms: 10, ...(fault && { fault }) }, { delay: number % 7 === 0 ? 100 : 0 });
      }
    };
    for (let round = 1; round <= rounds; round++) {
      const [first, share] = [next, total / rounds];
      const producing = Promise.all(Array.from({ length: 50 }, () => produce(round * share)));
      await until(async () => (await counts.size()) > first + share / 5, 20, workloadTimeoutMs);
      await workers.splice(1, 1)[0]!.kill();
      workers.push(spawnWorker(addresses, options));
      await until(async () => (await counts.size()) > first + share / 3, 20, workloadTimeoutMs);
      const leader = await cluster.leader("n1");
      await cluster.kill(leader);
      cluster.start(leader);
      await Promise.all([producing, cluster.serving(leader)]);
    }
    await until(async () => (await jobs.size()) === 0, 50, workloadTimeoutMs);
    process.kill(workers[0]!.pid, "SIGCONT");
    await workers[0]!.sees(/another worker finished 0\n/);

    const all = Object.entries(await counts.getAll());
    assert.deepEqual([all.length, all.filter(([, count]) => count !== "1")], [total, []]);
    assert.equal(await jobs.deadLetters.size(), 0);
    for (const worker of workers) assert.deepEqual([worker.isAlive, worker.stderr], [true, ""]);
    // The consumers of the killed workers are removed, and no auxiliary key remains.
    const consumers = async () => (await client.call("XINFO", "CONSUMERS", "{jobs}", "g")) as unknown[];
    await until(async () => (await consumers()).length <= workers.length, 50);
    assert.equal(await client.call("DBSIZE"), 2);
  } finally {
    await Promise.all(workers.map((worker) => worker.kill()));
  }
});

test("a job that kills every worker becomes a dead letter, and the jobs that ran beside it do not", async () => {
  await using node = await SpawnedNode.start();
  const address = `127.0.0.1:${node.port}`;
  await using client = new KvClient(address);
  const jobs = client.jobs<Counting>("{jobs}");
  await jobs.add({ number: 1, ms: 200 });
  await jobs.add({ number: 2, fault: "kill" });
  await jobs.add({ number: 3, ms: 200 });
  let deaths = 0;
  for (; ; deaths++) {
    await using worker = spawnWorker([address], { concurrency: 3, takeOver: 600, backoff: [0, 0] });
    await until(async () => !worker.isAlive || (await jobs.size()) === 0, 20);
    if (worker.isAlive) break;
  }
  assert.deepEqual([deaths, await client.hash("{jobs}counts").getAll()], [3, { 1: "1", 3: "1" }]);
  const [letter, ...others] = await jobs.deadLetters.range().toArray();
  const { payload, attempts, error } = letter!.fields;
  assert.deepEqual([payload, attempts, others], ['{"number":2,"fault":"kill"}', "3", []]);
  assert.match(String(error), /the worker died/);
});

test("a worker that is cut off learns that its claim expired, and a resent finish keeps its result", async () => {
  await using node = await SpawnedNode.start();
  await using proxy = await FaultProxy.before(node.port);
  await using direct = new KvClient(`127.0.0.1:${node.port}`);
  await using client = new KvClient(proxy.address);
  // The first transaction of a connection waits for a reply before it is sent.
  await client.transaction().get("count").commit();
  await direct.jobs("cut").add(1);
  let decision: unknown;
  await using _ = startWorker(
    client,
    "cut",
    async (job) => {
      proxy.begin("hold");
      const finishing = until(() => job.signal.aborted).then(() => job.done((tx) => tx.increment("count")));
      await until(() => direct.has("count"));
      proxy.begin("kill");
      proxy.begin("none");
      decision = await finishing;
    },
    { takeOver: 300 },
  );
  await until(() => decision !== undefined);
  assert.deepEqual([decision, await direct.get("count")], [{ held: true, results: [1] }, "1"]);
});

test("delays, retries, dead letters and finishing transactions work in every shard", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split(0);
  const { host, port } = cluster.addressOf("n1");
  await using client = new KvClient(`${host}:${port}`);
  for (const name of ["mails", "orders", "{tag}jobs", "a{b", "a}b", "a{}b", "b{", "c}"]) {
    const jobs = client.jobs(name);
    for (const payload of ["good", "bad"]) await jobs.add(payload, { delay: 5 });
    await using _ = startWorker(
      client,
      name,
      (job) =>
        job.payload === "bad"
          ? Promise.reject(new Error("bad"))
          : job.done((tx) => tx.add((keys) => keys.jobs(name).deadLetters.size())),
      { backoff: [5] },
      "g}{",
    );
    await until(async () => (await jobs.size()) === 0);
    const letters = await jobs.deadLetters.range().toArray();
    assert.deepEqual([name, letters.map(({ fields }) => fields.payload)], [name, ['"bad"']]);
  }
});

test("workers drain full shards, and the writes of done add a bounded amount", async () => {
  await using cluster = await ShardedCluster.start(1, { maxmemory: "8mb", "maxmemory-scope": "data" });
  await cluster.split(0);
  const { host, port } = cluster.addressOf("n1");
  await using client = new KvClient(`${host}:${port}`);
  const isFull = (error: KvClientError): false => (error.code === "OOM" ? false : assert.fail(error));
  // The tags are in different shards.
  for (const tag of ["{a}", "{b}"]) {
    const jobs = client.jobs(tag);
    let [added, calls, isInterrupted] = [0, 0, false];
    while (await jobs.add("x".repeat(50_000)).catch(isFull)) added++;
    const [concurrency, result] = [40, "x".repeat(200_000)];
    const results = client.hash(`${tag}results`);
    {
      await using _ = startWorker(
        client,
        tag,
        (job) => job.done((tx) => tx.add((keys) => keys.hash(`${tag}results`).set({ [job.id]: result }))),
        { concurrency, backoff: [], onInterrupted: () => (isInterrupted = true) },
      );
      await until(() => isInterrupted);
    }
    const stored = await results.size();
    assert.ok(stored < concurrency / 4, `${stored} results`);
    await using _ = startWorker(
      client,
      tag,
      (job) => ++calls && job.done((tx) => tx.increment(`${tag}sent`)),
      {
        concurrency: 10,
        backoff: [],
      },
    );
    await client.delete(`${tag}results`);
    await until(async () => (await jobs.size()) === 0, 20, workloadTimeoutMs);
    assert.deepEqual(
      [calls, await client.get(`${tag}sent`), await jobs.deadLetters.size()],
      [added - stored, String(added - stored), 0],
    );
  }
});

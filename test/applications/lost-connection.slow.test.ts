import assert from "node:assert/strict";
import { test } from "node:test";
import { Queue, Worker } from "bullmq";
import { Cluster, Redis } from "ioredis";
import { RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";
import Redlock from "redlock";
import { killAsLeader, patientCluster } from "../clients/leader.ts";
import { ids, sentinelOf, startSentinels } from "../sentinel/sentinels.ts";

/** A program whose connections lead to the leader. `name` keeps its keys apart from those of other programs. */
type Program = (client: Redis | Cluster, name: string, loseLeader: () => Promise<void>) => Promise<void>;

/** When the leader dies, one worker is in the middle of jobs, more jobs are queued, and another worker waits for its first one. */
const bullmq: Program = async (connection, name, loseLeader) => {
  const options = { connection, prefix: `{${name}}` };
  const [busy, idle] = [new Queue("busy", options), new Queue("idle", options)];
  const done: string[] = [];
  const added: string[] = [];
  const add = async (queue: Queue, count: number): Promise<void> => {
    const names = Array.from({ length: count }, (_, i) => `job-${added.length + i}`);
    // With an id of its own, a job that the client sends again is added once.
    await queue.addBulk(names.map((jobId) => ({ name: jobId, data: {}, opts: { jobId } })));
    added.push(...names);
  };
  let isLost = false;
  const work = async (job: { readonly name: string }): Promise<void> => {
    done.push(job.name);
    await until(() => isLost);
  };
  const concurrency = 5;
  // A worker resets its connection when a wait overruns `drainDelay` seconds, as one does that an election interrupts.
  const settings = { ...options, concurrency, drainDelay: 60 };
  const workers = [busy, idle].map((queue) => new Worker(queue.name, work, settings));
  for (const queue of [busy, idle]) queue.on("error", () => {});
  for (const worker of workers) worker.on("error", () => {});
  try {
    await Promise.all(workers.map((worker) => worker.waitUntilReady()));
    await add(busy, 15);
    await until(() => done.length === concurrency);
    await loseLeader();
    isLost = true;
    await add(busy, 5);
    await add(idle, 5);
    await until(
      async () => (await busy.getCompletedCount()) + (await idle.getCompletedCount()) === added.length,
    );
    assert.deepEqual(done.sort(), added.sort());
  } finally {
    isLost = true;
    await Promise.all([...workers, busy, idle].map((one) => one.close()));
  }
};

const redlock: Program = async (client, name, loseLeader) => {
  const locks = new Redlock([client], { retryCount: 0 });
  const held = await locks.lock(name, 600_000);
  await loseLeader();
  await assert.rejects(locks.lock(name, 600_000), { name: "LockError" });
  await (await held.extend(600_000)).unlock();
  await locks.lock(name, 600_000);
};

const rateLimiter: Program = async (storeClient, name, loseLeader) => {
  const limiter = new RateLimiterRedis({ storeClient, keyPrefix: name, points: 20, duration: 600 });
  await limiter.consume("visitor", 15);
  await loseLeader();
  assert.equal((await limiter.consume("visitor", 5)).consumedPoints, 20);
  await assert.rejects(limiter.consume("visitor"), RateLimiterRes);
};

const programs = {
  "bullmq does each job once": bullmq,
  "redlock keeps its lock": redlock,
  "rate-limiter-flexible keeps its count": rateLimiter,
};

test("applications lose their own connections with the leader", {
  concurrency: true,
  timeout: 120_000,
}, async (t) => {
  // On a busy machine members take seconds to compile the scripts of BullMQ.
  await using cluster = await startSentinels("--write-timeout", "60000");
  const leader = await cluster.leader("n1");
  // The workers of BullMQ insist on this option.
  const redisOptions = { maxRetriesPerRequest: null };
  const modes = {
    sentinel: () =>
      new Redis({ ...redisOptions, name: "mymaster", sentinels: ids.map((id) => sentinelOf(cluster, id)) }),
    cluster: () =>
      new Cluster(
        ids.map((id) => cluster.addressOf(id)),
        { ...patientCluster, redisOptions },
      ),
  };
  const cases = Object.entries(programs).flatMap(([claim, program]) =>
    Object.entries(modes).map(([mode, connect]) => ({ title: `${claim} in ${mode} mode`, program, connect })),
  );
  // The leader dies once, when each program is ready for that or has failed.
  const ready = new Set<number>();
  const lost = until(() => ready.size === cases.length).then(() => killAsLeader(cluster, leader));
  const runs = cases.map(({ title, program, connect }, i) =>
    t.test(title, async () => {
      const client = connect();
      client.on("error", () => {});
      try {
        await program(client, `program-${i}`, () => {
          ready.add(i);
          return lost;
        });
      } finally {
        ready.add(i);
        client.disconnect();
      }
    }),
  );
  await Promise.all([...runs, lost]);
});

async function until(isSo: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isSo())) await new Promise((resolve) => setTimeout(resolve, 20));
}

import assert from "node:assert/strict";
import { test } from "node:test";
import { countJobs, countSource } from "../../src/client/jobs/queue-scripts.ts";
import { VirtualJobs } from "./virtual-jobs.ts";

// Queues with the bundles of release 0.5.0.

const schedule = "jobs:delayed:g{jobs}";

/** Adds jobs with these delays, and packs them as a worker of 0.5.0 does. Resolves with their IDs. */
async function addBundled(run: VirtualJobs, delays: readonly number[]): Promise<string[]> {
  await run.call("XGROUP CREATE jobs g $ MKSTREAM").catch(() => {});
  const ids = await Promise.all(delays.map((delay) => run.jobs.add(delay, { delay })));
  await run.call("XREADGROUP GROUP g kvorum:delayed STREAMS jobs >");
  const jobs = ids.map((id, i) => [Number.parseInt(id, 10) + delays[i]!, id] as const);
  while (jobs.length > 0) {
    const bundle = jobs.splice(0, 32);
    const score = 8e15 + Math.min(...bundle.map(([due]) => due), 1e13);
    await run.call(`ZADD ${schedule} ${score} ${JSON.stringify(bundle.flat())}`);
  }
  return ids;
}

async function bundleCount(run: VirtualJobs): Promise<number> {
  const members = (await run.call(`ZRANGE ${schedule} 0 -1`)) as string[];
  return members.filter((member) => member.startsWith("[")).length;
}

async function countsOf(run: VirtualJobs): Promise<string> {
  return Object.values(await run.jobs.counts("g")).join(" ");
}

const repeated = (count: number, delay: number): number[] => Array<number>(count).fill(delay);

test("a worker unpacks all bundles before it starts a job, and those that appear later", async () => {
  await using run = await VirtualJobs.start();
  await addBundled(run, [...repeated(1_100, 60_000), ...repeated(32, 9e15)]);
  await run.jobs.add("now");
  const canary = run.startWorker(() => canary.stop());
  await run.pass(100);
  assert.deepEqual(
    [run.attempts.length, await bundleCount(run), await run.call(`ZCARD ${schedule}`)],
    [1, 0, 1_132],
  );
  assert.equal(run.timesOf("claimJobs").length, 2, "one call unpacks about 1,000 jobs");

  await addBundled(run, [300]);
  run.startWorker();
  await run.pass(500);
  assert.deepEqual(run.attempts.slice(1), ["300#1 at 400"]);
});

test("a job whose score is in the range of bundles does not hide them", async () => {
  await using run = await VirtualJobs.start();
  await addBundled(run, [200]);
  await run.call(`ZADD ${schedule} 8000000000000001 1-1 8000000000000002 1-2`);
  run.startWorker();
  await run.pass(300);
  assert.deepEqual([run.attempts, await run.call(`ZCARD ${schedule}`)], [["200#1 at 200"], 2]);
});

test("a worker unpacks bundles in a full store, and drains it", async () => {
  await using run = await VirtualJobs.start();
  await addBundled(run, [...repeated(32, 500), ...repeated(64, 60_000)]);
  await run.jobs.add("now");
  await run.call("CONFIG SET maxmemory 1");
  run.startWorker(undefined, { onInterrupted: assert.ifError });
  await run.pass(600);
  assert.deepEqual([run.attempts.length, await bundleCount(run), await countsOf(run)], [33, 0, "0 64 0 0"]);
});

test("counts and cancel treat a job in a bundle like any delayed job", async () => {
  await using run = await VirtualJobs.start();
  const failed = await run.jobs.add("fails", { delay: 50 });
  const worker = run.startWorker(() => Promise.reject(), { backoff: [60_000] });
  await run.pass(100);
  worker.stop();
  const ids = await addBundled(
    run,
    Array.from({ length: 1_100 }, (_, i) => (i % 20 ? 60_000 : 500)),
  );
  await run.jobs.add("new");
  assert.equal(await countsOf(run), "1 1101 0 0");
  await run.pass(700);
  assert.equal(await countsOf(run), "56 1046 0 0");
  const results = await Promise.all([ids[0]!, ids[1]!, ids[0]!, failed].map((id) => run.jobs.cancel(id)));
  assert.deepEqual([results, await countsOf(run)], [[true, true, false, false], "55 1045 0 0"]);
  run.startWorker(undefined, { concurrency: 100 });
  await run.pass(100);
  assert.deepEqual([run.attempts.length, await countsOf(run)], [56, "0 1045 0 0"]);
});

test("a count in several pages is not changed by a worker that unpacks and schedules between them", async () => {
  await using run = await VirtualJobs.start();
  await addBundled(run, [100, ...repeated(1_100, 60_000)]);
  await Promise.all(repeated(10, 60_000).map((delay) => run.jobs.add(delay, { delay })));
  await run.pass(200);
  const words = ["EVAL_RO", countSource, 3, "jobs", schedule, "jobs:dead{jobs}", "g"];
  const page = (cursors: readonly string[]) =>
    run.core.run({ kind: "read", words: [...words, ...cursors], convert: (reply) => reply }, undefined);
  const first = await countJobs(page, 1);
  assert.deepEqual(
    [first.counts.delayed, first.hasMoreJobs, Math.round(first.oldestMs / 100)],
    [999, true, 1],
  );
  const { counts } = await countJobs(async (cursors) => {
    if (cursors.length > 0) run.startWorker();
    await run.pass(50);
    return page(cursors);
  });
  assert.deepEqual(
    [counts, await bundleCount(run)],
    [{ waiting: 1, delayed: 1_110, running: 0, dead: 0 }, 0],
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { JobStream } from "../../src/client/api/job-stream.ts";
import { describeFailure } from "../../src/client/jobs/failure.ts";
import type { Job } from "../../src/client/jobs/job.ts";
import { failWith, VirtualJobs } from "./virtual-jobs.ts";

const never = (): Promise<never> => new Promise(() => {});
const fail = (): Promise<never> => Promise.reject(new Error("no"));

async function countsOf(run: VirtualJobs, group = "g"): Promise<string> {
  return Object.values(await run.jobs.counts(group)).join(" ");
}

async function warningsOf(action: () => Promise<void>): Promise<string[]> {
  const { emitWarning } = process;
  const warnings: string[] = [];
  process.emitWarning = (message) => void warnings.push(String(message));
  await action().finally(() => Object.assign(process, { emitWarning }));
  return warnings;
}

test("an attempt that exceeds its timeout fails, and its late done() applies nothing", async () => {
  await using run = await VirtualJobs.start("hangs", "quick");
  const hung: Job<unknown>[] = [];
  run.startWorker((job) => job.payload === "hangs" && hung.push(job) && never(), {
    timeout: 300,
    backoff: [100],
  });
  await run.pass(350);
  assert.deepEqual(await hung[0]!.done((tx) => tx.increment("late")), { held: false, results: [] });
  await run.pass(500);
  assert.deepEqual(run.attempts, ["hangs#1 at 0", "quick#1 at 300", "hangs#2 at 400"]);
  assert.deepEqual(
    run.errors,
    hung.map(({ signal }) => signal.reason),
  );
  assert.match(String(await run.deadLetters()), /^"hangs"#2 .*exceeded the timeout of 300 ms$/);
  assert.equal(await run.call("GET late"), null);
  for (const timeout of [-1, "5", Number.NaN])
    assert.throws(() => run.startWorker(undefined, { timeout } as object), /timeout: expected/);
});

test("a handler that hangs after done() has finished its job", async () => {
  await using run = await VirtualJobs.start("a", "b");
  run.startWorker((job) => job.done((tx) => tx.increment("n")).then(never), { timeout: 100 });
  await run.pass(300);
  assert.deepEqual([run.errors, await countsOf(run), await run.call("GET n")], [[], "0 0 0 0", "2"]);
});

test("an onError that throws or rejects is a warning, and the worker continues", async () => {
  await using run = await VirtualJobs.start("throws", "rejects", "last");
  const onError = (_: unknown, { payload }: Job<unknown>) => {
    if (payload === "throws") throw new Error("first");
    return Promise.reject(new Error("later"));
  };
  const worker = run.startWorker(fail, { backoff: [], onError });
  const warnings = await warningsOf(() => run.pass(100));
  assert.deepEqual(
    warnings,
    ["first", "later", "later"].map((text) => `onError threw: Error: ${text}`),
  );
  assert.deepEqual([worker.state, await countsOf(run)], ["running", "0 0 0 3"]);
});

test("a failure is described with its stack and causes, whatever was thrown", () => {
  const refused = Object.assign(new AggregateError([new Error("to ::1")]), {
    code: "ECONNREFUSED",
    token: "secret",
  });
  const error = new Error("x".repeat(100_000), { cause: refused });
  Object.assign(refused, { cause: error });
  const [text, , stack, , cause] = describeFailure(error);
  assert.equal(text!.length, 4_096);
  assert.match(stack!, /x\n +at .*queue-operations/);
  assert.match(cause!, /^AggregateError \(ECONNREFUSED\)\n +at .*\nCaused by: Error: to ::1\n/s);
  assert.doesNotMatch(cause!, /secret/);
  const response = { message: "denied", headers: { authorization: "secret" } };
  assert.equal(describeFailure(new Error("", { cause: response })).at(-1), "{ message: 'denied' }");
  const hostile = Object.defineProperty(new Error(), "message", { get: () => assert.fail() });
  for (const value of [undefined, Object.create(null), hostile]) assert.ok(describeFailure(value)[0]);
});

test("the dead letter of an error without stack frames names the handler", async () => {
  await using run = await VirtualJobs.start("a");
  const error = Object.assign(new TypeError("fetch failed"), { stack: "" });
  // `startWorker` wraps the handler in a function named `record`.
  run.startWorker(() => Promise.reject(error), { backoff: [] });
  await run.pass(100);
  const [letter] = await run.jobs.deadLetters.range().toArray();
  assert.equal(letter!.fields.stack, "TypeError: fetch failed\n    at record (<anonymous>)");
});

test("counts covers every state, before and after a worker has seen the jobs", async () => {
  await using run = await VirtualJobs.start();
  assert.equal(await countsOf(run), "0 0 0 0");
  for (const payload of ["fails", "runs", "waits"]) await run.jobs.add(payload);
  await run.jobs.add("soon", { delay: 400 });
  await Promise.all(Array.from({ length: 2_500 }, (_, i) => run.jobs.add(i, { delay: i % 2 ? 60_000 : 0 })));
  await run.call("XADD jobs:dead{jobs} * group other");
  assert.equal(await countsOf(run), "1253 1251 0 0");
  const worker = run.startWorker((job) => (job.payload === "runs" ? run.pass(1_000) : fail()), {
    backoff: [200],
  });
  await run.pass(100);
  assert.equal(await countsOf(run), "1251 1252 1 0");
  worker.stop();
  await run.pass(1_000);
  assert.deepEqual([await countsOf(run), await countsOf(run, "other")], ["1253 1250 0 0", "1253 1250 0 1"]);
});

for (const key of ["jobs", "{tag}jobs"])
  test(`cancel removes a job of ${key} from all groups, unless one has started it`, async () => {
    await using run = await VirtualJobs.start();
    const jobs = new JobStream(run.core, key);
    const later = await jobs.add("later", { delay: 60_000 });
    const [finished, failed, running] = [
      await jobs.add("ends"),
      await jobs.add("fails"),
      await jobs.add("runs"),
    ];
    const waiting = await jobs.add("waits");
    await run.call(`XGROUP CREATE ${key} idle 0`);
    const handle = ({ payload }: Job<unknown>) =>
      payload === "runs" ? run.pass(500) : payload === "fails" && fail();
    run.startWorker(handle, {}, key, "a{%}");
    await run.pass(100);
    const results: boolean[] = [];
    for (const id of [later, waiting, later, finished, failed, running, "1-1", "nope"])
      results.push(await jobs.cancel(id));
    assert.equal(String(results), "true,true,false,false,false,false,false,false");
    assert.deepEqual(await jobs.counts("a{%}"), { waiting: 0, delayed: 1, running: 1, dead: 0 });
    assert.deepEqual(await run.call(`ZRANGE ${await run.call("KEYS *delayed*")} 0 -1`), [failed]);
    await run.pass(500);
  });

test("retry runs a job again under its ID, only for the group that failed", async () => {
  await using run = await VirtualJobs.start("a", "b");
  const seen: string[] = [];
  const start = (group: string, handler: () => unknown) =>
    run.startWorker(
      (job) => seen.push(`${group} ${job.id}#${job.attempt}`) && handler(),
      { backoff: [] },
      "jobs",
      group,
    );
  await run.call("XGROUP CREATE jobs billing 0");
  const first = [start("g", fail), start("billing", () => {})];
  await run.pass(100);
  for (const worker of first) worker.stop();
  await run.pass(100);
  await run.call("XGROUP CREATE jobs later 0");
  const backlog = await run.jobs.add("c");
  const [letter] = await run.jobs.deadLetters.range().toArray();
  seen.length = 0;
  assert.deepEqual([await run.jobs.retry(letter!.id), await run.jobs.retry(letter!.id)], [true, false]);
  assert.deepEqual([await countsOf(run), await countsOf(run, "billing")], ["2 0 0 1", "1 0 0 0"]);
  for (const group of ["g", "billing", "later"]) start(group, () => {});
  await run.pass(100);
  const expected = [
    `g ${letter!.fields.job}`,
    ...["g", "billing", "later"].map((group) => `${group} ${backlog}`),
  ];
  assert.deepEqual(seen.sort(), expected.map((line) => `${line}#1`).sort());
  assert.equal(await run.jobs.size(), 0);
});

test("retry works while another group still needs the job, and keeps a letter that it cannot retry", async () => {
  await using run = await VirtualJobs.start("a");
  await run.call("XGROUP CREATE jobs slow 0");
  await run.call("XADD jobs * to ada");
  const worker = run.startWorker(() => run.attempts.length === 1 && fail(), { backoff: [] });
  await run.pass(100);
  const [valid, invalid] = await run.jobs.deadLetters.range().toArray();
  await assert.rejects(run.jobs.retry(invalid!.id), /no valid payload/);
  await run.call("CONFIG SET maxmemory 1");
  await run.jobs.retry(valid!.id);
  await run.call("CONFIG SET maxmemory 0");
  await run.pass(1_100);
  assert.deepEqual(
    [run.attempts.length, await countsOf(run), await countsOf(run, "slow")],
    [2, "0 0 0 1", "2 0 0 0"],
  );
  worker.stop();
  const orphan = await run.call("XADD jobs:dead{jobs} * job 1-1 group gone payload 1");
  await assert.rejects(run.jobs.retry(String(orphan)), { code: "NOGROUP" });
  assert.equal(await run.jobs.deadLetters.size(), 2);
});

test("a worker keeps the entries that its group has skipped", async () => {
  for (const lines of [["CREATE jobs g $"], ["CREATE jobs g 0", "SETID jobs g $"]]) {
    await using run = await VirtualJobs.start("old", "older");
    for (const line of lines) await run.call(`XGROUP ${line}`);
    await run.jobs.add("new");
    run.startWorker();
    await run.pass(3_000);
    assert.deepEqual([run.attempts, await run.jobs.size()], [["new#1 at 0"], 2]);
    await run.call("XGROUP SETID jobs g 0");
    await run.pass(1_100);
    assert.deepEqual([run.attempts.length, await run.jobs.size()], [3, 0]);
  }
});

test("XTRIM with ACKED deletes the jobs that only a destroyed group has needed", async () => {
  await using run = await VirtualJobs.start();
  await run.call("XGROUP CREATE jobs retired 0 MKSTREAM");
  await run.jobs.add("later", { delay: 60_000 });
  await Promise.all(Array.from({ length: 600 }, (_, i) => run.jobs.add(i)));
  const worker = run.startWorker(undefined, { concurrency: 100 });
  await run.pass(2_000);
  worker.stop();
  await run.pass(100);
  await run.jobs.add("waiting");
  await run.call("XGROUP DESTROY jobs retired");
  assert.deepEqual([run.attempts.length, await run.jobs.size()], [600, 602]);
  await run.call("XTRIM jobs MAXLEN 0 ACKED");
  assert.deepEqual([await run.jobs.size(), await countsOf(run)], [2, "1 1 0 0"]);
});

test("a run of delayed jobs is scheduled in batches, and the due jobs after it keep their order", async () => {
  await using run = await VirtualJobs.start();
  await Promise.all(Array.from({ length: 2_000 }, () => run.jobs.add("later", { delay: 60_000 })));
  for (const payload of ["a", "b", "c"]) await run.jobs.add(payload);
  run.startWorker();
  await run.pass(100);
  assert.deepEqual([run.attempts, await countsOf(run)], [["a#1 at 0", "b#1 at 0", "c#1 at 0"], "0 2000 0 0"]);
  const reads = /cmdstat_xreadgroup:calls=(\d+)/.exec(String(await run.call("INFO commandstats")))![1];
  assert.ok(Number(reads) < 100, `${reads} reads`);
});

test("a worker continues without reading ahead if that exceeds the memory of a script", async () => {
  await using run = await VirtualJobs.start("a");
  run.faults.claimJobs = [failWith("TOO_LARGE", "injected")];
  const worker = run.startWorker();
  await run.pass(50);
  assert.deepEqual([worker.state, run.attempts], ["running", ["a#1 at 0"]]);
});

test("retry is refused while a newer group would receive the job", async () => {
  await using run = await VirtualJobs.start();
  await run.jobs.add("older", { delay: 60_000 });
  await run.jobs.add("fails");
  run.startWorker(fail, { backoff: [] });
  await run.pass(50);
  await run.call("XGROUP CREATE jobs newer 0");
  const [letter] = await run.jobs.deadLetters.range().toArray();
  await assert.rejects(run.jobs.retry(letter!.id), /group "newer" would receive the job too/);
  run.startWorker(undefined, {}, "jobs", "newer");
  await run.pass(50);
  assert.ok(await run.jobs.retry(letter!.id));
  assert.deepEqual([await countsOf(run), await countsOf(run, "newer")], ["1 1 0 0", "0 1 0 0"]);
});

test("a worker warns once if its jobs can be evicted", async () => {
  for (const [settings, count] of [
    ["maxmemory-policy allkeys-lru", 1],
    ["maxmemory-policy volatile-lru", 0],
    ["maxmemory-databases 0,0,allkeys-lru", 1],
    ["maxmemory-policy allkeys-lru maxmemory-databases 0,0,noeviction", 0],
  ] as const) {
    await using run = await VirtualJobs.start("a");
    await run.call(`CONFIG SET ${settings}`);
    run.startWorker();
    const warnings = await warningsOf(() => run.pass(3_000));
    assert.equal(warnings.filter((text) => text.includes("can be evicted")).length, count);
  }
});

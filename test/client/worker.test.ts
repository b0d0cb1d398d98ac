import assert from "node:assert/strict";
import { test } from "node:test";
import { Claims } from "../../src/client/coordination/claims.ts";
import { Consumer } from "../../src/client/coordination/consumer.ts";
import type { Job } from "../../src/client/jobs/job.ts";
import { encodeRenames } from "../../src/protocol/commands/renames.ts";
import { type Fault, failWith, VirtualJobs } from "./virtual-jobs.ts";

const unreachable = failWith("UNREACHABLE", "injected");
const denied = failWith("NOPERM", "injected");
const losesReply =
  (code: string): Fault =>
  (send) =>
    send().then(() => failWith(code, "injected")(send));
const returned = "kvorum:returned";

test("an idle worker polls every second, and receives new jobs through a blocked read", async () => {
  await using run = await VirtualJobs.start();
  const worker = run.startWorker();
  await run.pass(1_200);
  await run.jobs.add("new", { delay: 0 });
  await run.pass(1_000);
  await run.jobs.add("delayed", { delay: 299.5 });
  await run.pass(500);
  assert.deepEqual(run.attempts, ["new#1 at 1200", "delayed#1 at 2500"]);
  assert.deepEqual(
    ["XGROUP", "claimJobs", "XREADGROUP", "release", "EXEC"].map((name) => run.timesOf(name)),
    [[0], [0, 1_000, 2_000, 2_200, 2_500, 2_500], [0, 1_000, 1_200, 2_000, 2_200, 2_500], [2_200], []],
  );
  assert.match(String(await run.call("INFO clients")), /connected_clients:2\b/);
  worker.stop();
  await run.pass(50);
  assert.equal(worker.state, "stopped");
});

test("options and payloads are validated, and a delay is stored in whole milliseconds", async () => {
  await using run = await VirtualJobs.start();
  for (const options of [
    { concurrency: 0 },
    { takeOver: 1.5 },
    { backoff: [-1] },
    { backoff: ["1"] },
    { backoff: 5 },
  ])
    assert.throws(() => run.startWorker(undefined, options as object), { code: "ERR" });
  for (const delay of ["5", Number.NaN])
    await assert.rejects(run.jobs.add(1, { delay } as object), /delay: expected/);
  for (const options of [{}, { delay: -1 }, { delay: 0.5 }]) await run.jobs.add(1, options);
  const entries = (await run.call("XRANGE jobs - +")) as unknown[][];
  assert.deepEqual(
    entries.map(([, fields]) => String(fields)),
    ["payload,1", "payload,1", "payload,1,delay,1"],
  );
});

test("a worker claims only what it can start, and completes its running jobs when it is stopped", async () => {
  await using run = await VirtualJobs.start(100, 900, 500, 1);
  run.faults.XACKDEL = [(send) => run.pass(100).then(send)];
  const worker = run.startWorker((job) => run.pass(Number(job.payload)), { concurrency: 2 });
  await run.pass(300);
  worker.stop();
  await run.pass(100);
  assert.deepEqual([worker.state, await run.owners()], ["running", ["consumer", "consumer"]]);
  await run.pass(600);
  assert.deepEqual(run.attempts, ["100#1 at 0", "900#1 at 0", "500#1 at 100"]);
  assert.deepEqual([worker.state, await run.jobs.size(), run.timesOf("claimJobs")], ["stopped", 1, [0, 100]]);
  assert.deepEqual(await run.call("XINFO CONSUMERS jobs g"), []);
});

test("a job that arrives after the stop is returned", async () => {
  await using run = await VirtualJobs.start("a");
  run.faults.claimJobs = [(send) => send().finally(() => worker.stop())];
  const worker = run.startWorker();
  await run.pass(50);
  assert.deepEqual([run.attempts, await run.owners()], [[], [returned]]);
});

test("a failed job is retried after each backoff, and then becomes a dead letter", async () => {
  await using run = await VirtualJobs.start();
  run.startWorker((job) => Promise.reject(job.attempt), { backoff: [200, 0, 399.5] });
  await run.pass(100);
  await run.jobs.add("a");
  await run.pass(700);
  assert.deepEqual(run.attempts, ["a#1 at 100", "a#2 at 300", "a#3 at 300", "a#4 at 700"]);
  assert.deepEqual(
    [run.errors, await run.deadLetters(), await run.jobs.size()],
    [[1, 2, 3, 4], ['"a"#4 4'], 0],
  );
});

test("a dead letter describes any error, and an invalid entry does not reach the handler", async () => {
  const errors = [new RangeError("bad"), { code: 7 }, `a${"x".repeat(5_000)}`];
  await using run = await VirtualJobs.start(...errors.keys());
  run.startWorker((job) => Promise.reject(errors[Number(job.payload)]), { backoff: [] });
  for (const fields of ["payload {", "to ada"])
    await run.pass(100).then(() => run.call(`XADD jobs * ${fields}`));
  await run.pass(100);
  const invalid = "#1 the entry has no payload field with valid JSON; add jobs with jobs(key).add";
  assert.deepEqual(await run.deadLetters(), [
    "0#1 RangeError: bad",
    "1#1 { code: 7 }",
    `2#1 a${"x".repeat(4_095)}`,
    `{${invalid}`,
    `["to","ada"]${invalid}`,
  ]);
});

test("overdue jobs are searched twice per takeOver, and their last attempts run one at a time", async () => {
  await using run = await VirtualJobs.start("a", "b");
  await run.call("XGROUP CREATE jobs g 0");
  await run.call("XREADGROUP GROUP g dead STREAMS jobs >");
  await run.pass(1_000);
  run.startWorker(() => run.pass(2_500), { takeOver: 3_600, concurrency: 3, backoff: [0] });
  await run.pass(7_500);
  assert.match(String(run.attempts), /^a#2 at 50..,b#2 at 80..$/);
});

test("a worker renews the claim of a running job three times per takeOver, also after it was stopped", async () => {
  await using run = await VirtualJobs.start("a");
  const options = { takeOver: 600 };
  const worker = run.startWorker((job) => run.pass(1_100).then(() => job.signal.throwIfAborted()), options);
  await run.pass(50);
  worker.stop();
  run.startWorker(undefined, options);
  await run.pass(1_500);
  assert.deepEqual(
    [run.attempts, run.errors, run.timesOf("renew")],
    [["a#1 at 0"], [], [200, 400, 600, 800, 1_000]],
  );
});

test("a claim is still renewed after its finishing transaction was rejected", async () => {
  await using run = await VirtualJobs.start("a");
  const handler = async (job: Job<unknown>): Promise<void> => {
    await assert.rejects(job.done((tx) => tx.set("a", 1, { x: 1 } as object)));
    await run.pass(2_500);
    await job.done();
  };
  run.startWorker(handler, { takeOver: 900, concurrency: 2 });
  await run.pass(2_600);
  assert.deepEqual([run.attempts, run.errors, await run.jobs.size()], [["a#1 at 0"], [], 0]);
});

const takeOver = (run: VirtualJobs, { id }: Job<unknown>) => run.call(`XCLAIM jobs g other 0 ${id}`);
const losses: Record<string, [cause: (run: VirtualJobs, job: Job<unknown>) => unknown, RegExp]> = {
  "is aborted after a takeover": [takeOver, /^200 .*taken over/],
  "is aborted after a rejected finish and a takeover": [
    (run, job) => {
      run.faults.XACKDEL = [denied];
      return job.done().catch(() => takeOver(run, job));
    },
    /^200 .*taken over/,
  ],
  "is aborted when no renewal has succeeded for takeOver": [
    (run) =>
      Object.assign(run.faults, {
        renew: [(send) => send(), ...Array<Fault>(4).fill(unreachable)] as Fault[],
      }),
    /^1000 .*could not be renewed/,
  ],
  "is aborted when the client is closed": [(run) => run.core.close(), /^0 .*client was closed/],
  "is not aborted by its own finish": [
    (run, job) => {
      run.faults.XACKDEL = [(send) => send().finally(() => run.pass(300))];
      return job.done().then(() => run.core.close());
    },
    /^$/,
  ],
};
for (const [name, [cause, expected]] of Object.entries(losses))
  test(`the signal of a job ${name}`, async () => {
    await using run = await VirtualJobs.start("a");
    let loss = "";
    const handler = async (job: Job<unknown>): Promise<void> => {
      job.signal.onabort = () => {
        loss = `${run.nowMs} ${job.signal.reason}`;
      };
      await cause(run, job);
      await run.pass(2_000);
    };
    run.startWorker(handler, { takeOver: 600, concurrency: 2 });
    await run.pass(1_100);
    assert.match(loss, expected);
    assert.deepEqual(run.attempts, ["a#1 at 0"]);
  });

test("a finish executes its writes once, and leaves no other key", async () => {
  await using run = await VirtualJobs.start("a", "b");
  const decisions: unknown[] = [];
  run.startWorker(async (job) => {
    if (job.payload === "b") decisions.push(await job.done());
    decisions.push(await job.done((tx) => tx.increment("sent")), await job.done());
  });
  await run.pass(100);
  const late = { held: false, results: [] };
  assert.deepEqual(decisions, [{ held: true, results: [1] }, late, { held: true, results: [] }, late, late]);
  assert.deepEqual(
    [await run.call("GET sent"), await run.call("DBSIZE"), run.timesOf("XACKDEL").length],
    ["1", 2, 3],
  );
});

test("a finish that was not applied is retried, and one with a failed command becomes a dead letter", async () => {
  await using run = await VirtualJobs.start("a");
  const cause = new Error("cause");
  run.faults.EXEC = [
    failWith("ERR", "", "no", { cause }),
    failWith("ERR", "", "yes"),
    failWith("TOO_LARGE", "", "no"),
    () => Promise.reject(undefined),
  ];
  run.faults.reportFailedWrite = [unreachable];
  const handler = (job: Job<unknown>): Promise<void> => {
    const payload = job.attempt === 1 ? undefined : 1;
    void job.done((tx) => tx.increment("jobs").add((keys) => keys.jobs("next").add(payload)));
    return run.pass(10);
  };
  run.startWorker(handler, { backoff: Array(9).fill(0) });
  await run.pass(300);
  assert.match(String(await run.deadLetters()), /^"a"#6 [^#]*wrong kind of value[^#]*$/);
  assert.deepEqual([run.timesOf("reportFailedWrite").length, await run.call("XLEN next")], [2, 1]);
});

test("a job is not finished if the user may not set its marker", async () => {
  await using run = await VirtualJobs.start("a");
  await run.call("ACL SETUSER default -set");
  run.startWorker((job) => job.done((tx) => tx.increment("sent")));
  await run.pass(100);
  assert.match(String(run.errors), /permission for SET/);
  assert.deepEqual([await run.owners(), await run.deadLetters()], [["kvorum:delayed"], []]);
});

test("a failed fetch is reported once and retried with backoff, and a lost delivery uses no attempt", async () => {
  await using run = await VirtualJobs.start("a");
  run.faults.claimJobs = [losesReply("UNKNOWN_OUTCOME")];
  run.faults.release = [failWith("REPLY_NOT_KEPT", ""), unreachable];
  const interruptions: string[] = [];
  run.startWorker(undefined, { onInterrupted: ({ code }) => interruptions.push(code) });
  await run.pass(1_100);
  assert.deepEqual(
    [run.attempts, run.timesOf("release"), interruptions],
    [["a#1 at 1000"], [50, 150, 350], ["UNKNOWN_OUTCOME"]],
  );
});

for (const request of ["XACKDEL", "failJob"]) {
  const handler = (): void => assert.equal(request, "XACKDEL");

  test(`${request} is retried with backoff until the worker is stopped`, async () => {
    await using run = await VirtualJobs.start("a");
    run.faults[request] = Array(4).fill(unreachable);
    const worker = run.startWorker(handler);
    await run.pass(250);
    worker.stop();
    await run.pass(50);
    assert.deepEqual(
      [run.timesOf(request), worker.state, await run.owners()],
      [[0, 50, 150, 250], "UNREACHABLE", ["consumer"]],
    );
  });
}

for (const [request, code, state] of [
  ["XGROUP", "NOPERM", "NOPERM"],
  ["XGROUP", "OOM", "running"],
  ["claimJobs", "NOPERM", "NOPERM"],
  ["XACKDEL", "NOPERM", "NOPERM"],
  ["XACKDEL", "NOGROUP", "running"],
] as const)
  test(`a worker ${state === code ? "fails" : "continues"} after ${code} for ${request}`, async () => {
    await using run = await VirtualJobs.start("a");
    run.faults[request] = [failWith(code, "injected")];
    const worker = run.startWorker(undefined, { takeOver: 300 });
    await run.pass(600);
    assert.deepEqual(
      [worker.state, await run.jobs.size(), run.timesOf("renew")],
      [state, Number(state === code), []],
    );
  });

test("a worker ends without an error when its client is closed", async () => {
  await using run = await VirtualJobs.start("a");
  const worker = run.startWorker(() => run.core.close());
  await run.pass(100);
  assert.equal(worker.state, "stopped");
});

for (const way of ["abort", "return"])
  test(`a loop that stops by ${way} returns only the entries that it has not received`, async () => {
    await using run = await VirtualJobs.start("done", "skipped", "current", "prefetched");
    const stop = new AbortController();
    const tasks = new Consumer(run.coordinator, "jobs", "g", { signal: stop.signal }).tasks();
    await (await tasks.next()).value!.done();
    await tasks.next();
    await tasks.next();
    if (way === "return") await tasks.return();
    stop.abort();
    assert.deepEqual([await run.owners(), run.timesOf("release")], [["consumer", "consumer", returned], [0]]);
    const other = new Consumer(run.coordinator, "jobs", "g", { takeOver: 400 }).tasks();
    for (const expected of [
      ['"prefetched"', 0],
      ['"skipped"', 400],
    ])
      assert.deepEqual(
        [(await other.next()).value!.fields, run.nowMs],
        [{ payload: expected[0] }, expected[1]],
      );
  });

test("a loop works without the permission for scripts, also after an interruption", async () => {
  await using run = await VirtualJobs.start("a");
  await run.call("ACL SETUSER default -@scripting");
  Object.assign(run.faults, { XREADGROUP: [unreachable] });
  const { value } = await new Consumer(run.coordinator, "jobs", "g", {}).tasks().next();
  assert.deepEqual(value!.fields, { payload: '"a"' });
});

for (const disabled of ["eval evalsha", "eval", "evalsha", "script", "xpending"])
  test(`a loop receives new and returned entries without the commands: ${disabled}`, async () => {
    const renamedCommands = encodeRenames(new Map(disabled.split(" ").map((name) => [name, ""])));
    await using run = await VirtualJobs.startWith({ renamedCommands }, "returned", "new");
    await run.call("XGROUP CREATE jobs g 0");
    await run.call(`XREADGROUP GROUP g ${returned} COUNT 1 STREAMS jobs >`);
    const payloads: unknown[] = [];
    for await (const task of new Consumer(run.coordinator, "jobs", "g", { takeOver: 12_000 }).tasks()) {
      await task.done();
      if (payloads.push((task.fields as { payload: string }).payload) === 2) break;
    }
    assert.deepEqual(payloads.sort(), ['"new"', '"returned"']);
  });

test("an idle loop writes once in ten seconds, and receives returned entries within a second", async () => {
  await using run = await VirtualJobs.start("a", "b");
  const busy = new Consumer(run.coordinator, "jobs", "g", {}).tasks();
  await busy.next();
  run.requests.length = 0;
  const idle = new Consumer(run.coordinator, "jobs", "g", {}).tasks();
  const next = idle.next();
  await run.pass(11_500);
  const writes = run.requests.filter(([name]) => name !== "XPENDING").map(([name]) => name);
  assert.deepEqual(writes, ["findDenied", "XGROUP", "XAUTOCLAIM", "XREADGROUP", "XREADGROUP"]);
  await busy.return();
  assert.deepEqual([(await next).value!.fields, run.nowMs], [{ payload: '"b"' }, 12_000]);
  // The canceled read must not take an entry while the application is busy.
  await run.pass(50);
  await run.jobs.add("c");
  assert.deepEqual(await run.owners(), ["consumer", "consumer"]);
  assert.deepEqual([(await idle.next()).value!.fields, run.nowMs], [{ payload: '"c"' }, 12_050]);
});

test("a slow poll moves the blocked read to a new connection, without an interruption", async () => {
  await using run = await VirtualJobs.start();
  const next = new Consumer(run.coordinator, "jobs", "g", { onInterrupted: assert.ifError }).tasks().next();
  await run.pass(500);
  run.faults.XPENDING = [(send) => run.pass(1_500).then(send)];
  await run.pass(2_500);
  assert.deepEqual(run.timesOf("XREADGROUP"), [0, 2_500]);
  await run.jobs.add("a");
  assert.deepEqual([(await next).value!.fields, run.nowMs], [{ payload: '"a"' }, 3_000]);
});

test("a poll that fails during a blocked read is reported as an interruption", async () => {
  await using run = await VirtualJobs.start();
  const onInterrupted = (error: Error): void => void run.errors.push(error.message);
  const next = new Consumer(run.coordinator, "jobs", "g", { onInterrupted }).tasks().next();
  await run.pass(500);
  run.faults.XPENDING = [unreachable];
  await run.pass(1_000);
  await run.jobs.add("a");
  assert.deepEqual([(await next).value!.fields, run.errors], [{ payload: '"a"' }, ["injected"]]);
});

test("an abandoned entry counts as started until it is finished, or twice takeOver has passed", async () => {
  await using run = await VirtualJobs.start();
  const claims = new Claims(run.coordinator, 100);
  const [old, again, late, finished] = ["old", "again", "late", "finished"].map((id) => claims.add(id));
  claims.finish(finished!);
  for (const claim of [old, again, late, finished]) claims.abandon(claim!);
  claims.finish(late!);
  await run.pass(200);
  claims.add("again");
  assert.deepEqual(claims.started, ["again", "old"]);
  await run.pass(1);
  claims.add("new");
  assert.deepEqual(claims.started, ["again", "new"]);
});

test("the interval and the timeout of renewals are bounded", async () => {
  await using run = await VirtualJobs.start();
  for (const [takeOverMs, ...expected] of [
    [1, 10, 1_000],
    [9_000, 3_000, 3_000],
    [1e9, 60_000, 60_000],
  ]) {
    const [times, end] = [[] as number[], new AbortController()];
    const until = async (ms: number): Promise<void> => void times.push(ms);
    const claims = new Claims({ ...run.coordinator, monotonicMs: () => 0, until }, takeOverMs!);
    claims.add("a");
    await claims.renewUntil(end.signal, async (_, timeoutMs) => {
      times.push(timeoutMs);
      end.abort();
      return [];
    });
    assert.deepEqual(times.slice(0, 2), expected);
  }
});

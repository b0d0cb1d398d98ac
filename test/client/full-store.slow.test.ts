import assert from "node:assert/strict";
import { test } from "node:test";
import { Consumer } from "../../src/client/coordination/consumer.ts";
import { KvClientError } from "../../src/client/errors.ts";
import type { JobWrites } from "../../src/client/jobs/job.ts";
import type { JobHandler } from "../../src/client/jobs/worker.ts";
import { counting, fullStore, interruptions, store, transaction } from "./full-store.ts";
import { type Fault, failWith, VirtualJobs } from "./virtual-jobs.ts";

/** Workers in a store that is full or unavailable. */
for (const limit of [
  "maxmemory 1 maxmemory-policy noeviction",
  "maxmemory 1 maxmemory-policy volatile-lru",
  "maxmemory-databases 0,1,noeviction",
  "maxmemory-databases 0,1,volatile-lru",
])
  for (const [name, writes] of Object.entries(counting))
    test(`a new group drains a full store with ${limit} and a ${name} in done`, async () => {
      await using run = await VirtualJobs.start("good", "bad");
      await run.jobs.add("delayed", { delay: 300 });
      await run.call(`CONFIG SET ${limit}`);
      await run.pass(100);
      await assert.rejects(run.jobs.add("more"), { code: "OOM" });
      run.startWorker((job) => (job.payload === "bad" ? Promise.reject("no") : job.done(writes)), {
        backoff: [100],
        onInterrupted: assert.ifError,
      });
      await run.pass(500);
      assert.deepEqual(
        [run.attempts.length, await run.call("GET sent"), await run.deadLetters(), await run.jobs.size()],
        [4, "2", ['"bad"#2 no'], 0],
      );
    });

test("other transactions get OOM in a full store", async () => {
  await using run = await fullStore("a");
  const [acknowledge, condition] = ["XACK jobs g 0-1", "IF jobs VERSION > 0"];
  for (const first of [[acknowledge], [condition], ["DEL other", condition], [condition, acknowledge]]) {
    const commands = [...first, "SET key 1"].map((line) => ({
      kind: "write" as const,
      words: line.split(" "),
      convert: String,
    }));
    await assert.rejects(run.core.runAll(commands, undefined), { code: "OOM" }, String(first));
  }
});

test("a full store discards the whole of a transaction that begins with an application's script", async () => {
  await using run = await fullStore("a");
  const script = ["EVAL", store.source, 1, "key", 1];
  const discarded = transaction(run, script, ["IF", "jobs", "VERSION", ">", 0], ["INCR", "count"]);
  await assert.rejects(discarded, { code: "OOM", applied: "no" });
  assert.equal(await run.call("EXISTS key count"), 0);
});

const write = (run: VirtualJobs, timeout?: number): Promise<unknown> =>
  run.core.run(
    { kind: "write", words: ["INCR", "sent"], convert: String },
    timeout ? { timeout } : undefined,
  );

test("a job whose handler gets OOM waits for space without using an attempt or delaying other jobs", async () => {
  await using run = await fullStore("writes", "wraps", "other", "bad");
  const { codes, onInterrupted } = interruptions();
  const handler: JobHandler<unknown> = async ({ payload }) => {
    if (payload === "bad") throw new Error("no");
    if (payload === "writes") await write(run);
    if (payload === "wraps")
      await write(run).catch((cause) => Promise.reject(new Error("failed", { cause })));
  };
  const options = { backoff: [], takeOver: 900, onInterrupted };
  const first = run.startWorker(handler, options);
  await run.pass(3_000);
  first.stop();
  run.startWorker(handler, options);
  await run.pass(3_000);
  assert.deepEqual([run.attempts.length, await run.jobs.size(), codes], [4, 2, ["OOM", "OOM"]]);
  await run.call("CONFIG SET maxmemory 0");
  await run.pass(2_000);
  assert.deepEqual(
    [
      run.attempts.slice(4).map((text) => text.split(" ")[0]),
      await run.call("GET sent"),
      await run.deadLetters(),
    ],
    [["writes#1", "wraps#1"], "2", ['"bad"#1 Error: no']],
  );
});

test("a worker whose handler always gets OOM does not start the whole backlog", async () => {
  await using run = await fullStore(...Array.from({ length: 50 }, (_, i) => i));
  run.startWorker(() => write(run), { backoff: [], concurrency: 2, onInterrupted: () => {} });
  await run.pass(5_000);
  assert.ok(run.attempts.length <= 12, `${run.attempts.length} jobs were started`);
  await run.call("CONFIG SET maxmemory 0");
  await run.pass(8_000);
  assert.deepEqual([await run.call("GET sent"), await run.jobs.size()], ["50", 0]);
});

test("a worker does not pause while jobs succeed between the refused ones", async () => {
  await using run = await fullStore(...Array.from({ length: 22 }, (_, i) => i % 2));
  run.startWorker(({ payload }) => payload === 0 && write(run), { onInterrupted: () => {} });
  await run.pass(500);
  assert.equal(run.attempts.length, 22);
});

test("a handler's OOM uses no attempt if there is space again at once, and is not repeated in a loop", async () => {
  await using run = await VirtualJobs.start("always", "once");
  const calls = (name: string): number => run.attempts.filter((text) => text.startsWith(name)).length;
  const handler: JobHandler<unknown> = async ({ payload }) => {
    if (payload === "once" && calls("once") > 1) return;
    await run.call("CONFIG SET maxmemory 1");
    await write(run).finally(() => run.call("CONFIG SET maxmemory 0"));
  };
  run.startWorker(handler, { backoff: [], onInterrupted: () => {} });
  await run.pass(20_000);
  assert.ok(calls("always") >= 2 && calls("always") <= 5, String(run.attempts));
  assert.deepEqual([calls("once"), await run.jobs.size(), await run.deadLetters()], [2, 1, []]);
});

const readOnlyScript = (run: VirtualJobs, timeout: number): Promise<unknown> =>
  run.core.run({ kind: "read", words: ["EVAL_RO", "return 1", 0], convert: String }, { timeout });

/** Requests that time out after 500 ms, and for how long the store may then be silent before that is an outage. */
const timeouts: Record<string, [request: (run: VirtualJobs) => Promise<unknown>, silentMsMax: number]> = {
  command: [(run) => write(run, 500), 3_000],
  script: [(run) => readOnlyScript(run, 500), 11_000],
  transaction: [
    (run) => run.core.runAll([{ kind: "write", words: ["INCR", "n"], convert: String }], { timeout: 500 }),
    11_000,
  ],
  attempt: [(run) => run.pass(900), 11_000],
};
for (const [name, [request, silentMsMax]] of Object.entries(timeouts))
  test(`the timeout of a handler's ${name} uses the attempt, unless the worker observes an outage`, async () => {
    for (const isOutage of [false, true]) {
      await using run = await VirtualJobs.start("a");
      const handler = async (): Promise<void> => {
        if (run.attempts.length > 1) return;
        await run.call(`CLIENT PAUSE ${500 + silentMsMax + (isOutage ? 300 : -300)} ALL`);
        await request(run);
      };
      run.startWorker(handler, { backoff: [], timeout: name === "attempt" ? 500 : 0, onInterrupted() {} });
      await run.pass(15_000);
      assert.deepEqual(
        [run.attempts.length, (await run.deadLetters()).length, await run.jobs.size()],
        isOutage ? [2, 0, 0] : [1, 1, 0],
      );
    }
  });

test("a full store does not excuse a timeout, but the OOM of another client", async () => {
  await using run = await fullStore("hangs", "other");
  const handler: JobHandler<unknown> = ({ payload }) =>
    payload === "hangs" ? run.pass(200) : Promise.reject(new KvClientError("OOM", "another client"));
  run.startWorker(handler, { backoff: [], timeout: 100, onInterrupted() {} });
  await run.pass(3_000);
  assert.match(String(await run.deadLetters()), /^"hangs"#1 [^#]*timeout of 100 ms$/);
  assert.deepEqual([run.attempts.length, await run.owners()], [2, ["kvorum:refused"]]);
});

for (const [code, message, isRefusal] of [
  ["CLUSTERDOWN", "n1 has no leader", true],
  ["UNREACHABLE", "no node is reachable", true],
  ["LOADING", "LOADING kvorum is loading the dataset in memory", true],
  ["TRYAGAIN", "TRYAGAIN the reply of an application's script", false],
  ["CLOSED", "the connection is closed", false],
] as const)
  test(`a timeout after ${code} uses ${isRefusal ? "no" : "an"} attempt if the store is available again`, async () => {
    await using run = await VirtualJobs.start("a");
    const error = new KvClientError("TIMEOUT", "", "no", { cause: new KvClientError(code, message) });
    run.coordinator.isOwnError = (each) => each === error;
    run.startWorker(() => run.attempts.length === 1 && Promise.reject(error), {
      backoff: [],
      onInterrupted() {},
    });
    await run.pass(3_000);
    assert.deepEqual([run.attempts.length, (await run.deadLetters()).length], isRefusal ? [2, 0] : [1, 1]);
  });

test("a handler that has filled the client's queue uses its attempt", async () => {
  await using run = await VirtualJobs.start("a");
  run.faults.ZADD = [failWith("BUSY", "too many operations are pending")];
  run.startWorker(() => Promise.reject(new KvClientError("BUSY", "full", "no", { command: "GET" })), {
    backoff: [],
  });
  await run.pass(3_000);
  assert.deepEqual([run.attempts.length, (await run.deadLetters()).length], [1, 1]);
});

test("the errors of another store, and timeouts that only the job has, use its attempts", async () => {
  await using run = await VirtualJobs.start("other", "slow");
  const handler: JobHandler<unknown> = async ({ payload }) => {
    if (payload === "other") throw new KvClientError("OOM", "another store");
    await run.call("CLIENT PAUSE 200 WRITE");
    await write(run, 50);
  };
  run.startWorker(handler, { backoff: [100], onInterrupted: assert.ifError });
  await run.pass(5_000);
  assert.deepEqual(
    [run.attempts.map((text) => text.split(" ")[0]).sort(), (await run.deadLetters()).length],
    [["other#1", "other#2", "slow#1", "slow#2"], 2],
  );
});

test("a worker that is stopped while done waits returns the job without using an attempt", async () => {
  await using run = await VirtualJobs.start("a");
  run.faults.EXEC = Array(3).fill(failWith("OOM", "OOM injected"));
  const warnings: string[] = [];
  const onWarning = ({ message }: Error): number => warnings.push(message);
  process.on("warning", onWarning);
  const worker = run.startWorker((job) => job.done(counting.command), { backoff: [] });
  await run.pass(100);
  worker.stop();
  await run.pass(100);
  process.off("warning", onWarning);
  assert.match(String(warnings), /^a consumer of the group "g" waits for free space[^,]*$/);
  run.startWorker(undefined, { backoff: [] });
  await run.pass(100);
  assert.deepEqual([worker.state, run.attempts, run.errors], ["stopped", ["a#1 at 0", "a#1 at 200"], []]);
});

test("a loop without the permission for scripts creates its group in a full store", async () => {
  await using run = await VirtualJobs.start("a");
  await run.call("ACL SETUSER default -@scripting");
  await run.call("CONFIG SET maxmemory 1");
  const { value } = await new Consumer(run.coordinator, "jobs", "g", {}).tasks().next();
  run.faults.XACK = [failWith("TIMEOUT", "injected")];
  await value!.done();
  assert.deepEqual([value!.fields, await run.owners()], [{ payload: '"a"' }, []]);
});

test("a consumer that cannot create its group says so, and starts when there is space", async () => {
  await using run = await VirtualJobs.start("a");
  await run.call("ACL SETUSER default -@scripting -if");
  await run.call("CONFIG SET maxmemory 1");
  const { codes, onInterrupted } = interruptions();
  const next = new Consumer(run.coordinator, "jobs", "g", { onInterrupted }).tasks().next();
  await run.pass(3_000);
  assert.deepEqual(codes, ["OOM"]);
  await run.call("CONFIG SET maxmemory 0");
  assert.deepEqual((await next).value!.fields, { payload: '"a"' });
});

test("a worker starts while the disk is almost full", async () => {
  await using run = await VirtualJobs.start("a");
  run.faults.XGROUP = [failWith("TIMEOUT", "", "no", { cause: new KvClientError("MISCONF", "") })];
  run.startWorker();
  await run.pass(50);
  assert.deepEqual(run.attempts, ["a#1 at 0"]);
});

for (const code of ["TIMEOUT", "BUSY", "OOM", "MISCONF", "UNKNOWN_OUTCOME"])
  test(`${code} uses no attempt at any step, and is reported once for each`, async () => {
    await using run = await VirtualJobs.start("bad", "good");
    const discarded = `EXECABORT Transaction discarded because of: ${code} injected`;
    const refusal = failWith(code, `${code} injected`);
    run.faults.claimJobs = [refusal];
    run.faults.failJob = [refusal, refusal];
    run.faults.EXEC = [refusal, failWith("EXECABORT", discarded)];
    const { codes, onInterrupted } = interruptions();
    let calls = 0;
    const writes: JobWrites<[number]> = (tx) => tx.increment("sent", ++calls);
    run.startWorker((job) => (job.payload === "bad" ? Promise.reject("no") : job.done(writes)), {
      backoff: [],
      onInterrupted,
    });
    await run.pass(3_000);
    assert.deepEqual(
      [run.attempts.length, await run.call("GET sent"), await run.deadLetters(), codes],
      [2, "1", ['"bad"#1 no'], [code, code, code]],
    );
  });

test("done keeps its result if the reply takes longer than the client's timeout", async () => {
  await using run = await VirtualJobs.start("a");
  const { codes, onInterrupted } = interruptions();
  const decisions: unknown[] = [];
  run.startWorker(
    async (job) => {
      await run.call("CLIENT PAUSE 25000 WRITE");
      decisions.push(await job.done(counting.command));
    },
    { onInterrupted, takeOver: 600_000 },
  );
  await run.pass(27_000);
  assert.deepEqual([decisions, codes], [[{ held: true, results: [1] }], ["timed out"]]);
  assert.equal(run.timesOf("EXEC").length, 1);
});

for (const [code, applied] of [
  ["UNKNOWN_OUTCOME", "maybe"],
  ["REPLY_NOT_KEPT", "yes"],
] as const)
  test(`after ${code}, done rejects instead of denying its writes, and the job is not repeated`, async () => {
    await using run = await VirtualJobs.start("a");
    run.faults.EXEC = [
      (send) => send().then(() => failWith(code, "injected", applied, { cause: "cause" })(send)),
    ];
    run.startWorker((job) => job.done(counting.command), { backoff: [0] });
    await run.pass(2_000);
    assert.match(String(run.errors), /injected/);
    assert.deepEqual(
      [run.attempts.length, await run.call("GET sent"), await run.deadLetters()],
      [1, "1", []],
    );
  });

test("a delivery that is lost in an outage longer than takeOver uses no attempt", async () => {
  await using run = await VirtualJobs.start("a");
  const late: Fault = (send) => send().then(() => run.pass(1_000).then(() => failWith("TIMEOUT", "")(send)));
  run.faults.claimJobs = [late];
  run.startWorker(undefined, { takeOver: 600, backoff: [] });
  await run.pass(3_000);
  assert.deepEqual([run.attempts.length, await run.deadLetters()], [1, []]);
});

test("after an outage longer than takeOver, a worker can renew its claim before another takes the job", async () => {
  await using run = await VirtualJobs.start("a");
  const options = { takeOver: 900 };
  run.startWorker(() => run.pass(5_000), options);
  await run.pass(50);
  const untilRecovery: Fault = (send) =>
    run.pass(2_000 - run.nowMs).then(() => failWith("TIMEOUT", "")(send));
  run.faults.XREADGROUP = [untilRecovery];
  run.faults.renew = [(send) => run.pass(2_200 - run.nowMs).then(send)];
  run.startWorker(undefined, options);
  await run.pass(6_000);
  assert.deepEqual([run.attempts, await run.jobs.size()], [["a#1 at 0"], 0]);
});

test("a worker whose done has waited for the end of an outage lets others renew their claims", async () => {
  await using run = await VirtualJobs.start("a", "b");
  const options = { takeOver: 900, onInterrupted: () => {} };
  run.faults.renew = [(send) => run.pass(2_200 - run.nowMs).then(send)];
  run.faults.EXEC = [(send) => run.pass(2_000 - run.nowMs).then(() => failWith("TIMEOUT", "")(send))];
  run.startWorker(() => run.pass(5_000), options);
  await run.pass(50);
  run.startWorker((job) => job.done(counting.command), options);
  await run.pass(6_000);
  assert.deepEqual([run.attempts, await run.jobs.size()], [["a#1 at 0", "b#1 at 50"], 0]);
});

test("without onInterrupted, an outage is a warning only if it delays the end of a job", async () => {
  await using run = await VirtualJobs.start("a");
  run.faults.claimJobs = [failWith("TIMEOUT", "in a fetch")];
  run.faults.EXEC = Array(2).fill(failWith("TIMEOUT", "in done"));
  const warnings: string[] = [];
  const onWarning = ({ message }: Error): number => warnings.push(message);
  process.on("warning", onWarning);
  run.startWorker((job) => job.done(counting.command));
  await run.pass(1_000);
  process.off("warning", onWarning);
  assert.deepEqual(warnings, ['a consumer of the group "g" waits until the store is available: in done']);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { evaluate } from "../../src/client/api/commands.ts";
import { Script } from "../../src/client/api/script.ts";
import { Consumer } from "../../src/client/coordination/consumer.ts";
import type { JobWrites } from "../../src/client/coordination/job.ts";
import { KvClientError } from "../../src/client/errors.ts";
import { type Fault, failWith, VirtualJobs } from "./virtual-jobs.ts";

/** Workers in a store that is full or unavailable. */
const increment = new Script("return redis.call('INCR', KEYS[1])");
const store = new Script("return redis.call('SET', KEYS[1], ARGV[1])");
const large = "x".repeat(200_000);
const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

async function fullStore(...payloads: readonly unknown[]): Promise<VirtualJobs> {
  const run = await VirtualJobs.start(...payloads);
  await run.call("CONFIG SET maxmemory 1");
  return run;
}

function interruptions(): { codes: string[]; onInterrupted(error: KvClientError): void } {
  const codes: string[] = [];
  return {
    codes,
    onInterrupted: ({ message }) => codes.push(/OOM|[A-Z_]{4,}(?= injected)|timed out/.exec(message)![0]),
  };
}

const counting: Record<string, JobWrites<[unknown]>> = {
  command: (tx) => tx.increment("sent"),
  script: (tx) => tx.add((keys) => keys.eval(increment, ["sent"])),
};
for (const policy of ["noeviction", "volatile-lru"])
  for (const [name, writes] of Object.entries(counting))
    test(`a new group drains a full store with ${policy} and a ${name} in done`, async () => {
      await using run = await VirtualJobs.start("good", "bad");
      await run.jobs.add("delayed", { delay: 300 });
      await run.call(`CONFIG SET maxmemory 1 maxmemory-policy ${policy}`);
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

for (const [position, before] of [
  ["first", []],
  ["second", [["XACK", "jobs", "g", "0-1"]]],
] as const)
  test(`a script that is the ${position} command before IF cannot grow a full store without bound`, async () => {
    await using run = await fullStore("a");
    for (const key of numbers(12)) {
      const script = ["EVAL", store.source, 1, key, large];
      const commands = [...before, script, ["IF", "jobs", "VERSION", ">", 0]].map((words) => ({
        kind: "write" as const,
        words,
        convert: String,
      }));
      await run.core.runAll(commands, undefined).catch(({ message }) => assert.match(message, /OOM/));
    }
    const stored = Number(await run.call("DBSIZE")) - 1;
    assert.ok(stored <= 4, `${stored} values`);
  });

const storing: Record<string, (key: string) => JobWrites<[unknown]>> = {
  command: (key) => (tx) => tx.set(key, large),
  script: (key) => (tx) => tx.add((keys) => keys.eval(store, [key], [large])),
};
for (const [name, writes] of Object.entries(storing))
  test(`a ${name} in done adds a bounded amount to a full store, and then waits for space`, async () => {
    await using run = await fullStore(...numbers(30));
    const { codes, onInterrupted } = interruptions();
    const options = { concurrency: 3, takeOver: 600, backoff: [], onInterrupted };
    for (const _ of [1, 2]) run.startWorker((job) => job.done(writes(job.id)), options);
    await run.pass(5_000);
    const stored = 30 - (await run.jobs.size());
    assert.ok(stored >= 2 && stored <= 6, `${stored} values`);
    assert.deepEqual([run.attempts.length, codes], [stored + 6, ["OOM", "OOM"]]);
    await run.call("CONFIG SET maxmemory 0");
    await run.pass(2_500);
    assert.deepEqual(
      [run.attempts.length, await run.call("DBSIZE"), await run.jobs.size(), run.errors],
      [30, 31, 0, []],
    );
  });

test("large writes in done that have reached their limit do not stop small ones", async () => {
  await using run = await fullStore(...numbers(10));
  const { codes, onInterrupted } = interruptions();
  run.startWorker((job) => job.done(storing.command!(job.id)), { onInterrupted });
  await run.pass(1_000);
  run.startWorker((job) => job.done(counting.command));
  await run.pass(1_000);
  assert.deepEqual([codes, await run.jobs.size()], [["OOM"], 1]);
});

test("done is not limited while it frees more than it adds", async () => {
  await using run = await fullStore(...Array<string>(10).fill(large.repeat(2)));
  run.startWorker((job) => job.done((tx) => tx.set(job.id, large)));
  await run.pass(3_000);
  assert.equal(await run.jobs.size(), 0);
});

test("data that other commands add to a full store does not stop small writes in done", async () => {
  await using run = await fullStore("a", "b");
  const grow = new Script("#!lua flags=allow-oom\nreturn redis.call('SET', KEYS[1], string.rep('x', 2e6))");
  run.startWorker(async (job) => {
    await run.core.run(evaluate(grow, [job.id], []), undefined);
    await job.done(counting.command);
  });
  await run.pass(1_000);
  assert.equal(await run.call("GET sent"), "2");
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

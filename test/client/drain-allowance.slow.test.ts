import assert from "node:assert/strict";
import { test } from "node:test";
import { evaluate } from "../../src/client/api/commands.ts";
import { Script } from "../../src/client/api/script.ts";
import type { JobWrites } from "../../src/client/jobs/job.ts";
import { counting, fullStore, interruptions, store, transaction } from "./full-store.ts";
import { VirtualJobs } from "./virtual-jobs.ts";

/** How much the transactions that finish jobs may add to a full store. */
const large = "x".repeat(200_000);
const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

for (const [position, before] of [
  ["first", []],
  ["second", [["XACK", "jobs", "g", "0-1"]]],
] as [string, string[][]][])
  test(`a script that is the ${position} command before IF cannot grow a full store without bound`, async () => {
    await using run = await fullStore("a");
    for (const key of numbers(12)) {
      const script = ["EVAL", store.source, 1, key, large];
      await transaction(run, ...before, script, ["IF", "jobs", "VERSION", ">", 0]).catch(({ message }) =>
        assert.match(message, /OOM/),
      );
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

test("overwrites in done use no allowance while other writes fill the store, but appended elements do", async () => {
  await using run = await VirtualJobs.start(...numbers(40));
  await run.call("XGROUP CREATE jobs other 0");
  await run.call("CONFIG SET maxmemory 1");
  const { codes, onInterrupted } = interruptions();
  const grow = new Script("#!lua flags=allow-oom\nreturn redis.call('SET', KEYS[1], string.rep('x', 1e5))");
  run.startWorker(
    async (job) => {
      await run.core.run(evaluate(grow, [job.id], []), undefined);
      if (Number(job.payload) < 20) await job.done((tx) => tx.set("last", large));
      else await job.done((tx) => tx.add((keys) => keys.list("all").push(large)));
    },
    { onInterrupted },
  );
  await run.pass(1_000);
  const appended = Number(await run.call("LLEN all"));
  assert.ok(appended >= 1 && appended <= 4, `${appended} elements`);
  assert.deepEqual(codes, ["OOM"]);
});

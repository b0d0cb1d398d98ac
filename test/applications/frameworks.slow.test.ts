import assert from "node:assert/strict";
import { test } from "node:test";
import { requirePythonModule } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { testSize } from "../support/test-size.ts";
import { until, workloadTimeoutMs } from "../support/until.ts";
import { celery, sidekiq, start } from "./framework-programs.ts";
import { threeMembers } from "./stores.ts";

const backlog = testSize(20_000, 200_000);
/** The number of jobs that are processed before the leader is killed, and again after it. */
const jobsPerPhase = 200;
const timeout = 290_000;

const rq = { name: "RQ", file: "rq_app.py", interpreter: requirePythonModule("rq") };

for (const { name, file, interpreter } of [celery, rq, sidekiq])
  test(`${name} works on a backlog through a leader kill, and clears it`, { ...interpreter, timeout }, () =>
    threeMembers.lend(async (store) => {
      const run = (...args: unknown[]) => start(interpreter, file, store, args).output;
      using client = await RawClient.connect(store.address.port, store.address.host);
      const done = async () => (await client.call("HLEN", "done")) as number;
      await run("fill", backlog);

      const worker = start(interpreter, file, store, ["work"]);
      const exited = worker.output.then((output) => assert.fail(`the worker exited: ${output}`));
      const processes = async () => {
        const goal = (await done()) + jobsPerPhase;
        await Promise.race([exited, until(async () => (await done()) >= goal, 50, workloadTimeoutMs)]);
      };
      try {
        await processes();
        await store.loseLeader();
        await processes();
      } finally {
        worker.child.kill("SIGTERM");
      }
      await worker.output;

      assert.equal(await client.call("HGET", "done", 0), "7000000");
      const waiting = backlog - (await done());
      assert.equal(Number(await run("count")), waiting);
      assert.equal(Number(await run("clear")), waiting);
      // Only the records of finished jobs remain, of which RQ keeps two per job.
      const keys = (await client.call("DBSIZE")) as number;
      assert.ok(keys < 2 * (backlog - waiting) + 20, `${keys} keys remain`);
    }),
  );

const django = requirePythonModule("django_redis");

test(
  "django-redis fills a large cache, keeps it through a leader kill, and deletes it by pattern",
  {
    ...django,
    timeout,
  },
  () =>
    threeMembers.lend(async (store) => {
      const run = (...args: unknown[]) => start(django, "django_cache.py", store, args).output;
      await run("fill", backlog);
      await store.loseLeader();
      assert.equal(await run("read", backlog / 4), "True");
      const matching = backlog / 1_000 - 1;
      assert.equal(await run("clear"), `${matching} ${backlog - matching} ['other']`);
    }),
);

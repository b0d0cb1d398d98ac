import assert from "node:assert/strict";
import { test } from "node:test";
import { type Job, KvClient } from "../../src/client/index.ts";
import { startWorker } from "../client/workers.ts";
import { previous, requirePreviousRelease } from "../support/old-release.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";
import { clientOf } from "./clients.ts";

const needsRelease = requirePreviousRelease("test/client has the tests of current workers");

test(
  `workers of ${previous.name} share groups with current ones, and their dead letters can be retried`,
  needsRelease,
  async () => {
    await using node = await LiveServer.start();
    await using old = await clientOf(previous, node.port);
    await using current = new KvClient(`127.0.0.1:${node.port}`);
    const jobs = current.jobs<number>("orders");
    const stop = new AbortController();
    const bills: number[] = [];
    const bill = ({ payload }: Job<number>) => bills.push(payload);
    await current.call("XGROUP", "CREATE", "orders", "billing", "0", "MKSTREAM");
    const failed = await old.jobs("orders").add(0);
    {
      const billing = old.consume("orders", "billing", bill, { signal: stop.signal });
      await using _ = startWorker(old, "orders", () => assert.fail(), { backoff: [] });
      await until(async () => (await jobs.size()) === 0);
      stop.abort();
      await billing;
    }

    // The group "billing" has a backlog when the job is retried, and only an old worker.
    const numbers = Array.from({ length: 300 }, (_, i) => i + 1);
    for (const n of numbers)
      await (n % 2 ? old : current).jobs("orders").add(n, { delay: n % 100 < 50 ? 500 : 0 });
    for await (const { id } of jobs.deadLetters) assert.ok(await jobs.retry(id));
    const mails = new Map<string, number[]>();
    const mail = (job: Job<number>): void => {
      assert.ok(job.payload % 7 !== 1 || job.attempt > 1);
      mails.set(job.id, [...(mails.get(job.id) ?? []), job.payload]);
    };
    await using _old = startWorker(old, "orders", mail, { backoff: [20] });
    await until(() => mails.has(failed));
    await using _current = startWorker(current, "orders", mail, { backoff: [20] });
    void old.consume("orders", "billing", bill);
    await until(async () => (await jobs.size()) === 0);
    for (const seen of [bills, [...mails.values()].flat()])
      assert.deepEqual(
        seen.sort((a, b) => a - b),
        [0, ...numbers],
      );
    assert.deepEqual(await current.call("KEYS", "orders:delayed*"), []);
  },
);

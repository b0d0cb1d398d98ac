import assert from "node:assert/strict";
import { test } from "node:test";
import { type Job, KvClient } from "../../src/client/index.ts";
import { startNode } from "../../src/node/index.ts";
import { startWorker } from "../client/workers.ts";
import { fifthRelease, requireRelease, sixthRelease } from "../support/old-release.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";
import { clientOf } from "./clients.ts";

const needsRelease = requireRelease(fifthRelease, "test/client has the tests of current workers");

for (const release of [fifthRelease, sixthRelease])
  test(
    `workers of ${release} share groups with current ones, and their dead letters can be retried`,
    needsRelease,
    async () => {
      await using node = await LiveServer.start();
      await using old = await clientOf(release, node.port);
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

test(
  "workers of 0.4.0 run the jobs that 0.5.0 has bundled, once a current worker has started",
  needsRelease,
  async () => {
    await using node = await startNode();
    await using client = new KvClient(`127.0.0.1:${node.port}`);
    const jobs = client.jobs<string>("orders");
    await Promise.all(Array.from({ length: 3_000 }, () => jobs.add("later", { delay: 3_600_000 })));
    for (const payload of ["first", "second", "third"]) await jobs.add(payload);
    const members = async () => (await client.call("ZRANGE", "orders:delayed:g{orders}", 0, -1)) as string[];
    for (const [release, isBundled] of [
      [sixthRelease, true],
      [undefined, false],
    ] as const) {
      await using canary = await clientOf(release, node.port);
      const stop = new AbortController();
      await canary.consume("orders", "g", () => stop.abort(), { signal: stop.signal });
      assert.equal(
        (await members()).some((member) => member.startsWith("[")),
        isBundled,
      );
    }
    await node.advanceTime(3_600_000);
    await using old = await clientOf(fifthRelease, node.port);
    await using _ = startWorker(old, "orders", () => {}, { concurrency: 100 });
    await until(async () => (await jobs.size()) === 0);
  },
);

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { parseAddress } from "../../src/base/address.ts";
import { Cluster } from "../support/cluster.ts";
import { redis } from "../support/redis-server.ts";
import { testSize } from "../support/test-size.ts";
import { until, workloadTimeoutMs } from "../support/until.ts";
import { Following, Store } from "./following.ts";
import { failOver, startPair } from "./redis-pair.ts";

const keys = testSize(500, 100_000);
const players = testSize(1_000, 100_000);
/** At both sizes, the hash of profiles exceeds 1 MiB. */
const profileBytes = testSize(1_500, 50);

/** Adds jobs and processes them. Each job changes a leaderboard and a hash of profiles. */
class Application {
  added = 0;
  readonly processed: number[] = [];

  /** Runs on `store` during `work`, and leaves jobs in the queue. */
  async run(store: Store, work: () => Promise<unknown>): Promise<void> {
    await this.#withWorker(store, async (queue, worker) => {
      const add = (): Promise<unknown> => queue.add("score", this.added++, { delay: (this.added % 3) * 200 });
      const goal = this.processed.length + 10;
      let isDone = false;
      const produce = async (): Promise<void> => {
        while (!isDone || this.processed.length < goal) await Promise.all([add(), sleep(100)]);
      };
      await Promise.all([produce(), work().finally(() => (isDone = true))]);
      await worker.close();
      for (let i = 0; i < 6; i++) await add();
    });
  }

  drain(store: Store): Promise<void> {
    return this.#withWorker(store, (queue) =>
      until(
        async () => (await queue.getJobCountByTypes("wait", "active", "delayed")) === 0,
        50,
        workloadTimeoutMs,
      ),
    );
  }

  async #withWorker(store: Store, body: (queue: Queue, worker: Worker) => Promise<void>): Promise<void> {
    const connection = parseAddress(store.address)!;
    const score = async ({ data }: { readonly data: number }): Promise<void> => {
      await store.run(`ZINCRBY leaderboard 1 player:${data}`, `HSET profiles player:${data} played`);
      this.processed.push(data);
    };
    const queue = new Queue("scores", { connection });
    const worker = new Worker("scores", score, { connection, concurrency: 5 });
    try {
      await body(queue, worker);
    } finally {
      await Promise.all([worker.close(), queue.close()]);
    }
  }
}

test("a BullMQ application moves to kvorum and back, with failovers at both ends", redis, async (context) => {
  const ids = ["n1", "n2", "n3"];
  await using pair = await startPair();
  await using cluster = await Cluster.start(...ids);
  const { primary, replica } = pair;
  const fill = `for i = 1, ${keys} do redis.call("SET", "key:" .. i, string.rep(i + 1e9, 10)) end
    for i = 0, ${players - 1} do
      redis.call("ZADD", "leaderboard", 0, "player:" .. i)
      redis.call("HSET", "profiles", "player:" .. i, string.rep(i + 1e9, ${profileBytes / 10}))
    end`;
  await primary.nodes.askOrThrow(0, ["EVAL", fill, 0]);
  const application = new Application();
  const loseLeader = async (): Promise<void> => {
    const leader = await cluster.leader("n1");
    cluster.pause(leader);
    await cluster.leader(ids.find((id) => id !== leader)!, leader);
    await cluster.kill(leader);
    cluster.start(leader);
    await cluster.logs(leader, /follows \S+ in term/);
  };
  const catchUp = async (following: Following): Promise<void> => {
    const startMs = performance.now();
    const { running } = following;
    await until(() => running.stderr.includes("caught up") || !running.isAlive, 100, workloadTimeoutMs);
    await following.caughtUp();
    context.diagnostic(`caught up after ${((performance.now() - startMs) / 1_000).toFixed(1)} s`);
  };

  await using forward = new Following(primary, { address: ids.map((id) => cluster.clientsOf(id)).join() });
  await application.run(primary, () => catchUp(forward).then(loseLeader));
  await failOver(primary);
  await application.run(replica, () => forward.caughtUp("comparing all keys again"));
  context.diagnostic(`pause from Redis: ${(await forward.finishAndVerify()).toFixed(0)} ms`);

  const leader = await cluster.leader("n1");
  using ours = new Store(cluster.addressOf(ids.find((id) => id !== leader)!));
  // As in the manual, this names the original address of Redis, which is now a replica.
  await using back = new Following({ address: cluster.clientsOf(leader) }, primary);
  await application.run(ours, async () => {
    await catchUp(back);
    for (const fault of [loseLeader, () => failOver(replica)]) {
      await fault();
      await back.caughtUp("comparing all keys again");
    }
  });
  context.diagnostic(`pause from kvorum: ${(await back.finishAndVerify()).toFixed(0)} ms`);

  await application.drain(primary);
  const { added, processed } = application;
  assert.deepEqual(
    processed.toSorted((a, b) => a - b),
    [...Array(added).keys()],
  );
  assert.equal(await primary.call("ZCOUNT leaderboard 1 1"), added);
  assert.equal(await primary.call("ZCARD bull:scores:completed"), added);
  context.diagnostic(`${added} jobs`);
});

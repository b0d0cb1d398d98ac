import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { FlowProducer, Queue, Worker } from "bullmq";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

const backlog = 200_000;

let node: LiveServer;
let queue: Queue;
const options = () => ({ connection: { host: "127.0.0.1", port: node.port } });
before(async () => {
  node = await LiveServer.start();
  queue = new Queue("mails", options());
});
after(async () => {
  await queue.close();
  await node[Symbol.asyncDispose]();
});

/** Writes jobs directly in BullMQ's storage format, which is much faster than adding and processing them. */
async function fill(state: "wait" | "completed", jobs: number): Promise<void> {
  using client = await RawClient.connect(node.port);
  await client.call("FLUSHALL");
  const place = state === "wait" ? "'lpush', KEYS[1], id" : "'zadd', KEYS[1], i, id";
  const script = `for i = 1, ARGV[1] do local id = 'job' .. i
    redis.call('hset', 'bull:mails:' .. id, 'name', 'mail', 'data', '{}', 'opts', '{"attempts":0}', 'timestamp', 1700000000000 + i, 'delay', 0, 'priority', 0)
    redis.call(${place}) end return 1`;
  assert.equal(await client.call("EVAL", script, 1, `bull:mails:${state}`, jobs), 1);
}

test("a worker that keeps 100 completed jobs finishes one after 200,000 others", async () => {
  await fill("completed", backlog);
  const worker = new Worker("mails", async () => {}, { ...options(), removeOnComplete: { count: 100 } });
  try {
    await Promise.all([once(worker, "completed"), queue.add("mail", {})]);
    assert.equal(await queue.getCompletedCount(), 100);
  } finally {
    await worker.close(true);
  }
});

test("200,000 jobs are listed and drained at once", async () => {
  await fill("wait", backlog);
  assert.equal((await queue.getJobs(["waiting"])).length, backlog);
  await queue.drain();
  assert.equal(await queue.getWaitingCount(), 0);
});

test("200,000 completed jobs are cleaned at once", async () => {
  await fill("completed", backlog);
  assert.equal((await queue.clean(0, 0, "completed")).length, backlog);
});

test("a flow has 20,000 children", async () => {
  const flows = new FlowProducer(options());
  try {
    const children = Array.from({ length: 20_000 }, () => ({ name: "child", queueName: "mails" }));
    const waiting = await queue.getWaitingCount();
    await flows.add({ name: "parent", queueName: "parents", children });
    assert.equal(await queue.getWaitingCount(), waiting + 20_000);
  } finally {
    await flows.close();
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Queue, QueueEvents, Worker } from "bullmq";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";
import { type Application, stores } from "./stores.ts";

const jobs = 300;
const delayMs = 1_500;

const program: Application = async ({ addresses, loseLeader }) => {
  const [connection, other] = [addresses[0]!, addresses[1]!];
  const queue = new Queue("mails", { connection });
  // By default it starts at `$` and reports ready before that read has reached the store, so it can miss the
  // first job.
  const events = new QueueEvents("mails", { connection: other, lastEventId: "0" });
  /** How many times each job was processed. */
  const done = new Map<string, number>();
  const order: { readonly name: string; readonly at: number }[] = [];
  const work = async (job: { readonly id?: string; readonly name: string }): Promise<string> => {
    done.set(job.id!, (done.get(job.id!) ?? 0) + 1);
    order.push({ name: job.name, at: performance.now() });
    if (job.name === "fails" && done.get(job.id!) === 1) throw new Error("once");
    return `did ${job.name}`;
  };
  const workers = [connection, other].map(
    (each) => new Worker("mails", work, { connection: each, concurrency: 5 }),
  );
  const limited = new Queue("calls", { connection });
  const calls: number[] = [];
  const caller = new Worker("calls", async () => void calls.push(performance.now()), {
    connection,
    concurrency: 10,
    limiter: { max: 4, duration: 500 },
  });
  let limitedFrom = 0;
  const repeated = (): number => order.filter(({ name }) => name === "repeated").length;
  const all: { close(): Promise<void> }[] = [queue, events, ...workers, limited, caller];
  const errors: string[] = [];
  const onError = (error: Error): void => void errors.push(String(error));
  for (const one of [queue, limited]) one.on("error", onError);
  for (const worker of [...workers, caller]) worker.on("error", onError);
  events.on("error", onError);
  try {
    await events.waitUntilReady();
    const first = await queue.add("first", {});
    assert.equal(await first.waitUntilFinished(events), "did first");

    // The delay counts from here, however long it takes to add the job.
    const addedAt = performance.now();
    const delayed = await queue.add("delayed", {}, { delay: delayMs });
    const added: string[] = [];
    for (let i = 0; i < jobs; i += 10) {
      const some = Array.from({ length: 10 }, (_, n) => ({ name: "many", data: { n: i + n } }));
      for (const job of await queue.addBulk(some)) added.push(job.id!);
      if (i !== jobs / 2) continue;
      // The leader dies between the runs of a repeated job, and while calls are queued.
      await queue.upsertJobScheduler("tick", { every: 400, limit: 3 }, { name: "repeated" });
      limitedFrom = performance.now();
      await limited.addBulk(Array.from({ length: 10 }, () => ({ name: "call", data: {} })));
      await until(() => calls.length > 0);
      await loseLeader();
    }
    const failing = await queue.add("fails", {}, { attempts: 2 });
    assert.equal(await failing.waitUntilFinished(events), "did fails");
    assert.equal(await delayed.waitUntilFinished(events), "did delayed");
    assert.ok(order.find(({ name }) => name === "delayed")!.at - addedAt >= delayMs - 5);
    await until(async () => (await queue.getJobCountByTypes("wait", "active", "delayed")) === 0);
    for (const id of added) assert.equal(done.get(id), 1, `job ${id}`);
    assert.equal(done.get(failing.id!), 2);

    await until(() => repeated() >= 3 && calls.length === 10);
    assert.ok(calls[9]! - limitedFrom > 900, "ten calls, four in each half second");
    assert.equal(repeated(), 3);
    assert.deepEqual(errors, []);
  } finally {
    await Promise.all(all.map((one) => one.close()));
  }
};

for (const { where, options, lend } of stores)
  test(`bullmq processes each job once ${where}`, options, () => lend(program));

test("workers drain a database that is at its limit", async (t) => {
  await using live = await LiveServer.start({
    maxmemoryDatabases: [{ db: 2, limitBytes: 2_000_000, policy: "noeviction" }],
  });
  const connection = { host: "127.0.0.1", port: live.port, db: 2 };
  const queue = new Queue("mails", { connection, defaultJobOptions: { removeOnComplete: true } });
  t.after(() => queue.close());
  const add = (): Promise<unknown> => queue.add("mail", { text: "x".repeat(10_000) });
  let [added, done] = [0, 0];
  await assert.rejects(async () => {
    for (; added < 1_000; added++) await add();
  }, /database 2 would exceed its limit/);
  // The check for stalled jobs begins with a SET, which fails until the first job is finished.
  const worker = new Worker("mails", async () => void done++, { connection, skipStalledCheck: true });
  const errors: Error[] = [];
  worker.on("error", (error) => errors.push(error));
  await until(() => done === added || errors.length > 0);
  await worker.close(true);
  assert.deepEqual(errors, []);
  await add();
});

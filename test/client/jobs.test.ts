import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";
import { startWorker } from "./workers.ts";

/** Background jobs against a real node. jobs.slow.test.ts has the cases that wait for polls or kill processes. */
let node: LiveServer;
let client: KvClient;

before(async () => {
  node = await LiveServer.start();
  client = new KvClient(`127.0.0.1:${node.port}`);
});

after(async () => {
  await client.close();
  await node[Symbol.asyncDispose]();
});

function drained(key: string): Promise<void> {
  return until(async () => (await client.jobs(key).size()) === 0);
}

test("a job has a typed JSON payload, and is deleted when its handler returns", async () => {
  interface Order {
    id: bigint;
    items: { name: string; count: number }[];
  }
  const orders = client.jobs<Order>("orders");
  const order = { id: 2n ** 60n, items: [{ name: "lamp", count: 2 }] };
  const id = await orders.add(order);
  // @ts-expect-error: the payload is not an `Order`.
  await assert.rejects(orders.add(undefined), { code: "ERR" });
  const seen: [string, Order, number][] = [];
  await using _ = startWorker<Order>(client, "orders", (job) =>
    seen.push([job.id, job.payload, job.attempt]),
  );
  await drained("orders");
  assert.deepEqual(seen, [[id, order, 1]]);
  assert.deepEqual(await client.call("KEYS", "*orders*"), ["orders"]);
});

test("invalid options are rejected", async () => {
  await assert.rejects(client.jobs("invalid").add(1, { delay: Number.NaN }), /delay: expected/);
  await assert.rejects(client.jobs("invalid").add(1, { dealy: 1 } as object), /did you mean delay/);
  for (const options of [
    { concurrency: 0 },
    { takeOver: 0.5 },
    { backoff: [-1] },
    { backoff: 5 },
    { count: 1 },
  ])
    assert.throws(() => client.consume("invalid", "g", () => {}, options as object), { code: "ERR" });
  assert.equal(await client.has("invalid"), false);
});

test("a delayed job wakes an idle worker when it is due, and does not hold up later jobs", async () => {
  const started = new Map<unknown, [atMs: number, attempt: number]>();
  await using _ = startWorker(client, "delays", (job) =>
    started.set(job.payload, [performance.now(), job.attempt]),
  );
  await until(async () => /blocked_clients:1/.test(String(await client.call("INFO", "clients"))));
  const addedMs = performance.now();
  const jobs = client.jobs("delays");
  await Promise.all([jobs.add("later", { delay: 500 }), jobs.add("now", { delay: -5 })]);
  await drained("delays");
  assert.deepEqual([...started.keys()], ["now", "later"]);
  const [atMs, attempt] = started.get("later")!;
  assert.ok(atMs - addedMs >= 495, `it started after ${atMs - addedMs} ms`);
  assert.equal(attempt, 1);
});

test("thousands of delayed jobs are scheduled in a few bounded calls", async () => {
  const jobs = client.jobs("many");
  await Promise.all(Array.from({ length: 2_500 }, (_, i) => jobs.add(i, { delay: 3_600_000 })));
  await jobs.add("ready");
  await using own = new KvClient(`127.0.0.1:${node.port}`);
  const seen: unknown[] = [];
  let operations = 0;
  await using _ = startWorker(own, "many", (job) => {
    seen.push(job.payload);
    operations = own.stats.operations;
  });
  await until(() => seen.length > 0);
  assert.deepEqual(seen, ["ready"]);
  assert.ok(operations >= 4 && operations < 10, `${operations} operations`);
});

test("a failing job is retried with backoff and becomes a dead letter, unnoticed by another group", async () => {
  const jobs = client.jobs("failing");
  await client.call("XGROUP", "CREATE", "failing", "g", "0", "MKSTREAM");
  const id = await jobs.add({ to: "ada" });
  const [attempts, times, errors, others]: [number[], number[], unknown[], number[]] = [[], [], [], []];
  await using _other = startWorker(client, "failing", (job) => others.push(job.attempt), {}, "other");
  await using _ = startWorker(
    client,
    "failing",
    (job) => {
      attempts.push(job.attempt);
      times.push(performance.now());
      throw new RangeError(`try ${job.attempt}`);
    },
    { backoff: [50, 200], onError: (error) => errors.push(error) },
  );
  await drained("failing");
  await until(() => errors.length === 3);
  assert.deepEqual([attempts, others], [[1, 2, 3], [1]]);
  assert.ok(times[1]! - times[0]! >= 48 && times[2]! - times[1]! >= 198, String(times));
  const letters = await jobs.deadLetters.range().toArray();
  assert.deepEqual(
    letters.map(({ fields }) => ({
      ...fields,
      stack: /^RangeError: try 3\n +at .*jobs\.test/.test(fields.stack!),
    })),
    [
      {
        job: id,
        group: "g",
        payload: '{"to":"ada"}',
        attempts: "3",
        error: "RangeError: try 3",
        stack: true,
      },
    ],
  );
  assert.deepEqual(await client.call("KEYS", "failing:*"), ["failing:dead{failing}"]);
});

test("invalid entries become dead letters, and a job that was deleted before its retry is skipped", async () => {
  const deleted = await client.jobs("mixed").add("deleted");
  const stop = new AbortController();
  const fail = (): never => {
    stop.abort();
    throw new Error("failed");
  };
  await client.consume("mixed", "g", fail, { backoff: [0], signal: stop.signal });
  await client.stream("mixed").delete(deleted);
  await client.stream("mixed").add({ payload: "{" });
  await client.stream("mixed").add({ to: "ada", delay: "soon" });
  await client.jobs("mixed").add(null);
  const seen: unknown[] = [];
  await using _ = startWorker(client, "mixed", (job) => seen.push(job.payload));
  await drained("mixed");
  assert.deepEqual(seen, [null]);
  const letters = await client.jobs("mixed").deadLetters.range().toArray();
  assert.deepEqual(
    letters.map(({ fields }) => fields.payload),
    ["{", '["to","ada","delay","soon"]'],
  );
  assert.deepEqual(await client.call("XPENDING", "mixed", "g", "-", "+", 10), []);
});

test("jobs are added and finished in transactions", async () => {
  const app = client.prefix("app:");
  const order = () =>
    app
      .transaction()
      .if("order", "absent")
      .do((tx) => tx.set("order", 1).add((keys) => keys.jobs("steps").add("pay", { delay: 20 })))
      .commit();
  assert.deepEqual([(await order()).held, (await order()).held], [true, false]);
  const decisions: unknown[] = [];
  await using _ = startWorker(app, "steps", async (job) => {
    if (job.payload === "ship") return void decisions.push(await job.done());
    const paid = await job.done((tx) => tx.increment("paid").add((keys) => keys.jobs("steps").add("ship")));
    decisions.push(paid.held && paid.results[0], await job.done((tx) => tx.increment("paid")));
  });
  await until(() => decisions.length === 3);
  assert.deepEqual(decisions, [1, { held: false, results: [] }, { held: true, results: [] }]);
  assert.equal(await app.get("paid"), "1");
  assert.deepEqual(((await client.call("KEYS", "*steps*")) as string[]).sort(), ["app:steps"]);
});

test("a job whose writes were rejected is retried, even if the handler ignores the error", async () => {
  await client.jobs("ignored").add(1);
  await using _ = startWorker(
    client,
    "ignored",
    (job) =>
      void job.done((tx) => tx.set("attempt", job.attempt, job.attempt === 1 ? ({ x: 1 } as object) : {})),
    { backoff: [0] },
  );
  await drained("ignored");
  assert.equal(await client.get("attempt"), "2");
});

test("a job becomes a dead letter if one command of its finishing transaction fails", async () => {
  await client.set("text", "not a number");
  const jobs = client.jobs("partial");
  const id = await jobs.add({ to: "ada" });
  {
    await using _ = startWorker(
      client,
      "partial",
      (job) => job.done((tx) => tx.increment("text").increment("applied")),
      { backoff: [0] },
    );
    await drained("partial");
  }
  const letters = await jobs.deadLetters.range().toArray();
  assert.deepEqual(
    letters.map(({ fields }) => [fields.job, fields.payload, fields.attempts]),
    [[id, '{"to":"ada"}', "1"]],
  );
  assert.match(String(letters[0]!.fields.error), /not an integer/);
  assert.equal(await client.get("applied"), "1");
});

test("a job is not finished without its writes if the user may not execute SET", async () => {
  await client.call("ACL", "SETUSER", "hashes", "on", ">secret", "~*", "+@all", "-@string");
  await using own = new KvClient(`127.0.0.1:${node.port}`, { username: "hashes", password: "secret" });
  const jobs = client.jobs("denied");
  await jobs.add(1);
  await using _ = startWorker(
    own,
    "denied",
    (job) => job.done((tx) => tx.add((keys) => keys.hash("counts").increment("denied"))),
    { backoff: [0] },
  );
  await drained("denied");
  const [letter, ...others] = await jobs.deadLetters.range().toArray();
  assert.deepEqual([letter?.fields.attempts, others], ["2", []]);
  assert.match(String(letter!.fields.error), /permission for SET/);
});

test("one call schedules only a few megabytes of delayed jobs", async () => {
  const jobs = client.jobs("large");
  for (let i = 0; i < 12; i++) await jobs.add("x".repeat(1_000_000), { delay: 3_600_000 });
  await jobs.add("ready");
  await using own = new KvClient(`127.0.0.1:${node.port}`);
  let operations = 0;
  await using _ = startWorker(own, "large", () => (operations = own.stats.operations));
  await until(() => operations > 0);
  assert.ok(operations >= 4, `${operations} operations`);
  await client.delete("large");
});

test("a worker runs `concurrency` jobs, and when stopped, finishes them and takes no more", async () => {
  for (let i = 0; i < 5; i++) await client.jobs("limited").add(i);
  let [started, mayEnd] = [0, false];
  const worker = startWorker(client, "limited", () => ++started && until(() => mayEnd), { concurrency: 3 });
  await until(() => started === 3);
  const stopping = worker[Symbol.asyncDispose]();
  // Whatever the worker sends when it stops has been executed after this round trip.
  assert.equal(await Promise.race([stopping, client.jobs("limited").size()]), 5);
  mayEnd = true;
  await stopping;
  assert.deepEqual([started, await client.jobs("limited").size()], [3, 2]);
  assert.deepEqual(await client.call("XINFO", "CONSUMERS", "limited", "g"), []);
});

test("a worker that has lost its job learns it, does not take it back, and cannot fail it", async () => {
  const id = await client.jobs("lost").add(1);
  let hasFailed = false;
  const worker = startWorker(
    client,
    "lost",
    async ({ signal }) => {
      await client.call("XCLAIM", "lost", "g", "other", 0, id);
      await until(() => signal.aborted);
      void worker[Symbol.asyncDispose]();
      signal.throwIfAborted();
    },
    { takeOver: 600, backoff: [], onError: () => (hasFailed = true) },
  );
  await worker.ended;
  const [[, owner]] = (await client.call("XPENDING", "lost", "g", "-", "+", 1)) as [[string, string]];
  assert.deepEqual([hasFailed, owner, await client.jobs("lost").deadLetters.size()], [true, "other", 0]);
});

test("a user with a password needs only the key pattern NAME*", async () => {
  await client.call("ACL", "SETUSER", "mailer", "on", ">secret", "~acl:mails*", "+@all", "-@dangerous");
  await using mailer = new KvClient(`127.0.0.1:${node.port}`, { username: "mailer", password: "secret" });
  const view = mailer.prefix("acl:");
  for (const payload of ["good", "bad"]) await view.jobs("mails").add(payload, { delay: 1 });
  await using _ = startWorker(
    view,
    "mails",
    (job) => (job.payload === "good" ? job.done((tx) => tx.increment("mails:sent")) : Promise.reject(0)),
    { backoff: [1] },
  );
  await drained("acl:mails");
  assert.deepEqual([await view.get("mails:sent"), await view.jobs("mails").deadLetters.size()], ["1", 1]);
});

test("a worker rejects if it cannot store an outcome, and the job stays", async () => {
  await client.set("blocked:dead{blocked}", "not a stream");
  await client.jobs("blocked").add(1);
  const working = client.consume("blocked", "g", () => Promise.reject(new Error("no")), { backoff: [] });
  await assert.rejects(working, { code: "WRONGTYPE" });
  assert.equal(await client.jobs("blocked").size(), 1);
});

test("a worker continues after its stream was deleted", async () => {
  await client.jobs("recreated").add("first");
  const seen: unknown[] = [];
  await using _ = startWorker(client, "recreated", async (job) => {
    if (seen.push(job.payload) > 1) return;
    await client.delete("recreated");
    await client.jobs("recreated").add("second");
    throw new Error("too late");
  });
  await until(() => seen.length === 2);
  assert.deepEqual(seen, ["first", "second"]);
});

test("a worker can start in a full store, and retries and finishes jobs there", async (t) => {
  await client.call("XGROUP", "CREATE", "full", "g", "0", "MKSTREAM");
  for (const payload of ["good", "bad"]) await client.jobs("full").add(payload, { delay: 1 });
  await client.call("CONFIG", "SET", "maxmemory", 1);
  t.after(() => client.call("CONFIG", "SET", "maxmemory", 0));
  await assert.rejects(client.jobs("full").add("more"), { code: "OOM" });
  await using worker = startWorker(client, "full", (job) => assert.equal(job.payload, "good"), {
    backoff: [1],
  });
  await Promise.race([worker.ended, drained("full")]);
  assert.equal(await client.jobs("full").deadLetters.size(), 1);
});

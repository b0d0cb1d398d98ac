import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient, type Word } from "../../../test/support/engine/harness.ts";
import type { Script } from "../api/script.ts";
import { claimJobs, readAheadMax } from "../jobs/claim-script.ts";
import {
  acknowledgeJob,
  claimReturned,
  failJob,
  release,
  renew,
  reportFailedWrite,
} from "./group-scripts.ts";

const takeOverMs = 1_000;
const [returned, delayed] = ["kvorum:returned", "kvorum:delayed"];

/** The consumer group "g" on an engine. Its jobs have the IDs 0-1, 0-2 and so on, and the scripts run as "me". */
class Group {
  readonly store = newestClient();
  #added = 0;

  constructor() {
    this.store.now += 123;
    this.store.run("XGROUP", "CREATE", "jobs", "g", 0, "MKSTREAM");
  }

  add(count = 1, ...fields: Word[]): this {
    for (let i = 0; i < count; i++)
      this.store.run("XADD", "jobs", `0-${++this.#added}`, ...fields, "payload", "p");
    return this;
  }

  /** Adds a job that `owner` holds. */
  held(owner: string, deliveries = 1, idleMs = 0): this {
    this.add().store.run("XREADGROUP", "GROUP", "g", owner, "STREAMS", "jobs", ">");
    this.store.run(
      "XCLAIM",
      "jobs",
      "g",
      owner,
      0,
      `0-${this.#added}`,
      "RETRYCOUNT",
      deliveries,
      "IDLE",
      idleMs,
    );
    return this;
  }

  /** Returns the reply as text without quotes. */
  run({ source }: Script<unknown>, ...args: Word[]): string {
    const keys = [3, "jobs", "schedule", "dead"];
    return this.store.run("EVAL", source, ...keys, "g", "me", takeOverMs, ...args).replaceAll('"', "");
  }

  /** Executes `claimJobs` with three attempts per job. Omits the last flag, which the tests of workers cover. */
  claim({ wanted = 10, seeksOverdue = 1, acceptsLast = 1, running = [] as string[] } = {}): string {
    return this.run(claimJobs, wanted, 3, seeksOverdue, acceptsLast, readAheadMax, ...running).replace(
      /, \d]$/,
      "]",
    );
  }

  /** The ID, owner, idle time and delivery count of each pending entry. */
  get pending(): string[] {
    return this.#rows("XPENDING", "jobs", "g", "-", "+", 2_000).map((row) => row.join(" "));
  }

  get consumers(): string[] {
    return this.#rows("XINFO", "CONSUMERS", "jobs", "g").map(([, name]) => String(name));
  }

  get deadLetters(): string[] {
    return this.#rows("XRANGE", "dead", "-", "+").map(([, fields]) => String(fields));
  }

  #rows(...words: Word[]): unknown[][] {
    return this.store.reply(...words) as unknown[][];
  }
}

test("renew resets the idle time of the consumer's entries, and reports those of others", () => {
  const group = new Group().held("me", 2, 700).held("other", 1, 700).held("me", 1, 700).held("me", 1, 700);
  group.store.run("XDEL", "jobs", "0-3");
  assert.equal(group.run(renew, "0-1", "0-2", "0-3", "0-9"), "[0-2, 0-9]");
  assert.deepEqual(group.pending, ["0-1 me 0 2", "0-2 other 700 1", "0-3 me 700 1", "0-4 me 700 1"]);
});

test("release returns the entries that are neither started nor overdue, and does not count their delivery", () => {
  const group = new Group().held("me").held("me", 3, 999).held("me", 1, 1_000).held("other").held("me", 0);
  assert.equal(group.run(release, "0-1"), "nil");
  assert.deepEqual(group.pending, [
    "0-1 me 0 1",
    `0-2 ${returned} 999 2`,
    "0-3 me 1000 1",
    "0-4 other 0 1",
    `0-5 ${returned} 0 0`,
  ]);
});

test("release returns more than one page of entries, and removes the consumer", () => {
  const group = new Group().add(101);
  group.store.run("XREADGROUP", "GROUP", "g", "me", "STREAMS", "jobs", ">");
  group.run(release);
  assert.deepEqual([group.consumers, group.pending.length], [[returned], 101]);
});

test("claimReturned claims a limited number of entries, and removes the empty reserved consumer", () => {
  const group = new Group().held(returned, 0, 50).held(returned, 2).held(returned, 0);
  assert.equal(group.run(claimReturned, 2), "[[0-1, [payload, p]], [0-2, [payload, p]]]");
  assert.deepEqual(group.pending, ["0-1 me 0 1", "0-2 me 0 3", `0-3 ${returned} 0 0`]);
  group.run(claimReturned, 2);
  assert.deepEqual(group.consumers, ["me"]);
});

test("jobs are claimed in the order overdue, returned, due and new", () => {
  const group = new Group()
    .held(delayed, 2, 5_000)
    .held(returned, 0, 5_000)
    .held("other", 1, 1_000)
    .held("other", 1, 999)
    .add(2);
  group.store.run("ZADD", "schedule", group.store.now, "0-1");
  assert.deepEqual(
    [1, 1, 1, 1, 2, 1].map((wanted) => group.claim({ wanted })),
    [
      "[[[0-3, 2, p]], 0, 1]",
      "[[[0-2, 1, p]], 0, 0]",
      "[[[0-1, 3, p]], 0, 0]",
      "[[[0-5, 1, p]], 0, 0]",
      "[[[0-6, 1, p]], 500, 0]",
      "[[], 500, 0]",
    ],
  );
  assert.deepEqual(group.pending.slice(0, 4), ["0-1 me 0 3", "0-2 me 0 1", "0-3 me 0 2", "0-4 other 999 1"]);
  assert.equal(group.store.run("EXISTS", "schedule"), "0");
});

test("an overdue job is claimed only on request, within the limit, and not while the worker runs it", () => {
  const group = new Group().held("me", 1, 1_000).held("other", 1, 1_000).held("other", 1, 1_000);
  assert.equal(group.claim({ seeksOverdue: 0 }), "[[], 500, 0]");
  assert.equal(group.claim({ running: ["0-1"], wanted: 1 }), "[[[0-2, 2, p]], 0, 1]");
  assert.equal(group.claim({ running: ["0-1"] }), "[[[0-3, 2, p]], 500, 1]");
  assert.equal(group.claim(), "[[[0-1, 2, p]], 500, 0]");
});

test("a worker takes over one last attempt at a time, and a job without attempts becomes a dead letter", () => {
  const group = new Group().held("other", 1, 1_000).held("other", 2, 1_000).held("other", 2, 1_000);
  assert.equal(group.claim(), "[[[0-1, 2, p], [0-2, 3, p]], 500, 1]");
  group.held("other", 3, 1_000).held("other", 1, 1_000).held("other", 2, 1_000);
  assert.equal(group.claim({ acceptsLast: 0 }), "[[[0-5, 2, p]], 500, 1]");
  assert.deepEqual(group.deadLetters, [
    "job,0-4,group,g,payload,p,attempts,3,error,the worker died or stopped responding during the last attempt",
  ]);
  assert.equal(group.store.run("XLEN", "jobs"), "5");
});

test("a consumer without entries is removed after takeOver", () => {
  const group = new Group();
  group.store.run("XGROUP", "CREATECONSUMER", "jobs", "g", "idle");
  for (const [elapsedMs, exists] of [
    [takeOverMs, true],
    [1, false],
  ] as const) {
    group.store.now += elapsedMs;
    group.claim();
    assert.equal(group.consumers.includes("idle"), exists);
  }
});

test("a delay counts from the time in the job's ID, and uses no attempt", () => {
  const group = new Group();
  const id = String(group.store.reply("XADD", "jobs", "*", "payload", "p", "delay", 300));
  for (const [elapsedMs, reply] of [
    [100, "[[], 200, 0]"],
    [199, "[[], 1, 0]"],
    [1, `[[[${id}, 1, p]], 500, 0]`],
  ] as const) {
    group.store.now += elapsedMs;
    assert.equal(group.claim(), reply);
  }
});

test("deleted jobs are skipped, and malformed ones are delivered", () => {
  const group = new Group()
    .held(returned)
    .held(delayed)
    .held("other", 3, 1_000)
    .held("other")
    .add(1, "delay", "1e99");
  group.store.run("ZADD", "schedule", 0, "0-2", 0, "0-4");
  group.store.run("XDEL", "jobs", "0-1", "0-2", "0-3");
  group.store.run("XADD", "jobs", "0-6", "to", "payload");
  assert.equal(group.claim(), "[[[0-5, 1, p], [0-6, 1, nil]], 500, 0]");
  assert.deepEqual([group.pending, group.deadLetters], [["0-4 other 0 1", "0-5 me 0 1", "0-6 me 0 1"], []]);
  group.store.run("DEL", "jobs");
  assert.match(group.claim(), /^-NOGROUP/);
});

test("one call examines 1,000 entries, and each 4 KiB of a delayed payload counts as another", () => {
  const group = new Group().held("other", 3, 1_000);
  const delay = ["delay", group.store.now + 400];
  group.store.run("ZADD", "schedule", 0, "9-9");
  group.add(1, ...delay, "payload", Buffer.alloc(994 * 4_096)).add(10, ...delay);
  assert.deepEqual([group.claim({ wanted: 1 }), group.pending.length], ["[[], 0, 0]", 4]);
  assert.deepEqual([group.claim({ wanted: 1 }), group.pending.length], ["[[], 400, 0]", 11]);
});

test("each job of a long run of delayed jobs has its own member of the schedule", () => {
  const group = new Group();
  const delay = (ms: number) => ["delay", group.store.now + ms];
  group
    .add(200, ...delay(900))
    .add(1, ...delay(400))
    .add(200, ...delay(900))
    .add(3);
  assert.equal(group.claim({ wanted: 1 }), "[[[0-402, 1, p]], 0, 0]");
  assert.equal(group.store.reply("ZCOUNT", "schedule", 0, group.store.now + 900), 401);
  assert.equal(group.pending.filter((row) => row.endsWith(`${delayed} 0 0`)).length, 401);
  group.store.now += 400;
  assert.equal(group.claim(), "[[[0-403, 1, p], [0-404, 1, p], [0-201, 1, p]], 500, 0]");
});

test("failJob schedules a retry or adds a dead letter, unless the attempt was taken over", () => {
  const group = new Group().held("me", 2).held("me").held("me", 3).held("me", 2).held("other").held("me");
  group.store.run("XDEL", "jobs", "0-6");
  for (const args of ["0-1 2 300", "0-2 1 0", "0-3 3 -1", "0-4 1 -1", "0-5 1 -1", "0-6 1 100"])
    assert.equal(group.run(failJob, ...args.split(" "), "why"), "nil");
  assert.deepEqual(group.pending, [
    `0-1 ${delayed} 0 2`,
    `0-2 ${delayed} 0 1`,
    "0-4 me 0 2",
    "0-5 other 0 1",
  ]);
  assert.deepEqual(group.deadLetters, ["job,0-3,group,g,payload,p,attempts,3,error,why"]);
  assert.equal(group.claim(), "[[[0-2, 2, p]], 300, 0]");
});

test("acknowledgeJob sets its marker once, and only then reportFailedWrite adds a dead letter", () => {
  const group = new Group().held("me");
  group.store.run("XGROUP", "CREATE", "jobs", "second", 0);
  group.run(reportFailedWrite, "0-1", "p", 1, "early");
  for (const markers of ["1", "0"]) {
    group.store.run("EVAL", acknowledgeJob.source, 2, "jobs", "marker", "g", "0-1");
    assert.equal(group.store.run("DEL", "marker"), markers);
  }
  group.run(reportFailedWrite, "0-1", "p", 1, "why");
  assert.deepEqual(group.deadLetters, ["job,0-1,group,g,payload,p,attempts,1,error,why"]);
  assert.equal(group.store.run("XLEN", "jobs"), "1", "the second group has not finished the job");
});

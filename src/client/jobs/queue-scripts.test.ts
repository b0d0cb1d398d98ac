import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../test/support/engine/harness.ts";
import { bundleScore } from "./bundles.ts";
import { inspectSource, jobsSource, ownersSource } from "./listing-scripts.ts";
import { cancelSource, countJobs, countSource, retrySource } from "./queue-scripts.ts";

/** The groups "g" and "other" of a queue, one second after the time of its IDs. In a command, `#N` is such an ID. */
class Queue {
  readonly store = newestClient();
  readonly addedMs = this.store.now + 123;

  constructor(...lines: string[]) {
    this.store.now = this.addedMs + 1_000;
    for (const line of ["XGROUP CREATE q g 0 MKSTREAM", "XGROUP CREATE q other 0", ...lines]) this.run(line);
  }

  run(line: string, ...first: string[]): string {
    const words = line
      .replaceAll("#", `${this.addedMs}-`)
      .replace(/@(\d+)/, (_, ms) => `${this.addedMs + +ms}`);
    return String(this.store.reply(...first, ...words.split(" "))).replaceAll(`${this.addedMs}-`, "#");
  }

  /** Resolves with the waiting, delayed, running and dead jobs, the age of the oldest, and what is left uncounted. */
  async count(callsMax?: number): Promise<string> {
    const { counts, ...rest } = await countJobs(async (cursors) => {
      const reply = this.store.reply("EVAL", countSource, 3, "q", "schedule", "dead", "g", ...cursors);
      return (reply as unknown[]).map((each) => (Buffer.isBuffer(each) ? String(each) : each));
    }, callsMax);
    const { oldestMs, hasMoreJobs, hasMoreDead } = rest;
    return `${Object.values(counts).join(" ")} ${oldestMs}ms${hasMoreJobs ? " jobs" : ""}${hasMoreDead ? " dead" : ""}`;
  }
}

/** Commands that add a job, and assign it to a consumer of "g". */
function held(id: number, owner: string, delay = 0, deliveries = 0, idleMs = 0): string[] {
  return [
    `XADD q #${id} delay ${delay} payload 1`,
    `XGROUP SETID q g #${id}`,
    `XCLAIM q g ${owner} 0 #${id} FORCE RETRYCOUNT ${deliveries} IDLE ${idleMs}`,
  ];
}

const delayed = "kvorum:delayed";
const dueBundle = `ZADD schedule ${bundleScore + 1} []`;

test("each job is counted in its state, with the time for which the oldest has been due", async () => {
  for (const [lines, expected] of [
    [["XADD q #1 payload 1"], "1 0 0 0 1000ms"],
    [["XADD q #1 delay 1000", "XADD q #2 delay 1001", "XADD q #3 delay 300"], "2 1 0 0 700ms"],
    [[...held(1, "a"), ...held(2, "a"), ...held(3, "b")], "0 0 3 0 0ms"],
    [[...held(1, "kvorum:returned", 0, 0, 40), ...held(2, "kvorum:refused", 0, 0, 30)], "2 0 0 0 40ms"],
    [[...held(1, delayed), "ZADD schedule @1001 #1"], "0 1 0 0 0ms"],
    [[...held(1, delayed), "ZADD schedule @900 #1", "ZADD schedule @950 canceled"], "1 0 0 0 100ms"],
    [[...held(1, delayed, 100), ...held(2, delayed), "ZADD schedule @1001 #2", dueBundle], "1 1 0 0 900ms"],
    [[...held(1, delayed), "XDEL q #1", dueBundle], "0 0 0 0 0ms"],
    [["XADD q #1 payload 1", "XGROUP SETID q other #1", "XADD dead * group g"], "1 0 0 1 1000ms"],
  ] as const)
    assert.equal(await new Queue(...lines).count(), expected, lines.join());
  await assert.rejects(new Queue("SET q 1").count());
});

test("each job is listed in its state, with its attempts and due time", () => {
  const queue = new Queue(
    ...[...held(1, "worker", 0, 2, 30), ...held(2, "kvorum:returned", 0, 1, 40)],
    ...[...held(3, delayed, 0, 1), "ZADD schedule @1005 #3", ...held(4, delayed, 900, 1, 500), dueBundle],
    "XADD q #5 delay 1007 payload 1",
  );
  const list = (state: string): string[] =>
    [...queue.run(`1 q g ${state}`, "EVAL", ownersSource).split(","), ""]
      .map((owner) => queue.run(`2 q schedule g ${state} ${owner} 0-0`, "EVAL", jobsSource).slice(1))
      .filter(Boolean)
      .sort();
  assert.deepEqual(list("running"), ["#1,2,-30,1"]);
  assert.deepEqual(list("waiting"), ["#2,1,-40,1", "#4,0,-100,1"]);
  assert.deepEqual(list("delayed"), ["#3,1,5,1", "#5,0,7,1"]);
});

test("one call counts jobs or dead letters of about 4 MB, and the next one continues", async () => {
  const large = `payload ${"x".repeat(999 * 4_096)}`;
  for (const [lines, first, all] of [
    [[`XADD q #1 ${large}`, "XADD q #2 delay 5"], "1 0 0 0 1000ms jobs", "2 0 0 0 1000ms"],
    [[`XADD dead #1 group g ${large}`, "XADD dead #2 group g"], "0 0 0 1 0ms dead", "0 0 0 2 0ms"],
  ] as const) {
    const queue = new Queue(...lines);
    assert.deepEqual([await queue.count(1), await queue.count()], [first, all]);
  }
});

test("a job can be canceled unless an attempt has begun", () => {
  for (const [lines, isCanceled] of [
    [["XADD q #2 payload 1", "XGROUP SETID q g #1"], true],
    [["XADD q #2 payload 1", "XGROUP SETID q g #2"], false],
    [["XADD q #2 payload 1", "XGROUP SETID q other @1-0"], false],
    [held(2, "kvorum:returned"), true],
    [held(2, "kvorum:returned", 500, 1, 600), false],
    [held(2, "kvorum:refused"), false],
    [held(2, delayed, 500, 1, 501), true],
    [held(2, delayed, 500, 1, 500), false],
    [held(2, "worker", 1_001, 1), true],
    [held(2, "worker", 1_000, 1), false],
  ] as const) {
    const queue = new Queue(...lines);
    const outcome = [queue.run("2 q q:dead #2", "EVAL", cancelSource), queue.run("XLEN q")];
    assert.deepEqual(outcome, isCanceled ? ["1", "0"] : ["0", "1"], lines.join());
  }
});

test("a retry gives the job to its group once, whether that has passed the ID or still holds it", () => {
  for (const [lines, owner] of [
    [["XGROUP SETID q g #1"], "kvorum:returned"],
    [held(1, "worker"), "worker"],
    [[], ""],
  ] as const) {
    const queue = new Queue("XADD q #1 payload 1", "XADD dead 1-1 job #1 group g payload 1", ...lines);
    assert.equal(queue.run("2 q dead 1-1", "EVAL", retrySource), "1");
    assert.equal(queue.run("XPENDING q g - + 9").split(",")[1] ?? "", owner);
  }
  const queue = new Queue("XADD q #1 payload 1", "XDEL q #1", "XADD dead 1-1 job #1 group g payload 1");
  queue.run("2 q dead 1-1", "EVAL", retrySource);
  const read = (group: string): string => queue.run(`XREADGROUP GROUP ${group} c STREAMS q >`);
  assert.deepEqual([read("g"), read("other")], ["q,#1,payload,1", "null"]);
});

test("an empty stream is taken for a queue only while it has a group", () => {
  const queue = new Queue();
  assert.equal(queue.run("2 q dead", "EVAL", inspectSource), "0,g,other,0");
  for (const group of ["g", "other"]) queue.run(`XGROUP DESTROY q ${group}`);
  assert.equal(queue.run("2 q dead", "EVAL", inspectSource), "null");
});

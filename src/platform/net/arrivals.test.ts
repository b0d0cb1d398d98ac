import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { Arrivals } from "./arrivals.ts";

/** Returns an `Arrivals`, and a function that ends an event loop iteration of the given length. */
function start() {
  let nowMs = 1e6;
  const tasks: (() => void)[] = [];
  const arrivals = new Arrivals({ monotonicMs: () => nowMs, nextTurn: (task) => void tasks.push(task) });
  const endIteration = (ms = 0): void => {
    nowMs += ms;
    for (const task of tasks.splice(0)) task();
  };
  return { arrivals, endIteration };
}

test("a task is delayed until an iteration has no new connection", () => {
  const { arrivals, endIteration } = start();
  let calls = 0;
  const task = (): void => void calls++;
  assert.equal(arrivals.delay(task), false);
  arrivals.accepted();
  assert.equal(arrivals.delay(task), true);
  endIteration();
  assert.equal(calls, 0);
  endIteration();
  assert.deepEqual([calls, arrivals.isDelaying], [1, false]);
});

for (const [firstMs, laterMs, accepts] of [
  [0.125, 0.125, limits.acceptsMin],
  [1, 0.125, 1 + limits.acceptTimeFactor * 8],
  [100, 0.125, 1 + limits.acceptMsMax * 8],
  [20, 20, limits.acceptsMin],
  [limits.acceptDelayMsMax / 2, limits.acceptDelayMsMax / 2, 2],
] as const)
  test(`after an iteration of ${firstMs} ms and others of ${laterMs} ms, a task waits for ${accepts} connections`, () => {
    const { arrivals, endIteration } = start();
    for (let round = 0; round < 2; round++) {
      let hasRun = false;
      let count = 0;
      for (; !hasRun && count < 1_000; count++) {
        arrivals.accepted();
        arrivals.delay(() => {
          hasRun = true;
        });
        endIteration(count === 0 ? firstMs : laterMs);
      }
      assert.equal(count, accepts);
    }
  });

test("few handshakes start per iteration, urgent ones first, and abandoned ones do not count", () => {
  const { arrivals, endIteration } = start();
  const started: string[] = [];
  for (const name of ["a", "gone", "b", "c", "d", "member"])
    arrivals.queueHandshake(() => name !== "gone" && started.push(name) > 0, name === "member");
  const batches = Array.from({ length: 4 }, () => {
    endIteration();
    return started.splice(0);
  });
  assert.deepEqual(batches, [[], ["member", "a"], ["b", "c"], ["d"]]);
  assert.equal(arrivals.isDelaying, false);
});

test("handshakes wait while connections arrive, and the newest start first once the oldest may time out", () => {
  const { arrivals, endIteration } = start();
  const started: string[] = [];
  for (const name of ["a", "b", "c", "d", "e", "member"]) {
    arrivals.queueHandshake(() => started.push(name) > 0, name === "member");
    arrivals.accepted();
    endIteration();
  }
  arrivals.accepted();
  endIteration();
  assert.deepEqual(started.splice(0), ["member"]);
  endIteration();
  assert.deepEqual(started.splice(0), ["a", "b"]);
  endIteration(limits.tlsQueueMsMax + 1);
  assert.deepEqual(started, ["e", "d"]);
});

test("handshakes and delayed tasks get their turn when the time for accepting is used up", () => {
  const { arrivals, endIteration } = start();
  const events: string[] = [];
  for (const name of ["a", "b", "c"]) arrivals.queueHandshake(() => events.push(name) > 0, false);
  assert.equal(
    arrivals.delay(() => events.push("task")),
    true,
  );
  endIteration();
  arrivals.accepted();
  endIteration(limits.tlsQueueMsMax);
  assert.deepEqual([events.splice(0), arrivals.isDelaying], [["a", "b", "task"], true]);
  endIteration();
  assert.deepEqual([events, arrivals.isDelaying], [["c"], false]);
});

test("a member's handshake starts even if it is the only one, and no task runs unless it was delayed", () => {
  const { arrivals, endIteration } = start();
  const events: string[] = [];
  arrivals.delay(() => events.push("task"));
  arrivals.queueHandshake(() => events.push("member") > 0, true);
  for (const _ of [1, 2]) endIteration();
  assert.deepEqual([events, arrivals.isDelaying], [["member"], false]);
});

test("handshakes get a share while connections never stop arriving", () => {
  const { arrivals, endIteration } = start();
  const turns = 5;
  let started = 0;
  for (let i = 0; i < turns * limits.acceptsPerHandshakeTurn; i++) {
    arrivals.accepted();
    arrivals.queueHandshake(() => ++started > 0, false);
    endIteration(i === 0 ? 100 : 0.125);
  }
  assert.equal(started, turns * limits.tlsHandshakesPerTurn);
});

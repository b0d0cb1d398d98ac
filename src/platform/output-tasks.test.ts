import { deepEqual, throws } from "node:assert/strict";
import { test } from "node:test";
import { systemClock, yieldToEventLoop } from "./clock.ts";
import { runWithOutput, scheduleOutput } from "./output-tasks.ts";

test("output follows the work that produced it, but each task runs once per iteration", async () => {
  const calls: string[] = [];
  const flush = (): void => {
    if (calls.push("flush") === 3) scheduleOutput(systemClock, flush);
  };
  runWithOutput(() => {
    scheduleOutput(systemClock, () => {
      scheduleOutput(systemClock, flush);
      calls.push("watch");
    });
    calls.push("apply");
  });
  deepEqual(calls, ["apply", "watch", "flush"]);
  await yieldToEventLoop(systemClock);
  deepEqual(calls.slice(3), ["flush"]);
});

test("other output waits for the pending I/O, even after an exception", async (t) => {
  throws(() => runWithOutput(() => JSON.parse("")));
  const flush = t.mock.fn();
  scheduleOutput(systemClock, flush);
  const before = flush.mock.callCount();
  await yieldToEventLoop(systemClock);
  deepEqual([before, flush.mock.callCount()], [0, 1]);
});

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { mockedClock } from "../../test/support/mocked-clock.ts";
import { poll, retry, withTimeout } from "./retry.ts";

/** Runs `task` for a second of mocked time. Returns its result or error, and when it ended. */
async function timed({ mock }: TestContext, task: () => Promise<unknown>): Promise<unknown[]> {
  mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const ending: unknown[] = [];
  void task()
    .catch(({ message }: Error) => message)
    .then((result) => ending.push(result, Date.now()));
  for (; Date.now() < 1_000; mock.timers.tick(10)) await new Promise(setImmediate);
  return ending;
}

const options = { timeoutMs: 100, backoff: { minMs: 10, maxMs: 40 }, retriesAfter: () => true };
const slow = (): Promise<string> => new Promise((resolve) => setTimeout(() => resolve("late"), 500));

test("backs off, and rejects with the last error at the deadline", async (context) => {
  const times: number[] = [];
  const attempt = (): Promise<never> => Promise.reject(new Error(`attempt ${times.push(Date.now())}`));
  assert.deepEqual(await timed(context, () => retry(mockedClock, options, attempt)), ["attempt 4", 100]);
  assert.deepEqual(times, [0, 10, 30, 70]);
});

test("the deadline also ends an attempt in progress", async (context) => {
  assert.deepEqual(await timed(context, () => retry(mockedClock, options, slow)), [
    "timed out after 100 ms",
    100,
  ]);
});

test("finishesAttempt returns the outcome of an attempt that passes the deadline", async (context) => {
  const task = (): Promise<string> => retry(mockedClock, { ...options, finishesAttempt: true }, slow);
  assert.deepEqual(await timed(context, task), ["late", 500]);
});

test("a permanent error is not retried", async (context) => {
  const task = (): Promise<never> =>
    retry(mockedClock, { ...options, retriesAfter: () => false }, () => Promise.reject(new Error("no")));
  assert.deepEqual(await timed(context, task), ["no", 0]);
});

test("polling ends once the result is no longer wanted", async (context) => {
  const task = (): Promise<unknown> =>
    poll(mockedClock, { ...options, isWanted: () => Date.now() < 20 }, () => undefined);
  assert.deepEqual(await timed(context, task), [undefined, 30]);
});

for (const [name, work, expected] of [
  ["the result", () => Promise.resolve(1), 1],
  ["the error", () => Promise.reject("failed"), "failed"],
  ["undefined if the work does not finish", () => new Promise(() => {}), undefined],
] as const)
  test(`withTimeout settles with ${name}`, async (t) => {
    const [result] = await timed(t, () =>
      withTimeout<unknown>(mockedClock, 100, work()).catch((error) => error),
    );
    assert.equal(result, expected);
  });

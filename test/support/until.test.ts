import assert from "node:assert/strict";
import { test } from "node:test";
import { sleep } from "../../src/platform/clock.ts";
import { poll, until } from "./until.ts";
import { VirtualTime } from "./virtual-time.ts";

test("poll resolves with the first truthy result, and passes errors on", async () => {
  const results = [undefined, false, "found", "later"];
  assert.equal(await poll(() => results.shift(), 0), "found");
  await assert.rejects(
    poll(() => assert.fail("broken")),
    { message: "broken" },
  );
});

test("until stops polling at its deadline, and shows the condition and the caller", async () => {
  using time = new VirtualTime();
  let calls = 0;
  const caller = (): Promise<void> => until(() => ++calls < 0, 30, 100);
  await assert.rejects(caller, {
    message: "timed out after 100 ms waiting for () => ++calls < 0",
    stack: /at caller/,
  });
  await sleep(time, 1_000);
  assert.equal(calls, 4);
});

test("until times out if its condition hangs", async () => {
  await assert.rejects(
    until(() => new Promise(() => {}), 0, 1),
    /timed out/,
  );
});

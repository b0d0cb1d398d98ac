import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../test/support/until.ts";
import { repeat } from "./system-timers.ts";

test("tasks that share a timer keep their own intervals, and can cancel and add tasks", async () => {
  const runs: string[] = [];
  const hourly = repeat(3_600_000, () => runs.push("hourly"));
  const first = repeat(100, () => {
    runs.push("first");
    first.cancel();
    canceled.cancel();
    const added = repeat(100, () => {
      if (runs.push("added") === 3) added.cancel();
    });
  });
  const canceled = repeat(100, () => runs.push("canceled"));
  await until(() => runs.length >= 3);
  hourly.cancel();
  assert.deepEqual(runs, ["first", "added", "added"]);
});

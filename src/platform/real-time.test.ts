import assert from "node:assert/strict";
import { test } from "node:test";
import { layerViolations } from "../../test/layers.ts";

for (const order of ["before", "after"])
  test(`fake timers that are enabled ${order} the import are ignored`, async ({ mock }) => {
    const startMs = Date.now();
    if (order === "before") mock.timers.enable();
    const real: typeof import("./real-time.ts") = await import(`./real-time.js?${order}`);
    if (order === "after") mock.timers.enable();
    const runningMs = real.realRunningMs();
    const runs: string[] = [];
    real.realTimeout(1, () => runs.push("canceled")).cancel();
    real.realMicrotask(() => runs.push("microtask"));
    await new Promise<void>(real.realImmediate);
    await new Promise<void>((resolve) => real.realTimeout(20, resolve, true));
    assert.deepEqual(runs, ["microtask"]);
    assert.ok(real.realWallMs() > startMs && real.realRunningMs() > runningMs);
  });

test("the checker finds clocks and timers that a test runner can replace", () => {
  for (const source of [
    "setTimeout(f)",
    "Date.now()",
    "process.nextTick(f)",
    'import "node:timers/promises"',
  ])
    assert.match(layerViolations("src/client/a.ts", source, []).join(), /^fake timers replace/);
  assert.deepEqual(layerViolations("src/client/a.ts", "socket.setTimeout(1); new Date(ms)", []), []);
});

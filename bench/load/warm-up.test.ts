import assert from "node:assert/strict";
import { test } from "node:test";
import { warmUp } from "./warm-up.ts";

/** Returns the seconds that a warm-up takes, if a run at a given second has the CPU time `costAt`. */
async function secondsOf(costAt: (second: number) => number, runMs = 1_000): Promise<number> {
  let nowMs = 0;
  const run = async () => {
    const cpuMicrosPerOp = costAt(nowMs / 1_000);
    nowMs += runMs;
    return { cpuMicrosPerOp };
  };
  return (await warmUp(run, 4_000, () => nowMs)) / 1_000;
}

test("a warm-up lasts until the CPU time has stopped falling", async () => {
  assert.equal(await secondsOf(() => 20), 5);
  assert.equal(await secondsOf((second) => Math.max(100, 400 - 10 * second)), 35);
});

test("a warm-up outlasts a plateau and a slow run", async () => {
  const costs = [400, 400, 400, 300, 450, 200, 100];
  assert.equal(await secondsOf((second) => costs[second] ?? 100), 11);
});

test("a run that is too short to measure does not end a warm-up", async () => {
  const seconds = await secondsOf((second) => (second === 0 ? 0 : Math.max(100, 400 - 30 * second)), 250);
  assert.ok(seconds >= 14, `${seconds} s`);
});

test("a warm-up ends even if the CPU time keeps falling", async () => {
  assert.equal(await secondsOf((second) => 0.9 ** second), 180);
});

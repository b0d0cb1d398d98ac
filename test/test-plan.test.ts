import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { importantTests, planTests, runWithinCores, type TestJob } from "../scripts/test-plan.ts";

function job(name: string, seconds: number, cores: number = 1): TestJob {
  return { name, seconds, cores, isRecorded: true };
}

const ordinary = Array.from({ length: 100 }, (_, i) =>
  job(`test/${i}`, 1 + ((i * 37) % 60), (2 + (i % 5)) / 4),
);

test("every file that fits is in exactly one share, and each run stays within the budget", () => {
  const always = [job("test/essentials/a", 200), { ...job("test/new", 20), isRecorded: false }];
  const excess = job("test/essentials/b", 200);
  const long = [job("test/busy", 250, 2), job("test/idle", 301, 0)];
  const { fixed, shares, displaced, tooLong } = planTests([...ordinary, ...always, excess, ...long], 300);
  assert.deepEqual([fixed, displaced, tooLong], [always, [excess], long]);
  assert.equal(shares.flat().length, ordinary.length + 1);
  assert.deepEqual(new Set(shares.flat()), new Set([...ordinary, excess]));
  for (const share of shares) {
    const seconds = [...fixed, ...share].reduce((sum, one) => sum + (one.seconds * one.cores) / 2, 0);
    assert.ok(seconds > 240 && seconds <= 300, `${seconds} s`);
  }
});

for (const cores of [1, 2, 8])
  test(`the running files fill ${cores} cores and never exceed them`, async () => {
    const exclusive = job("test/etcd/kubernetes-at-size.slow.test.ts", 30, 0.5);
    const jobs = [...ordinary, exclusive, job("test/longest", 100)];
    const started: string[] = [];
    let [used, peak] = [0, 0];
    await runWithinCores(jobs, cores, async (one) => {
      const weight = one === exclusive ? cores : Math.min(cores, one.cores);
      started.push(one.name);
      used += weight;
      if (one !== exclusive || used > cores) peak = Math.max(peak, used);
      for (let turn = 0; turn < one.seconds; turn++) await nextTurn();
      used -= weight;
    });
    assert.deepEqual([used, peak, started[0]], [0, cores, "test/longest"]);
    assert.deepEqual(started.sort(), jobs.map(({ name }) => name).sort());
  });

test("every important prefix matches a slow file", () => {
  const built = readdirSync(join(import.meta.dirname, ".."), { recursive: true, encoding: "utf8" });
  const slow = built.filter((name) => name.endsWith(".slow.test.js"));
  for (const prefix of importantTests)
    assert.ok(
      slow.some((name) => name.startsWith(prefix)),
      prefix,
    );
});

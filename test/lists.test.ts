import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { TestDurations, type Usage } from "../scripts/test-durations.ts";
import { longestFirst, runWithinCores, weightOf } from "../scripts/test-scheduler.ts";
import { exclusiveFiles, isSlow, listOf, processOf, sharedProcesses, slowLists, testNames } from "./lists.ts";

const root = join(import.meta.dirname, "../..");
const names = testNames(join(root, "dist"));
const durations = new TestDurations(join(root, "scripts/test-durations.json"), names.map(processOf));

test("every test file is in a list", () => {
  const folders = ["bench", "bin", "dashboard", "deploy", "examples", "scripts", "sim", "src", "test"];
  const sources = folders
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true }).map((path) => `${folder}/${path}`),
    )
    .filter((path) => /\.test\.tsx?$/.test(path));
  assert.deepEqual(
    sources.filter((name) => !names.includes(name) || listOf(name) === undefined),
    [],
  );
  assert.equal(sources.length, names.length);
  assert.equal(listOf("test/unlisted/a.slow.test.ts"), undefined);
});

test("every prefix selects a file for its list", () => {
  for (const [list, prefixes] of Object.entries(slowLists))
    for (const prefix of prefixes)
      assert.ok(
        names.some((name) => name.startsWith(prefix) && listOf(name) === list),
        prefix,
      );
  for (const prefix of sharedProcesses) assert.ok(names.map(processOf).includes(prefix), prefix);
  for (const name of exclusiveFiles) assert.ok(names.includes(name), name);
});

test("every slow file has a recorded duration", () => {
  const unrecorded = names.filter((name) => isSlow(name) && !durations.has(name));
  assert.deepEqual(unrecorded, [], "record them with: npm test -- --record FILE");
});

test("no process is recorded with more than two minutes of elapsed time or CPU time", () => {
  const isTooLong = ({ seconds, cores }: Usage) => seconds * Math.max(1, cores) > 120;
  assert.deepEqual(
    [...new Set(names.map(processOf))].filter((name) => isTooLong(durations.of(name))),
    [],
    "split these files, or leave their larger sizes to --long",
  );
});

test("the recorded durations of each group fit into 20 minutes on two cores", () => {
  for (const list of Object.keys(slowLists)) {
    const jobs = names.filter((name) => listOf(name) === list).map((name) => durations.of(name));
    const minutes = jobs.reduce((sum, job) => sum + job.seconds * weightOf(job, 2), 0) / 2 / 60;
    assert.ok(minutes < 20, `split the group ${list}, which takes ${minutes.toFixed(1)} minutes`);
  }
});

const job = (name: string, seconds: number, cores: number = 1) => ({ name, seconds, cores });
const ordinary = Array.from({ length: 100 }, (_, i) =>
  job(`test/${i}`, 1 + ((i * 37) % 60), (2 + (i % 5)) / 4),
);

for (const cores of [1, 2, 8])
  test(`the running files fill ${cores} cores and never exceed them`, async () => {
    const exclusive = job("test/exclusive", 30, Number.POSITIVE_INFINITY);
    const jobs = [...ordinary, exclusive, job("test/longest", 100)];
    const started: string[] = [];
    let [used, peak] = [0, 0];
    const run = async (one: Usage & { name: string }) => {
      const weight = Math.min(cores, one.cores);
      started.push(one.name);
      used += weight;
      if (one !== exclusive || used > cores) peak = Math.max(peak, used);
      for (let turn = 0; turn < one.seconds; turn++) await nextTurn();
      used -= weight;
    };
    await runWithinCores(jobs.toSorted(longestFirst), cores, run, async () => true);
    assert.deepEqual([used, peak, started[0]], [0, cores, "test/longest"]);
    assert.deepEqual(started.sort(), jobs.map(({ name }) => name).sort());
  });

for (const [hasRoom, expected] of [
  [true, 4],
  [false, 2],
] as const)
  test(`${expected} light files run at once on two cores that are ${hasRoom ? "idle" : "busy"}`, async () => {
    const jobs = Array.from({ length: 12 }, (_, i) => job(`test/${i}`, 20 + i, 0.5));
    let [running, peak, finished] = [0, 0, 0];
    const run = async ({ seconds }: Usage) => {
      peak = Math.max(peak, ++running);
      for (let turn = 0; turn < seconds; turn++) await nextTurn();
      running--;
      finished++;
    };
    await runWithinCores(jobs, 2, run, () => nextTurn(hasRoom));
    assert.deepEqual([peak, finished], [expected, jobs.length]);
  });

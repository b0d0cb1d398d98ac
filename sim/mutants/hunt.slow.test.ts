import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { after, test } from "node:test";
import { runOf } from "../run/run-of.ts";
import { describeOutcome, Hunter } from "./hunt.ts";
import { baseline } from "./scenarios/baseline.ts";
import { scenarios } from "./scenarios/index.ts";

const tick = "tick(elapsed = 1) {";
const patches = Object.entries({
  harmless: "",
  throws: 'throw new Error("planted");',
  "throws-in-second-run":
    'if ((globalThis.nodes ??= new Set()).add(this).size > 3) throw new Error("planted");',
  outdated: "this.removedMethod();",
  hangs: "for (;;);",
  exits: "process.exit(7);",
}).map(([name, code]) => ({ name, file: "raft/raw-node.js", right: tick, wrong: tick + code }));
const options = { seconds: 1, parameters: baseline };
const hunter = new Hunter(patches);
after(() => hunter[Symbol.asyncDispose]());

test("a harmless change escapes", async () => {
  assert.deepEqual(await hunter.hunt("harmless", options, 5, 2), { verdict: "escaped", schedule: 6 });
});

test("after a miss, the next schedule is tried", async () => {
  const outcome = await hunter.hunt("throws-in-second-run", options, 5, 2);
  assert.match(describeOutcome(outcome), /^caught in schedule 6, .*planted/);
});

test("a violation is not a catch if the control run fails too", async () => {
  const parameters = { ...baseline, raft: { ...baseline.raft, heartbeatTicks: 1_000 } };
  assert.equal((await hunter.hunt("throws", options, 1, 1)).verdict, "caught");
  assert.equal((await hunter.hunt("throws", { ...options, parameters }, 1, 1)).verdict, "control failed");
});

test("a dead thread or a timeout is not a catch", async () => {
  assert.equal((await hunter.hunt("exits", options, 1, 1)).verdict, "unfinished");
  await using withTimeout = new Hunter(patches, 1, 1_000);
  assert.equal((await withTimeout.hunt("hangs", options, 1, 1)).verdict, "unfinished");
});

test("a patch that calls a removed method is not a catch", async () => {
  assert.equal((await hunter.hunt("outdated", options, 1, 1)).verdict, "outdated patch");
});

test("all schedules of a scenario have the same parameters", () => {
  for (const [name, scenario] of Object.entries(scenarios)) {
    const runs = Array.from({ length: 8 }, (_, schedule) => runOf(schedule, scenario));
    const parameters = runs.map(({ description, world }) => description + JSON.stringify(world.knobs));
    assert.equal(new Set(parameters).size, 1, name);
  }
});

function search(args: string, expectedStatus: number): string {
  const main = join(import.meta.dirname, "../main.js");
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [main, "--threads", "1", ...args.split(" ")],
    { encoding: "utf8" },
  );
  assert.equal(status, expectedStatus, stdout + stderr);
  return stdout + stderr;
}

test("the command line reports catches and escapes", () => {
  assert.match(
    search("--mutants no-pre-vote", 0),
    /caught in schedule \d+, pre-votes: .*\n\n1 of 1 planted bugs caught/,
  );
  assert.match(
    search("--mutants parent-not-swept --seed 3 --seeds 1 --seconds 1 --voters 1", 1),
    /escaped up to schedule 3\n/,
  );
});

test("the command line rejects unknown names and conflicting options", () => {
  assert.match(search("--mutants no-such-bug", 2), /unknown planted bug/);
  assert.match(search("--mutants --scenario none", 2), /needs --scenario/);
  assert.match(search("--mutants --record --seconds 1", 2), /cannot be combined/);
  assert.match(search("--record", 2), /require --mutants/);
});

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { testSize } from "../../test/support/test-size.ts";
import { hunt, huntKnown } from "./hunt.ts";
import { mutants, mutantsFoundBy } from "./index.ts";
import { knownRuns } from "./known-runs.ts";
import { Planted } from "./plant.ts";

/**
 * Checks that every bug in the catalogue can be planted and that the simulator's search works. `npm run sim
 * -- --mutants` searches for all the simulator's bugs, which takes a while; test/raft and test/paper search
 * for theirs.
 */
const points = 25;

test("there is one place for each bug, and what comes out is a module", async (context) => {
  using copy = new Planted(undefined, ["src"]);
  for (const mutant of mutants) {
    await context.test(mutant.name, async () => {
      // Write it next to the original file, so that its imports resolve to the same modules.
      const path = copy.pathOf(mutant.file).replace(/\.js$/, `.${mutant.name}.js`);
      writeFileSync(path, copy.patched(mutant));
      await import(pathToFileURL(path).href);
    });
  }
});

test("there are bugs for all points of the checklist", () => {
  for (let point = 1; point <= points; point++) {
    const isPlanted = mutantsFoundBy("simulator").some((mutant) => mutant.point === point);
    assert.ok(isPlanted, `point ${point}`);
  }
  assert.equal(new Set(mutants.map(({ name }) => name)).size, mutants.length);
});

/** A sample from all areas. The long tests search for every bug that has a known run. */
const sample = [
  "vote-forgotten-by-loser",
  "linearizable-reads-stale",
  "read-sees-later-write",
  "read-misses-earlier-write",
  "read-returns-expired-key",
  "read-sees-half-a-write",
  "error-overtakes-reply",
  "long-read-answered-twice",
  "log-not-synced",
  "recovery-includes-the-mistake",
  "keys-survive-lease",
  "acknowledged-comes-again",
  "document-changed-in-part",
  "served-without-confirmation",
  "members-share-session-limit",
  "delayed-write-logs-in-a-loop",
  "time-behind-log",
  "stale-map-sweeps-merged-keys",
  "revision-goes-back",
  "redirected-in-a-loop",
  "forwarded-read-not-tracked",
  "write-after-freeze",
  "stale-read-at-parent",
  "session-id-reused",
  "forwarded-write-applied-twice",
  "erase-before-cancel",
];

for (const name of testSize(sample, Object.keys(knownRuns)))
  test(`the simulator finds ${name}`, async () => {
    const found = await huntKnown(mutants.find((one) => one.name === name)!, 60);
    assert.ok(found !== undefined, "60 seeds have found nothing");
  });

test("every known run belongs to a planted bug", () => {
  const names = mutantsFoundBy("simulator").map(({ name }) => name);
  assert.deepEqual(
    Object.keys(knownRuns).filter((name) => !names.includes(name)),
    [],
  );
});

test("a harmless change escapes, and a patch that matches nothing is reported", async () => {
  const harmless = {
    ...{ name: "harmless", bug: "", rule: "", foundBy: [], file: "raft/quorum.js" },
    right: "Math.floor(voters / 2) + 1",
    wrong: "1 + Math.floor(voters / 2)",
  };
  const options = { first: 1, most: 2, threads: 1, run: { seconds: 1 } };
  assert.equal(await hunt(harmless, options), undefined);
  await assert.rejects(hunt({ ...harmless, right: "no such text" }, options), /finds its place/);
});

test("the command line tells who found what; a bug that nobody knows is wrong usage", () => {
  const run = (...args: string[]) =>
    spawnSync(process.execPath, [join(import.meta.dirname, "../main.js"), "--mutants", ...args], {
      encoding: "utf8",
    });
  const { status, stdout } = run(
    "linearizable-reads-stale",
    "--seed",
    "1",
    "--seeds",
    "40",
    "--seconds",
    "4",
    "--threads",
    "1",
  );
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^\| linearizable-reads-stale \| 11 +\| .+ \| \d+ +\|$/m);
  assert.match(stdout, /^1 of 1 planted bugs caught, after \d+ seeds in the median$/m);
  assert.equal(run("no-such-bug").status, 2);
  const escaped = run("sessions-not-in-snapshot", "--seeds", "1", "--seconds", "1");
  assert.equal(escaped.status, 1, escaped.stdout);
  assert.match(escaped.stdout, /has escaped/);
});

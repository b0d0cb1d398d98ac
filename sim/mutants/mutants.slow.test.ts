import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { testSize } from "../../test/support/test-size.ts";
import type { RunOptions } from "../run/options.ts";
import { hunt } from "./hunt.ts";
import { mutants, mutantsFoundBy } from "./index.ts";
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

const noPrograms = { programs: 0, applications: 0 };
const oneSplit = { shards: 2, voters: 1, faults: [] };

/** For each bug, a run that is just large enough to show it. The long tests use the usual size instead. */
const smallRuns: Readonly<Record<string, RunOptions>> = {
  "vote-forgotten-by-loser": { seconds: 10, clients: 1, ...noPrograms },
  "linearizable-reads-stale": { seconds: 4 },
  "read-sees-later-write": { seconds: 4, ...noPrograms },
  "read-misses-earlier-write": { seconds: 4, ...noPrograms },
  "read-returns-expired-key": { seconds: 5 },
  "read-sees-half-a-write": { seconds: 4, faults: [], clients: 1 },
  "error-overtakes-reply": { voters: 3 },
  "long-read-answered-twice": { voters: 3 },
  "log-not-synced": { seconds: 6, clients: 2, ...noPrograms },
  "recovery-includes-the-mistake": { seconds: 3, ...noPrograms },
  "keys-survive-lease": { seconds: 5 },
  "acknowledged-comes-again": { seconds: 5 },
  "document-changed-in-part": { seconds: 5, faults: [], clients: 1 },
  "served-without-confirmation": { seconds: 5, voters: 3, faults: [], clients: 1 },
  "members-share-session-limit": { seconds: 15, voters: 3, faults: ["crash"], clients: 1, ...noPrograms },
  "delayed-write-logs-in-a-loop": { seconds: 10 },
  "time-behind-log": { seconds: 12, clients: 1, ...noPrograms },
  "stale-map-sweeps-merged-keys": { voters: 1, clients: 2 },
  "revision-goes-back": { voters: 1, clients: 2 },
  "redirected-in-a-loop": { voters: 1, clients: 0 },
  "forwarded-read-not-tracked": { ...oneSplit, clients: 0 },
  "write-after-freeze": oneSplit,
  "stale-read-at-parent": oneSplit,
  "session-id-reused": oneSplit,
  "forwarded-write-applied-twice": { failovers: 2 },
  "erase-before-cancel": { operations: 2, voters: 1, clients: 0, faults: ["pause"] },
};

/** Seeds that are known to find a bug in its small run. If a change has moved the bug, all seeds are tried. */
const knownSeeds: Readonly<Record<string, number>> = {
  "vote-forgotten-by-loser": 20,
  "members-share-session-limit": 15,
  "log-not-synced": 3,
  "read-returns-expired-key": 17,
  "revision-goes-back": 5,
  "keys-survive-lease": 2,
  "time-behind-log": 5,
  "delayed-write-logs-in-a-loop": 920236,
  "erase-before-cancel": 11,
};

for (const [name, small] of Object.entries(smallRuns)) {
  test(`the simulator finds ${name}`, async () => {
    const mutant = mutants.find((one) => one.name === name)!;
    const search = (first: number, most: number) =>
      hunt(mutant, { first, most, threads: 1, run: testSize(small, {}) });
    const known = knownSeeds[name];
    const found = (known === undefined ? undefined : await search(known, 1)) ?? (await search(1, 60));
    assert.ok(found !== undefined, "60 seeds have found nothing");
  });
}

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

import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { Core } from "../../test/support/raft/member.ts";
import { RaftStorm } from "../../test/support/raft/storm.ts";
import { mutantsFoundBy } from "./index.ts";
import { isOutdatedPatch } from "./mutant.ts";
import { Planted } from "./plant.ts";
import { enableBug } from "./switch.ts";

/** Checks that the random runs detect bugs: they must find each of these when it is planted in the core. */
const seedsMax = 1_200;

/** Seeds that are known to find the rarer bugs. The hunt starts there, and tries all other seeds if a change has moved the bug. */
const knownSeeds: Readonly<Record<string, number>> = {
  "vote-forgotten-by-loser": 817,
  "vote-for-longer-log": 83,
  "lost-entries-forgotten": 25,
  "append-commits-unconfirmed": 21,
  "failed-snapshot-waited-for": 77,
  "snapshot-over-committed": 261,
};

const mutants = mutantsFoundBy("storm");
const planted = new Planted(mutants, ["src/base", "src/raft"]);
const core = await planted.load<Core>("src/raft/raw-node.js");
after(() => planted[Symbol.dispose]());

function failureOf(seed: number, bug?: string): string | undefined {
  using _ = enableBug(bug);
  try {
    new RaftStorm(core, seed).run(4_000);
    return undefined;
  } catch (error) {
    return String(error).split("\n")[0];
  }
}

for (const { name } of mutants)
  test(`the random runs find ${name}`, (context) => {
    const seeds = Array.from({ length: seedsMax }, (_, i) => i + 1);
    for (const seed of new Set([knownSeeds[name] ?? 1, ...seeds])) {
      const failure = failureOf(seed, name);
      if (failure === undefined) continue;
      context.diagnostic(`seed ${seed}: ${failure}`);
      assert.ok(!isOutdatedPatch(failure), `update the patch: ${failure}`);
      assert.equal(failureOf(seed), undefined, "the control run fails too");
      return;
    }
    assert.fail(`not found in ${seedsMax} seeds`);
  });

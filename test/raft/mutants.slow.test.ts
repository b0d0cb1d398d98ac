import assert from "node:assert/strict";
import { test } from "node:test";
import { mutantsFoundBy } from "../../sim/mutants/index.ts";
import type { Mutant } from "../../sim/mutants/mutant.ts";
import { coreAt, withMutant } from "../support/raft/core.ts";
import { RaftStorm } from "../support/raft/storm.ts";

/** Checks that the random runs detect bugs: they must find each of these when it is planted in the core. */
const seedsMax = Number(process.env.KVORUM_SEEDS ?? 1_200);

/** Seeds that are known to find the rarer bugs. The hunt starts there, and tries all other seeds if a change has moved the bug. */
const knownSeeds: Readonly<Record<string, number>> = {
  "vote-forgotten-by-loser": 817,
  "vote-for-longer-log": 83,
  "lost-entries-forgotten": 25,
  "append-commits-unconfirmed": 21,
  "failed-snapshot-waited-for": 77,
  "snapshot-over-committed": 261,
};

for (const mutant of mutantsFoundBy("storm")) {
  test(`the random runs find ${mutant.name}`, async (context) => {
    const { seed, error } = await hunt(mutant);
    context.diagnostic(`seed ${seed}: ${error}`);
  });
}

async function hunt(mutant: Mutant): Promise<{ seed: number; error: string }> {
  const core = await withMutant(mutant, coreAt);
  const seeds = Array.from({ length: seedsMax }, (_, i) => i + 1);
  for (const seed of new Set([knownSeeds[mutant.name] ?? 1, ...seeds])) {
    try {
      new RaftStorm(core, seed).run(4_000);
    } catch (error) {
      return { seed, error: String(error).split("\n")[0]! };
    }
  }
  return assert.fail(`not found in ${seedsMax} seeds`);
}

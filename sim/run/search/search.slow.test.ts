import assert from "node:assert/strict";
import { test } from "node:test";
import { scenario } from "../../mutants/scenarios/baseline.ts";
import { runChecked } from "../run-checked.ts";
import { Totals } from "../totals.ts";
import { searchStates } from "./states.ts";

const slices = {
  indexStepsPerSlice: 1,
  indexMsPerTick: 0,
  indexBacklogStepsMax: 1,
  readMsPerTurn: 0,
  expiredPerEntry: 1,
  expiredPerTick: 4,
};
const faults = { faultEvery: { minMs: 1, meanMs: 1_500 }, faultFor: { minMs: 100, meanMs: 300 } };

test("queries keep their invariant in every named state of search", async () => {
  const totals = new Totals(Object.keys(searchStates));
  for (let seed = 1; totals.neverReached.length > 0; seed++) {
    assert.ok(seed <= 30, `never reached: ${totals.neverReached.join(", ")}`);
    const cache = seed % 2 === 0 ? ({ bytes: 6_000, policy: "allkeys-random" } as const) : undefined;
    const options = scenario(
      { seconds: 15, clients: 1, faults: ["crash"] },
      {
        knobs: { ...faults, cache, snapshotEntries: 20, clock: { turnMs: 1, latenessMs: 1 } },
        workload: { flushChance: 0.005 },
        ...{ features: ["search"], limits: slices, checksResources: true },
      },
    );
    totals.add(await runChecked(seed, options));
  }
});

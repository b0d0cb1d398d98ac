import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../../src/engine/engine.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { execute, itemOf } from "../../test/support/engine/costly-transactions.ts";
import { lowerLimits } from "../../test/support/with-limits.ts";
import { takeCensus } from "../checkers/census.ts";
import { tooMuch } from "./collections.ts";
import { drawLimits } from "./low-limits.ts";

const firstVersionWithScripts = 7;

test("`tooMuch` rolls a transaction back under all limits and engine versions", () => {
  for (let seed = 1; seed <= 30; seed++) {
    using _ = lowerLimits(drawLimits(seed, false));
    for (let version = firstVersionWithScripts; version <= engineVersionMax; version++) {
      const engine = new Engine([1, 2]);
      engine.raiseVersion(version);
      engine.advance(1_700_000_000_000, 0);
      const reply = execute(engine, itemOf([["SET", "k", "v"], tooMuch]));
      assert.match(reply, /^-EXECABORT .*TOO_LARGE the script takes longer/, `${seed}, version ${version}`);
      assert.equal(engine.revision, 0);
      const census = takeCensus([engine.budget], (value) => value === engine);
      assert.equal(census.has("TransactionBudget.aborted"), false);
    }
  }
});

test("an abort that is not recorded, as in a dry run, leaves nothing for the census", () => {
  const engine = new Engine([1, 2]);
  engine.raiseVersion(engineVersionMax);
  engine.budget.abortScript("name", 1);
  const census = takeCensus([engine.budget], (value) => value === engine);
  assert.equal(census.has("TransactionBudget.aborted"), false);
});

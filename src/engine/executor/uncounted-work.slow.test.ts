import assert from "node:assert/strict";
import { test } from "node:test";
import { countedMsOf } from "../../../test/support/counted-time/index.ts";
import type { Words } from "../../../test/support/engine/costly-transactions.ts";
import type { Engine } from "../engine.ts";

// These modules load later, so that their work is counted.
const { addAllCollections, budgetMs, execute, filled, longest, makers, passingCommands } = await import(
  "../../../test/support/engine/costly-transactions.ts"
);
const { newestClient } = await import("../../../test/support/engine/harness.ts");

/**
 * Finds commands that do not count their work at all (a walk over keys, a copy of values): their transaction takes many
 * times too long. `npm run bench -- --only command-cost` measures how well the counted work fits.
 */
const sharesMax = 10;

/** Executes the longest transaction of such commands. Its time counts whether it commits or is rolled back. */
function assertShort(what: string, make: (i: number) => Words, engine: Engine = filled(make(0))): void {
  const item = longest(make);
  const shares = countedMsOf(() => execute(engine, item)) / budgetMs;
  assert.ok(shares <= sharesMax, `${what}: ${shares.toFixed(2)} times the limit`);
}

for (const [what, make] of Object.entries(makers))
  test(`a transaction of maximum size does not block others for long: ${what}`, () =>
    assertShort(what, make));

test("a transaction of commands that iterate over whole collections does not block others for long", () => {
  // Each transaction is rolled back, so all can share one engine.
  const engine = newestClient().engine;
  addAllCollections(engine);
  engine.scriptTime.setLimit(budgetMs);
  for (const line of passingCommands) {
    const words = line.split(" ");
    assertShort(line, () => words, engine);
  }
});

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { RunOptions } from "../run/options.ts";
import { readCatches } from "./catches.ts";
import { describeOutcome, Hunter, type Outcome } from "./hunt.ts";
import { mutantsFoundBy } from "./index.ts";

/** The number of schedules that a test tries, starting with the recorded one. */
const schedulesMax = 50;

/** Declares a test for each bug that has one of these scenarios. */
export function testCatches(scenarios: Readonly<Record<string, RunOptions>>): void {
  const catches = Object.entries(readCatches()).filter(([, { scenario }]) => scenario in scenarios);
  const hunter = new Hunter(mutantsFoundBy("simulator"));
  const traceHash = async (): Promise<string> => {
    const result = await hunter.run(1, scenarios[catches[0]![1].scenario]!);
    assert.deepEqual(result.violations, []);
    return result.traceHash;
  };
  let initialHash: string;
  before(async () => {
    initialHash = await traceHash();
  });
  after(() => hunter[Symbol.asyncDispose]());

  for (const [name, { scenario, schedule }] of catches)
    test(`the simulator finds ${name}`, async (context) => {
      const attempt = (next: number): Promise<Outcome> => hunter.hunt(name, scenarios[scenario]!, next, 1);
      let outcome = await attempt(schedule);
      // The subtests show the test runner that a long search makes progress.
      for (let next = schedule + 1; outcome.verdict === "escaped" && next < schedule + schedulesMax; next++)
        await context.test(`schedule ${next} is run`, async () => {
          outcome = await attempt(next);
        });
      const hint = outcome.schedule === schedule ? "" : `\nRun: npm run sim -- --mutants ${name} --record`;
      assert.equal(outcome.verdict, "caught", describeOutcome(outcome) + hint);
      context.diagnostic(describeOutcome(outcome) + hint);
    });

  test("a control run has the same trace before and after the bugs", async () => {
    assert.equal(await traceHash(), initialHash);
  });
}

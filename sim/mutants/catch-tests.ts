import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { readCatches } from "./catches.ts";
import { describeOutcome, Hunter, type Outcome } from "./hunt.ts";
import { mutantsFoundBy } from "./index.ts";
import { scenarios } from "./scenarios/index.ts";

/** The number of schedules that a test tries, starting with the recorded one. */
const schedulesMax = 50;

/** The number of files in the folder "catches". They share the scenarios, so that none takes long. */
const parts = 6;

/** Declares a test for each bug whose scenario belongs to a part, from 1 to `parts`. */
export function testCatches(part: number): void {
  const own = Object.keys(scenarios).filter((_, at) => at % parts === part - 1);
  const catches = Object.entries(readCatches()).filter(([, { scenario }]) => own.includes(scenario));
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

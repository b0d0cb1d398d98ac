import { test } from "node:test";
import { Pair, play, steps } from "../../test/support/engine/steps.ts";
import { fc } from "../../test/support/fast-check.ts";

test("the engine's replies and state match one Map per database; model.slow.test.ts has longer histories", async () => {
  await fc.assert(
    fc.property(fc.array(steps, { minLength: 20, maxLength: 100, size: "max" }), (taken) =>
      play(new Pair(), taken),
    ),
    { numRuns: 10 },
  );
});

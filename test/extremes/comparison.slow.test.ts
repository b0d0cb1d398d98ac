import assert from "node:assert/strict";
import { after, test } from "node:test";
import { firstSeed } from "../support/seed.ts";
import { testSize } from "../support/test-size.ts";
import { Comparison, defaults } from "./comparison.ts";
import { kinds, type Scenario, scenarioOf } from "./scenario.ts";
import { type Step, single } from "./step.ts";

const comparison = new Comparison();
after(() => comparison.stop());

for (const kind of kinds) {
  test(`three engines agree on extreme ${kind} input, in bounded time and memory`, async () => {
    // A Lua scenario has 8 programs, the others have some 50 requests.
    for (let seed = firstSeed; seed < firstSeed + (kind === "lua" ? 3 : 1); seed++) {
      const finding = await comparison.run(scenarioOf(kind, seed), seed);
      assert.ok(
        finding === undefined,
        `${finding}\nrepeat: npm run extremes -- --kind ${kind} --seed ${seed} --trace`,
      );
    }
  });
}

test("three engines agree on filters over 4 million nested JSON arrays, in bounded time and memory", async () => {
  const seed = 151_695_431;
  const nested = scenarioOf("json", seed);
  const [document, filter] = [nested.steps[3]!.commands[0]![3]!, nested.steps[6]!.commands[0]![2]!];
  assert.ok(
    document.length > 8e6 && document.includes("]],[[") && filter.includes("@==$"),
    "the seed's input",
  );
  const steps = testSize(nested.steps.slice(0, 7), nested.steps);
  assert.equal(await comparison.run({ ...nested, steps }, seed), undefined);
});

function scenario(...steps: Step[]): Scenario {
  return { steps, read: () => single("PFCOUNT", "absent") };
}

test("the comparison reports an exception", async () => {
  // The engine asserts that it gets no connection commands.
  assert.match(
    String(await comparison.run(scenario(single("PING")), 1)),
    /^step 0: exception: .*only engine commands reach the executor/,
  );
});

test("the comparison reports a command that exceeds the time bound", async (context) => {
  const strict = new Comparison({ ...defaults, blockedMsMax: 1 });
  context.after(() => strict.stop());
  assert.match(
    String(await strict.run(scenario(single("EVAL", "for i = 1, 3e7 do end", 0)), 1)),
    /^step 0: time: /,
  );
});

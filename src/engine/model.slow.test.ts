import assert from "node:assert/strict";
import { test } from "node:test";
import { Pair, play, steps } from "../../test/support/engine/steps.ts";
import { fc } from "../../test/support/fast-check.ts";
import { testSize } from "../../test/support/test-size.ts";

test("the engine's replies and state match one Map per database over long random histories", async () => {
  const history = fc.array(steps, { minLength: 50, maxLength: 400, size: "max" });
  await fc.assert(
    fc.property(history, (taken) => play(new Pair(), taken)),
    { numRuns: testSize(12, 25) },
  );
});

test("the engine also matches the Maps in its first version, which old clusters use", async () => {
  const history = fc.array(steps, { minLength: 50, maxLength: 400, size: "max" });
  await fc.assert(
    fc.property(history, (taken) => play(new Pair(1), taken)),
    { numRuns: testSize(4, 10) },
  );
});

test("the engine agrees with the Maps while the records of sparse pages are moved", async () => {
  const history = fc.array(steps, { minLength: 50, maxLength: 200, size: "max" });
  await fc.assert(
    fc.property(history, fc.integer({ min: 3, max: 6 }), (taken, kept) => {
      const pair = new Pair();
      const value = "x".repeat(900);
      for (let i = 0; i < 16_000; i++) pair.run("SET", `key:${i}`, value, "PX", String(1 + (i % 7000)));
      for (let i = 0; i < 16_000; i++) if (i % kept !== 0) pair.run("DEL", `key:${i}`);
      const { arena } = pair.client.engine.keyspaces[0]!;
      assert.ok(arena.residentBytes - arena.usedBytes < 9.5e6, "pages were given back");
      play(pair, taken);
    }),
    { numRuns: testSize(2, 4) },
  );
});

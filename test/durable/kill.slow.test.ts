import assert from "node:assert/strict";
import { test } from "node:test";
import { firstSeed } from "../support/seed.ts";
import { testSize } from "../support/test-size.ts";
import { killAgainAndAgain } from "./kill-loop.ts";

test("a node that is killed repeatedly under load keeps all that it acknowledged", async () => {
  const sets = await killAgainAndAgain(firstSeed, [
    // The log grows from round to round.
    { rounds: testSize(6, 50), options: [] },
    // The node takes snapshots and drops its log all the time.
    { rounds: testSize(10, 45), options: ["--snapshot-log-size", "100kb"] },
    // The OS already has everything that the process wrote, so killing the process loses nothing.
    { rounds: testSize(3, 15), options: ["--fsync", "interval"] },
  ]);
  assert.ok(sets > 1_000, `${sets} acknowledged writes`);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { PendingKeys } from "./pending-keys.ts";

test("the lag counts from a key's first change, and taking it releases its memory", () => {
  let nowMs = 0;
  const pending = new PendingKeys({ monotonicMs: () => nowMs });
  for (const name of ["a", "b", "a"]) {
    pending.add(name);
    nowMs += 10;
  }
  assert.deepEqual([pending.lagMs, pending.take(1, false), pending.lagMs], [30, ["a"], 20]);
  assert.ok(pending.usage > 0);
  assert.deepEqual([pending.take(9, false), pending.usage], [["b"], 0]);
});

test("a large key waits for its backoff or for the finish", () => {
  let nowMs = 0;
  const pending = new PendingKeys({ monotonicMs: () => nowMs });
  pending.postpone("large", 10);
  pending.postpone("huge", 500);
  for (const name of ["huge", "large", "small"]) pending.add(name);
  assert.deepEqual(pending.take(9, false), ["small"]);
  nowMs = 100;
  assert.deepEqual(pending.take(9, false), ["large"]);
  assert.deepEqual([pending.lagMs, pending.postponed], [0, [{ name: "huge", copyMs: 500 }]]);
  assert.deepEqual(pending.take(9, true), ["huge"]);
});

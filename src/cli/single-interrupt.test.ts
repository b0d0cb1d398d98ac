import assert from "node:assert/strict";
import { test } from "node:test";
import { oncePerInterrupt } from "./single-interrupt.ts";

test("only a SIGINT that immediately follows another one is dropped", () => {
  let nowMs = 0;
  const received: string[] = [];
  const listener = oncePerInterrupt((signal) => received.push(`${signal} at ${nowMs}`), {
    monotonicMs: () => nowMs,
  });
  for (nowMs of [0, 5, 500]) listener("SIGINT");
  listener("SIGTERM");
  assert.deepEqual(received, ["SIGINT at 0", "SIGINT at 500", "SIGTERM at 500"]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { IdleHeartbeats } from "./idle-heartbeats.ts";

function idle(heartbeatTicks: number, checkQuorumTicks: number): IdleHeartbeats {
  const heartbeats = new IdleHeartbeats({ heartbeatTicks, checkQuorumTicks }, 0);
  heartbeats.advance(1_000);
  return heartbeats;
}

test("the idle interval is at most twice the normal one, 100 ms, and a quarter of the leader's timeout", () => {
  const all = [idle(2, 16), idle(5, 40), idle(8, 64), idle(30, 240), idle(1, 4)];
  assert.deepEqual(
    all.map(({ delayMs }) => delayMs),
    [20, 50, 20, 0, 0],
  );
});

test("activity ends the delay, which only explains a silence that began earlier", () => {
  const heartbeats = idle(5, 40);
  heartbeats.recordActivity(1_000);
  assert.equal(heartbeats.delayMs, 0);
  assert.equal(heartbeats.unexplainedMs(110, 1_010), 60);
  heartbeats.advance(1_200);
  assert.equal(heartbeats.delayMs, 0);
  assert.equal(heartbeats.unexplainedMs(110, 1_200), 110);
});

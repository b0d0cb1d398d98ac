import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnClock } from "../../../test/support/server/turn-clock.ts";
import { CommitTimes } from "./commit-times.ts";

/** Returns the age of entry 6, whose commit a follower learns of 2.2 s after its timestamp and `lagMs` before applying it. */
function ageOf({ hasHeartbeats = true, lastIndex = 5, lagMs = 0 }): number {
  const clock = new TurnClock();
  const times = new CommitTimes(clock);
  times.leaderKnown(1);
  times.received(0, 5, 5);
  for (let ms = 100; ms <= 2_200; ms += 100) {
    clock.advance(100);
    if (hasHeartbeats || ms === 2_200) times.received(ms, 0, lastIndex);
  }
  times.leaderKnown(2);
  times.received(2_201, 6, lastIndex);
  clock.advance(lagMs);
  const nowMs = clock.monotonicMs();
  return Math.round(nowMs - (times.of({ index: 6, term: 1 }, 0) ?? nowMs));
}

test("a slow commit or a failover does not make an entry old", () => {
  assert.equal(ageOf({ lagMs: 50 }), 0);
  assert.equal(ageOf({ hasHeartbeats: false, lastIndex: 6 }), 0);
});

test("an entry ages while its follower lags or is disconnected", () => {
  assert.equal(ageOf({ lagMs: 500 }), 500);
  assert.equal(ageOf({ hasHeartbeats: false, lagMs: 50 }), 2_050);
});

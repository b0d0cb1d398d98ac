import assert from "node:assert/strict";
import { test } from "node:test";
import { activity } from "../../platform/activity.ts";
import { IdleDetector } from "./idle-detector.ts";

test("the main thread is idle after a second without commands, until just before the next one", (t) => {
  const changes: boolean[] = [];
  const detector: IdleDetector = new IdleDetector(() => void changes.push(detector.isIdle));
  t.after(() => detector.close());
  detector.check(0);
  activity.during(() => {});
  detector.check(1_000);
  activity.beginRoutine();
  activity.end();
  detector.check(1_999);
  assert.deepEqual(changes, []);
  detector.check(2_000);
  detector.check(3_000);
  assert.deepEqual(changes, [true]);
  activity.during(() => assert.deepEqual(changes, [true, false]));
});

test("the main thread is not idle during a command, and a closed detector ignores commands", () => {
  const detector = new IdleDetector(() => {});
  activity.during(() => {
    detector.check(0);
    detector.check(1_000);
  });
  assert.equal(detector.isIdle, false);
  detector.check(2_000);
  detector.check(3_000);
  detector.close();
  activity.during(() => {});
  assert.equal(detector.isIdle, true);
});

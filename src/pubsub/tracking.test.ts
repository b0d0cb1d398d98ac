import assert from "node:assert/strict";
import { test } from "node:test";
import { takeCensus } from "../../sim/checkers/census.ts";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { Changes } from "../engine/state/changes.ts";
import { commandOf } from "../protocol/commands/table.ts";
import { encodeCall } from "../replica/caller.ts";
import { type TrackedClient, Tracker } from "./tracker.ts";
import { Tracking } from "./tracking.ts";

test("the table of tracked keys does not reference a client that has disconnected", () => {
  const tracking = new Tracking({
    ...{ limits: { trackedBytesMax: 1_000 }, events: new Changes(), clock: new TurnClock() },
    ...{ hasLeader: () => true, keysMax: () => 0 },
  });
  const args = encodeCall(["GET", "flags"]);
  const connect = (inputBytes: number): Tracker => {
    const tracker = new Tracker({ inputBytes } as unknown as TrackedClient, () => undefined);
    tracking.add(tracker);
    tracking.reads(tracker, commandOf(args), args, false);
    return tracker;
  };
  connect(1);
  const worker = connect(100);
  const largestInput = (): number | undefined =>
    takeCensus([tracking]).get("Tracker.client.inputBytes")?.size;
  assert.equal(largestInput(), 100);
  tracking.remove(worker);
  assert.equal(largestInput(), 1);
});

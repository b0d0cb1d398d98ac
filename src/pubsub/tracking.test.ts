import assert from "node:assert/strict";
import { test } from "node:test";
import { takeCensus } from "../../sim/checkers/census.ts";
import { newestClient } from "../../test/support/engine/harness.ts";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { Changes } from "../engine/state/changes.ts";
import { commandOf } from "../protocol/commands/table.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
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

test("NOLOOP hides the client's own write, but not an expiration that its command has found", () => {
  const client = newestClient();
  const { engine } = client;
  const tracking = new Tracking({
    ...{ limits: { trackedBytesMax: 1_000 }, events: engine.changes, clock: new TurnClock() },
    ...{ hasLeader: () => true, keysMax: () => 0 },
  });
  const out = Object.assign(new ReplyWriter(), { protocol: 3 });
  let invalidations = 0;
  const connection = { out, pushInvalidation: () => invalidations++ } as unknown as TrackedClient;
  const tracker = Object.assign(new Tracker(connection, () => undefined), { isOn: true, noLoop: true });
  tracking.add(tracker);
  const [read, write] = [encodeCall(["GET", "k"]), encodeCall(["INCR", "k"])];
  for (const [elapsedMs, expected] of [
    [0, 0],
    [10, 1],
  ] as const) {
    client.run("SET", "k", 1, "PX", 10);
    tracking.reads(tracker, commandOf(read), read, false);
    engine.advance(client.now + elapsedMs, 0);
    engine.executor.execute(commandOf(write), write, 0, out);
    assert.deepEqual([tracking.keys, invalidations], [0, expected]);
  }
});

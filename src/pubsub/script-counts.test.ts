import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../test/support/chance.ts";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { limits } from "../base/limits.ts";
import { type CountChange, topicKinds } from "../engine/state/scripts/subscriber-counts.ts";
import { State } from "../engine/state/state.ts";
import { PubSubHub } from "./hub.ts";
import { Subscriptions } from "./subscriptions.ts";

test("the replicated counts converge despite lost updates, other proposers and snapshots", () => {
  const store = new State([1, 2]);
  const { subscribers, changes: events } = store;
  const hub = new PubSubHub({
    limits,
    clock: new TurnClock(),
    relay: undefined,
    replica: { store },
    events,
    isLoading: () => false,
  });
  const live = subscribers.live!;
  const client = new Subscriptions(hub, { push() {}, destroy() {} });
  const chance = new Chance(1);
  const names = ["", "a", "a\0", "\xff*", "long".repeat(5_000)];
  const inFlight: (readonly CountChange[])[] = [];
  const finish = (isApplied: boolean): void => {
    const update = inFlight.shift() ?? [];
    if (isApplied) for (const change of update) subscribers.own.set(...change);
    live.settle(update);
  };
  for (let round = 0; round < 60; round++) {
    const hasFaults = round % 2 === 0;
    for (let step = 0; step < 10; step++) {
      client[chance.percent(50) ? "add" : "remove"](chance.pick(topicKinds), chance.pick(names));
      if (chance.percent(40)) inFlight.push(live.takeUpdate());
      if (chance.percent(20)) finish(chance.percent(50));
      if (hasFaults) subscribers.own.set(chance.pick(topicKinds), chance.pick(names), chance.below(3));
      if (hasFaults && chance.percent(3)) store.reset();
    }
    while (!live.isReplicated) inFlight.push(live.takeUpdate());
    while (inFlight.length > 0) finish(true);
    for (const kind of topicKinds) {
      assert.deepEqual([...subscribers.own.names(kind)], [...live.names(kind)].sort());
      for (const name of names) assert.equal(subscribers.own.countOf(kind, name), live.countOf(kind, name));
    }
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnClock } from "../../test/support/server/turn-clock.ts";
import { limits } from "../base/limits.ts";
import { State } from "../engine/state/state.ts";
import type { RelayListener } from "../peers/contract.ts";
import { PubSubHub } from "./hub.ts";
import { RelayRecordWriter } from "./relay-records.ts";

test("a message that waits for the log skips later subscriptions, also of clients that had others", () => {
  const clock = new TurnClock();
  const listeners: RelayListener[] = [];
  const hub = new PubSubHub({
    limits,
    clock,
    relay: { isAlone: false, relay() {}, onRelayed: (listener) => void listeners.push(listener) },
    events: new State([1, 2]).changes,
    isLoading: () => false,
  });
  const received: string[] = [];
  const [early, late] = ["early", "late"].map((name) => ({
    push: () => void received.push(name),
    destroy() {},
  }));
  hub.join("channel", "news", early!);
  hub.join("channel", "other", late!);
  const records = new RelayRecordWriter();
  records.marks({ index: 1, ordinal: 1, isOwn: true });
  records.publishes("channel", Buffer.from("news"), Buffer.from("x"));
  listeners[0]!.relayed("n2", records.take());
  clock.advance(100);
  assert.equal(received.length, 0);
  hub.join("channel", "news", late!);
  clock.advance(limits.orderedMessageMsMax);
  clock.advance(100);
  assert.deepEqual(received, ["early"]);
});

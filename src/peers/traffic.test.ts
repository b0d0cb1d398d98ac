import assert from "node:assert/strict";
import { test } from "node:test";
import { PeerStats } from "./traffic.ts";

test("the totals add up the traffic with each member", () => {
  const one = Object.assign(new PeerStats(), {
    sentBytes: 1,
    receivedBytes: 2,
    sentMessages: 3,
    receivedMessages: 4,
  });
  const total = new PeerStats();
  total.add(one);
  total.add(one);
  assert.deepEqual(
    [total.sentBytes, total.receivedBytes, total.sentMessages, total.receivedMessages],
    [2, 4, 6, 8],
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { entry } from "../../test/support/raft/cluster.ts";
import { say } from "../../test/support/raft/messages.ts";
import type { Message } from "../raft/message.ts";
import { channelOf } from "./channel.ts";

test("appends with and without entries share a connection, so they stay in order; heartbeats do not wait for them", () => {
  const leader = say("n1", "n2", 1);
  const messages: Message[] = [leader.append("1/1", [entry(2, 1)]), leader.append("2/1"), leader.heartbeat()];
  assert.deepEqual(
    messages.map((message) =>
      channelOf({ type: "consensus", from: "n1", to: "n2", message, timeMs: 0, wallMs: 0 }),
    ),
    ["bulk", "bulk", "urgent"],
  );
});

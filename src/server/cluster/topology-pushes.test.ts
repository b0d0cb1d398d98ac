import assert from "node:assert/strict";
import { test } from "node:test";
import type { ServerContext } from "../context.ts";
import { TopologyPushes } from "./topology-pushes.ts";

test("a change of members is pushed immediately, and a split once after a delay", () => {
  const [status, ownership] = [{ configurationIndex: 1 }, { last: 16_383 }];
  const pushedMs: number[] = [];
  let nowMs = 0;
  const client = { state: { followsTopology: true }, out: { protocol: 3 }, push: () => pushedMs.push(nowMs) };
  const pushes = new TopologyPushes({
    replica: { status, store: { shard: { ownership } } },
    clients: new Map([[1, client]]),
    clock: { monotonicMs: () => nowMs },
  } as unknown as ServerContext);
  for (; nowMs < 2_000; nowMs += 100) {
    if (nowMs === 200 || nowMs === 1_100) status.configurationIndex++;
    if (nowMs === 1_000) ownership.last = 8_191;
    pushes.tick();
  }
  assert.deepEqual(pushedMs, [0, 200, 1_500]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ServerContext } from "../context.ts";
import { TopologyPushes } from "./topology-pushes.ts";

test("a change of members is pushed immediately, and a split after a delay and to one group at a time", () => {
  const [status, ownership] = [{ configurationIndex: 1 }, { last: 16_383 }];
  const pushedMs: number[][] = [[], [], []];
  let nowMs = 0;
  const clients = pushedMs.map((times, at) => ({
    state: { id: 3 * at, followsTopology: true },
    out: { protocol: 3 },
    push: () => times.push(nowMs),
  }));
  const pushes = new TopologyPushes({
    replica: { status, store: { shard: { ownership } } },
    clients: new Map(clients.entries()),
    clock: { monotonicMs: () => nowMs },
  } as unknown as ServerContext);
  for (; nowMs < 3_000; nowMs += 100) {
    if ([200, 1_100, 1_700].includes(nowMs)) status.configurationIndex++;
    if (nowMs === 1_000) ownership.last = 8_191;
    pushes.tick();
  }
  assert.deepEqual(pushedMs, [
    [0, 200, 2_100],
    [0, 200, 1_800],
    [0, 200, 1_500, 1_700],
  ]);
});

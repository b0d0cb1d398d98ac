import assert from "node:assert/strict";
import { test } from "node:test";
import { startShards } from "../peers/sharded.ts";
import { shardLoad } from "./shard-load.ts";

test("commands that the load sends to the wrong shard are forwarded", async () => {
  await using cluster = await startShards(2);
  const measured = await shardLoad(cluster, { batch: 20, everyMs: 2, seconds: 0.3, isMisdirected: true });
  assert.ok(measured.opsPerSecond > 0);
});

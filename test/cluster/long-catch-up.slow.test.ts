import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { Cluster } from "../support/cluster.ts";

const writeTimeoutMs = 800;
const slowWrite = "for i = 1, 3000000 do end return redis.call('INCR', KEYS[1])";

test("a client of a restarted member waits for a catch-up that takes longer than the write timeout", async (t) => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  const leader = await cluster.leader("n1");
  const follower = leader === "n1" ? "n2" : "n1";
  await cluster.stop(follower);
  let count = 0;
  for (const endMs = performance.now() + 5 * writeTimeoutMs; performance.now() < endMs;)
    assert.equal(Number(await cluster.call(leader, "EVAL", slowWrite, "1", "count")), ++count);

  cluster.start(follower, "--cluster", cluster.list, "--write-timeout", String(writeTimeoutMs));
  const client = new Redis({ ...cluster.addressOf(follower), maxRetriesPerRequest: null });
  t.after(() => client.disconnect());
  client.on("error", () => {});
  assert.equal(await client.get("count"), String(count));
});

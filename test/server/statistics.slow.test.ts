import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { redis } from "../support/redis-server.ts";
import { until } from "../support/until.ts";
import { recordsAsRedis } from "./statistics.ts";

test("statistics in a cluster", async (t) => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = await Cluster.start(...ids);
  const leader = await cluster.leader("n1");
  const follower = ids.find((id) => id !== leader)!;

  await t.test("a follower records scripts and blocked commands as Redis does", redis, () => {
    const { port, host } = cluster.addressOf(follower);
    return recordsAsRedis(port, host);
  });

  await t.test("TOUCH on one member resets the idle time on the others", async () => {
    const idleSeconds = async (key: string): Promise<number> =>
      Number(await cluster.call(leader, "object", "idletime", key));
    assert.equal(await cluster.call(leader, "mset", "touched", "1", "idle", "1"), "OK");
    await until(async () => (await idleSeconds("idle")) >= 3, 100);
    assert.equal(await cluster.call(follower, "touch", "touched"), 1);
    await until(async () => (await idleSeconds("idle")) > (await idleSeconds("touched")), 50);
  });
});

import { after, before, describe, test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { type RedisServer, redis, startRedis } from "../support/redis-server.ts";
import { firstSeed } from "../support/seed.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { testSize } from "../support/test-size.ts";
import { compareSeeds } from "./waiting.ts";

const ids = ["n1", "n2", "n3"];

describe("blocked clients get the same replies as from Redis", redis, () => {
  let reference: RedisServer;
  let cluster: Cluster;
  before(async () => {
    [reference, cluster] = await Promise.all([startRedis(), Cluster.start(...ids)]);
  });
  after(() => Promise.all([reference[Symbol.asyncDispose](), cluster[Symbol.asyncDispose]()]));

  test("in random conversations", async () => {
    await using live = await LiveServer.start();
    await compareSeeds(reference.port, [{ host: "127.0.0.1", port: live.port }], firstSeed, testSize(8, 20));
  });

  test("through a follower", async () => {
    const leader = await cluster.leader("n1");
    const follower = ids.find((id) => id !== leader)!;
    await compareSeeds(reference.port, [cluster.addressOf(follower)], 101, testSize(4, 8));
  });

  test("through all members at once", async () => {
    const addresses = ids.map((id) => cluster.addressOf(id));
    await compareSeeds(reference.port, addresses, 201, testSize(4, 8));
  });
});

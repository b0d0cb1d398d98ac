import { after, before, describe, test } from "node:test";
import { type RedisServer, redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { compareSeeds } from "./waiting.ts";

describe("blocked clients get the same replies as from Redis", redis, () => {
  let reference: RedisServer;
  before(async () => {
    reference = await startRedis();
  });
  after(() => reference[Symbol.asyncDispose]());

  // waiting.slow.test.ts runs more of them, with a cluster.
  test("in random conversations", async () => {
    await using live = await LiveServer.start();
    await compareSeeds(reference.port, [{ host: "127.0.0.1", port: live.port }], 1, 5);
  });
});

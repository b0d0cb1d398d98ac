import { test } from "node:test";
import { redis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { recordsAsRedis } from "./statistics.ts";

test("INFO and SLOWLOG record scripts and blocked commands as Redis does", redis, async () => {
  await using node = await LiveServer.start();
  await recordsAsRedis(node.port);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { RateLimiterQueue, RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";
import { createClient } from "redis";
import { type Application, stores } from "./stores.ts";

/** Returns how many of the given number of concurrent requests are allowed. */
async function allowed(limiter: RateLimiterRedis, key: string, requests: number): Promise<number> {
  const results = await Promise.allSettled(Array.from({ length: requests }, () => limiter.consume(key)));
  for (const result of results)
    if (result.status === "rejected")
      assert.ok(result.reason instanceof RateLimiterRes, String(result.reason));
  return results.filter(({ status }) => status === "fulfilled").length;
}

const program: Application = async ({ address, loseLeader }) => {
  const ioredis = new Redis(address);
  const nodeRedis = await createClient({ socket: address }).connect();
  try {
    for (const [name, storeClient] of Object.entries({ ioredis, nodeRedis })) {
      const useRedisPackage = storeClient === nodeRedis;
      const limit = { storeClient, useRedisPackage, duration: 600, keyPrefix: name };
      const limiter = new RateLimiterRedis({ ...limit, points: 20 });
      assert.equal(await allowed(limiter, "visitor", 15), 15);
      if (storeClient === ioredis) await loseLeader();
      assert.equal(await allowed(limiter, "visitor", 15), 5);
      const { consumedPoints, msBeforeNext } = (await limiter.get("visitor"))!;
      assert.equal(consumedPoints, 30);
      assert.ok(msBeforeNext > 400_000 && msBeforeNext <= 600_000);
      assert.equal((await limiter.reward("visitor", 12)).consumedPoints, 18);
      assert.equal((await limiter.penalty("visitor", 1)).consumedPoints, 19);
      assert.equal(await allowed(limiter, "visitor", 3), 1);
      await limiter.block("other", 600);
      assert.equal(await allowed(limiter, "other", 1), 0);
      assert.equal(await limiter.delete("visitor"), true);
      assert.equal(await limiter.get("visitor"), null);

      const short = new RateLimiterRedis({ ...limit, keyPrefix: `${name}-queue`, points: 3, duration: 1 });
      const queue = new RateLimiterQueue(short);
      const since = performance.now();
      await Promise.all(Array.from({ length: 7 }, () => queue.removeTokens(1)));
      assert.ok(performance.now() - since > 900, "the queue waits for the next second");
    }
  } finally {
    ioredis.disconnect();
    nodeRedis.destroy();
  }
};

for (const { where, options, lend } of stores)
  test(`rate-limiter-flexible counts each request once ${where}`, options, () => lend(program));

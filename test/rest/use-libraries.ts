import assert from "node:assert/strict";
import { Ratelimit } from "@upstash/ratelimit";
import { Redis } from "@upstash/redis";
import { createClient } from "@vercel/kv";
import { until } from "../support/until.ts";

/** The options of all clients. A repeated request would hide a broken connection. */
export const clientOptions = { enableTelemetry: false, retry: false } as const;

/** By default, a limiter allows a request after 5 s without a reply, and rejects others from its cache. */
export const limiterOptions = { enableTelemetry: false, timeout: 0, ephemeralCache: false } as const;

/** Uses the three libraries as an application does, on an empty database. The URLs may be those of different members. */
export async function useLibraries(url: string, otherUrl: string, token: string): Promise<void> {
  const [redis, other] = [url, otherUrl].map((url) => new Redis({ url, token, ...clientOptions }));
  await useData(redis!, other!);
  await useSubscriptions(redis!, other!);
  await useLimiters(redis!, other!);

  const kv = createClient({ url, token, ...clientOptions });
  const keys = Array.from({ length: 30 }, (_, i) => `flag:${i}`);
  await Promise.all(keys.map((key) => kv.set(key, { key })));
  const scanned = new Set<string>();
  for await (const key of kv.scanIterator({ match: "flag:*", count: 7 })) scanned.add(key);
  assert.deepEqual(scanned, new Set(keys));
  assert.deepEqual(await kv.mget("flag:1", "absent", "flag:2"), [{ key: "flag:1" }, null, { key: "flag:2" }]);
}

/** With two shards, the tags "a" and "b" belong to different ones. */
async function useData(redis: Redis, other: Redis): Promise<void> {
  const session = { name: 'Zoë "😀"\n', roles: ["admin"], visits: 2 };
  for (const tag of ["{a}", "{b}"]) {
    assert.equal(await redis.set(`${tag}session`, session, { ex: 600 }), "OK");
    assert.deepEqual(await other.get(`${tag}session`), session);
    assert.ok((await other.ttl(`${tag}session`)) > 500);
    assert.equal(await other.set(`${tag}session`, "other", { nx: true }), null);

    assert.equal(await redis.hset(`${tag}hash`, { status: "OK", count: 1 }), 2);
    assert.deepEqual(await other.hgetall(`${tag}hash`), { status: "OK", count: 1 });
    await redis.zadd(`${tag}scores`, { score: 2.5, member: "ada" }, { score: 1, member: "bob" });
    assert.deepEqual(await other.zrange(`${tag}scores`, 0, -1, { withScores: true }), ["bob", 1, "ada", 2.5]);
    await redis.json.set(`${tag}document`, "$", session);
    assert.deepEqual(await other.json.get(`${tag}document`, "$.roles"), [["admin"]]);
    await redis.xadd(`${tag}stream`, "1-1", { kind: "login" });
    assert.deepEqual(await other.xrange(`${tag}stream`, "-", "+"), { "1-1": { kind: "login" } });

    const transaction = redis
      .multi()
      .incr(`${tag}count`)
      .rpush(`${tag}list`, "x")
      .lrange(`${tag}list`, 0, -1);
    assert.deepEqual(await transaction.exec(), [1, 1, ["x"]]);
    // The client sends EVALSHA first, and EVAL after NOSCRIPT.
    const script = other.createScript(`return redis.call("INCRBY", KEYS[1], ARGV[1]) -- ${tag}`);
    assert.equal(await script.exec([`${tag}count`], ["4"]), 5);
    await assert.rejects(redis.incr(`${tag}list`), /WRONGTYPE/);
  }
  const pipeline = redis.pipeline().incr("{a}count").incr("{b}list").get("{b}count").type("{a}hash");
  const replies = await pipeline.exec({ keepErrors: true });
  assert.deepEqual(
    replies.map(({ result, error }) => error?.split(" ")[0] ?? result),
    [6, "WRONGTYPE", 5, "hash"],
  );
}

async function useSubscriptions(redis: Redis, other: Redis): Promise<void> {
  const subscribers = [redis.subscribe(["news", "a b/c"]), redis.psubscribe("new*")];
  const [messages, matches]: [unknown[], unknown[]] = [[], []];
  let subscriptions = 0;
  subscribers[0]!.on("subscribe", () => subscriptions++);
  subscribers[1]!.on("psubscribe", () => subscriptions++);
  subscribers[0]!.on("message", ({ channel, message }) => messages.push([channel, message]));
  subscribers[1]!.on("pmessage", ({ pattern, channel, message }) =>
    matches.push([pattern, channel, message]),
  );
  await until(() => subscriptions === 3);
  const article = { title: "one, two\nthree é" };
  await other.publish("news", article);
  await until(() => messages.length === 1);
  await other.publish("a b/c", 7);
  await until(() => messages.length === 2 && matches.length === 1);
  assert.deepEqual(messages, [
    ["news", article],
    ["a b/c", 7],
  ]);
  assert.deepEqual(matches, [["new*", "news", article]]);
  for (const subscriber of subscribers) await subscriber.unsubscribe();
  await until(async () => (await redis.publish("news", "unread")) === 0);
}

async function useLimiters(...clients: readonly Redis[]): Promise<void> {
  // The windows are aligned to the epoch, so one of this length does not end during a test.
  const window = "100000 d";
  for (const [prefix, limiter] of Object.entries({
    fixed: Ratelimit.fixedWindow(3, window),
    sliding: Ratelimit.slidingWindow(3, window),
    bucket: Ratelimit.tokenBucket(3, window, 3),
  })) {
    const limiters = clients.map((redis) => new Ratelimit({ redis, limiter, prefix, ...limiterOptions }));
    const results = await Promise.all(Array.from({ length: 8 }, (_, i) => limiters[i % 2]!.limit("{ada}")));
    assert.equal(results.filter(({ success }) => success).length, 3, prefix);
    assert.equal((await limiters[0]!.getRemaining("{ada}")).remaining, 0, prefix);
    await limiters[0]!.resetUsedTokens("{ada}");
    assert.equal((await limiters[1]!.limit("{ada}")).remaining, 2, prefix);
  }
}

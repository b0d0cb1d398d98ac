import assert from "node:assert/strict";
import { limits } from "../../../src/base/limits.ts";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { repeatWhile, until } from "../../support/until.ts";
import { type Clients, mib, succeed, times, untilRefused } from "../clients.ts";
import { type Case, reusedPerRound } from "../endure.ts";

async function staySubscribed(clients: Clients) {
  const subscriber = await clients.redis(["SUBSCRIBE", "news"]);
  const publisher = await clients.redis();
  return async () => {
    await publisher.call("PUBLISH", "news", "text");
    assert.deepEqual(await subscriber.reply(), ["message", "news", "text"]);
  };
}

const subscribe = (name: string, i: number) => [
  ["SUBSCRIBE", "SSUBSCRIBE", "PSUBSCRIBE"][i % 3]!,
  `${name}:${i}`,
];

const subscriptions: Case = {
  name: "subscriptions",
  limits: { subscriptionsMax: 12_000, subscribedBytesMax: 2 * mib },
  stay: staySubscribed,
  async fill(clients) {
    const client = await clients.redis();
    const long = await untilRefused(client, /^-TOO_LARGE/, (i) => ["SUBSCRIBE", String(i).padEnd(1_000)]);
    client.send(encodeRequest(["UNSUBSCRIBE"]));
    await client.replies(long.length);
    const { length } = await untilRefused(client, /^-TOO_LARGE/, (i) => subscribe("all", i));
    // One script begins a comparison of all subscriptions, but does not finish it.
    await clients.redis(["EVAL", "return 1", 0]);
    return { amount: length };
  },
  async visit(clients) {
    await clients.redis(...times(60, (i) => subscribe(`room:${clients.id}`, i)));
    return 60;
  },
};

const message = "m".repeat(10_000);

const slowSubscribers: Case = {
  name: "unread messages",
  args: ["--client-output-buffer-limit", "pubsub 8mb 0 0"],
  reaches: ["messageOutputBytesMax"],
  stay: staySubscribed,
  async fill(clients) {
    const disconnections = () => clients.site.info("client_output_buffer_limit_disconnections");
    const before = await disconnections();
    const publisher = await clients.redis();
    // Each subscriber has fewer unread messages than the previous one, so the others remain.
    await repeatWhile(
      async () => (await disconnections()) === before,
      async () => {
        (await clients.redis(["SUBSCRIBE", "all"])).socket.pause();
        await succeed(
          publisher,
          times(400, () => ["PUBLISH", "all", message]),
        );
      },
    );
    return { amount: 8 * mib };
  },
  async visit(clients) {
    const channel = `room:${clients.id}`;
    (await clients.redis(["SUBSCRIBE", channel])).socket.pause();
    await clients.redis(...times(4, () => ["PUBLISH", channel, message]));
    return 4 * message.length;
  },
};

const broadcast = (name: string, count: number) => [
  ...["CLIENT", "TRACKING", "ON", "BCAST"],
  ...times(count, (i) => ["PREFIX", `${name}:${i}:`]).flat(),
];

async function stayCaching(clients: Clients) {
  const cache = await clients.redis(["HELLO", 3], ["CLIENT", "TRACKING", "ON"]);
  const writer = await clients.redis();
  return async () => {
    await cache.call("GET", "own");
    await writer.call("SET", "own", "v");
    assert.deepEqual(await cache.reply(), ["invalidate", ["own"]]);
  };
}

const prefixes: Case = {
  name: "tracked prefixes",
  reaches: ["trackedPrefixesMax"],
  stay: stayCaching,
  async fill(clients) {
    for (let i = 0; i < 15; i++) {
      const client = await clients.redis(["HELLO", 3], broadcast(`all:${i}`, limits.trackedPrefixesMax));
      assert.match(String(await client.call(...broadcast("more", 1))), /^-TOO_LARGE/);
    }
    return { amount: await clients.site.info("tracking_total_prefixes") };
  },
  async visit(clients) {
    await clients.redis(["HELLO", 3], broadcast(`key:${clients.id}`, 75));
    await clients.redis(["SET", `key:${clients.id}:0:`, "v", "PX", 1]);
    return 75;
  },
};

const hotKeys = times(reusedPerRound, (i) => `hot:${i}`);

const tracking: Case = {
  name: "tracked keys",
  limits: { trackedBytesMax: 6 * mib },
  stay: stayCaching,
  async fill(clients) {
    const client = await clients.redis(["HELLO", 3], ["CLIENT", "TRACKING", "ON"]);
    let read = 0;
    await until(async () => {
      await client.pipeline([["EXISTS", ...times(2_000, () => `key:${clients.id}:${read++}`)]]);
      return (await clients.site.info("tracking_total_keys")) < read;
    }, 0);
    return { amount: read, bytes: 6 * mib, remains: true };
  },
  async visit(clients) {
    const client = await clients.redis(["HELLO", 3], ["CLIENT", "TRACKING", "ON"]);
    await succeed(client, [["EXISTS", "flags", ...times(300, (i) => `key:${clients.id}:${i}`)]]);
    return 301;
  },
  reuse: {
    setup: [["CLIENT", "TRACKING", "ON"]],
    round: [
      ["EXISTS", ...hotKeys],
      ["MSET", ...hotKeys.flatMap((key) => [key, "v"])],
    ],
  },
};

export const pubsubCases: Case[] = [subscriptions, slowSubscribers, prefixes, tracking];

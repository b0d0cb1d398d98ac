import assert from "node:assert/strict";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { RawClient } from "../../support/server/raw-client.ts";
import { until } from "../../support/until.ts";
import { type Clients, type Command, mib, succeed, times } from "../clients.ts";
import { type Case, reusedPerRound } from "../endure.ts";
import { ports } from "../site.ts";

const text = "m".repeat(500);
const scriptPublish = (channel: string): Command => [
  "EVAL",
  "return redis.call('publish', ARGV[1], 'script')",
  0,
  channel,
];

/** Returns the machine that neither leads nor has the clients. */
async function thirdMachine({ site }: Clients): Promise<string> {
  const leader = await site.cluster.leaderOf(0);
  return site.cluster.founders.find((id) => id !== leader && id !== site.machine)!;
}

async function subscribe(clients: Clients, machine: string, channel: string): Promise<RawClient> {
  const client = new RawClient(
    await clients.socket(ports.redis, clients.site.cluster.addressOf(machine).host),
  );
  await client.call("SUBSCRIBE", channel);
  return client;
}

const [peerRelayBytesMax, heldMessageBytesMax] = [16 * mib, 2 * mib];

const relay: Case = {
  name: "messages for a paused member",
  machines: 3,
  // The paused member stays connected until its buffer is full. Every message that waits for the log exceeds its limit.
  limits: { peerRelayBytesMax, heldMessageBytesMax, peerSilentTicksMax: 1_000, orderedMessageBytesMax: 1 },
  async stay(clients) {
    const subscriber = await subscribe(clients, await clients.site.cluster.leaderOf(0), "news");
    const publisher = await clients.redis();
    return async () => {
      await publisher.call("PUBLISH", "news", "text");
      assert.deepEqual(await subscriber.reply(), ["message", "news", "text"]);
    };
  },
  async fill(clients) {
    const { site } = clients;
    const machine = await thirdMachine(clients);
    const [subscriber, publisher] = [await subscribe(clients, machine, "all"), await clients.redis()];
    const publish = async (bytes: number): Promise<number> => {
      const batches = Math.floor(bytes / (1_000 * (text.length + 50)));
      for (let i = 0; i < batches; i++)
        await succeed(
          publisher,
          times(1_000, () => ["PUBLISH", "all", text]),
        );
      return 1_000 * batches;
    };
    site.pause(machine);
    // The socket buffers of a busy connection can take 36 MiB.
    const published = await publish(peerRelayBytesMax + 48 * mib);
    await succeed(publisher, [["PUBLISH", "all", "last"]]);
    site.resume();
    let received = 0;
    while (String(await subscriber.reply()) !== "message,all,last") received++;
    assert.ok(received < published);
    site.pause(machine);
    await publish(peerRelayBytesMax);
    return { amount: peerRelayBytesMax, bytes: peerRelayBytesMax, release: async () => site.resume() };
  },
  async visit(clients) {
    const channel = `room:${clients.id}`;
    const subscriber = await subscribe(clients, clients.site.cluster.founders[clients.id % 3]!, channel);
    await clients.redis(scriptPublish(channel), ...times(4, () => ["PUBLISH", channel, text.repeat(32)]));
    await subscriber.replies(5);
    return 128 * text.length;
  },
};

/** Keys with this hash tag belong to shard 1. Clients connect to shard 0. */
const far = "{a}";

async function stayTracking(clients: Clients) {
  const cache = await clients.redis(["HELLO", 3], ["CLIENT", "TRACKING", "ON"]);
  const writer = await clients.redis();
  return async () => {
    await cache.call("GET", `${far}own`);
    await writer.call("SET", `${far}own`, "v");
    assert.deepEqual(await cache.reply(), ["invalidate", [`${far}own`]]);
  };
}

const forwarding: Case = {
  name: "forwarded commands",
  shards: 2,
  limits: { feedBacklogBytesMax: 65_536, trackedBytesMax: 65_536 },
  reaches: ["forwardedCommandsMax", "forwardedBytesMax"],
  async stay(clients) {
    const client = await clients.redis(["SET", `${far}own`, "v"]);
    return async () => assert.equal(await client.call("GET", `${far}own`), "v");
  },
  async fill(clients) {
    const { site } = clients;
    const pauseShard = async (operator: Clients, ...words: readonly string[]) => {
      for (const id of site.cluster.founders) {
        const socket = await operator.socket(ports.redis + 1, site.cluster.addressOf(id).host);
        await succeed(new RawClient(socket), [["CLIENT", ...words]]);
      }
    };
    await pauseShard(clients, "PAUSE", "3600000", "WRITE");
    const pipelines = [
      times(8_000, () => encodeRequest(["INCR", `${far}count`])),
      times(400, () => encodeRequest(["SET", `${far}key`, text.repeat(20)])),
    ];
    for (const pipeline of [...pipelines, ...pipelines]) {
      const before = await site.info("mem_clients_normal");
      (await clients.socket(ports.redis)).write(Buffer.concat(pipeline));
      await until(async () => (await site.info("mem_clients_normal")) > before + mib);
    }
    return { amount: 4 * mib, release: (operator) => pauseShard(operator, "UNPAUSE") };
  },
  async visit(clients) {
    const key = `${far}${clients.id}`;
    const client = await clients.redis(["HELLO", 3], ["SET", key, text.repeat(20)], ["MGET", key, "{b}"]);
    await succeed(client, [["WATCH", key], ["MULTI"], ["DEL", key], ["EXEC"], ["BLPOP", key, 0.001]]);
    await succeed(client, [
      ["CLIENT", "TRACKING", "ON"],
      ["GET", `${key}:cached`],
      ["WATCH", key],
    ]);
    void client.call("BLPOP", key, 0).catch(() => {});
    return 40 * text.length;
  },
};

const library = (name: string) => `#!lua name=${name}\nredis.register_function('${name}', function() end)`;
const loadAndDelete = (name: string) => [
  ["FUNCTION", "LOAD", library(name)],
  ["FUNCTION", "DELETE", name],
];
const feedBacklogBytesMax = 2 * mib;

/** A client cannot see these limits. Each is exceeded by far more memory than the checks allow. */
const shardRecords: Case = {
  name: "changed keys, slot ranges and deleted libraries of shards",
  shards: 2,
  limits: {
    feedBacklogBytesMax,
    slotSpansMax: 8,
    deletedLibrariesBytesMax: 16_384,
    compiledBytesMax: 100_000,
  },
  stay: stayTracking,
  async fill(clients) {
    const client = await clients.redis();
    for (let i = 0; i < 10; i++)
      await succeed(
        client,
        times(400, () => ["INCR", `${far}${text.repeat(8)}`]),
      );
    return { amount: feedBacklogBytesMax, bytes: feedBacklogBytesMax, remains: true };
  },
  async visit(clients) {
    const key = `${far}${clients.id}${text.repeat(10)}`;
    await clients.redis(
      ["SET", key, "v"],
      ["DEL", key],
      ["EXISTS", `first:${clients.id}`, `second:${clients.id}`],
      ["EVAL", "return 1", 2, `{${clients.id}}a`, `{${clients.id}}b`],
      ...loadAndDelete(`v${clients.id}${text}`),
    );
    return 2 * key.length;
  },
  reuse: { round: times(reusedPerRound, (i) => ["EXISTS", `{b}${i % 4}`, "{f}second"]) },
};

export const memberCases: Case[] = [relay];
export const shardCases: Case[] = [forwarding, shardRecords];

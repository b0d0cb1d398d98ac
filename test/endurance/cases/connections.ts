import assert from "node:assert/strict";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { RawClient } from "../../support/server/raw-client.ts";
import { repeatWhile, until } from "../../support/until.ts";
import { type Clients, mib, succeed, times, untilRefused } from "../clients.ts";
import type { Case } from "../endure.ts";
import { ports } from "../site.ts";

const value = "v".repeat(10_000);

async function stayWriting(clients: Clients) {
  const client = await clients.redis(["SET", "value", value]);
  let count = 0;
  return async () => assert.equal(await client.call("INCR", "own"), ++count);
}

const connections: Case = {
  name: "Redis connections",
  args: ["--maxclients", "900", "--clients-per-address", "1000"],
  reaches: ["clientsMax"],
  stay: stayWriting,
  async fill(clients) {
    for (let amount = 0; ; amount++) {
      const reply = await (await clients.redis()).call("PING");
      if (reply === "PONG") continue;
      assert.equal(reply, "-ERR max number of clients reached");
      return { amount };
    }
  },
  async visit(clients) {
    await clients.redis(["HELLO", 3, "SETNAME", `name:${clients.id}`], ["SELECT", 2], ["GET", "value"]);
    await clients.redis(["INCR", "count"], ["QUIT"]);
    const text = new RawClient(await clients.socket(ports.redis));
    text.send("GET count\n");
    await text.line();
    await clients.socket(ports.redis);
    return 4;
  },
};

/** Calls `add` until the node disconnects a client for its memory, and returns what the others hold. */
async function untilEvicted(clients: Clients, add: () => Promise<unknown>): Promise<number> {
  const { site } = clients;
  const before = await site.info("evicted_clients");
  await repeatWhile(async () => (await site.info("evicted_clients")) === before, add);
  return site.info("mem_clients_normal");
}

const clientMemory = ["--maxmemory-clients", "12mb"];
const part = encodeRequest(["SET", "key", value.repeat(20)]).subarray(0, -10);
const addIncomplete = async (clients: Clients) => (await clients.redis()).send(part);

const requests: Case = {
  name: "incomplete requests",
  args: clientMemory,
  stay: stayWriting,
  async fill(clients) {
    return { amount: await untilEvicted(clients, () => addIncomplete(clients)) };
  },
  async visit(clients) {
    const client = await clients.redis(["ECHO", value.repeat(4)]);
    client.send(encodeRequest(["SET", "key", value.repeat(2)]).subarray(0, -10));
    return 6 * value.length;
  },
};

const replies: Case = {
  name: "unread replies",
  args: clientMemory,
  limits: { outputBytesMax: 8 * mib },
  reaches: ["heldReplyBytesMax"],
  stay: stayWriting,
  async fill(clients) {
    const reads = times(1_200, () => ["GET", "value"]);
    const greedy = await clients.redis(["MULTI"], ...reads);
    greedy.send(encodeRequest(["EXEC"]));
    await greedy.rest();
    // The replies to ECHO wait for the reply to the write.
    await clients.redis(["INCR", "count"], ...times(200, () => ["ECHO", value]));
    const pipeline = Buffer.concat(reads.slice(500).map((command) => encodeRequest(command)));
    const stall = async () => (await clients.socket(ports.redis)).write(pipeline);
    let amount = await untilEvicted(clients, stall);
    // An evicted client frees up to 7 MB, depending on what the kernel has buffered. Smaller ones must fit into that space.
    await until(async () => {
      amount = await clients.site.info("mem_clients_normal");
      return amount >= 11 * mib || addIncomplete(clients).then(() => false);
    }, 0);
    return { amount };
  },
  async visit(clients) {
    const client = await clients.redis(["INCR", "count"], ["MGET", "value", "value", "value", "value"]);
    client.send(encodeRequest(["MGET", "value", "value"]));
    return 6 * value.length;
  },
};

const transactions: Case = {
  name: "queued transactions",
  limits: { transactionCommandsMax: 20_000, transactionBytesMax: 6 * mib },
  stay: stayWriting,
  async fill(clients) {
    const many = await untilRefused(await clients.redis(["MULTI"]), /^-TOO_LARGE/, () => ["INCR", "count"]);
    await untilRefused(await clients.redis(["MULTI"]), /^-TOO_LARGE/, () => ["SET", "key", value]);
    return { amount: many.length };
  },
  async visit(clients) {
    const queue = [["MULTI"], ...times(33, () => ["INCR", "count"]), ["SET", "key", value]];
    await clients.redis(...queue, ["EXEC"], ...queue, ["DISCARD"], ...queue);
    return 102;
  },
};

const watchedKeys: Case = {
  name: "watched keys",
  limits: { watchedKeysMax: 15_000, watchedBytesMax: 2 * mib },
  async stay(clients) {
    const [client, other] = [await clients.redis(["WATCH", "own"]), await clients.redis()];
    return async () => {
      await succeed(other, [
        ["SET", "own", 1],
        ["DEL", "own"],
      ]);
      assert.equal((await client.pipeline([["MULTI"], ["EXEC"], ["WATCH", "own"]]))[1], null);
    };
  },
  async fill(clients) {
    const many = await untilRefused(await clients.redis(), /^-TOO_LARGE/, (i) => ["WATCH", `all:${i}`]);
    await untilRefused(await clients.redis(), /^-TOO_LARGE/, (i) => ["WATCH", `${i}${value}`]);
    return { amount: many.length };
  },
  async visit(clients) {
    const watch = ["WATCH", "value", ...times(39, (i) => `key:${clients.id}:${i}`)];
    await clients.redis(watch, ["MULTI"], ["INCR", "count"], ["EXEC"], watch);
    return 80;
  },
};

const slowLog: Case = {
  name: "the slow log and MONITOR",
  args: ["--slowlog-log-slower-than", "0", "--slowlog-max-len", "1000", "--latency-monitor-threshold", "1"],
  reaches: ["slowlogEntriesMax"],
  stay: stayWriting,
  async fill(clients) {
    const client = await clients.redis(
      ...times(1_000, () => ["EXISTS", ...times(40, () => "k".repeat(200))]),
    );
    assert.equal(await client.call("SLOWLOG", "LEN"), 1_000);
    return { amount: 1_000, bytes: 1_000 * 32 * 128 };
  },
  async visit(clients) {
    await clients.redis(...times(5, (i) => ["EXISTS", `key:${clients.id}:${i}`]), ["MONITOR"]);
    return 5;
  },
};

export const connectionCases: Case[] = [connections, requests, replies, transactions, watchedKeys, slowLog];

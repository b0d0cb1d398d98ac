import assert from "node:assert/strict";
import { until } from "../../support/until.ts";
import { type Clients, type Command, mib, succeed, times, untilRefused } from "../clients.ts";
import { type Case, reusedPerRound } from "../endure.ts";

const value = "v".repeat(1_000);
const limited = ["--maxmemory-scope", "data", "--maxmemory", "12mb"];

/** Adds `value` to a key of some type. Collections get a field TTL, a consumer group or a tree of their own. */
function add(key: string, type: number, i: number): Command {
  return [
    ["SET", `${key}:${i}`, value, "EX", 3_600],
    ["HSETEX", key, "EX", 3_600, "FIELDS", 1, i, value],
    ["RPUSH", key, value],
    ["SADD", key, `${i}${value}`],
    ["ZADD", key, i, `${i}${value}`],
    ["XADD", key, "*", "field", value],
    ["JSON.SET", `${key}:${i}`, "$", `"${value}"`],
  ][type % 7]!;
}

async function stayReading(clients: Clients) {
  const client = await clients.redis(["SELECT", 1], ["SET", "own", "v"]);
  return async () => assert.equal(await client.call("GET", "own"), "v");
}

const store: Case = {
  name: "maxmemory with noeviction",
  args: limited,
  stay: stayReading,
  async fill(clients) {
    const { length } = await untilRefused(await clients.redis(), /^-OOM/, (i) => add(`all:${i % 70}`, i, i));
    return {
      amount: length,
      async release(operator) {
        const client = await operator.redis();
        await succeed(client, [["DEL", ...((await client.call("KEYS", "*")) as string[])]]);
      },
    };
  },
  async visit(clients) {
    const key = `key:${clients.id}`;
    const writes = times(50, (i) => add(key, clients.id, i));
    await clients.redis(...writes, ["UNLINK", ...new Set(writes.map((write) => write[1]!))]);
    return 50;
  },
};

const cache: Case = {
  name: "maxmemory with eviction",
  args: [...limited, "--maxmemory-policy", "volatile-lfu"],
  stay: stayReading,
  async fill(clients) {
    const client = await clients.redis();
    const before = await clients.site.info("evicted_keys");
    let written = 0;
    await until(async () => {
      await succeed(
        client,
        times(500, () => add(`all:${clients.id}`, 0, written++)),
      );
      return (await clients.site.info("evicted_keys")) > before;
    }, 0);
    return { amount: Number(await client.call("DBSIZE")) };
  },
  async visit(clients) {
    const key = `key:${clients.id}`;
    await clients.redis(...times(50, (i) => add(key, 0, i)), ["MGET", ...times(5, (i) => `${key}:${i}`)]);
    return 50;
  },
  reuse: {
    round: times(
      reusedPerRound,
      (i) =>
        [
          ["SET", "hot", "v", "EX", 3_600],
          ["DEL", "hot"],
        ][i % 2]!,
    ),
  },
};

const history: Case = {
  name: "history",
  args: ["--history-size", "8mb"],
  trimmedBytes: 0.8 * mib,
  async stay(clients) {
    const watcher = await clients.redis(["HELLO", 3], ["WATCHKEYS", "PREFIX", "own"]);
    const writer = await clients.redis();
    return async () => {
      await writer.call("SET", "own", "v");
      while (!String(await watcher.reply()).includes("own"));
    };
  },
  async fill(clients) {
    const client = await clients.redis();
    const since = await client.call("SET", `first:${clients.id}`, value, "IFREV", 0);
    let written = 0;
    let discarded: RegExpExecArray | null = null;
    while (discarded === null) {
      await succeed(
        client,
        times(100, () => ["SET", `all:${written++ % 100}`, value]),
      );
      const changes = await client.call("CHANGES", "PREFIX", "none", "SINCE", String(since), "TIMEOUT", 1);
      discarded = /^-COMPACTED .* up to (\d+)/.exec(String(changes));
    }
    // A timer trims the history, so the number of writes until then varies. What it keeps does not.
    return { amount: written - (Number(discarded[1]) - Number(since)) };
  },
  async visit(clients) {
    const key = `key:${clients.id}`;
    await clients.redis(...times(40, () => ["SET", key, value]), ["DEL", key]);
    return 40;
  },
};

/** An argument that is replicated in parts. */
const large = Buffer.alloc(64 * 1024, "v");

const largeWrites: Case = {
  name: "large writes",
  limits: { wholeArgumentBytesMax: 16_384, longArgumentsBytesMax: 4 * mib, proposalBytesMax: mib },
  reaches: ["longWritesMax"],
  stay: stayReading,
  async fill(clients) {
    const writers = await Promise.all(times(8, () => clients.redis()));
    await Promise.all(writers.map((writer, i) => succeed(writer, [["SET", `all:${i}`, Buffer.alloc(mib)]])));
    await succeed(
      writers[0]!,
      times(4_000, () => ["SET", "queued", value]),
    );
    assert.match(
      String(await writers[0]!.call("SET", "excess", Buffer.alloc(5 * mib))),
      /^-CLUSTERDOWN not all parts/,
    );
    return { amount: 12 * mib, release: (operator) => operator.redis(["FLUSHDB"]) };
  },
  async visit(clients) {
    const key = `key:${clients.id}`;
    const client = await clients.redis(["SET", key, large], ["DEL", key]);
    // This write may be abandoned after any of its parts.
    void client.call("SET", "abandoned", large).catch(() => {});
    return large.length;
  },
};

export const dataCases: Case[] = [store, cache, history, largeWrites];

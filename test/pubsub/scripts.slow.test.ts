import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Chance } from "../support/chance.ts";
import { Cluster } from "../support/cluster.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
/** Publishes to a channel whose name is in no argument, and stores the count. */
const notify = `local n = redis.call('PUBLISH', 'user:' .. ARGV[1], 'x') redis.call('RPUSH', KEYS[1], n) return n`;

function untilCount(client: RawClient, channel: string, count: number): Promise<void> {
  return until(async () => (await client.call("PUBLISH", channel, "probe")) === count);
}

test("scripts count subscribers, with the same results on all members and after a restart", async () => {
  await using cluster = await Cluster.start(...ids);
  await cluster.leader("n1");
  using listener = await cluster.client("n2");
  await listener.call("SSUBSCRIBE", "user:7");
  await listener.call("PSUBSCRIBE", "user:[0-7]");
  await listener.call("SUBSCRIBE", "user:7");
  await cluster.call(
    "n1",
    "FUNCTION",
    "LOAD",
    `#!lua name=a\nredis.register_function('f', function(KEYS, ARGV) ${notify} end)`,
  );
  const any = "return redis.call(unpack(ARGV))";
  for (const id of ids) {
    using client = await cluster.client(id);
    await untilCount(client, "user:7", 2);
    assert.equal(await client.call("EVAL", notify, "1", "counts", "7"), 2);
    // The later entries are replayed on top of a snapshot that has the counts.
    await client.call("SAVE");
    await client.call("MULTI");
    await client.call("FCALL", "f", "1", "counts", "6");
    await client.call("EVAL", notify, "1", "counts", "8");
    assert.deepEqual(await client.call("EXEC"), [1, 0]);
    assert.equal(await client.call("EVAL", any, "0", "SPUBLISH", "user:7", "x"), 1);
    for (const query of [
      "NUMSUB user:7 b",
      "SHARDNUMSUB user:7",
      "NUMPAT",
      "CHANNELS u*",
      "SHARDCHANNELS b*",
    ]) {
      const words = ["PUBSUB", ...query.split(" ")];
      for (const command of ["EVAL", "EVAL_RO"])
        assert.deepEqual(await client.call(command, any, "0", ...words), await client.call(...words));
    }
  }
  await Promise.all(ids.map((id) => cluster.kill(id)));
  for (const id of ids) cluster.start(id);
  for (const id of ids) await cluster.serving(id);
  assert.equal(await cluster.call("n3", "EVAL", notify, "1", "counts", "7"), 0);
  for (const id of ids)
    assert.deepEqual(await cluster.call(id, "LRANGE", "counts", "0", "-1"), [..."2102102100"]);
});

test("a script sees a subscription at its member immediately, while other members run scripts", async () => {
  await using cluster = await Cluster.start(...ids);
  await cluster.leader("n1");
  let isRunning = true;
  const load = ids.map(async (id) => {
    using other = await cluster.client(id);
    while (isRunning) await other.call("EVAL", "return 1", "0");
  });
  // If an assertion fails, the cluster stops and the load fails too, which must not hide the cause.
  void Promise.allSettled(load);
  using listener = await cluster.client("n1");
  using client = await cluster.client("n1");
  const count = "return redis.call('PUBSUB', 'NUMSUB', 'news')[2]";
  for (let round = 0; round < testSize(30, 100); round++) {
    await listener.call("SUBSCRIBE", "news");
    // A large call is replicated in several entries.
    assert.equal(await client.call("EVAL", count, "0", "x".repeat(round === 0 ? 5e6 : 0)), 1);
    await listener.call("UNSUBSCRIBE");
    if (round % 2 === 0) assert.equal(await client.call("EVAL", count, "0"), 0);
  }
  isRunning = false;
  await Promise.all(load);
});

test("a client that unsubscribes after the publisher's reply gets the message first", async () => {
  await using cluster = await Cluster.start(...ids);
  await cluster.leader("n1");
  using listener = await cluster.client("n2");
  using publisher = await cluster.client("n1");
  for (const prefix of ["", "p", "s"])
    for (const script of [[], ["EVAL", "return redis.call(unpack(ARGV))", "0"]])
      for (let round = 0; round < testSize(10, 30); round++) {
        await listener.call(`${prefix}subscribe`, "news");
        await publisher.call(...script, prefix === "s" ? "SPUBLISH" : "PUBLISH", "news", "hello");
        const first = (await listener.call(`${prefix}unsubscribe`, "news")) as string[];
        assert.equal(first[0], `${prefix}message`);
        assert.deepEqual(await listener.reply(), [`${prefix}unsubscribe`, "news", 0]);
      }

  await listener.call("SUBSCRIBE", "news");
  for (const id of ["n1", "n3"]) await cluster.pause(id);
  assert.deepEqual(await listener.call("UNSUBSCRIBE"), ["unsubscribe", "news", 0]);
  for (const id of ["n1", "n3"]) cluster.resume(id);
});

for (const restartsAll of [false, true])
  test(`a new subscriber gets no old messages after a restart of ${restartsAll ? "all members" : "its member"}`, async () => {
    await using cluster = await Cluster.start(...ids);
    const leader = await cluster.leader("n1");
    const lagging = ids.find((id) => id !== leader)!;
    const others = ids.filter((id) => id !== lagging);
    const code = "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'news', KEYS[1])";
    await cluster.kill(lagging);
    using client = await cluster.client(leader);
    await client.pipeline(Array.from({ length: 3_000 }, () => ["EVAL", code, "1", "old"]));
    await sleep(500);
    // The client must subscribe before its member receives the entries.
    for (const id of others) await (restartsAll ? cluster.kill(id) : cluster.pause(id));
    cluster.start(lagging, "--cluster", cluster.list, "--notify-keyspace-events", "E$");
    await cluster.serving(lagging);
    using listener = await cluster.client(lagging);
    await listener.call("PSUBSCRIBE", "*");
    for (const id of others) cluster[restartsAll ? "start" : "resume"](id);
    await cluster.call(lagging, "EVAL", code, "1", "new");
    assert.deepEqual(await listener.replies(2), [
      ["pmessage", "*", "__keyevent@0__:set", "new"],
      ["pmessage", "*", "news", "new"],
    ]);
  });

test("a script waits for counts that need many updates", async () => {
  await using cluster = await Cluster.start(...ids);
  const leader = await cluster.leader("n1");
  using client = await cluster.client(ids.find((id) => id !== leader)!);
  const digest = String(await client.call("SCRIPT", "LOAD", notify));
  const last = 20_000;
  {
    using listener = await cluster.client(leader);
    await listener.call("SUBSCRIBE", ...Array.from({ length: last }, (_, i) => `user:${i + 1}`));
    await untilCount(client, `user:${last}`, 1);
    assert.equal(await client.call("EVALSHA", digest, "1", "counts", `${last}`), 1);
  }
  await untilCount(client, `user:${last}`, 0);
  assert.deepEqual(await client.call("EVAL", "return redis.call('PUBSUB', 'CHANNELS')", "0"), []);
});

test("scripts count the subscribers of other shards", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split(0, 8_192);
  using listener = await cluster.client("n1");
  using client = await cluster.client("n1.1");
  await listener.call("SUBSCRIBE", "user:7");
  await untilCount(client, "user:7", 1);
  for (const key of [...keysInSlots(0, 8_191), ...keysInSlots(8_192, 16_383)])
    assert.equal(await client.call("EVAL", notify, "1", key, "7"), 1);
});

test("the messages of a connection arrive in order when its scripts run in different shards", async () => {
  await using cluster = await ShardedCluster.start(2);
  await cluster.split(0, 8_192);
  await cluster.split(0, 4_096);
  const keys = [0, 4_096, 8_192].flatMap((first) => keysInSlots(first, first + 4_095));
  const listeners = await Promise.all([...cluster.nodes.keys()].map((id) => cluster.client(id)));
  for (const listener of listeners) await listener.call("SUBSCRIBE", "news");
  using client = await cluster.client("n2");
  const code = "redis.call('PUBLISH', unpack(ARGV))";
  const digest = String(await client.call("SCRIPT", "LOAD", code));
  await client.call(
    "FUNCTION",
    "LOAD",
    `#!lua name=a\nredis.register_function('f', function(_, ARGV) ${code} end)`,
  );
  const chance = new Chance(1);
  const sent: string[] = [];
  const publish = (key: string): string[] => {
    sent.push(`${sent.length}`);
    const command = chance.pick([
      ["EVAL", code, "1", key],
      ["EVAL", "redis.call(unpack(ARGV))", "1", key, "PUBLISH"],
      ["EVALSHA", digest, "1", key],
      ["FCALL", "f", "1", key],
    ]);
    return [...(chance.percent(40) ? ["PUBLISH"] : command), "news", sent.at(-1)!];
  };
  for (let round = 0; round < 60; round++) {
    const commands = Array.from({ length: 6 }, () => chance.pick(keys)).flatMap((key) =>
      chance.percent(30) ? [["MULTI"], ["INCR", key], publish(key), publish(key), ["EXEC"]] : [publish(key)],
    );
    if (round % 2 === 0) for (const words of commands) await client.call(...words);
    else await client.pipeline(commands);
  }
  for (using listener of listeners) {
    const received = (await listener.replies(sent.length)) as string[][];
    assert.deepEqual(
      received.map(([, , message]) => message),
      sent,
    );
  }
});

test("a script that does not publish does not wait for another shard", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split(0, 8_192);
  const [near, far] = [keysInSlots(0, 8_191)[0]!, keysInSlots(8_192, 16_383)[0]!];
  using client = await cluster.client("n1");
  using observer = await cluster.client("n1");
  using other = await cluster.client("n1.1");
  await other.call("CLIENT", "PAUSE", "60000", "WRITE");
  const code = "return redis.call('SET', KEYS[1], 'published')";
  const replies = client.pipeline([far, near].map((key) => ["EVAL", code, "1", key]));
  await until(async () => (await observer.call("EXISTS", near)) === 1);
  await other.call("CLIENT", "UNPAUSE");
  assert.deepEqual(await replies, ["OK", "OK"]);
});

test("the messages of each connection arrive in order, in any mix of commands", async () => {
  await using cluster = await Cluster.start(...ids);
  await cluster.leader("n1");
  const listeners = await Promise.all(ids.map((id) => cluster.client(id)));
  for (const listener of listeners) await listener.call("SUBSCRIBE", ...ids).then(() => listener.replies(2));
  const [rounds, perRound] = [testSize(50, 150), 8];
  const publishAll = async (id: string, seed: number): Promise<void> => {
    using client = await cluster.client(id);
    const chance = new Chance(seed);
    const ways = [["PUBLISH"], ["EVAL", "redis.call('PUBLISH', unpack(ARGV))", "0"]];
    for (let round = 0; round < rounds; round++) {
      const commands = Array.from({ length: perRound }, (_, i) => [
        ...chance.pick(ways),
        id,
        `${round * perRound + i}`,
      ]);
      if (chance.percent(50)) commands.splice(2, 4, ["MULTI"], ...commands.slice(2, 6), ["EXEC"]);
      if (chance.percent(30)) for (const words of commands) await client.call(...words);
      else await client.pipeline(commands);
    }
  };
  await Promise.all(ids.map(publishAll));
  const expected = Array.from({ length: rounds * perRound }, (_, i) => `${i}`);
  for (using listener of listeners) {
    const received = (await listener.replies(ids.length * expected.length)) as string[][];
    for (const id of ids)
      assert.deepEqual(
        received.flatMap(([, channel, message]) => (channel === id ? message : [])),
        expected,
      );
  }
});

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];

/** Polls, because members announce their subscribers to each other only after replying to them. */
async function becomes(client: RawClient, words: readonly string[], wanted: unknown): Promise<void> {
  await until(async () => JSON.stringify(await client.call(...words)) === JSON.stringify(wanted));
}

test("messages reach the subscribers of all members, also after the leader is killed", async () => {
  await using cluster = await Cluster.start(...ids);
  const leader = await cluster.leader("n1");
  const speakers = new Map<string, RawClient>();
  const listeners = new Map<string, RawClient>();
  for (const id of ids) {
    speakers.set(id, await cluster.client(id));
    const listener = await cluster.client(id);
    listeners.set(id, listener);
    // Members announce these in order, so once the channel's count is complete, the pattern's is too.
    assert.deepEqual(await listener.call("psubscribe", "n*s"), ["psubscribe", "n*s", 1]);
    assert.deepEqual(await listener.call("subscribe", "news"), ["subscribe", "news", 2]);
  }
  for (const [id, speaker] of speakers) {
    await becomes(speaker, ["pubsub", "numsub", "news"], ["news", 3]);
    await becomes(speaker, ["pubsub", "numpat"], 1);
    assert.deepEqual(await speaker.call("pubsub", "channels"), ["news"]);
    assert.equal(await speaker.call("publish", "news", `from ${id}`), 6);
    for (const listener of listeners.values())
      assert.deepEqual(await listener.replies(2), [
        ["message", "news", `from ${id}`],
        ["pmessage", "n*s", "news", `from ${id}`],
      ]);
  }
  // Redis Cluster clients add up the counts of all nodes.
  let sum = 0;
  for (const speaker of speakers.values()) {
    assert.equal(await speaker.call("readonly"), "OK");
    sum += ((await speaker.call("pubsub", "numsub", "news")) as [string, number])[1];
  }
  assert.equal(sum, 3);

  const [one, other] = ids.filter((id) => id !== leader);
  await cluster.kill(leader);
  // Messages need no leader.
  for (let i = 0; i < 10; i++) await speakers.get(one!)!.call("publish", "news", `without a leader ${i}`);
  const received = await listeners.get(other!)!.replies(20);
  assert.deepEqual(received.at(-2), ["message", "news", "without a leader 9"]);
  await speakers.get(one!)!.call("readwrite");
  await becomes(speakers.get(one!)!, ["pubsub", "numsub", "news"], ["news", 2]);
  cluster.start(leader);
  await cluster.serving(leader);
  using again = await cluster.client(leader);
  await becomes(again, ["pubsub", "numsub", "news"], ["news", 2]);
  assert.equal(await again.call("publish", "news", "back"), 4);
  await listeners.get(one!)!.until(() => listeners.get(one!)!.buffered >= 22, "the last message");
  assert.deepEqual(listeners.get(one!)!.take().at(-2), ["message", "news", "back"]);
  for (const client of [...speakers.values(), ...listeners.values()]) client[Symbol.dispose]();
});

test("each subscriber receives an event once, on any member", async () => {
  await using cluster = await Cluster.start(...ids);
  const clients = await Promise.all(ids.map((id) => cluster.client(id)));
  const listeners = await Promise.all(ids.map((id) => cluster.client(id)));
  for (const listener of listeners) await listener.call("psubscribe", "__keyevent@*");
  // A setting made on one member applies to all, including one that starts later.
  assert.equal(await clients[1]!.call("config", "set", "notify-keyspace-events", "EAm"), "OK");
  for (const client of clients)
    await becomes(client, ["config", "get", "notify-keyspace-events"], ["notify-keyspace-events", "AEm"]);
  // Only the member on which the key miss occurs reports it, so that member must know the subscribers of the
  // others.
  await becomes(clients[2]!, ["publish", "__keyevent@probe", "early"], listeners.length);
  await clients[2]!.call("publish", "__keyevent@probe", "last");
  for (const listener of listeners) while (((await listener.reply()) as string[]).at(-1) !== "last");
  assert.equal(await clients[0]!.call("set", "a", "1", "px", "50"), "OK");
  assert.equal(await clients[2]!.call("get", "absent"), null);
  for (const listener of listeners) {
    const received = (await listener.replies(4)).map((reply) => (reply as string[]).slice(2));
    assert.deepEqual(received.sort(), [
      ["__keyevent@0__:expire", "a"],
      ["__keyevent@0__:expired", "a"],
      ["__keyevent@0__:keymiss", "absent"],
      ["__keyevent@0__:set", "a"],
    ]);
  }
  await clients[0]!.call("set", "last", "1");
  for (const listener of listeners)
    assert.deepEqual(await listener.reply(), ["pmessage", "__keyevent@*", "__keyevent@0__:set", "last"]);
  const follower = (await cluster.leader("n1")) === "n1" ? "n2" : "n1";
  await cluster.kill(follower);
  cluster.start(follower);
  await cluster.serving(follower);
  using again = await cluster.client(follower);
  await becomes(again, ["config", "get", "notify-keyspace-events"], ["notify-keyspace-events", "AEm"]);
  for (const client of [...clients, ...listeners]) client[Symbol.dispose]();
});

test("a restarted member sends no notifications for its old entries, and all for new ones", async () => {
  await using cluster = await Cluster.start(...ids);
  const script = "redis.call('set', ARGV[1], 1) redis.call('publish', 'news', ARGV[1]) redis.log(3, ARGV[1])";
  assert.equal(await cluster.call("n2", "config", "set", "lua-time-limit", "77"), "OK");
  await cluster.call("n1", "eval", script, "0", "old");
  for (const id of ids) await cluster.kill(id);
  // Alone, the member cannot learn that the end of its log is committed.
  cluster.start("n1");
  await cluster.call("n1", "config", "set", "notify-keyspace-events", "EA");
  await cluster.logs("n1", /recovered up to/);
  using listener = await cluster.client("n1");
  await listener.call("psubscribe", "*");
  cluster.start("n2");
  await cluster.call("n1", "eval", script, "0", "new");
  assert.deepEqual(await listener.replies(2), [
    ["pmessage", "*", "__keyevent@0__:set", "new"],
    ["pmessage", "*", "news", "new"],
  ]);
  assert.doesNotMatch(await cluster.logs("n1", /script: new/), /script: old/);
  assert.deepEqual(await cluster.call("n1", "config", "get", "lua-time-limit"), ["lua-time-limit", "77"]);
});

test("messages that a member accepts before it has connected to the others reach their subscribers", async () => {
  await using cluster = await Cluster.start(...ids);
  using listener = await cluster.client("n2");
  await listener.call("subscribe", "news");
  await cluster.kill("n1");
  // A handshake with a paused member never completes, as with a member whose disk is slow.
  cluster.pause("n2");
  cluster.start("n1");
  await cluster.serving("n1");
  using speaker = await cluster.client("n1");
  for (const text of ["first", "second"]) await speaker.call("publish", "news", text);
  cluster.resume("n2");
  await becomes(speaker, ["publish", "news", "later"], 1);
  assert.deepEqual(await listener.replies(3), [
    ["message", "news", "first"],
    ["message", "news", "second"],
    ["message", "news", "later"],
  ]);
});

test("a client that moves to another member does not receive again what was buffered for that member", async () => {
  await using cluster = await Cluster.start(...ids);
  await cluster.kill("n2");
  await cluster.kill("n3");
  // A port that accepts connections and sends nothing, like a hung machine, so n1 buffers its messages for
  // n2.
  const hanging = net.createServer((socket) => socket.on("error", () => {}).resume());
  await once(hanging.listen(Number(cluster.peersOf("n2").split(":")[1]), cluster.hostOf("n2")), "listening");
  await once(hanging, "connection");
  using speaker = await cluster.client("n1");
  using before = await cluster.client("n1");
  await before.call("subscribe", "news");
  await speaker.call("publish", "news", "first");
  assert.deepEqual(await before.reply(), ["message", "news", "first"]);
  cluster.pause("n1");
  hanging.close();
  cluster.start("n2");
  await cluster.serving("n2");
  using moved = await cluster.client("n2");
  await moved.call("subscribe", "news");
  cluster.resume("n1");
  await speaker.call("publish", "news", "second");
  assert.deepEqual(await moved.reply(), ["message", "news", "second"]);
});

test("a follower invalidates a key that is evicted for a write before the next read", async () => {
  await using cluster = await Cluster.start(...ids);
  const leader = await cluster.leader("n1");
  const follower = ids.find((id) => id !== leader)!;
  // Until a new cluster has reached this version, a setting takes effect with the next tick, not with the reply.
  await cluster.logs(follower, /engine version/);
  const used = /^used_memory:(\d+)/m.exec(String(await cluster.call(follower, "info", "memory")))![1];
  const limit = String(Number(used) + 2 ** 24);
  await cluster.call(follower, "config", "set", "maxmemory", limit, "maxmemory-policy", "volatile-random");
  await cluster.call(follower, "setex", "cached", "10000", "x");
  using client = await cluster.client(follower);
  await client.call("hello", 3);
  await client.call("client", "tracking", "on");
  await client.call("get", "cached");
  assert.equal(await client.call("setrange", "large", 2 ** 25, "x"), 2 ** 25 + 1);
  assert.deepEqual(await client.call("exists", "other"), ["invalidate", ["cached"]]);
});

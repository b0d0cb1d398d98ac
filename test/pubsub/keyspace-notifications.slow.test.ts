import assert from "node:assert/strict";
import { test } from "node:test";
import { changeNamesById } from "../../src/engine/commands/index.ts";
import { classOf } from "../../src/pubsub/notification-classes.ts";
import { Chance } from "../support/chance.ts";
import type { Word } from "../support/engine/harness.ts";
import { writeOfKeys } from "../support/engine/random-writes.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { Scene } from "./scene.ts";

test("every event that a command can cause has a class", () => {
  const names = new Set(changeNamesById.flatMap(({ set, removed }) => [set, removed]));
  const untold = [...names].filter((event) => classOf(event) === undefined);
  // FLUSHDB and SWAPDB concern no single key, and the others change only a stream's groups or idempotent IDs.
  // Redis sends no notification for either.
  const ofStreams = ["xack", "xautoclaim", "xcfgset", "xclaim", "xidmprecord", "xnack", "xreadgroup"];
  assert.deepEqual(untold.sort(), ["flushdb", "nothing", "swapdb", ...ofStreams]);
});

/** Commands whose events are special: new keys, absent ones, and several keys at once. */
function special(chance: Chance): Word[] {
  const [one, other] = [`k${chance.below(5)}`, `k${chance.below(5)}`];
  return chance.pick<Word[]>([
    ["GET", one],
    ["MGET", one, "none", other, "none"],
    ["GETSET", one, "1"],
    ["SET", one, "2", "GET"],
    ["GETDEL", one],
    ["STRLEN", one],
    ["TTL", one],
    ["EXISTS", one, other],
    ["TYPE", one],
    ["RENAME", one, other],
    ["COPY", one, other],
    ["COPY", one, other, "REPLACE"],
    ["MOVE", one, "1"],
    ["DEL", one, other],
    ["SINTER", "s0", "s1"],
    ["SMOVE", "s0", "s1", "m1"],
    ["SADD", "s0", "m1"],
    ["SUNIONSTORE", other, "s0"],
    ["LRANGE", "list", "0", "1"],
    ["RPUSH", "list", "1"],
    ["LMOVE", "list", "other", "LEFT", "RIGHT"],
    ["LPOP", "list"],
    ["HGET", "hash", "f"],
    ["HSET", "hash", "f", "1"],
    ["HDEL", "hash", "f"],
    ["ZSCORE", "z", "m"],
    ["ZADD", "z", "1", "m"],
    ["ZREM", "z", "m"],
    ["SORT", "s0", "BY", "nosort", "STORE", other],
    ["MSET", one, "1", other, "2"],
    ["GETEX", one, "EX", "100"],
    ["APPEND", one, "x"],
    ["PFCOUNT", "none"],
    ["BITCOUNT", "none"],
  ]);
}

for (const classes of ["KEA", "KEAnm", "Kg$n", "Elshz"])
  test(`subscribers receive the events of ${classes} as in Redis`, redis, async () => {
    await using theirs = await startRedis("--notify-keyspace-events", classes);
    await using ours = await LiveServer.start({ notifyClasses: classes });
    using reference = await Scene.open(theirs.port, 3);
    using subject = await Scene.open(ours.port, 3);
    const scenes = [reference, subject];
    for (const scene of scenes) {
      await scene.turn(1, [["psubscribe", "__keyevent@*"]]);
      await scene.turn(2, [
        ["hello", "3"],
        ["psubscribe", "__keyspace@[01]__:*"],
        ["subscribe", "x"],
      ]);
    }
    const chance = new Chance(7);
    let count = 0;
    for (let i = 0; i < 600; i++) {
      const words = chance.percent(60) ? special(chance) : writeOfKeys(chance);
      if (words.includes("PX") && words[0] === "SET") continue;
      const said = words.map((word) => (Buffer.isBuffer(word) ? word.toString("latin1") : String(word)));
      const [expected, received] = await Promise.all(scenes.map((scene) => scene.turn(0, [said])));
      const [theirMessages, ourMessages] = [expected, received].map((all) =>
        all!.map(({ messages }) => messages),
      );
      assert.deepEqual(ourMessages, theirMessages, said.join(" ").slice(0, 200));
      count += ourMessages!.flat().length;
    }
    assert.ok(count > 50, String(count));
  });

test("a member emits events only while there is a subscriber for them", async () => {
  await using node = await LiveServer.start({ notifyClasses: "KEA" });
  const { events } = node.server.replica.store;
  using client = await RawClient.connect(node.port);
  await client.call("hello", 3);
  for (const words of [
    ["psubscribe", "socket.io#*"],
    ["subscribe", "news"],
  ]) {
    await client.call(...words);
    assert.equal(events.hasListeners, false);
  }
  for (const [begin, end, name] of [
    ["psubscribe", "punsubscribe", "*"],
    ["psubscribe", "punsubscribe", "__key*@0__:*"],
    ["subscribe", "unsubscribe", "__keyevent@0__:expired"],
  ] as const) {
    await client.call(begin, name);
    assert.equal(events.hasListeners, true, name);
    await client.call(end, name);
    assert.equal(events.hasListeners, false, name);
  }
  await client.call("subscribe", "__keyevent@0__:set");
  await client.call("config", "set", "notify-keyspace-events", "");
  assert.equal(events.hasListeners, false);
});

test("a rolled-back transaction emits no events and no messages", async () => {
  await using node = await LiveServer.start({ notifyClasses: "KEA" });
  using client = await RawClient.connect(node.port);
  using listener = await RawClient.connect(node.port);
  await listener.call("psubscribe", "*");
  await client.call("config", "set", "busy-reply-threshold", "20");
  await client.call("set", "long", "x".repeat(5_000_000));
  await listener.replies(2);
  await client.call("multi");
  await client.call("publish", "news", "too early");
  for (let i = 0; i < 20; i++) await client.call("copy", "long", `copy${i}`);
  assert.match(String(await client.call("exec")), /^-EXECABORT .*TOO_LARGE/);
  await client.call("publish", "news", "next");
  assert.deepEqual(await listener.reply(), ["pmessage", "*", "news", "next"]);
});

test("expired keys and fields, and evicted keys, cause notifications", async () => {
  await using node = await LiveServer.start({ notifyClasses: "EA" });
  using client = await RawClient.connect(node.port);
  using listener = await RawClient.connect(node.port);
  await client.call("set", "short", "x");
  await client.call("hset", "hash", "short", "1");
  await listener.call("psubscribe", "__keyevent@0__:*");
  await client.call("pexpire", "short", "20");
  await client.call("hpexpire", "hash", "20", "fields", "1", "short");
  const received = (await listener.replies(5)).map((reply) => (reply as string[]).slice(2));
  assert.deepEqual(received.sort(), [
    ["__keyevent@0__:del", "hash"],
    ["__keyevent@0__:expire", "short"],
    ["__keyevent@0__:expired", "short"],
    ["__keyevent@0__:hexpire", "hash"],
    ["__keyevent@0__:hexpired", "hash"],
  ]);
  await client.call("set", "cached", "x");
  await client.call("config", "set", "maxmemory-policy", "allkeys-lru", "maxmemory", "1");
  const [, evicted] = (await listener.replies(2)) as string[][];
  assert.deepEqual(evicted!.slice(2), ["__keyevent@0__:evicted", "cached"]);
});

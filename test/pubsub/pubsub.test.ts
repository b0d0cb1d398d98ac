import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../support/chance.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";
import { Scene, type Words } from "./scene.ts";

const channels = ["news", "new", "sport", "", "*", "\xff\0"];
const patterns = ["n*", "*", "news", "", "[ns]?*", "sp\\ort", "n*s", "\xff*"];

/** Pub/Sub commands, including those for introspection. */
function anyTurn(chance: Chance): Words[] {
  const channel = (): string => chance.pick(channels);
  const some = (from: readonly string[]): string[] =>
    Array.from({ length: chance.below(4) }, () => chance.pick(from));
  const commands: Words[] = [
    ["subscribe", channel(), ...some(channels)],
    ["psubscribe", chance.pick(patterns), ...some(patterns)],
    ["ssubscribe", channel(), ...some(channels)],
    ["unsubscribe", ...some(channels)],
    ["punsubscribe", ...some(patterns)],
    ["sunsubscribe", ...some(channels)],
    ["publish", channel(), chance.pick(["", "hello", "\r\n\xff"])],
    ["publish", channel(), "hi"],
    ["spublish", channel(), "hi"],
    ["pubsub", "numsub", ...some(channels)],
    ["pubsub", "shardnumsub", ...some(channels)],
    ["pubsub", "numpat"],
    ["pubsub", "channels", "nothing*"],
    ["pubsub", "channels", "sport"],
    ["ping"],
    ["get", "a"],
    ["client", "getname"],
    ["subscribe"],
    ["publish", "news"],
    ["pubsub", "channels", "a", "b"],
    ["pubsub", "numpat", "x"],
  ];
  if (chance.percent(2)) return [["reset"]];
  if (chance.percent(10)) return [["hello", chance.pick(["2", "3"])]];
  if (chance.percent(10)) return [["multi"], chance.pick(commands.slice(9, 15)), ["ping", "x"], ["exec"]];
  return Array.from({ length: 1 + chance.below(2) }, () => chance.pick(commands));
}

test("clients receive each other's messages as in Redis", redis, async () => {
  await using theirs = await startRedis();
  await using ours = await LiveServer.start();
  const count = 4;
  const chance = new Chance(5);
  let messages = 0;
  for (let i = 0; i < 5; i++) {
    using reference = await Scene.open(theirs.port, count);
    using subject = await Scene.open(ours.port, count);
    for (let turn = 0; turn < 200; turn++) {
      // In RESP2 a subscribed client cannot publish. The first client always can.
      const isSpeaking = chance.percent(40);
      const client = isSpeaking ? 0 : 1 + chance.below(count - 1);
      const commands = isSpeaking ? [["publish", chance.pick(channels), `${turn}`]] : anyTurn(chance);
      const [expected, received] = await Promise.all(
        [reference, subject].map((scene) => scene.turn(client, commands)),
      );
      // Client ids differ between servers.
      if (commands[0]![0] === "hello") continue;
      assert.deepEqual(received, expected, `client ${client}: ${JSON.stringify(commands)}`);
      for (const one of received!) messages += one.messages.length;
    }
  }
  assert.ok(messages > 500, String(messages));
});

test("a message to the client itself follows the reply, also that of a transaction", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("hello", 3);
  assert.deepEqual(await client.call("subscribe", "a"), ["subscribe", "a", 1]);
  assert.deepEqual(await client.call("publish", "a", "1"), 1);
  assert.deepEqual(await client.reply(), ["message", "a", "1"]);
  for (const words of [["multi"], ["ping", "x"], ["publish", "a", "2"], ["publish", "a", "3"], ["ping", "y"]])
    await client.call(...words);
  assert.deepEqual(await client.call("exec"), ["x", 1, 1, "y"]);
  assert.deepEqual(await client.replies(2), [
    ["message", "a", "2"],
    ["message", "a", "3"],
  ]);
});

test("SUBSCRIBE in a transaction has a reply for each channel, as in Redis", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("multi");
  await client.call("subscribe", "a", "b");
  await client.call("unsubscribe", "a");
  assert.deepEqual(await client.call("exec"), [
    ["subscribe", "a", 1],
    ["subscribe", "b", 2],
  ]);
  assert.deepEqual(await client.reply(), ["unsubscribe", "a", 1]);
});

test("a client that has disconnected has no subscriptions", async () => {
  await using node = await LiveServer.start();
  using me = await RawClient.connect(node.port);
  const killed = await RawClient.connect(node.port);
  const gone = await RawClient.connect(node.port);
  for (const client of [killed, gone]) {
    await client.call("subscribe", "a");
    await client.call("psubscribe", "a*");
    await client.call("ssubscribe", "a");
  }
  assert.equal(await me.call("publish", "a", "x"), 4);
  assert.equal(await me.call("client", "kill", "type", "pubsub", "maxage", "1000"), 0);
  gone[Symbol.dispose]();
  await killed.call("quit");
  await killed.rest();
  await until(async () => Number(await me.call("publish", "a", "x")) === 0, 0);
  assert.deepEqual(await me.call("pubsub", "channels"), []);
  assert.deepEqual(await me.call("pubsub", "shardchannels"), []);
  assert.equal(await me.call("pubsub", "numpat"), 0);
});

test("the bytes of subscribed names are limited per node and per command", async () => {
  await using node = await LiveServer.start();
  using first = await RawClient.connect(node.port);
  using second = await RawClient.connect(node.port);
  using _ = lowerLimits({ subscribedBytesMax: 1_000, serverCommandBytesMax: 100_000 });
  const [a, b, long] = ["a".repeat(600), "b".repeat(600), "c".repeat(70_000)];
  assert.equal(await second.call("publish", long, long), 0);
  assert.match(String(await second.call("pubsub", "numsub", long, long)), /^-TOO_LARGE 'pubsub\|numsub'/);
  await first.call("subscribe", a);
  assert.match(String(await second.call("ssubscribe", b)), /^-TOO_LARGE .* 1000 bytes of names/);
  await first.call("unsubscribe", a);
  assert.match(String(await second.call("ssubscribe", b)), /^ssubscribe,/);
});

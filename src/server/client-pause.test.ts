import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../../test/support/server/live-server.ts";
import { RawClient } from "../../test/support/server/raw-client.ts";
import { testBesideRedis } from "../../test/support/server-harness.ts";
import { until } from "../../test/support/until.ts";

testBesideRedis({
  "CLIENT PAUSE with wrong arguments, and a short one": [
    ...["client pause", "client pause x", "client pause -1", "client pause 10 foo", "client unpause x"],
    ...["client pause 5 write", "set a b", "client unpause", "client pause 5", "get a", "client unpause"],
  ],
});

test("CLIENT PAUSE WRITE blocks writes, alone and in transactions, until UNPAUSE", async () => {
  await using node = await LiveServer.start();
  using operator = await RawClient.connect(node.port);
  using writer = await RawClient.connect(node.port);
  using other = await RawClient.connect(node.port);
  await writer.call("multi");
  await writer.call("incr", "a");
  assert.equal(await operator.call("client", "pause", "60000", "write"), "OK");
  const inTransaction = writer.call("exec");
  const alone = other.call("incr", "b");
  assert.deepEqual(await operator.call("mget", "a", "b"), [null, null]);
  assert.equal(await operator.call("client", "unpause"), "OK");
  assert.deepEqual(await inTransaction, [1]);
  assert.equal(await alone, 1);
});

test("CLIENT PAUSE WRITE allows read-only scripts and blocks the others", async () => {
  await using node = await LiveServer.start();
  using reader = await RawClient.connect(node.port);
  using writer = await RawClient.connect(node.port);
  const library = `#!lua name=shelf
    redis.register_function{ function_name = "look", callback = function() return 4 end, flags = { "no-writes" } }`;
  await reader.call("function", "load", library);
  await reader.call("client", "pause", "60000", "write");
  const written = writer.call("eval", "-- flags=no-writes\nreturn redis.call('incr', 'a')", "0");
  assert.equal(await reader.call("eval", "#!lua flags=allow-oom,no-writes\nreturn 1", "0"), 1);
  assert.equal(await reader.call("eval_ro", "return 2", "0"), 2);
  const name = await reader.call("script", "load", "#!lua flags=no-writes\nreturn 3");
  assert.equal(await reader.call("evalsha", name as string, "0"), 3);
  assert.equal(await reader.call("fcall", "look", "0"), 4);
  await reader.call("multi");
  await reader.call("fcall", "look", "0");
  assert.deepEqual(await reader.call("exec"), [4]);
  assert.equal(await reader.call("get", "a"), null);
  await reader.call("client", "unpause");
  assert.equal(await written, 1);
});

test("CLIENT PAUSE blocks all commands until its timeout", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const since = performance.now();
  client.send("*4\r\n$6\r\nclient\r\n$5\r\npause\r\n$3\r\n200\r\n$3\r\nall\r\n*1\r\n$4\r\nping\r\n");
  assert.deepEqual(await client.replies(2), ["OK", "PONG"]);
  assert.ok(performance.now() - since >= 195);
});

test("keys are removed at their deadline during a pause", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("multi");
  await client.call("set", "a", "1", "px", "20");
  await client.call("client", "pause", "600000", "write");
  await client.call("exec");
  await until(async () => (await client.call("get", "a")) === null, 0);
  assert.match(String(await client.call("info", "stats")), /^expired_keys:1\r$/m);
});

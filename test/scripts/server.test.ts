import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

let node: LiveServer;
before(async () => {
  node = await LiveServer.start();
});
after(() => node[Symbol.asyncDispose]());

const connect = (): Promise<RawClient> => RawClient.connect(node.port);

test("CONFIG SET changes the script time limit, up to a maximum", async () => {
  using client = await connect();
  const limit = async (): Promise<string> =>
    String(await client.call("CONFIG", "GET", "busy-reply-threshold"));
  assert.equal(await limit(), `busy-reply-threshold,5000`);
  assert.equal(await client.call("CONFIG", "SET", "lua-time-limit", 100_000), "OK");
  assert.equal(await limit(), `busy-reply-threshold,${limits.scriptMsMax}`);
  assert.match(String(await client.call("CONFIG", "SET", "lua-time-limit", -1)), /CONFIG SET failed/);
  assert.equal(await client.call("CONFIG", "SET", "busy-reply-threshold", 2, "slowlog-max-len", 7), "OK");
  assert.deepEqual(await client.call("CONFIG", "GET", "slowlog-max-len"), ["slowlog-max-len", "7"]);
  await client.call("MULTI");
  await client.call("EVAL", "while true do end", 0);
  assert.match(String(await client.call("EXEC")), /EXECABORT .* 2 ms \(busy-reply-threshold\)/);
  await client.call("MULTI");
  await client.call("CONFIG", "SET", "busy-reply-threshold", 50);
  assert.match(String(await client.call("EXEC")), /send it alone/);
  await client.call("CONFIG", "SET", "busy-reply-threshold", 5_000);
});

test("INFO counts scripts, functions, and the commands of scripts", async () => {
  using client = await connect();
  await client.call("SCRIPT", "FLUSH");
  await client.call("CONFIG", "RESETSTAT");
  await client.call("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)");
  await client.call("EVAL", "redis.call('set', 'k', 'v') redis.pcall('incr', 'k')", 0);
  const info = String(await client.call("INFO", "everything"));
  assert.match(info, /number_of_cached_scripts:1\r\nnumber_of_functions:1\r/);
  assert.match(info, /cmdstat_set:calls=1,.*failed_calls=0/);
  assert.match(info, /cmdstat_incr:calls=1,.*failed_calls=1/);
});

test("MONITOR shows a script, and then its commands", async () => {
  using client = await connect();
  using monitor = await connect();
  await monitor.call("MONITOR");
  await client.call("EVAL", "redis.call('select', 1) redis.call('set', 'k', 'v')", 0);
  await client.call("ECHO", "end");
  const lines = (await monitor.replies(4)).map((line) =>
    String(line).replace(/^\S+ | 127[\d.:]+| "redis.*/g, ""),
  );
  assert.deepEqual(lines, [
    '[0] "EVAL"',
    '[1 lua] "select" "1"',
    '[1 lua] "set" "k" "v"',
    '[0] "ECHO" "end"',
  ]);
});

test("CLIENT TRACKING tracks the keys that a script reads, not those that it only declares", async () => {
  using client = await connect();
  using writer = await connect();
  await client.call("HELLO", 3);
  await client.call("CLIENT", "TRACKING", "ON");
  for (const command of ["EVAL", "EVAL_RO"]) {
    await client.call(command, "return redis.call('ping')", 1, "unread");
    await client.call(command, "return redis.call('get', ARGV[1])", 1, "declared", "read");
    await writer.call("MSET", "unread", 1, "declared", 1, "read", 1);
    assert.deepEqual(await client.replies(1), [["invalidate", ["read"]]]);
  }
});

test("messages of a transaction and its scripts keep their order, even among keyspace events", async () => {
  using client = await connect();
  using listener = await connect();
  await client.call("CONFIG", "SET", "notify-keyspace-events", "KA");
  await listener.call("PSUBSCRIBE", "*");
  await client.call("MULTI");
  await client.call("PUBLISH", "c", 1);
  await client.call(
    "EVAL",
    "redis.call('set', 'k', 1) redis.call('publish', 'c', 2) redis.call('del', 'k')",
    0,
  );
  await client.call("PUBLISH", "c", 3);
  await client.call("EXEC");
  const received = (await listener.replies(5)).map((reply) => (reply as string[])[3]);
  assert.deepEqual(received, ["1", "set", "2", "del", "3"]);
});

test("a queued script does not write if memory is full by the time of EXEC", async () => {
  using client = await connect();
  using operator = await connect();
  await client.call("MULTI");
  await client.call("EVAL", "return redis.call('set', 'late', 1)", 0);
  await operator.call("CONFIG", "SET", "maxmemory", 1);
  const reply = String(await client.call("EXEC"));
  await operator.call("CONFIG", "SET", "maxmemory", 0);
  assert.match(reply, /OOM /);
  assert.equal(await client.call("EXISTS", "late"), 0);
});

test("a client whose script or message is held by CLIENT PAUSE counts as blocked", async () => {
  using operator = await connect();
  for (const words of [
    ["EVAL", "return 0", 0],
    ["PUBLISH", "nobody", "x"],
    ["PFCOUNT", "absent"],
  ]) {
    using client = await connect();
    await operator.call("CLIENT", "PAUSE", 60_000, "WRITE");
    client.send(encodeRequest(words));
    await until(async () => /blocked_clients:1\r/.test(String(await operator.call("INFO", "clients"))), 0);
    await operator.call("CLIENT", "UNPAUSE");
    assert.equal(await client.reply(), 0);
  }
});

test("a script on a node without a log counts the current subscribers", async () => {
  await using live = await LiveServer.start();
  using listener = await RawClient.connect(live.port);
  using client = await RawClient.connect(live.port);
  const script = "return {redis.call('publish', 'news', 1), redis.call('pubsub', 'numsub', 'news')[2]}";
  assert.deepEqual(await client.call("eval", script, "0"), [0, 0]);
  await listener.call("subscribe", "news");
  await listener.call("psubscribe", "n*");
  assert.deepEqual(await client.call("eval", script, "0"), [2, 1]);
});

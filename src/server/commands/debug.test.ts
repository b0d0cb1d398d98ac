import assert from "node:assert/strict";
import { test } from "node:test";
import { mockedClock } from "../../../test/support/mocked-clock.ts";
import { local } from "../../../test/support/server/conversation.ts";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { RawClient } from "../../../test/support/server/raw-client.ts";
import { converse, testBesideRedis } from "../../../test/support/server-harness.ts";
import { until } from "../../../test/support/until.ts";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../../platform/clock.ts";

testBesideRedis({
  "DEBUG SLEEP keeps the order of the replies": [
    "set k 1",
    "debug sleep 0.01",
    "incr k",
    "ping",
    "DEBUG Sleep 0.005",
    "get k",
    "multi",
    "get k",
    "exec",
    "debug sleep 0",
    "debug sleep -1",
    "debug sleep nonsense",
    "del k",
  ],
  "DEBUG SLEEP inside a transaction": ["multi", "debug sleep 0.001", "ping", "exec"],
  "DEBUG ERROR and PAUSE-CRON": ["debug error LOADING", "debug pause-cron 0", "ping"],
  "DEBUG refuses": ["debug", "debug nonsense", "debug sleep", "debug sleep 0 1", "ping"],
  "DEBUG DIGEST is that of Redis": [
    "debug digest",
    "set s text",
    "set n 12",
    "debug digest",
    "rpush l b a b",
    "sadd c x y 3",
    "hset h f v g 5",
    "zadd z 1 m 2 n 2 o",
    "debug digest",
    "pexpireat s 4102444800000",
    "select 3",
    "set s text",
    "debug digest",
    "debug digest-value s absent",
    "select 0",
    "debug digest-value s n l c h z",
    "debug digest-value",
    "flushall",
  ],
  "DEBUG PROTOCOL shows each kind of reply": [
    ...[
      "string",
      "integer",
      "double",
      "bignum",
      "null",
      "array",
      "set",
      "map",
      "attrib",
      "true",
      "false",
    ].map((kind) => `debug protocol ${kind}`),
    "debug protocol VERBATIM",
    "debug protocol nonsense",
  ],
  "DEBUG takes what steers parts of Redis": [
    "debug set-active-expire 0",
    "debug set-active-expire 1",
    "debug quicklist-packed-threshold 100b",
    "debug quicklist-packed-threshold x",
    "debug quicklist-packed-threshold 5gb",
    "debug quicklist-packed-threshold 0",
    "debug object absent",
    "debug log hello",
  ],
});

test("DEBUG is disabled unless enabled at startup, except for DEBUG SLEEP", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  assert.match(String(await client.call("debug", "digest")), /DEBUG command not allowed/);
  assert.equal(await client.call("debug", "sleep", "0"), "OK");
  await using open = await LiveServer.start({ debugCommand: "local" });
  using local = await RawClient.connect(open.port);
  assert.equal(await local.call("debug", "digest"), "0".repeat(40));
});

test("DEBUG RELOAD restores the state from its snapshot, and DEBUG OBJECT describes a value", async () => {
  // Time stands still, so that the key is not idle however long the reload takes.
  const clock = { ...systemClock, wallMs: () => 1_700_000_000_000, monotonicMs: () => 0 };
  await using node = await LiveServer.start({ debugCommand: "yes" }, local, 0, clock);
  using client = await RawClient.connect(node.port);
  for (let i = 0; i < 300; i++) await client.call("zadd", "z", String(i), `member:${i}`.repeat(20));
  await client.call("hset", "h", "f", "v");
  assert.equal(await client.call("debug", "reload"), "OK");
  assert.match(
    String(await client.call("debug", "object", "h")),
    /^Value at:0x[0-9a-f]+ refcount:1 encoding:listpack serializedlength:\d+ lru:5501184 lru_seconds_idle:0$/,
  );
});

test("a sleeping client does not affect the others", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  await using node = await LiveServer.start({}, local, 0, mockedClock);
  using sleeper = await RawClient.connect(node.port);
  using other = await RawClient.connect(node.port);
  sleeper.send("*3\r\n$5\r\nDEBUG\r\n$5\r\nSLEEP\r\n$3\r\n0.2\r\n*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n");
  await until(() => node.server.clients.get(1)?.isWaiting === true, 0);
  t.mock.timers.tick(199);
  // The command after DEBUG SLEEP in the pipeline waits for it.
  assert.equal(await other.call("incr", "k"), 1);
  assert.equal(sleeper.buffered, 0);
  t.mock.timers.tick(1);
  assert.deepEqual(await sleeper.replies(2), ["OK", 2]);
});

test("a stopping node lets DEBUG SLEEP finish, and ends after the last reply", async () => {
  const node = await LiveServer.start();
  using sleeper = await RawClient.connect(node.port);
  sleeper.send("*3\r\n$5\r\nDEBUG\r\n$5\r\nSLEEP\r\n$4\r\n0.05\r\n*1\r\n$4\r\nPING\r\n");
  await until(() => node.server.clients.get(1)?.isWaiting === true, 0);
  const closed = node.server.close();
  assert.deepEqual((await sleeper.rest()).replies, ["OK", "PONG"]);
  await closed;
});

test("DEBUG SLEEP is rejected if it is too long or inside a transaction", async () => {
  await using node = await LiveServer.start();
  const tooLong = limits.sleepMsMax / 1000 + 1;
  assert.equal(
    await converse(node.port, [
      `debug sleep ${tooLong}`,
      "debug sleep 1e9",
      "multi",
      "debug sleep 1",
      "ping",
      "exec",
    ]),
    `-ERR DEBUG SLEEP takes at most ${limits.sleepMsMax / 1000} seconds\r\n`.repeat(2) +
      "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n-ERR DEBUG SLEEP is not possible inside a transaction without enable-debug-command\r\n+PONG\r\n+OK\r\n",
  );
});

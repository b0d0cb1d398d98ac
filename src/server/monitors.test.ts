import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { type RedisServer, redis, startRedis } from "../../test/support/redis-server.ts";
import { LiveServer } from "../../test/support/server/live-server.ts";
import { RawClient } from "../../test/support/server/raw-client.ts";
import { converse } from "../../test/support/server-harness.ts";

/** What a client that has sent MONITOR is shown of a conversation, without times and ports. */
async function monitored(port: number, lines: readonly string[]): Promise<string[]> {
  using monitor = await RawClient.connect(port);
  assert.equal(await monitor.call("MONITOR"), "OK");
  await converse(port, [...lines, "echo end"]);
  const seen: string[] = [];
  while (!seen.at(-1)?.endsWith('"end"'))
    seen.push(String(await monitor.reply()).replace(/^\d+\.\d{6} \[(\d+) 127\.0\.0\.1:\d+\]/, "[$1]"));
  return seen;
}

describe("compared with redis-server", redis, () => {
  let theirs: RedisServer;
  let ours: LiveServer;
  before(async () => {
    theirs = await startRedis();
    ours = await LiveServer.start();
  });
  after(async () => {
    await ours?.[Symbol.asyncDispose]();
    await theirs?.[Symbol.asyncDispose]();
  });

  test("MONITOR shows the same commands, databases and quotes, and no passwords", async () => {
    const lines = [
      ...["auth a b", "hello 3 auth default x setname y", "set a \u0001\n\\\u00ff", "get a", "select 1"],
      ...["set b 1", "select 2", "incr c", "multi", "get a", "select 3", "incr q", "exec", "incr q"],
      ...["nonsense", "get", "client id", "config get x", "multi", "discard"],
    ];
    assert.deepEqual(await monitored(ours.port, lines), await monitored(theirs.port, lines));
  });
});

test("RESET ends MONITOR", async () => {
  await using node = await LiveServer.start();
  using monitor = await RawClient.connect(node.port);
  await monitor.call("MONITOR");
  assert.match(String(await monitor.call("CLIENT", "INFO")), / flags=O /);
  assert.match(String(await monitor.reply()), / "CLIENT" "INFO"$/);
  assert.equal(await monitor.call("RESET"), "RESET");
  await converse(node.port, ["set a b"]);
  assert.equal(await monitor.call("GET", "a"), "b");
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

test("inline-protocol text treats all lines as the text protocol, and RESP still as Redis", async () => {
  await using live = await LiveServer.start({ inlineProtocol: "text" });
  using lines = await RawClient.connect(live.port);
  lines.send('SET a "b c"\nEXISTS a\n');
  assert.equal(await lines.line(), "OK");
  assert.match(await lines.line(), /^ERROR unknown command/);
  using redis = await RawClient.connect(live.port);
  assert.equal(await redis.call("GET", "a"), '"b c"');
});

test("inline-protocol redis treats a single line that is valid in both protocols as Redis", async () => {
  await using live = await LiveServer.start({ inlineProtocol: "redis" });
  using client = await RawClient.connect(live.port);
  client.send("SET a v\n");
  assert.equal(await client.line(), "+OK\r");
  using other = await RawClient.connect(live.port);
  assert.equal(await other.call("GET", "a"), "v");
});

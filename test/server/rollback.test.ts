import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

test("a rollback restores the database and the protocol of its connection", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  assert.equal(await client.call("CONFIG", "SET", "busy-reply-threshold", 10), "OK");
  for (const line of ["MULTI", "SET k v", "SELECT 1", "HELLO 3"]) await client.call(...line.split(" "));
  await client.call("EVAL", "while true do end", 0);
  assert.match(String(await client.call("EXEC")), /^-EXECABORT .*has changed nothing/);
  assert.match(String(await client.call("CLIENT", "INFO")), / db=0 .* resp=2/);
  assert.equal(await client.call("GET", "k"), null);
});

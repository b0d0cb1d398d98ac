import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { RawClient } from "../../../test/support/server/raw-client.ts";
import { checkServer } from "./preflight.ts";

/** Checks a server as a user who lacks what `rules` remove, and asserts that nothing is written, even temporarily. */
async function check(role: "source" | "destination", ...rules: string[]): Promise<string> {
  await using node = await LiveServer.start();
  using admin = await RawClient.connect(node.port);
  assert.equal(await admin.call("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", ...rules), "OK");
  const { store } = node.server.replica;
  const { revision } = store;
  const login = { username: "app", password: "any" };
  const warnings = await checkServer(`127.0.0.1:${node.port}`, login, role, {});
  assert.equal(store.revision, revision);
  return warnings.join("\n");
}

test("the preflight check writes nothing, even if the user may not start a transaction", async () => {
  assert.equal(await check("destination"), "");
  assert.equal(await check("source", "-multi"), "");
});

test("the preflight check rejects a user who cannot import, and warns if a rollback would fail", async () => {
  await assert.rejects(check("destination", "-restore"), /cannot be used: .* permissions \+restore$/);
  assert.match(await check("source", "-del", "-restore"), /^a rollback would not work: .* \+del \+restore$/);
  assert.match(await check("source", "-rpush"), /^a rollback could not copy large .* \+rpush$/);
  assert.match(await check("destination", "resetkeys", "~app:*"), /may not read and write all keys/);
});

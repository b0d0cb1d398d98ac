import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { LiveServer } from "../../test/support/server/live-server.ts";
import { RawClient } from "../../test/support/server/raw-client.ts";
import type { ServerSettings } from "../settings/settings.ts";
import { SentinelServer } from "./server.ts";

/** Starts a node, and resolves with its Redis port and its Sentinel port. */
async function start(t: TestContext, settings: Partial<ServerSettings>): Promise<[number, number]> {
  const node = await LiveServer.start(settings);
  const sentinel = new SentinelServer(node.server, { name: "a", electionTimeoutMs: 1_000, isUp: () => true });
  t.after(() => sentinel.close().then(() => node[Symbol.asyncDispose]()));
  return [node.port, await sentinel.listen({ host: "127.0.0.1", port: 0 }, undefined)];
}

test("the Sentinel port disconnects the clients of a deleted user, and no others", async (t) => {
  const [port, sentinelPort] = await start(t, {});
  using admin = await RawClient.connect(port);
  using revoked = await RawClient.connect(sentinelPort);
  using other = await RawClient.connect(sentinelPort);
  await admin.call("ACL", "SETUSER", "app", "on", "nopass");
  assert.equal(await revoked.call("AUTH", "app", "any"), "OK");
  await admin.call("ACL", "DELUSER", "app");
  await revoked.rest();
  assert.equal(await other.call("PING"), "PONG");
});

for (const [name, settings, error] of [
  ["maxclients", { maxclients: 1 }, "-ERR max number of clients reached"],
  [
    "clients-per-address",
    { maxclientsPerAddress: 1 },
    "-ERR max number of clients from your address reached",
  ],
] as const)
  test(`${name} limits the Redis port and the Sentinel port separately`, async (t) => {
    for (const port of await start(t, settings)) {
      const first = await RawClient.connect(port);
      t.after(() => first.socket.destroy());
      assert.equal(await first.call("PING"), "PONG");
      using second = await RawClient.connect(port);
      assert.equal(await second.call("PING"), error);
    }
  });

test("login-timeout applies to the Redis port and the Sentinel port", async (t) => {
  for (const port of await start(t, { requirepass: "secret", loginMsMax: 1 })) {
    using silent = await RawClient.connect(port);
    await silent.rest();
  }
});

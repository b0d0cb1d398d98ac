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

const open = { requirepass: "secret", sentinelAuth: false };
const noAuth = "-NOAUTH Authentication required.";
const findMaster = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "a"] as const;

test("discovery needs the password by default", async (t) => {
  const [, sentinelPort] = await start(t, { requirepass: "secret" });
  using client = await RawClient.connect(sentinelPort);
  assert.match(String(await client.call("AUTH", "default", "wrong")), /^-WRONGPASS/);
  for (const words of [findMaster, ["HELLO", "2"], ["SUBSCRIBE", "+switch-master"]])
    assert.equal(await client.call(...words), noAuth);
});

test("sentinel-auth no opens discovery without a login timeout, and nothing else", async (t) => {
  const [port, sentinelPort] = await start(t, { ...open, loginMsMax: 1 });
  using client = await RawClient.connect(sentinelPort);
  // A later connection to the Redis port times out.
  using silent = await RawClient.connect(port);
  await silent.rest();
  assert.deepEqual(await client.call(...findMaster), ["127.0.0.1", String(port)]);
  for (const line of [
    "SENTINEL FAILOVER a",
    "SENTINEL SET a quorum 1",
    "GET key",
    "CONFIG GET *",
    "ACL LIST",
    "CLIENT LIST",
    "PUBLISH a b",
  ])
    assert.match(String(await client.call(...line.split(" "))), /^-ERR /, line);
});

test("sentinel-auth no accepts valid credentials, and counts each wrong guess", async (t) => {
  const [port, sentinelPort] = await start(t, open);
  using client = await RawClient.connect(sentinelPort);
  assert.match(String(await client.call("AUTH", "wrong")), /without any password configured/);
  assert.equal(await client.call("AUTH", "secret"), "OK");
  using admin = await RawClient.connect(port);
  assert.equal(await admin.call("GET", "key"), noAuth);
  await admin.call("AUTH", "secret");
  assert.match(String(await admin.call("INFO", "stats")), /acl_access_denied_auth:1\r/);
});

test("sentinel-auth no limits the subscriptions of a client until it authenticates", async (t) => {
  const [, sentinelPort] = await start(t, open);
  using client = await RawClient.connect(sentinelPort);
  const subscribe = Array.from({ length: 200 }, (_, i) => ["SUBSCRIBE", `+event-${i}`]);
  assert.equal(await client.call("AUTH", "default", "wrong"), "OK");
  const replies = await client.pipeline(subscribe);
  assert.deepEqual([replies[100], replies[199]], [["subscribe", "+event-100", 101], noAuth]);
  assert.deepEqual(await client.call("PING"), ["pong", ""]);
  using known = await RawClient.connect(sentinelPort);
  await known.call("HELLO", "2", "AUTH", "default", "secret");
  assert.deepEqual((await known.pipeline(subscribe))[199], ["subscribe", "+event-199", 200]);
});

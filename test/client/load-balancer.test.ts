import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { type Answer, BadServer } from "../support/clients/bad-server.ts";
import { type MockReply, status } from "../support/clients/replies.ts";

/** With `redirect moved`, a client's only address is a load balancer, whose connections end at different members. */

function member(report: () => MockReply, reply: () => MockReply): Answer {
  return ([name]) => {
    if (name === "HELLO") return undefined;
    return name === "KVORUM" ? report() : reply();
  };
}

/** Starts the leader n1, and a load balancer that passes status queries to n1 and all other commands to a follower. */
async function start(): Promise<{ leader: BadServer; balancer: BadServer } & AsyncDisposable> {
  const report = (): MockReply => status("n1", 2, "n1", { n1: leader.address });
  const leader: BadServer = await BadServer.start(member(report, () => "value"));
  const balancer = await BadServer.start(member(report, () => `-MOVED 7 ${leader.address}`));
  const close = async (): Promise<void> => {
    for (const server of [leader, balancer]) await server[Symbol.asyncDispose]();
  };
  return { leader, balancer, [Symbol.asyncDispose]: close };
}

test("a redirect to a member that has answered at the load balancer leads to the member's own address", async () => {
  await using servers = await start();
  await using client = new KvClient(servers.balancer.address, { readFrom: "leader" });
  await client.connect();
  assert.equal(client.leader, servers.balancer.address);
  for (let i = 0; i < 3; i++) assert.equal(await client.get("k"), "value");
  assert.equal(client.leader, servers.leader.address);
  assert.equal(servers.balancer.commands.filter(([name]) => name === "GET").length, 1);
});

test("after a redirect of an acquired connection, the next one bypasses the load balancer", async () => {
  await using servers = await start();
  await using client = new KvClient(servers.balancer.address);
  using first = await client.acquire();
  await assert.rejects(first.call("GET", "k"), { code: "MOVED" });
  using second = await client.acquire();
  assert.equal(await second.call("GET", "k"), "value");
});

test("a redirect is followed after a long election, even if the user may not read the status", async () => {
  const denied = (): MockReply => "-NOPERM no permissions";
  let attempts = 0;
  await using leader = await BadServer.start(member(denied, () => "value"));
  await using balancer = await BadServer.start(
    member(denied, () =>
      ++attempts <= 4 ? "-CLUSTERDOWN no leader is known" : `-MOVED 7 ${leader.address}`,
    ),
  );
  await using client = new KvClient(balancer.address);
  assert.equal(await client.get("k"), "value");
});

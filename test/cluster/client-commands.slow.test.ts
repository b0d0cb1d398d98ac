import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

const standalone = ["--redis-mode", "standalone"];

async function listed(client: RawClient, ...filters: string[]): Promise<string[]> {
  return String(await client.call("CLIENT", "LIST", ...filters)).match(/(?<=^id=)\d+/gm) ?? [];
}

test("in standalone mode, CLIENT LIST, KILL and UNBLOCK cover all members", async () => {
  await using cluster = await Cluster.startWith(standalone, "n1", "n2", "n3");
  await cluster.call("n1", "SET", "ready", "1");
  using admin = await cluster.client("n1");
  // The long name makes each member's list exceed one reply.
  const name = '"'.repeat(1_000);
  const ids: string[] = [];
  for (let i = 0; i < 450; i++) {
    const client = await cluster.client(`n${1 + (i % 3)}`);
    await client.call("CLIENT", "SETNAME", name);
    ids.push(String(await client.call("CLIENT", "ID")));
  }
  assert.deepEqual((await listed(admin, "NAME", name)).sort(), [...new Set(ids)].sort());
  assert.match(String(await admin.call("CLIENT", "TRACKING", "ON", "REDIRECT", ids[1]!)), /does not exist/);

  using worker = await cluster.client("n2");
  const popped = worker.call("BLPOP", "jobs", "0");
  await until(async () => (await listed(admin, "FLAGS", "b")).length === 1);
  assert.equal(await admin.call("CLIENT", "UNBLOCK", ...(await listed(admin, "FLAGS", "b")), "ERROR"), 1);
  assert.match(String(await popped), /UNBLOCKED/);

  await admin.call("MULTI");
  await admin.call("CLIENT", "KILL", "ID", ids[4]!);
  await admin.call("EXEC");
  await until(async () => (await listed(admin, "ID", ids[4]!)).length === 0);

  cluster.pause("n3");
  assert.equal((await listed(admin, "NAME", name)).length, 299);
  await cluster.logs("n1", /CLIENT LIST omits the clients of n3/);
  assert.equal(await admin.call("CLIENT", "KILL", "ID", ids[1]!), 1);
  assert.match(String(await admin.call("CLIENT", "KILL", "NAME", name)), /298 clients .* may remain at n3/);
  await cluster.kill("n3");
  await until(async () => (await admin.call("CLIENT", "KILL", "NAME", name)) === 0);
  cluster.start("n3", ...standalone);
  await cluster.serving("n3");
  const idAfterRestart = Number(await cluster.call("n3", "CLIENT", "ID"));
  assert.ok(ids.every((id) => Math.abs(Number(id) - idAfterRestart) > ids.length));
});

test("CLIENT LIST and KILL count a client once while its command runs in another shard", async () => {
  await using cluster = await ShardedCluster.start(1, { "redis-mode": "standalone", requirepass: "secret" });
  await cluster.split(0, 8_192);
  using admin = await cluster.client("n1");
  using worker = await cluster.client("n1");
  using remote = await cluster.client("n1.1");
  for (const client of [admin, worker, remote]) await client.call("AUTH", "secret");
  void worker.call("BLPOP", ...keysInSlots(8_192, 16_383), "0").catch(() => {});
  await until(async () => (await listed(remote, "NAME", "kvorum-link", "FLAGS", "b")).length === 1);
  assert.equal((await listed(admin, "FLAGS", "b")).length, 1);
  for (const id of await listed(admin))
    assert.equal(await admin.call("EVAL", "return tostring(tonumber(ARGV[1]))", "0", id), id);
  assert.equal(await admin.call("CLIENT", "KILL", "NOT-NAME", "kvorum-link"), 2);
});

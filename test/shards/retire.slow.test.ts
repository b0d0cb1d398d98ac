import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { GlideClusterClient, Logger } from "@valkey/valkey-glide";
import { Cluster, Redis } from "ioredis";
import { formatAddress } from "../../src/base/address.ts";
import { runKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";

function untilLayout(cluster: ShardedProcesses, expected: string): Promise<void> {
  return cluster.until(async () => {
    const shards = (await cluster.list()).map(({ members }) =>
      members.map(({ id, kind }) => `${id} ${kind}`).sort(),
    );
    return shards.join("; ") === expected;
  });
}

test("the only founder is retired and used again, and a missing voter is reported and replaced", async () => {
  const environment = { KVORUM_REQUIREPASS: "secret" };
  await using cluster = await ShardedProcesses.start({ machines: 1, shards: 2, environment });
  const rebalance = async (...args: string[]): Promise<string> => {
    const { stdout, stderr } = await cluster.run("shard", "rebalance", ...args);
    return stderr + stdout;
  };
  const untilStatus = (pattern: RegExp): Promise<void> =>
    cluster.until(async () => pattern.test((await cluster.run("status")).stdout), 200);
  await cluster.run("set", "a", "kept");
  assert.match(await rebalance("--drain", "n1"), /no other machine can take .*: add a machine first/);

  const { host, port } = cluster.addressOf("n2");
  const options = { environment: { ...environment, KVORUM_ETCD_LISTEN: `${host}:2379` } };
  cluster.startMachine("n2", 1, options);
  await cluster.until(() => existsSync(join(cluster.directoryOf("n2"), "machine.json")));
  await untilStatus(/Machines without members: n2\./);
  assert.match((await cluster.run("shard", "list")).stdout, /Machines without members: n2\./);
  assert.match(
    await rebalance("--drain", "n1"),
    /n1 will stop serving at .*:7000.*Open connections close.*without --replica-of, it then forwards.*2 members were moved/s,
  );
  await cluster.machines.get("n1")!.sees(/n1 is retired/, "stderr");
  assert.equal(existsSync(join(cluster.directoryOf("n1"), "identity.json")), false);
  const removal = await runKvorum(["member", "remove", "n1", "-c", formatAddress(cluster.addressOf("n1"))], {
    environment: { KVORUM_PASSWORD: "secret" },
  });
  assert.equal(removal.code, 0, removal.stderr);
  assert.match((await cluster.machines.get("n1")!.ended).stderr, /removed from the cluster/);
  cluster.machines.delete("n1");
  assert.match(await rebalance("--voters", "2"), /shard 0 has only 1 of 2 voters/);
  assert.match((await cluster.run("member", "remove", "n9")).stderr, /there is no member n9/);

  // The address in n2's --join is gone, and n1 must not found a new cluster.
  await cluster.killMachine("n2");
  cluster.startMachine("n2", 1, options);
  await cluster.startMachine("n1").sees(/n1 is retired/, "stderr");
  await cluster.untilServing(2);
  using client = await RawClient.connect(port, host);
  await client.call("AUTH", "secret");
  assert.equal(String(await client.call("GET", "a")), "kept");
  assert.equal((await fetch(`http://${host}:2379/version`)).status, 200);

  await untilStatus(/WARNING .*shards 0, 1 have fewer than 2 voters/);
  assert.match(await rebalance(), /2 members were moved/);
  assert.equal(await client.call("KVORUM", "REMOVE", "n1"), "OK");
  await untilStatus(/WARNING .*shard 0 has only 1 of 2 voters/);
  assert.match(await rebalance(), /1 member was moved/);
  await untilStatus(/All 2 shards are healthy/);
  assert.match(await rebalance(), /no member needs to be moved \(available machines: n1, n2\)/);
});

test("a script drains a machine for maintenance and uses it again, all at that machine's address", async () => {
  await using cluster = await ShardedProcesses.start({ machines: 1, shards: 2 });
  const address = cluster.addressOf("n1");
  const rebalance = (...args: string[]) =>
    runKvorum(["shard", "rebalance", ...args, "-c", formatAddress(address)]);
  await cluster
    .startMachine("n2", 1, { environment: { KVORUM_CONTAINER_MEMORY: "200mb" } })
    .sees(/shard rebalance/);
  await cluster.until(() => existsSync(join(cluster.directoryOf("n2"), "machine.json")));
  assert.match((await rebalance("--drain", "n1")).stderr, /refused.*--force.*n2 has 200 MiB of memory/s);
  assert.equal((await rebalance("--drain", "n1", "--force")).stdout, "2 members were moved\n");

  await cluster.stopMachine("n1");
  const secured = cluster.startMachine("n1", 2, { environment: { KVORUM_REQUIREPASS: "secret" } });
  await secured.sees(/its requirepass differs.*n1 is retired/s, "stderr");
  await assert.rejects(RawClient.connect(address.port, address.host), /ECONNREFUSED/);
  assert.doesNotMatch((await cluster.stopMachine("n1")).stderr, /scrypt/);
  await cluster.startMachine("n1").sees(/n1 is retired/, "stderr");
  using client = await RawClient.connect(address.port, address.host);
  const value = "x".repeat(500_000);
  assert.equal(await client.call("SET", "b", value), "OK");
  const replies = await client.pipeline(Array.from({ length: 20 }, () => ["GET", "b"]));
  assert.ok(replies.every((reply) => String(reply) === value));

  using other = await RawClient.connect(address.port, cluster.addressOf("n2").host);
  assert.equal((await rebalance()).stdout, "1 member was moved\n");
  assert.equal(await other.call("SET", "b", 1), "OK");
  await untilLayout(cluster, "n1 learner,n2 voter; n2.1 voter");
  assert.equal((await rebalance("--drain", "n2")).stdout, "2 members were moved\n");
  await untilLayout(cluster, "n1 voter; n1.1 voter");
});

test("drains of one shard need a replacement, reuse a drained machine, and redirect only for cluster clients", async (t) => {
  await using cluster = await ShardedProcesses.start();
  const leader = async (): Promise<string> => (await cluster.list())[0]!.leader;
  /** Drains a machine while each client repeats a command. Fails at the first error. */
  const drain = async (id: string, ...clients: ((count: number) => Promise<unknown>)[]): Promise<string> => {
    let isRunning = true;
    const [{ code, stdout, stderr }] = await Promise.all([
      cluster.run("shard", "rebalance", "--drain", id).finally(() => {
        isRunning = false;
      }),
      ...clients.map(async (send) => {
        for (let count = 1; isRunning; count++) await send(count);
      }),
    ]);
    assert.equal(code, 0, stderr);
    return stderr + stdout;
  };
  const refused = await cluster.run("shard", "rebalance", "--drain", "n3");
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /no other machine can take the member of shard 0 from n3/);
  await untilLayout(cluster, "n1 voter,n2 voter,n3 voter");

  await cluster.startMachine("n4").sees(/shard rebalance/);
  for (const id of ["n1", "n3"]) {
    using monitor = await RawClient.connect(cluster.addressOf(id).port, cluster.addressOf(id).host);
    assert.match(String(await monitor.call("CLUSTER", "NODES")), /myself/);
  }
  const plain = new Redis(cluster.addressOf("n3")).on("error", () => {});
  t.after(() => plain.disconnect());
  const read = () =>
    plain.get("a").then(
      () => sleep(20),
      (error) => assert.doesNotMatch(error.message, /MOVED/),
    );
  assert.doesNotMatch(await drain("n3", read), /warning/);
  plain.disconnect();

  Logger.init("off");
  const drained = await leader();
  const other = drained === "n2" ? "n4" : "n2";
  const addresses = [cluster.addressOf(other)];
  const ioredis = new Cluster(addresses).on("error", () => {});
  t.after(() => ioredis.disconnect());
  const glide = await GlideClusterClient.createClient({ addresses, requestTimeout: 30_000 });
  t.after(() => glide.close());
  const counters = [ioredis, glide].map(
    (client, at) => async (count: number) => assert.equal(await client.incr(`counter:${at}`), count),
  );
  assert.match(
    await drain(drained, ...counters),
    /n3 was drained, but is used again.*1 member was moved\n$/s,
  );

  await cluster.stopMachine(other);
  const reuse = new RegExp(`${drained} was drained, but`);
  await cluster.until(async () => reuse.test((await cluster.run("shard", "split", "--dry-run")).stdout), 200);
  const { code, stderr } = await cluster.run("shard", "split", "--force");
  assert.equal(code, 0, stderr);
  assert.match(stderr, reuse);
});

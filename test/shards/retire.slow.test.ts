import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";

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
  assert.match(await rebalance("--drain", "n1"), /n1 will stop serving at .*:7000.*2 members were moved/s);
  await cluster.machines.get("n1")!.sees(/n1 is retired/, "stderr");
  assert.equal(existsSync(join(cluster.directoryOf("n1"), "identity.json")), false);
  const removal = await cluster.run("member", "remove", "n1");
  assert.equal(removal.code, 0, removal.stderr);
  assert.match((await cluster.run("member", "remove", "n9")).stderr, /there is no member n9/);

  // The address in n2's --join is gone, and n1 must not found a new cluster.
  for (const id of ["n1", "n2"]) await cluster.killMachine(id);
  cluster.startMachine("n2", 1, options);
  await cluster.startMachine("n1").sees(/n1 is retired/, "stderr");
  await cluster.untilServing(2);
  using client = await RawClient.connect(port, host);
  await client.call("AUTH", "secret");
  assert.equal(String(await client.call("GET", "a")), "kept");
  assert.equal((await fetch(`http://${host}:2379/version`)).status, 200);

  assert.match(await rebalance("--voters", "2"), /--include n1\nno member needs to be moved/);
  await untilStatus(/WARNING .*shards 0, 1 have fewer than 2 voters/);
  assert.match(await rebalance("--include", "n1"), /2 members were moved/);
  assert.equal(await client.call("KVORUM", "REMOVE", "n1"), "OK");
  await untilStatus(/WARNING .*shard 0 has only 1 of 2 voters/);
  assert.match(await rebalance(), /1 member was moved/);
  await untilStatus(/All 2 shards are healthy/);
});

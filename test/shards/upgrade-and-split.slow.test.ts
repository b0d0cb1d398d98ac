import assert from "node:assert/strict";
import { test } from "node:test";
import { oldRelease, requireRelease, secondRelease } from "../support/old-release.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { CounterLoad } from "./counter-load.ts";

const needsRelease = requireRelease(secondRelease, "control.slow.test.ts splits a cluster of this release");

test(
  "a cluster of an earlier release is upgraded member by member, and then split",
  needsRelease,
  async () => {
    await using cluster = new ShardedProcesses();
    const program = oldRelease(secondRelease);
    for (const id of cluster.founders) cluster.startMachine(id, 0, { program });
    await using load = new CounterLoad(cluster.founders.map((id) => cluster.addressOf(id)));
    await load.check();
    const keys = Array.from({ length: 500 }, (_, i) => `key:${i}`);
    const { host, port } = cluster.addressOf();
    using before = await RawClient.connect(port, host);
    assert.equal(await before.call("MSET", ...keys.flatMap((key) => [key, `value of ${key}`])), "OK");

    const upgrade = async (id: string, shards: number): Promise<void> => {
      await cluster.stopMachine(id);
      await cluster.startMachine(id, shards).sees(/serves on/);
      await load.check();
    };
    await upgrade("n1", 1);
    assert.match((await cluster.run("shard", "split")).stderr, /release of kvorum: upgrade/);
    await upgrade("n2", 1);
    await upgrade("n3", 0);
    assert.match((await cluster.run("shard", "split")).stderr, /n3 is down or was not started with --shards/);
    await upgrade("n3", 1);

    assert.equal(await cluster.split(), 1);
    await load.check();
    using after = await RawClient.connect(port, host);
    for (const key of keys) assert.equal(String(await after.call("GET", key)), `value of ${key}`);
    assert.ok((await cluster.list()).every((shard) => shard.keys > 200));
  },
);

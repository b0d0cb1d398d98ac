import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { whileBlocked } from "../support/blocked-workers.ts";
import { oldRelease, previous, requirePreviousRelease } from "../support/old-release.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { CounterLoad } from "./counter-load.ts";

const needsRelease = requirePreviousRelease("control.slow.test.ts splits a cluster of this release");

test(
  "a cluster of the previous release is upgraded member by member, and then split",
  needsRelease,
  async () => {
    await using cluster = new ShardedProcesses();
    const program = oldRelease();
    for (const id of cluster.founders) cluster.startMachine(id, 0, { program });
    await using load = new CounterLoad(cluster.founders.map((id) => cluster.addressOf(id)));
    await load.check();
    const keys = Array.from({ length: 500 }, (_, i) => `key:${i}`);
    const { host, port } = cluster.addressOf();
    using before = await RawClient.connect(port, host);
    assert.deepEqual(
      new Set(await before.pipeline(keys.map((key) => ["SET", key, `value of ${key}`]))),
      new Set(["OK"]),
    );

    const upgrade = async (id: string, shards: number): Promise<void> => {
      await cluster.stopMachine(id);
      await cluster.startMachine(id, shards).sees(/serves on/);
      await load.check();
    };
    await upgrade("n1", 1);
    await upgrade("n2", 1);
    await upgrade("n3", 0);
    assert.match((await cluster.run("shard", "split")).stderr, /n3 is down or was not started with --shards/);
    await upgrade("n3", 1);

    assert.equal(await cluster.split(), 1);
    await load.check();
    using after = await RawClient.connect(port, host);
    assert.equal(String(await after.call("CLUSTER", "NODES")).match(/:1255\d@/g)?.length, 6);
    for (const key of keys) assert.equal(String(await after.call("GET", key)), `value of ${key}`);
    assert.ok((await cluster.list()).every((shard) => shard.keys > 200));
  },
);

test(
  `the shards of ${previous.name} are upgraded machine by machine while clients write and block`,
  requirePreviousRelease("test/durable/golden.test.ts opens its data"),
  async () => {
    await using cluster = new ShardedProcesses({ shards: 2 });
    const program = oldRelease();
    for (const id of cluster.founders) cluster.startMachine(id, 2, { program });
    await cluster.untilServing(2);
    const addresses = cluster.founders.map((id) => cluster.addressOf(id));
    await using load = new CounterLoad(addresses);
    await using producer = new KvClient(addresses.map(formatAddress));
    for (const id of cluster.founders) {
      await cluster.stopMachine(id);
      await load.check();
      const others = [...cluster.machines.keys()].map((other) => cluster.addressOf(other));
      await whileBlocked(others, producer, async () => {
        await cluster.startMachine(id).sees(/serves on/);
        await load.check();
      });
    }
    const upgraded = `upgraded to engine version ${engineVersionMax}:`;
    for (const machine of cluster.machines.values())
      await cluster.until(() => machine.stderr.split(upgraded).length > 2);
    await whileBlocked(addresses, producer, () => load.check());
  },
);

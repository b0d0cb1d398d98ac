import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { whileBlocked } from "../support/blocked-workers.ts";
import {
  fifthRelease,
  fourthRelease,
  hasOlderEngine,
  oldRelease,
  requireRelease,
  secondRelease,
  sixthRelease,
  thirdRelease,
} from "../support/old-release.ts";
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
    assert.match((await cluster.run("shard", "split")).stderr, /release of kvorum: upgrade/);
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

for (const release of [thirdRelease, fourthRelease, fifthRelease, sixthRelease])
  test(
    `the shards of ${release} are upgraded machine by machine while clients write and block, and then accept JSON`,
    requireRelease(release, "test/durable/golden.test.ts opens its data"),
    async () => {
      await using cluster = new ShardedProcesses({ shards: 2 });
      const program = oldRelease(release);
      for (const id of cluster.founders) cluster.startMachine(id, 2, { program });
      await cluster.untilServing(2);
      const addresses = cluster.founders.map((id) => cluster.addressOf(id));
      await using load = new CounterLoad(addresses);
      await using producer = new KvClient(addresses.map(formatAddress));
      // One key in each shard.
      const documents = ["{b}document", "{a}document"];
      for (const id of cluster.founders) {
        if (id !== "n1" && release === thirdRelease) {
          const { host, port } = cluster.addressOf("n1");
          using upgradedMember = await RawClient.connect(port, host);
          for (const key of documents) {
            const reply = String(await upgradedMember.call("JSON.SET", key, "$", "{}"));
            assert.match(reply, /ERR 'json.set' needs a newer release than n[23]/);
            assert.equal(await upgradedMember.call("EXISTS", key), 0);
          }
        }
        await cluster.stopMachine(id);
        await load.check();
        const others = [...cluster.machines.keys()].map((other) => cluster.addressOf(other));
        await whileBlocked(others, producer, async () => {
          await cluster.startMachine(id).sees(/serves on/);
          await load.check();
        });
      }
      const upgraded = `upgraded to engine version ${engineVersionMax}:`;
      if (hasOlderEngine(release))
        for (const machine of cluster.machines.values())
          await cluster.until(() => machine.stderr.split(upgraded).length > 2);
      await whileBlocked(addresses, producer, () => load.check());
      for (const key of documents) {
        assert.equal(await producer.call("JSON.SET", key, "$", '{"n":0}'), "OK");
        for (const [i, { host, port }] of addresses.entries()) {
          using member = await RawClient.connect(port, host);
          assert.equal(String(await member.call("JSON.NUMINCRBY", key, "$.n", "1")), `[${i + 1}]`);
        }
      }
      if (release !== thirdRelease) return;
      assert.doesNotMatch(String(await producer.call("CLUSTER", "NODES")), /:1255\d@/, "the ports are kept");
      for (const machine of cluster.machines.values())
        await cluster.until(() => machine.stderr.includes("set cluster-client-listen"));
      assert.match((await cluster.run("status")).stdout, /^Recommended: .* cluster-client-listen/m);
    },
  );

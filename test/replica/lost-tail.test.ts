import { strict as assert } from "node:assert";
import { test } from "node:test";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

const first = {
  members: [
    { id: "n1", isVoter: true, about: "" },
    { id: "n2", isVoter: false, about: "" },
  ],
};

/** Syncs the master's log. The result kills the master and loses all later writes, even if the periodic sync has run meanwhile. */
async function loseTailFromNow(cluster: ClusterRun): Promise<() => void> {
  await cluster.nodes.get("n1")!.durable.sync();
  const synced = cluster.disks.get("n1")!.afterCrash("all-lost");
  return () => {
    cluster.kill("n1");
    cluster.disks.set("n1", synced);
  };
}

for (const hasSnapshots of [false, true]) {
  const where = hasSnapshots ? "after a snapshot" : "in the log alone";
  test(`a replica whose master lost the end of its log takes the master's state, ${where}`, async () => {
    await using cluster = new ClusterRun(["n1", "n2"], { fsync: "interval" });
    const master = await cluster.startNode("n1", first);
    let replica = await cluster.startNode("n2", first);
    const client = master.client();
    for (let i = 1; i <= 5; i++) assert.equal(await client.call("INCR", "kept"), `:${i}\r\n`);
    if (hasSnapshots) await master.durable.save(true);
    const stopMaster = await loseTailFromNow(cluster);
    for (let i = 6; i <= 9; i++) assert.equal(await client.call("INCR", "kept"), `:${i}\r\n`);
    assert.equal(await client.call("SET", "lost", "x"), "+OK\r\n");
    await cluster.settled();
    if (hasSnapshots) await replica.durable.save(true);
    // The machine crashes: unsynced writes are lost, but the replica has them.
    stopMaster();
    const again = await cluster.startNode("n1", first);
    await until(() => replica.durable.member.unavailability !== undefined);
    replica = await cluster.startAgain("n2");
    assert.equal(await again.client().call("INCR", "kept"), ":6\r\n");
    await cluster.settled();
    assert.equal(stateHash(replica.engine), stateHash(again.engine));
    const reader = replica.client();
    assert.equal(await reader.call("MGET", "kept", "lost"), "*2\r\n$1\r\n6\r\n$-1\r\n");
    assert.equal(await reader.call("SET", "a", "1"), "+OK\r\n");
  });
}

test("a replica that was killed before it resynced does so later", async () => {
  await using cluster = new ClusterRun(["n1", "n2"], { fsync: "interval" });
  const master = await cluster.startNode("n1", first);
  const replica = await cluster.startNode("n2", first);
  const stopMaster = await loseTailFromNow(cluster);
  assert.equal(await master.client().call("SET", "lost", "x"), "+OK\r\n");
  await cluster.settled();
  await replica.durable.sync();
  stopMaster();
  await cluster.startNode("n1", first);
  await until(() => replica.durable.member.unavailability !== undefined);
  cluster.kill("n2");
  // The directory is either marked or unchanged. If it is unchanged, the replica detects the loss again.
  const next = await cluster.startNode("n2", { members: [] });
  const isMarked = next.durable.member.appliedIndex === 0;
  if (!isMarked) await until(() => next.durable.member.unavailability !== undefined);
  const last = isMarked ? next : await cluster.startAgain("n2");
  await cluster.settled();
  assert.equal(await last.client().call("GET", "lost"), "$-1\r\n");
});

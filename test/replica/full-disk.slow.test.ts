import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

const defaultSizes = { segmentBytes: limits.logSegmentBytesMax, ballastBytes: limits.logBallastBytes };

test("a leader whose disk is full transfers leadership, and the cluster continues without its disk", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2", "n3"], defaultSizes);
  const full = await cluster.leader();
  const disk = cluster.disks.get(full)!;
  const { member } = cluster.nodes.get(full)!.durable;
  const client = cluster.nodes.get(full)!.client();
  assert.equal(await client.call("SET", "first", "1"), "+OK\r\n");
  disk.capacityBytes = disk.usedBytes;
  const value = "v".repeat(500_000);
  for (let i = 0; member.unavailability === undefined; i++) {
    assert.ok(i < 200, "the disk is full in the end");
    await client.call("SET", `k${i}`, value);
  }
  await until(() => member.status.leaderId !== undefined && member.status.leaderId !== full);
  const leader = cluster.nodes.get(await cluster.leader())!;
  // Far more than the full disk can take.
  for (let i = 0; i < 60; i++) assert.equal(await leader.client().call("SET", "more", value), "+OK\r\n");
  assert.equal(leader.durable.member.unavailability, undefined);
  const { appliedIndex } = leader.durable.member;
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  await until(() => member.unavailability === undefined && member.appliedIndex >= appliedIndex);
  assert.equal(await client.call("GET", "first"), "$1\r\n1\r\n");
});

for (const hasBallast of [true, false]) {
  const room = hasBallast ? "the ballast" : "the next segment";
  test(`on full copy-on-write disks a new leader is elected using the space of ${room}`, async () => {
    await using cluster = await ClusterRun.start(["n1", "n2", "n3"], defaultSizes);
    const old = await cluster.leader();
    assert.equal(await cluster.nodes.get(old)!.client().call("SET", "key", "value"), "+OK\r\n");
    // The first segment, the next one, and the ballast.
    const roomBytes = 3 * limits.logSegmentBytesMin + limits.logBallastBytes;
    await until(() => [...cluster.disks.values()].every((disk) => disk.usedBytes >= roomBytes));
    for (const disk of cluster.disks.values()) {
      if (!hasBallast) disk.put("/data/wal/ballast", Buffer.alloc(0));
      disk.copiesOnWrite = true;
      disk.capacityBytes = disk.usedBytes;
    }
    cluster.kill(old);
    const leader = cluster.nodes.get(await cluster.leader())!;
    assert.equal(await leader.client().call("GET", "key"), "$5\r\nvalue\r\n");
    assert.equal(await leader.client().call("DEL", "key"), ":1\r\n");
  });
}

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress, parseAddress } from "../../src/base/address.ts";
import { MembershipManager } from "../../src/node/membership.ts";
import type { Member } from "../../src/replica/member.ts";
import { callAt } from "../support/sharded-tools.ts";
import { ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

/** A node without a leader waits for its pending commands to time out before it stops. */
const quickStop = { "write-timeout": "200" };

/** Adds `id` at an address where nothing listens, so that it receives no log. Then stops and removes it. */
async function joinAndRemove(cluster: ShardedCluster, id: string, leader: string): Promise<void> {
  const flags = { join: cluster.peerOf(leader), "peer-announce": cluster.peerOf("n9") };
  await (await cluster.startNode(id, flags)).ready;
  await cluster.kill(id);
  await until(async () => (await callAt(cluster, leader, "KVORUM", "REMOVE", id)) === "OK", 20);
}

test("a node that restarts before it has received any log notices its removal", async () => {
  await using cluster = await ShardedCluster.start(1);
  await joinAndRemove(cluster, "n2", "n1");
  const node = await cluster.startNode("n2", { ...quickStop, join: formatAddress(cluster.addressOf("n1")) });
  assert.equal((await node.stopped)?.removal, "confirmed");
  await cluster.kill("n2");

  // A supervisor that has restarted knows only the addresses of shard 0.
  await cluster.split();
  await joinAndRemove(cluster, "n2.1", "n1.1");
  const member = await cluster.startNode("n2.1", quickStop, {
    shardSeeds: [parseAddress(cluster.peerOf("n1"))!],
  });
  assert.equal((await member.stopped)?.removal, "confirmed");
});

test("a repeated request to join succeeds only once the new membership is committed", async (t) => {
  await using cluster = await ShardedCluster.start(2, { ...quickStop, "election-timeout": "5000" });
  const leader = await cluster.leaderOf(0);
  const follower = leader === "n1" ? "n2" : "n1";
  // After this join, the leader has no other membership change to make.
  await (await cluster.startNode("n3", { "replica-of": cluster.peerOf(leader) })).ready;
  (cluster.nodes.get(follower)!.replica.administration as Member).consensus.stop();
  const { mock } = t.mock.method(MembershipManager.prototype, "answer");
  const { ready } = await cluster.startNode("n4", { "replica-of": cluster.peerOf(leader) });
  await until(() => mock.callCount() >= 2);
  // A leader that has stepped down meanwhile replies without an error, but confirms nothing either.
  const repeated = await mock.calls[1]!.result!.catch(() => undefined);
  assert.equal(repeated?.joinedAt, undefined);
  await cluster.kill(follower);
  await cluster.startNode(follower);
  assert.equal(await ready, true);
});

test("a move is not reported as undone while the removal of its learner is uncommitted", async () => {
  await using cluster = await ShardedCluster.start(2, { ...quickStop, "election-timeout": "5000" });
  const leader = await cluster.leaderOf(0);
  await (await cluster.startNode("n3", { "replica-of": cluster.peerOf(leader) })).ready;
  (cluster.nodes.get(leader === "n1" ? "n2" : "n1")!.replica.administration as Member).consensus.stop();
  const undo = () => cluster.nodes.get(leader)!.shards!.ask(0, "move-member", { add: "n3", undo: true });
  await assert.rejects(undo, { name: "KvorumError" });
  await assert.rejects(undo, { name: "KvorumError" });
});

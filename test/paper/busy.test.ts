import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/raft/cluster.ts";
import { say, texts } from "../support/raft/messages.ts";

/** Members that are alive but silent, and the margin on timeouts. Neither is in the papers. */

function ledByN1(): Cluster {
  const cluster = new Cluster({ voters: 3 });
  cluster.elect("n1");
  cluster.run(4);
  return cluster;
}

/** Ticks only `id` for five election timeouts, and reports before each tick that `from` is busy. */
function receiveBusy(cluster: Cluster, id: string, from: string, term: number, isLeader: boolean): void {
  for (let i = 0; i < 100; i++) {
    cluster.act(id, (node) => node.reportBusy(from, term, isLeader));
    cluster.tick(id);
  }
}

test("a follower waits for a busy leader, rejects pre-votes meanwhile, and campaigns when the reports end", () => {
  const cluster = ledByN1();
  receiveBusy(cluster, "n2", "n1", 1, true);
  assert.equal(cluster.node("n2").leaderId, "n1");
  const [reply] = cluster.hand(say("n3", "n2", 1).preVote("1/1"));
  assert.ok(reply?.type === "preVoteReply" && !reply.isGranted, texts([reply!]).join());
  cluster.tick("n2", 20);
  assert.equal(cluster.node("n2").role, "preCandidate");
});

test("a follower does not wait for a busy member that is not its leader in this term", () => {
  for (const [from, term, isLeader] of [
    ["n3", 1, false],
    ["n1", 1, false],
    ["n1", 0, true],
  ] as const) {
    const cluster = ledByN1();
    receiveBusy(cluster, "n2", from, term, isLeader);
    assert.equal(cluster.node("n2").role, "preCandidate", `${from} ${term} ${isLeader}`);
  }
});

test("a leader counts a busy follower of its term toward its quorum", () => {
  const cluster = ledByN1();
  receiveBusy(cluster, "n1", "n2", 1, false);
  assert.equal(cluster.node("n1").role, "leader");
  receiveBusy(cluster, "n1", "n2", 0, false);
  assert.notEqual(cluster.node("n1").role, "leader");
});

test("a busy follower neither commits an entry nor confirms a read", () => {
  const cluster = ledByN1();
  const { commitIndex } = cluster.node("n1");
  cluster.propose("n1", "x");
  receiveBusy(cluster, "n1", "n2", 1, false);
  cluster.read("n1", 7);
  assert.equal(cluster.node("n1").commitIndex, commitIndex);
  assert.deepEqual(cluster.reads, []);
});

test("the margin postpones elections and stepping down, but not the election after a refused connection", () => {
  const cluster = ledByN1();
  for (const id of cluster.ids) {
    cluster.node(id).marginTicks = 30;
    cluster.tick(id, 30);
    assert.equal(cluster.node(id).leaderId, "n1");
  }
  cluster.tick("n1", 10);
  cluster.tick("n2", 20);
  cluster.act("n3", (node) => node.reportRefused("n1"));
  cluster.tick("n3", 3);
  assert.deepEqual(
    cluster.ids.map((id) => cluster.node(id).role),
    ["follower", "preCandidate", "preCandidate"],
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/raft/cluster.ts";
import { say, texts } from "../support/raft/messages.ts";

/** The shortcuts for a leader and a follower that are a majority (src/raft/README.md). */

function led(voters: number, learners = 0): Cluster {
  const cluster = new Cluster({ voters, learners });
  cluster.elect("n1");
  return cluster;
}

/** Appends an entry for which member `id` waits, and delivers the leader's messages to that member only. */
function forward(cluster: Cluster, id: string): void {
  const index = cluster.propose("n1", "x") as number;
  cluster.act("n1", (node) => node.reportAwaited(id, index));
  cluster.lose(({ to }) => to !== id);
  cluster.deliver();
}

function readInOneRoundTrip(cluster: Cluster, id: string): number | undefined {
  cluster.read(id, 1);
  cluster.deliver(({ type }) => type === "readIndex");
  cluster.deliver(({ type }) => type === "readIndexReply");
  return cluster.reads.pop()?.index;
}

test("a follower reads and commits in one round trip only if it is a majority with the leader", () => {
  const shrinking = led(4);
  shrinking.change("n1", { type: "remove", id: "n4" });
  for (const [cluster, id, isMajority] of [
    [led(3, 1), "n2", true],
    [led(3, 1), "n4", false],
    [led(4), "n2", false],
    [led(5), "n2", false],
    [shrinking, "n2", false],
  ] as const) {
    assert.equal(readInOneRoundTrip(cluster, id), isMajority ? 1 : undefined);
    forward(cluster, id);
    assert.deepEqual(cluster.applied.get(id), isMajority ? ["x"] : []);
  }
});

test("a follower's read waits until the leader has committed an entry of its term", () => {
  const cluster = new Cluster({ voters: 3, logs: { n1: [1], n2: [1], n3: [1] } });
  cluster.act("n1", (node) => node.campaign());
  while (cluster.node("n2").leaderId === undefined) cluster.deliver();
  assert.equal(readInOneRoundTrip(cluster, "n2"), undefined);
  cluster.settle();
  assert.deepEqual(cluster.reads, [{ id: "n2", token: 1, index: 2 }]);
});

for (const slow of ["n1", "n2"])
  test(`an offered entry is not committed before it is durable on ${slow}`, () => {
    const cluster = led(3);
    cluster.member(slow).isDiskSlow = true;
    forward(cluster, "n2");
    assert.equal(cluster.node("n2").commitIndex, 1);
    cluster.member(slow).finishWrite();
    cluster.deliver(({ to }) => to === "n2");
    assert.deepEqual([cluster.node("n1").commitIndex, cluster.node("n2").commitIndex], [1, 2]);
  });

test("a follower commits no offered entry of an older term", () => {
  const cluster = new Cluster({ voters: 3, logs: { n2: [1, 2] } });
  cluster.hand({ type: "commitOffer", from: "n1", to: "n2", term: 4, index: 3 });
  assert.equal(cluster.node("n2").commitIndex, 0);
});

test("without a third voter, a follower's stalled disk does not delay reads", () => {
  const degraded = led(3);
  degraded.crash("n3");
  degraded.run(10);
  for (const cluster of [led(2), degraded]) {
    cluster.member("n2").isDiskSlow = true;
    forward(cluster, "n2");
    assert.equal(readInOneRoundTrip(cluster, "n2"), 1);
  }
});

test("an offer ends with its term", () => {
  const cluster = led(3);
  cluster.hand({ type: "commitOffer", from: "n1", to: "n2", term: 1, index: 2 });
  cluster.isolate("n1");
  cluster.act("n3", (node) => node.campaign());
  while (cluster.log("n2").length < 2) cluster.deliver();
  assert.equal(cluster.node("n2").commitIndex, 1);
});

test("an entry that only the follower has committed survives the leader", () => {
  const cluster = led(3);
  forward(cluster, "n2");
  cluster.crash("n1");
  cluster.runUntil(() => cluster.applied.get("n3")!.includes("x"));
});

for (const reader of ["n1", "n2", "n3"])
  test(`a read at ${reader} waits for the commit of an offered entry`, () => {
    const cluster = led(3);
    forward(cluster, "n2");
    cluster.read(reader, 1);
    for (let i = 0; i < 4; i++) cluster.deliver(({ type }) => type !== "appendReply");
    assert.deepEqual(cluster.reads, []);
    cluster.settle();
    assert.deepEqual(cluster.reads, [{ id: reader, token: 1, index: 2 }]);
  });

test("an offer replaces the commit notice, and a heartbeat replaces a lost offer", () => {
  const cluster = led(3);
  cluster.propose("n1", "x");
  cluster.act("n1", (node) => node.reportAwaited("n2", 2));
  cluster.lose(({ type }) => type === "commitOffer");
  cluster.settle();
  assert.deepEqual([cluster.applied.get("n2"), cluster.applied.get("n3")], [[], ["x"]]);
  cluster.run(2);
  assert.deepEqual(cluster.applied.get("n2"), ["x"]);
});

test("a round asks the follower that was first, and all when it is widened or a heartbeat is due", () => {
  for (const isWidened of [true, false]) {
    const cluster = led(3);
    cluster.read("n1", 1);
    cluster.hand(say("n3", "n1", 1).heartbeatReply(1));
    cluster.settle();
    cluster.read("n1", 2);
    cluster.act("n1", (node) => node.widenRound(1));
    assert.deepEqual(texts(cluster.network), ["n3: HEARTBEAT term=1 leader=n1 commit=1 confirmed round=2"]);
    cluster.isolate("n3");
    if (isWidened) cluster.act("n1", (node) => node.widenRound(node.narrowRound!));
    else cluster.tick("n1", 2);
    cluster.settle();
    cluster.read("n1", 3);
    cluster.settle();
    assert.equal(cluster.reads.length, 3);
  }
});

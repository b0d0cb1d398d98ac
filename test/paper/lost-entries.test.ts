import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultConfig } from "../../src/raft/config.ts";
import { Progress } from "../../src/raft/progress.ts";
import { Cluster } from "../support/raft/cluster.ts";
import { say } from "../support/raft/messages.ts";

/** A disk that loses acknowledged entries. The papers exclude that; src/raft/README.md has the rules. */

test("entries that a leader had replaced, and that a lost write brought back, are never committed", () => {
  const cluster = new Cluster({ voters: 3, logs: { n2: [1, 1, 1] } });
  cluster.hand(say("n1", "n2", 2).heartbeat({ commitIndex: 3 }));
  assert.equal(cluster.node("n2").commitIndex, 0);
  cluster.hand(say("n1", "n2", 2).append("3/2"));
  assert.deepEqual(cluster.member("n2").disk.hardState.lostEntries, { term: 2, leaderId: "n1" });
  assert.equal(cluster.node("n2").term, 3);
});

test("an idle leader replaces entries that a lost write brought back, without a new proposal", () => {
  const cluster = new Cluster({ voters: 3, logs: { n2: [1, 1, 1] } });
  const replies = cluster.hand(say("n1", "n2", 2).heartbeat({ commitIndex: 3 }));
  const refusal = replies.find((reply) => reply.type === "appendReply");
  assert.ok(refusal?.conflict !== undefined, "the member asks for a probe");
  const progress = new Progress("n2", 4, 0, defaultConfig);
  progress.acknowledged(3, 1);
  progress.refused(refusal.index, refusal.conflict.index);
  assert.deepEqual([progress.state, progress.next], ["probe", 4]);
});

const candidates = [
  ["the former leader", "n1", "3/2", true],
  ["another member whose log ends in the same term", "n3", "9/2", false],
  ["a member whose log ends in a later term", "n3", "4/3", true],
] as const;

for (const [who, id, last, isGranted] of candidates)
  test(`a member that has lost entries ${isGranted ? "votes" : "does not vote"} for ${who}`, () => {
    const cluster = new Cluster({ voters: 3, logs: { n2: [1, 2] } });
    cluster.hand(say("n1", "n2", 2).heartbeat({ commitIndex: 3 }));
    cluster.act("n2", (node) => node.campaign());
    assert.equal(cluster.node("n2").role, "follower");
    assert.deepEqual(cluster.hand(say(id, "n2", 4).requestVote(last)), [
      say("n2", id, 4).voteReply(isGranted),
    ]);
  });

const lossesAtStartup = [
  ["it followed, and its log reaches the term of the loss", 2, "n1", [1, 2], true],
  ["it led the term of the loss", 2, "n2", [1, 2], false],
  ["its log ends before the term of the loss", 2, "n1", [1], false],
  ["there is a third voter", 3, "n1", [1, 2], false],
] as const;

for (const [when, voters, vote, log, isGranted] of lossesAtStartup)
  test(`after a loss at startup a member ${isGranted ? "votes" : "does not vote"} if ${when}`, () => {
    const hardStates = { n2: { term: 2, vote, lostEntries: { term: 2 } } };
    const cluster = new Cluster({ voters, logs: { n2: log }, hardStates });
    assert.deepEqual(cluster.hand(say("n1", "n2", 3).requestVote("9/2")), [
      say("n2", "n1", 3).voteReply(isGranted),
    ]);
  });

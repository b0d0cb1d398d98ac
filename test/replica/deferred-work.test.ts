import { deepEqual, equal, ok } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { engineVersionMax } from "../../src/engine/version.ts";
import type { PeerMessage } from "../../src/peers/message.ts";
import { activity } from "../../src/platform/activity.ts";
import { sleep } from "../../src/platform/clock.ts";
import { tickMs } from "../../src/replica/tick.ts";
import { ClusterRun, patientRaft } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

/** Members omit ticks and messages that nothing depends on. */

/** Starts three members whose leader defers every commit notice that it may. */
async function start(t: TestContext) {
  const cluster = new ClusterRun(["n1", "n2", "n3"], {}, { ...patientRaft, heartbeatTicks: 10 });
  t.after(() => cluster.close());
  cluster.clusterOptions = { busyScoreMin: 0 };
  for (const id of ["n1", "n2", "n3"]) await cluster.startNode(id);
  const leaderId = await cluster.leader();
  const leader = cluster.nodes.get(leaderId)!;
  const follower = [...cluster.nodes].find(([id]) => id !== leaderId)![1];
  await until(() => follower.engine.version === engineVersionMax);
  return { cluster, leader, follower };
}

test("a follower applies the last write without the help of a heartbeat, and gets no reply to its forwards", async (t) => {
  const { cluster, leader, follower } = await start(t);
  const client = follower.client();
  await client.call("SET", "opens", "the session");
  const sent: PeerMessage[] = [];
  cluster.loses = (message) => {
    sent.push(message);
    // Heartbeats carry the commit index too.
    if (message.type === "consensus" && message.message.type === "heartbeat")
      Object.assign(message.message, { commitIndex: 0 });
    return false;
  };
  await leader.client().call("SET", "at", "the leader");
  await cluster.settled();
  for (let i = 0; i < 10; i++) equal(await client.call("INCR", "n"), `:${i + 1}\r\n`);
  await cluster.settled();
  const count = (type: string): number => sent.filter((message) => message.type === type).length;
  deepEqual([count("forward"), count("forwardReply")], [10, 0]);
});

test("a follower tells the leader whether it has subscribers, listeners, blocked clients or readers", async (t) => {
  const { cluster, leader, follower } = await start(t);
  const followerId = [...cluster.nodes].find(([, node]) => node === follower)![0];
  const { mock } = t.mock.method(leader.durable.member.consensus.notices, "setObservers");
  const writer = leader.client();
  const reported = (expected: boolean): Promise<unknown> =>
    until(async () => {
      await writer.call("INCR", "n");
      return mock.calls.findLast((call) => call.arguments[0] === followerId)?.arguments[1] === expected;
    });
  const { store } = follower.durable.member;
  for (const hasSubscribers of [false, true, false]) {
    store.hasSubscribers = () => hasSubscribers;
    await reported(hasSubscribers);
  }
  const stopListening = store.events.listen(() => {});
  await reported(true);
  stopListening();
  await reported(false);
  const popped = follower.client().call("BLPOP", "list", "0");
  await reported(true);
  await writer.call("LPUSH", "list", "a");
  await popped;
  await reported(false);
  await follower.client().call("GET", "n");
  await reported(true);
});

test("a write wakes a sleeping member only if it leaves a deadline", async (t) => {
  const { leader } = await start(t);
  const { pauses } = leader.durable.member.consensus;
  const sleeps = t.mock.method(pauses, "sleep");
  const wakeups = (): number => sleeps.mock.calls.filter((call) => call.arguments[0] === 0).length;
  const client = leader.client();
  /** Returns how many sleeps were cut short by a write that is submitted at the start of a sleep. */
  const wakeupsBy = async (...options: string[]): Promise<number> => {
    await until(() => (sleeps.mock.calls.at(-1)?.arguments[0] ?? 0) > 0);
    const before = wakeups();
    await client.call("SET", "k", "v", ...options);
    return wakeups() - before;
  };
  deepEqual([await wakeupsBy("EX", "3600"), await wakeupsBy("PX", "50")], [0, 1]);
});

test("a follower that sleeps between its ticks starts an election as early as one that does not", async (t) => {
  const { cluster, follower } = await start(t);
  const { consensus } = follower.durable.member;
  const { electionTicksMin, electionTicksMax } = patientRaft;
  const sleepMs = 200;
  let hasAsked = false;
  cluster.loses = (message) => {
    hasAsked ||= message.type === "consensus" && message.message.type === "preVote";
    return true;
  };
  // The loop is synchronous, so that no message and no other tick comes in between.
  const startMs = consensus.pauses.awakeMs();
  let sleptMs = 0;
  t.mock.method(consensus.pauses, "awakeMs", () => startMs + sleptMs);
  while (!hasAsked && sleptMs < 60_000) {
    consensus.sleep(sleepMs);
    sleptMs += sleepMs;
    consensus.tick();
  }
  ok(
    sleptMs > (electionTicksMin * tickMs) / 2 && sleptMs <= electionTicksMax * tickMs + sleepMs,
    `${sleptMs}`,
  );
});

test("members without clients announce no command, so that their liveness threads can sleep", async (t) => {
  const { cluster } = await start(t);
  await cluster.settled();
  const listener = t.mock.fn();
  activity.beforeNextCommand(listener);
  await sleep(cluster.time, 1_000);
  activity.removeListener(listener);
  equal(listener.mock.callCount(), 0);
});

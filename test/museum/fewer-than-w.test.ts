import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { nextTurn } from "../support/test-clock.ts";

/**
 * Whether W exceeds the commit quorum was decided when the write was submitted. With four voters the majority
 * is three. One voter left before the write was committed, so two of three committed it, and W 3 was
 * acknowledged with two voters. Found by the simulator (seed 533, when membership changes were added).
 */
test("W is honoured when the majority shrinks below it after the write was submitted", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2", "n3", "n4"], { writeTimeoutMs: 600 });
  const leader = await cluster.leader();
  const { durable } = cluster.nodes.get(leader)!;
  const client = cluster.nodes.get(leader)!.client();
  client.writeQuorum = 3;
  assert.equal(await client.call("SET", "a", "1"), "+OK\r\n");
  await cluster.settled();
  const [slow, leaves] = [...cluster.nodes.keys()].filter((id) => id !== leader);
  cluster.loses = (message) => {
    const { type, to } = message;
    const isEntry = type === "consensus" && message.message.type === "appendEntries";
    return isEntry && (to === slow || to === leaves);
  };
  const written = client.call("SET", "a", "2");
  await nextTurn();
  await durable.member.changeMembers({ type: "remove", id: leaves! });
  assert.match(await written, /^-UNDER_REPLICATED this was applied/);
});

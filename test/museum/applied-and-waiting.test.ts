import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import type { TestClient } from "../support/replica/durable-run.ts";
import { nextTurn } from "../support/test-clock.ts";
import { until } from "../support/until.ts";

/**
 * A batch of the only voter was queued for its reply after a batch whose W was not met yet. It was applied,
 * but the next entry appeared to be at its intended index, so its clients were told that it was not applied.
 * Found by the simulator (seed 3017), in a run where the other members leave while a write waits for them.
 */
test("an applied batch whose reply is queued after others is not considered lost", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2"], { writeTimeoutMs: 1_000 });
  if ((await cluster.leader()) === "n2") {
    await cluster.nodes.get("n2")!.client().call("SET", "a", "0");
    await cluster.nodes.get("n2")!.durable.member.transferLeadership("n1");
  }
  const { durable } = cluster.nodes.get("n1")!;
  const client = (): TestClient => cluster.nodes.get("n1")!.client();
  assert.equal(await client().call("SET", "a", "1"), "+OK\r\n");
  await cluster.settled();
  const waiting = client();
  waiting.writeQuorum = 2;
  cluster.loses = (message) =>
    message.type === "consensus" && message.message.type === "appendEntries" && message.to === "n2";
  const held = waiting.call("SET", "a", "2");
  await nextTurn();
  await durable.member.changeMembers({ type: "remove", id: "n2" });
  // Two entries of the only voter, both after the one that waits for two voters.
  const behind = [];
  for (let i = 0; i < 2; i++) {
    behind.push(client().call("INCR", "b"));
    const { appliedIndex } = durable.member;
    await until(() => durable.member.appliedIndex > appliedIndex, 1);
  }
  assert.deepEqual(await Promise.all(behind), [":1\r\n", ":2\r\n"]);
  assert.match(await held, /^-UNDER_REPLICATED/);
});

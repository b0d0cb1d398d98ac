import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

/**
 * A node that became the only voter proposed new batches without numbers, ahead of a batch that it had
 * forwarded to the former leader and that was never proposed. The later batches were applied, but their
 * clients were told that they were not, and the first batch was never proposed. Found by the simulator's
 * first membership changes, as unexplained increments (seed 9).
 */
test("the remaining voter first proposes what it forwarded before the others left", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2"]);
  if ((await cluster.leader()) === "n1") {
    await cluster.nodes.get("n1")!.client().call("SET", "a", "0");
    await cluster.nodes.get("n1")!.durable.member.transferLeadership("n2");
  }
  const stays = cluster.nodes.get("n1")!;
  assert.equal(await stays.client().call("SET", "a", "1"), "+OK\r\n");
  let lost = 0;
  cluster.loses = ({ type }) => type === "forward" && ++lost > 0;
  const early = stays.client().call("APPEND", "a", "2");
  await until(() => lost > 0);
  await cluster.nodes.get("n2")!.durable.member.changeMembers({ type: "remove", id: "n2" });
  await until(() => stays.durable.member.status.role === "leader");
  const late = stays.client().call("APPEND", "a", "3");
  assert.deepEqual(await Promise.all([early, late]), [":2\r\n", ":3\r\n"]);
});

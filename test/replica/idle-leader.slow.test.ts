import assert from "node:assert/strict";
import { test } from "node:test";
import { tickMs } from "../../src/replica/tick.ts";
import { ClusterRun, patientRaft } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

test("an idle leader skips heartbeats, but not after a write", async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = new ClusterRun(ids, {}, patientRaft);
  for (const id of ids) await cluster.startNode(id);
  const leader = cluster.nodes.get(await cluster.leader())!;
  const { consensus } = leader.durable.member;
  const skips = (): boolean => consensus.idleMs === 2 * patientRaft.heartbeatTicks * tickMs;
  await until(skips);
  assert.equal(await leader.client().call("SET", "key", "value"), "+OK\r\n");
  assert.equal(skips(), false);
});

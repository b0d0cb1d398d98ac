import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterRun, flipBit } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

test("a repair deletes the retained snapshots, which may be corrupt, and no foreign file", async (t) => {
  const retention = { windowMs: 3_600_000, bytesMax: 0 };
  const cluster = await ClusterRun.start(["n1", "n2", "n3"], { retention, stateCheckIntervalMs: 1 });
  t.after(() => cluster.close());
  const id = (await cluster.leader()) === "n1" ? "n2" : "n1";
  const [node, disk] = [cluster.nodes.get(id)!, cluster.disks.get(id)!];
  for (let i = 0; i < 4; i++) {
    await node.client().call("SET", "key", "good");
    await node.durable.save(true);
  }
  const foreign = "0000000000000001.snapshot.copy";
  disk.put(`/data/retained/${foreign}`, Buffer.alloc(1));
  await node.durable.history!.prune();
  const snapshots = async (): Promise<string[]> =>
    (await disk.list("/data/retained")).filter((name) => name.includes(".snapshot"));
  assert.ok((await snapshots()).length > 1);
  flipBit(node);
  await until(() => node.durable.stateCheck.repairs > 0);
  assert.deepEqual(await snapshots(), [foreign]);
});

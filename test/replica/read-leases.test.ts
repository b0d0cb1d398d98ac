import { strict as assert } from "node:assert";
import { test } from "node:test";
import { introducedIn } from "../../src/engine/version.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

test("leased reads use ReadIndex until all members understand lease requests", async (t) => {
  const ids = ["n1", "n2", "n3"];
  const cluster = new ClusterRun(ids);
  t.after(() => cluster.close());
  // Two of them, so that each leader sees an older one.
  for (const id of ["n2", "n3"]) cluster.engineVersions.set(id, introducedIn.readLeases - 1);
  for (const id of ids) await cluster.startNode(id);
  let requests = 0;
  cluster.loses = (sent) => {
    if (sent.type === "consensus" && sent.message.type === "leaseRequest") requests++;
    return false;
  };
  const client = cluster.nodes.get("n1")!.client();
  client.readMode = "lease";
  await client.call("SET", "a", "1");
  for (let i = 0; i < 5; i++) assert.equal(await client.call("GET", "a"), "$1\r\n1\r\n");
  assert.equal(requests, 0);
  cluster.engineVersions.clear();
  await until(async () => (await client.call("GET", "a")) === "$1\r\n1\r\n" && requests > 0);
});

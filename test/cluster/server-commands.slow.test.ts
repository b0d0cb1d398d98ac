import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";

test("SHUTDOWN FAILOVER stops a leader, SAFE does not, and its successor keeps the size of stream nodes", async () => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  await cluster.call("n1", "SET", "ready", "1");
  const leader = await cluster.leader("n1");
  const followers = ["n1", "n2", "n3"].filter((id) => id !== leader);
  const setSize = (size: string) =>
    cluster.call(followers[0]!, "CONFIG", "SET", "stream-node-max-entries", size);
  assert.match(String(await setSize("101")), /between 1 and 100/);
  assert.equal(await setSize("2"), "OK");

  using admin = await cluster.client(leader);
  assert.match(String(await admin.call("SHUTDOWN", "SAFE")), /does not stop a leader/);
  await assert.rejects(admin.call("SHUTDOWN", "FAILOVER"));
  await cluster.ended(leader);

  const successor = await cluster.leader(followers[0]!, leader);
  for (const id of "12345") await cluster.call(successor, "XADD", "s", "MAXLEN", "~", "2", id, "f", "v");
  for (const id of followers) {
    assert.equal(await cluster.call(id, "XLEN", "s"), 3);
    assert.match(String(await cluster.call(id, "CONFIG", "GET", "stream-node-max-entries")), /,2$/);
  }
});

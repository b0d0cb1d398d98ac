import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";

test("a cluster whose leader is killed keeps what it has acknowledged, and takes writes again", async () => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  assert.equal(await cluster.call("n1", "SET", "before", "1"), "OK");
  const leader = await cluster.leader("n1");
  const survivor = leader === "n1" ? "n2" : "n1";
  await cluster.kill(leader);
  await cluster.leader(survivor, leader);
  assert.equal(await cluster.call(survivor, "GET", "before"), "1");
  assert.equal(await cluster.call(survivor, "SET", "after", "2"), "OK");
  cluster.start(leader);
  assert.equal(await cluster.call(leader, "GET", "after"), "2");
});

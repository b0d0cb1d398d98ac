import { strict as assert } from "node:assert";
import { test } from "node:test";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import type { MortalClock } from "../support/replica/durable-run.ts";
import { nextTurn } from "../support/test-clock.ts";

test("after a wall clock jump, a bounded stale read is answered only after other members were asked", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  const leader = await cluster.leader();
  const follower = [...cluster.nodes.keys()].find((id) => id !== leader)!;
  const node = cluster.nodes.get(follower)!;
  const client = node.client();
  assert.equal(await client.call("SET", "a", "1"), "+OK\r\n");
  cluster.loses = ({ from, to }) => from === follower || to === follower;
  client.readMode = "stale";
  client.readLagMs = 3_600_000;
  assert.equal(await client.call("GET", "a"), "$1\r\n1\r\n");
  (node.clock as MortalClock).jump(5_000);
  let isAnswered = false;
  const read = client.call("GET", "a").then((reply) => {
    isAnswered = true;
    return reply;
  });
  for (let turns = 0; turns < 100; turns++) await nextTurn();
  assert.equal(isAnswered, false);
  cluster.loses = () => false;
  assert.equal(await read, "$1\r\n1\r\n");
  cluster.loses = ({ from, to }) => from === follower || to === follower;
  assert.equal(await client.call("GET", "a"), "$1\r\n1\r\n");
});

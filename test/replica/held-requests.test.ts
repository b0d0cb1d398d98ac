import assert from "node:assert/strict";
import { test } from "node:test";
import { notStarted } from "../../src/replica/errors.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";

test("a client whose write has timed out can read again before any write completes", async (t) => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"], { writeTimeoutMs: 300 });
  t.after(() => cluster.close());
  const leader = cluster.nodes.get(await cluster.leader())!;
  await cluster.settled();
  const client = leader.client();
  leader.durable.member.hold(true);
  assert.equal(await client.call("SET", "key", "1"), `-${notStarted}\r\n`);
  let reply = "-";
  for (let i = 0; i < 10_000 && reply.startsWith("-"); i++) reply = await client.call("GET", "key");
  assert.equal(reply, "$-1\r\n");
  assert.equal(await client.call("SET", "key", "1"), `-${notStarted}\r\n`);
});

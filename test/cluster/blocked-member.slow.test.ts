import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { until } from "../support/until.ts";

test("status reports a follower that a command blocks, until the command ends", async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = await Cluster.startWith(["--enable-debug-command", "yes"], ...ids);
  const leader = await cluster.leader("n1");
  const follower = ids.find((id) => id !== leader)!;
  const status = async () => (await runKvorum(["status", "-c", cluster.clientsOf(leader)])).stdout;
  using client = await cluster.client(follower);
  // Only inside a transaction does DEBUG SLEEP block the thread.
  for (const line of ["READONLY", "MULTI", "GET key", "DEBUG SLEEP 12"])
    await client.call(...line.split(" "));
  let hasEnded = false;
  const blocked = client.call("EXEC").finally(() => {
    hasEnded = true;
  });
  while (!(await status()).includes(`CRITICAL ${follower}: blocked by a long command`))
    assert.ok(!hasEnded, "the blocked member was never reported");
  await blocked;
  await until(async () => !String(await cluster.call(leader, "KVORUM", "STATUS")).includes("blocked by"));
});

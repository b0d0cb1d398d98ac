import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../src/protocol/reply.ts";
import { Cluster } from "../support/cluster.ts";

test("a watch resumes on a member that has not yet applied its revision", async () => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  const leader = await cluster.leader("n1");
  const lagging = leader === "n1" ? "n2" : "n1";
  using watcher = await cluster.client(lagging);
  await watcher.call("HELLO", "3");
  await watcher.call("WATCHKEYS", "PREFIX", "other");

  cluster.pause(lagging);
  // More than the member's socket holds, so it cannot have caught up when it reads the request.
  for (let i = 0; i < 16; i++) await cluster.call(leader, "SET", "filler", "x".repeat(1_000_000));
  const [since] = (await cluster.call(leader, "RANGE", "PREFIX", "flag", "FULL")) as Reply[];
  await cluster.call(leader, "SET", "flag", "on");
  const answer = watcher.call("WATCHKEYS", "PREFIX", "flag", "SINCE", String(since));
  cluster.resume(lagging);

  assert.deepEqual([...((await answer) as Map<Reply, Reply>).values()], [2, since]);
  assert.match(String(await watcher.reply()), /^changes,2,.*flag,string,on/);
});

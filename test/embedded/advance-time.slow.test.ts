import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { limits } from "../../src/base/limits.ts";
import type { Endpoints } from "../../src/node/embedded/endpoints.ts";
import { startCluster, startNode } from "../../src/node/index.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { call } from "./call.ts";
import { checkAdvance, hourMs, hoursAhead, hoursOf } from "./check-advance.ts";

/** Checks TIME, and the relative and absolute expiry of a key whose TTL was ten hours. */
async function checkHours(member: Endpoints, hours: number): Promise<void> {
  assert.equal(hoursOf(await call(member, "PTTL", "kept")), 10 - hours);
  assert.equal(hoursOf(Number(await call(member, "PEXPIRETIME", "kept")) - Date.now()), 10);
  assert.equal(await hoursAhead(member), hours);
}

test("the advanced time of a cluster survives a failover, a partition and restarts", async () => {
  await using cluster = await startCluster({ etcdListen: 0 });
  const { members } = cluster;
  const leader = await cluster.leader();
  const follower = members.find((member) => member !== leader)!;
  await checkAdvance(cluster.advanceTime, follower, members);
  // A clock step would be corrected by now.
  await sleep(limits.wallClockSteadyMs + 500);
  assert.equal(await cluster.leader(), leader);
  await checkHours(follower, 2);
  await cluster.kill(leader);
  await Promise.all(Array.from({ length: 60 }, () => cluster.advanceTime(60_000)));
  await cluster.restart(leader);
  cluster.partition(follower);
  await cluster.advanceTime(hourMs);
  await cluster.heal();
  for (const member of members) await checkHours(member, 4);
  await cluster.advanceTime(hourMs);
  await Promise.all(members.map((member) => cluster.kill(member)));
  await assert.rejects(cluster.advanceTime(1), /without a majority/);
  await Promise.all(members.map((member) => cluster.restart(member)));
  for (const member of members) await checkHours(member, 5);
});

test("the advanced time is stored in the log and in snapshots, and reaches a node that joins", async () => {
  using folder = new TemporaryFolder();
  await using first = await startNode({ data: folder.path });
  await call(first, "SET", "kept", 1, "PX", 10 * hourMs);
  await first.advanceTime(hourMs);
  await first.kill();
  await using second = await startNode({ data: folder.path });
  await checkHours(second, 1);
  await call(second, "SAVE");
  await second.stop();
  await using third = await startNode({ data: folder.path });
  await using joined = await startNode({ id: "n2", join: third.peerAddress });
  await joined.ready;
  await joined.advanceTime(hourMs);
  for (const node of [joined, third]) await checkHours(node, 2);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import type { VersionHold } from "../../src/cli/cluster/version-hold.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import type { MergeProgress } from "../../src/peers/actions/operations.ts";
import { runKvorum, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { callAt, outputOf, runAt } from "../support/sharded-tools.ts";
import { ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll, until } from "../support/until.ts";

const held = engineVersionMax - 1;
const hold = { "engine-version-max": String(held) };
const noHold = { "engine-version-max": "0" };

function versionsOf(cluster: ShardedCluster): number[] {
  return [...cluster.nodes.values()].map(({ replica }) => replica.store.version);
}

/** Returns the engine version once the leader has had the opportunity to raise it. */
async function settledVersion(cluster: ShardedCluster): Promise<number> {
  const leader = await cluster.leaderOf(0);
  // The leader checks the version at each tick, and this command ends at a later one.
  assert.equal(await callAt(cluster, leader, "BLPOP", "missing", "0.2"), null);
  assert.equal(await callAt(cluster, leader, "SET", "key", "value"), "OK");
  return cluster.nodes.get(leader)!.replica.store.version;
}

async function restart(cluster: ShardedCluster, id: string, flags: Record<string, string>): Promise<void> {
  await cluster.kill(id);
  await (await cluster.startNode(id, flags)).ready;
}

function transferTo(cluster: ShardedCluster, id: string): Promise<void> {
  return until(
    async () => (await callAt(cluster, await cluster.leaderOf(0), "KVORUM", "TRANSFER", id)) === "OK",
  );
}

test("one member holds the engine version until it restarts without the setting, and cannot lower it again", async () => {
  await using cluster = await ShardedCluster.start(3, hold);
  await until(() => versionsOf(cluster).every((version) => version === held));
  for (const id of ["n1", "n2"]) await restart(cluster, id, noHold);
  for (const leader of ["n3", "n1"]) {
    await transferTo(cluster, leader);
    assert.equal(await settledVersion(cluster), held, `${leader} leads`);
  }
  assert.match(
    outputOf(await runAt(cluster, "n1", "status")),
    /is held at \d+ by engine-version-max on n3, so/,
  );
  await cluster.kill("n3");
  assert.equal(await settledVersion(cluster), held, "the member that holds it is down");

  await restart(cluster, "n3", { "engine-version-max": String(engineVersionMax + 1) });
  await until(() => versionsOf(cluster).every((version) => version === engineVersionMax));
  assert.doesNotMatch(outputOf(await runAt(cluster, "n1", "status")), /engine-version-max/);

  await restart(cluster, "n3", hold);
  await (await cluster.startNode("n4", { join: cluster.peerOf("n1") })).ready;
  for (const id of ["n3", "n4"]) assert.equal(String(await callAt(cluster, id, "GET", "key")), "value");
  assert.match(
    outputOf(await runAt(cluster, "n1", "status")),
    /The upgrade to .* cannot be undone, .* on n3, n4 is/,
  );
});

test("the hold of one member applies, whichever member leads, and also while it is down", async () => {
  await using cluster = await ShardedCluster.start(3, hold);
  for (const id of ["n1", "n3"]) await restart(cluster, id, noHold);
  for (const leader of ["n1", "n2", "n3"]) {
    await transferTo(cluster, leader);
    assert.equal(await settledVersion(cluster), held, `${leader} leads`);
  }
  await cluster.kill("n2");
  for (const id of ["n1", "n3"]) await restart(cluster, id, noHold);
  assert.equal(await settledVersion(cluster), held, "no running member has heard from n2");

  await restart(cluster, "n2", noHold);
  await until(() => versionsOf(cluster).every((version) => version === engineVersionMax));
});

test("a learner holds the engine version until it is removed", async () => {
  await using cluster = await ShardedCluster.start(1, hold);
  await (await cluster.startNode("n2", { "replica-of": cluster.peerOf("n1") })).ready;
  await restart(cluster, "n1", noHold);
  assert.equal(await callAt(cluster, "n2", "SET", "key", "value"), "OK");
  assert.equal(await settledVersion(cluster), held);
  outputOf(await runAt(cluster, "n1", "member", "remove", "n2"));
  await until(() => cluster.nodes.get("n1")!.replica.store.version === engineVersionMax);
});

test("a supervisor passes the hold to the members of all shards", async () => {
  using folder = new TemporaryFolder();
  const port = await reservePort(2);
  const args = ["cluster", "--nodes=1", "--shards=2", `--dir=${folder.path}`, `--base-port=${port}`];
  await using running = startKvorum(args, { environment: { KVORUM_ENGINE_VERSION_MAX: String(held) } });
  await running.sees(/Try next/);
  const status = JSON.parse(outputOf(await runKvorum(["status", "--json", "-c", `127.0.0.1:${port}`])));
  const { engineVersion, members, canRollBack } = status.engineVersionHold as VersionHold;
  assert.deepEqual([engineVersion, members, canRollBack], [held, ["n1", "n1.1"], true]);
  await running.stop();
});

test("a shard that has been upgraded is not merged into one that is held", async () => {
  await using cluster = await ShardedCluster.start(1, hold);
  await cluster.split();
  assert.deepEqual(versionsOf(cluster), [held, held]);
  await restart(cluster, "n1.1", noHold);
  assert.deepEqual(versionsOf(cluster), [held, engineVersionMax]);
  const { shards } = cluster.nodes.get("n1.1")!;
  const progress = await poll(async () => {
    const reply = await shards!.ask(1, "merge", { ticket: 2, into: 0 }).catch(() => undefined);
    return (reply?.phase === "released" || reply?.phase === "canceled") && (reply as MergeProgress);
  });
  assert.equal(progress.phase, "canceled");
  assert.match(JSON.stringify(progress), /shard 0 has a lower engine version than shard 1/);
  assert.match(outputOf(await runAt(cluster, "n1", "status")), /The upgrade to .* cannot be undone/);
});

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Overview } from "../../src/http/api.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { call } from "../../src/replica/caller.ts";
import { browse, open, patience, program } from "../support/browser.ts";
import { callOwner, outputOf, runAt, untilSettled } from "../support/sharded-tools.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

/** A cluster whose members have HTTP ports. */
async function startShards(): Promise<ShardedCluster> {
  const cluster = await ShardedCluster.start(1, { redirect: "moved", "http-listen": "127.0.0.1:0" });
  await cluster.split();
  await untilSettled(cluster);
  // Shard 0 removes the learner of the split only after it has released the slots.
  await until(() => cluster.nodes.get("n1")!.replica.status!.configuration.members.length === 1);
  return cluster;
}

function httpOf(cluster: ShardedCluster, id: string): string {
  return `127.0.0.1:${cluster.nodes.get(id)!.ports.http}`;
}

async function shardMetrics(cluster: ShardedCluster, id: string): Promise<string> {
  const text = await (await fetch(`http://${httpOf(cluster, id)}/metrics`)).text();
  return text.match(/(?<=^kvorum_)shard.*/gm)!.join(", ");
}

test("status and the metrics cover all shards, and ignore the learners of a split", async () => {
  await using cluster = await startShards();
  assert.match(
    outputOf(await runAt(cluster, "n1.1", "status")),
    /^Shard 0, slots 0-8191\nMEMBER.*\nn1 +leader.*\n\nShard 1, slots 8192-16383\nMEMBER.*\nn1\.1 +leader.*\n\nThe cluster ID is .*\n(?:Point-in-time recovery .*\n)?Each shard: no member may fail: .*\nAll 2 shards are healthy\.\n$/,
  );
  assert.equal(
    await shardMetrics(cluster, "n1.1"),
    "shard 1, shard_first_slot 8192, shard_slots 8192, shard_splitting 0, shards 2, shards_lacking_voters 0, shards_unreachable 0",
  );

  await cluster.planSplit(1);
  await until(async () => (await shardMetrics(cluster, "n1.1")).includes("shard_splitting 1"), 20);
  await cluster.kill("n1.2");
  assert.match(
    outputOf(await runAt(cluster, "n1", "status")),
    /\nn1\.2 +splitting .*\n\nThe cluster ID is .*\n(?:Point-in-time recovery .*\n)?Each shard: no member may fail: .*\nAll 2 shards are healthy/,
  );

  await cluster.kill("n1.1");
  await until(async () => (await shardMetrics(cluster, "n1")).includes("shards_unreachable 1"), 20);
  const { health, shards } = JSON.parse(outputOf(await runAt(cluster, "n1", "status", "--json")));
  assert.equal(health.severity, "critical");
  assert.deepEqual(
    health.problems.map(({ headline }: { headline: string }) => headline),
    ["Shard 1: No member answers"],
  );
  assert.match(shards[1].problem, /nothing listens/);
});

test("the size of a shard leaves out the memory of deleted keys", async () => {
  await using cluster = await startShards();
  const keys = keysInSlots(8_192, 16_383, 100);
  for (const key of keys) await callOwner(cluster, "SET", key, "x".repeat(1_000));
  for (const key of keys.slice(10)) await callOwner(cluster, "DEL", key);
  const { shards } = JSON.parse(outputOf(await runAt(cluster, "n1", "shard", "list", "--json")));
  assert.ok(shards[1].bytes >= 10_000 && shards[1].bytes < 13_000, `${shards[1].bytes} bytes`);
});

test("the load of a shard includes the commands at its followers", async () => {
  await using cluster = await ShardedCluster.start(2, { "http-listen": "127.0.0.1:0" });
  await cluster.split();
  const leader = await cluster.leaderOf(1);
  using client = await cluster.client(cluster.idsOf(1).find((id) => id !== leader)!);
  const [key] = keysInSlots(8_192, 16_383);
  await until(async () => {
    client.send(Buffer.concat(Array(100).fill(encodeRequest(["GET", key!]))));
    await client.replies(100);
    const response = await fetch(`http://${httpOf(cluster, leader)}/api/overview`);
    return ((await response.json()) as Overview).sharding!.shards[1]!.commandsPerSecond >= 50;
  }, 20);
});

test("the dashboard shows all shards, their operations and the keys", { skip: program.skip }, async () => {
  await using cluster = await startShards();
  const keys = [...keysInSlots(0, 8_191, 2), ...keysInSlots(8_192, 16_383, 3)];
  for (const key of keys) await callOwner(cluster, "SET", key, `value of ${key}`);
  await using browser = await browse();
  const faults: string[] = [];
  const hosts = ["n1", "n1.1"].map((id) => httpOf(cluster, id));
  const page = await open(browser, `http://${hosts[1]}/`, hosts, faults);
  page.setDefaultTimeout(patience.timeout);
  await page.getByText(/^5 keys and .* in 2 shards/).waitFor();
  const home = page.getByRole("row").filter({ hasText: "0–8191" });
  assert.equal(await home.getByRole("link").first().getAttribute("href"), `http://${hosts[0]}/`);

  // No supervisor starts the member of this split, so it stays in its first phase.
  const { clusterId } = JSON.parse(readFileSync(join(cluster.directoryOf("n1"), "identity.json"), "utf8"));
  const plan = { parent: 1, shard: 2, first: 12_288, last: 16_383, machines: ["n1"], ticket: 2, attempts: 1 };
  const operation = { id: 1, token: "", cluster: clusterId, state: "running", kind: "split", ...plan };
  const record = JSON.stringify({ lastTicket: 2, lastShard: 1, canceled: [], operation });
  assert.equal(
    await call(cluster.nodes.get("n1")!.replica, ["KVORUM", "SHARD", "RECORD", "control", "", record]),
    1,
  );
  await page.getByText("Splitting shard 1. Its slots from 12288 move to the new shard 2.").waitFor();
  // A report can have the new shard before the progress of its split is updated.
  await page.route("**/api/overview*", async (route) => {
    const overview = (await (await route.fetch()).json()) as Overview;
    const split = { ...overview.sharding!.split, parent: 0, shard: 1, first: 8_192 };
    await route.fulfill({ json: { ...overview, sharding: { ...overview.sharding, split } } });
  });
  await page.getByText("Switching the slots: 100 %").waitFor();
  await page.unrouteAll({ behavior: "wait" });
  // Likewise, this merge waits for a source that does not exist.
  const merge = JSON.stringify({
    canceled: [],
    operation: { ...operation, id: 2, kind: "merge", into: 1, stage: "copying" },
  });
  const { replica } = cluster.nodes.get("n1")!;
  await call(replica, ["KVORUM", "SHARD", "RECORD", "control", replica.store.shard.record("control"), merge]);
  await page.getByText("Merging shard 2. Its slots move to shard 1.").waitFor();
  const move = { shard: 1, from: "n1", to: "n2" };
  const drain = JSON.stringify({
    canceled: [],
    operation: { ...operation, id: 3, kind: "rebalance", drained: ["n1"], moves: 0, move },
  });
  await call(replica, ["KVORUM", "SHARD", "RECORD", "control", replica.store.shard.record("control"), drain]);
  await page.getByText("Draining n1. 0 members moved so far.").waitFor();
  const note = /A drain of n1 is in progress \(0 %\)\. Moving a member of shard 1 from n1 to n2/;
  await until(async () => note.test(outputOf(await runAt(cluster, "n1", "status"))), 20);

  await page.getByRole("link", { name: "Keys", exact: true }).click();
  for (const key of keys) await page.getByText(key, { exact: true }).waitFor();
  await page.getByText(keys[0]!, { exact: true }).click();
  await page.getByRole("textbox", { name: "Value", exact: true }).fill("edited");
  for (const name of ["Save", "Overwrite"]) await page.getByRole("button", { name, exact: true }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal(await callOwner(cluster, "GET", keys[0]!), "edited");
  await page.getByRole("link", { name: "Memory" }).click();
  await page.getByRole("button", { name: "Analyze" }).click();
  await page.getByText("in 5 keys Complete scan").waitFor();
  await page.goto(`http://${hosts[1]}/#delete`);
  await page.getByLabel("Pattern").fill("*");
  for (const name of ["Preview", "Delete 5 keys", "Delete"])
    await page.getByRole("button", { name, exact: true }).click();
  await page.getByText("Deleted 5 of 5 keys").waitFor();
  for (const key of keys) assert.equal(await callOwner(cluster, "EXISTS", key), 0);
  await page.getByRole("link", { name: "Console" }).click();
  await page.getByText("This console serves shard 1 only").waitFor();
  await page.getByRole("link", { name: "Locks" }).click();
  await page.getByRole("link", { name: "Open the dashboard of shard 0" }).click();
  await page.getByText("There are no leases.").waitFor();
  await page.getByRole("link", { name: "Changes" }).click();
  await page.getByText("Watching database 1.").waitFor();

  await cluster.kill("n1.1");
  await page.getByRole("heading", { name: "n1: shard 1 is unreachable" }).waitFor();
  assert.deepEqual(faults, []);
});

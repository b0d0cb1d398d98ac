import assert from "node:assert/strict";
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { formatAddress, parseAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { readIdentity, saveIdentity } from "../../src/log/directory/identity.ts";
import { parseBackupName } from "../../src/log/snapshots/backup-name.ts";
import { readSnapshotMeta } from "../../src/log/snapshots/snapshot-file.ts";
import { readConfig } from "../../src/node/config.ts";
import { startNode } from "../../src/node/node.ts";
import { systemDisk } from "../../src/platform/disk/disk-system.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { call } from "../../src/replica/caller.ts";
import { readBackup, takeBackup } from "../../src/server/take-backup.ts";
import { runKvorum } from "../support/command-line.ts";
import { S3Server, s3Server } from "../support/s3-server.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { callAt, callOwner, outputOf, runAt, untilSettled } from "../support/sharded-tools.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const keys = keysInSlots(0, 16_383, 30);

async function setAll(cluster: ShardedCluster, value: string): Promise<void> {
  for (const key of keys) assert.equal(await callOwner(cluster, "SET", key, value), "OK");
}

async function assertAll(cluster: ShardedCluster, value: string): Promise<void> {
  for (const key of keys) assert.equal(await callOwner(cluster, "GET", key), value, key);
}

/** Restores a backup as the data of a new cluster at other addresses, and starts its shards. */
async function restored(
  path: string,
  data: string,
  shards: number,
  ...args: string[]
): Promise<ShardedCluster> {
  outputOf(await runKvorum(["restore", path, "--data", data, ...args]));
  assert.equal(outputOf(await runKvorum(["check", data])).match(/: whole$/gm)?.length, shards);
  const cluster = await ShardedCluster.start(1);
  await cluster.kill("n1");
  const shardSeeds = [parseAddress(cluster.peerOf("n1"))!];
  for (let shard = 0; shard < shards; shard++) {
    const [id, directory] = shard === 0 ? ["n1", data] : [`n1.${shard}`, join(data, `shard-${shard}`)];
    const flags = { id, listen: formatAddress(cluster.addressOf(id)), data: directory };
    const { config } = readConfig({ flags, environment: {} });
    const node = await startNode({ ...config, place: { ...config.place, shardSeeds } }, silentLogger);
    cluster.nodes.set(id, node);
    await node.ready;
  }
  return cluster;
}

function identityOf(directory: string): { clusterId: string; group?: number } {
  return JSON.parse(readFileSync(join(directory, "identity.json"), "utf8"));
}

test("a backup of all shards is restored as one new cluster, and no part of it alone", async (t) => {
  using folder = new TemporaryFolder();
  const [name, data] = [join(folder.path, "monday.kvorum"), join(folder.path, "data")];
  const fileOf = (shard: number): string => join(folder.path, `monday.shard-${shard}.kvorum`);
  await using cluster = await ShardedCluster.start(1, { redirect: "moved" });
  await setAll(cluster, "unsplit");
  outputOf(await runAt(cluster, "n1", "backup", name));
  await cluster.split(await cluster.split());
  await setAll(cluster, "split");
  await untilSettled(cluster);

  assert.match(outputOf(await runAt(cluster, "n1.1", "backup", name, "--force")), /: 30 keys in 3 shards\n$/);
  assert.deepEqual(
    readdirSync(folder.path),
    [0, 1, 2].map((shard) => `monday.shard-${shard}.kvorum`),
  );
  assert.match((await runAt(cluster, "n1", "backup", name)).stderr, /monday.shard-0.kvorum exists/);

  await t.test("the set is found by its name in S3", s3Server, async () => {
    await using s3 = await S3Server.start("backups");
    cpSync(folder.path, join(s3.path, "backups", "weekly"), { recursive: true });
    const [url, options] = ["s3://backups/weekly/monday.kvorum", { environment: s3.environment }];
    const restore = await runKvorum(["restore", url, "--data", join(s3.path, "data")], options);
    assert.match(outputOf(restore), /restored 30 keys of 3 shards/);
    assert.match((await runAt(cluster, "n1", "backup", url)).stderr, /writes local files/);
  });

  const part = await runKvorum(["restore", fileOf(0), "--data", data]);
  assert.equal(part.code, 1);
  assert.match(part.stderr, /contains only shard 0 \(slots 0-8191\) of a sharded cluster/);
  renameSync(fileOf(1), `${fileOf(1)}.partial`);
  assert.match(
    (await runKvorum(["restore", name, "--data", data])).stderr,
    /no file contains the slots 8192-12287/,
  );
  renameSync(`${fileOf(1)}.partial`, fileOf(1));
  const intact = readFileSync(fileOf(2));
  writeFileSync(fileOf(2), intact.subarray(0, -1));
  assert.match((await runKvorum(["restore", name, "--data", data])).stderr, /is damaged/);
  assert.ok(!readdirSync(folder.path).includes("data"), "nothing is written before all files are verified");
  writeFileSync(fileOf(2), intact);

  // A restore that is interrupted before it has finished shard 0 can be repeated, but a finished one cannot.
  outputOf(await runKvorum(["restore", name, "--data", data]));
  assert.match((await runKvorum(["restore", name, "--data", data])).stderr, /is not empty/);
  await saveIdentity(systemDisk, data, { ...(await readIdentity(systemDisk, data))!, isRestoring: true });

  await using copy = await restored(name, data, 3);
  const identities = [data, join(data, "shard-1"), join(data, "shard-2")].map(identityOf);
  assert.deepEqual(
    identities.map(({ group }) => group),
    [undefined, 1, 2],
  );
  assert.equal(new Set(identities.map(({ clusterId }) => clusterId)).size, 1);
  assert.notEqual(identities[0]!.clusterId, identityOf(cluster.directoryOf("n1")).clusterId);
  await untilSettled(copy);
  await assertAll(copy, "split");
  const hosts = (await copy.map("n1.2")).flatMap(({ members }) =>
    members.map(({ client }) => client.split(":")[0]),
  );
  assert.deepEqual(hosts, Array(3).fill(copy.addressOf("n1").host));

  await cluster.kill("n1.2");
  const failed = await runAt(cluster, "n1", "backup", join(folder.path, "tuesday.kvorum"));
  assert.equal(failed.code, 1);
  assert.match(failed.stderr, /no file was created, because shard 2 cannot be backed up/);
  assert.deepEqual(
    readdirSync(folder.path).filter((file) => file.startsWith("tuesday")),
    [],
  );
});

test("restore picks the newest complete set of scheduled backups, even across a split", async () => {
  using folder = new TemporaryFolder();
  const backups = join(folder.path, "backups");
  mkdirSync(backups);
  await using cluster = await ShardedCluster.start(1, { "backup-dir": backups });
  const scheduled = (id: string): string | undefined =>
    readdirSync(backups).find((file) => file.startsWith(`${id}-`) && file.endsWith(".kvorum"));
  await until(() => scheduled("n1") !== undefined);
  await setAll(cluster, "old");
  await cluster.split();
  await untilSettled(cluster);
  outputOf(await runAt(cluster, "n1", "backup", join(folder.path, "two.kvorum")));
  await cluster.split(1);
  await untilSettled(cluster);
  outputOf(await runAt(cluster, "n1", "backup", join(folder.path, "three.kvorum")));

  // A new shard takes its first backup as soon as it has its slots, and none before.
  await until(() => scheduled("n1.2") !== undefined);
  const check = await runKvorum(["check", join(backups, scheduled("n1.2")!)]);
  assert.match(outputOf(check), /of shard 2 \(slots 12288-16383\)/);
  assert.notEqual(scheduled("n1"), undefined);

  // Shard 0 knows shard 2, but the backup of shard 1 is from before that split.
  rmSync(backups, { recursive: true });
  const mixed = join(folder.path, "mixed");
  mkdirSync(mixed);
  for (const file of ["three.shard-0", "two.shard-0", "three.shard-1", "two.shard-1"])
    copyFileSync(join(folder.path, `${file}.kvorum`), join(mixed, `${file}.kvorum`));
  await using copy = await restored(mixed, join(folder.path, "data"), 2);
  await untilSettled(copy);
  assert.deepEqual(
    (await copy.map()).map(({ last }) => last),
    [8191, 16_383],
  );
  await assertAll(copy, "old");
});

test("a backup that is taken while a split has frozen slots is restored without the split", async () => {
  using folder = new TemporaryFolder();
  const name = join(folder.path, "frozen.kvorum");
  await using cluster = await ShardedCluster.start(1);
  await setAll(cluster, "kept");
  const { replica } = cluster.nodes.get("n1")!;
  const [parent] = await cluster.map();
  const child = { shard: 1, first: 8192, ticket: 1, members: [] };
  const freeze = JSON.stringify({ founders: [{ id: "n1.1", about: "" }], parent, child });
  for (const step of [
    ["PREPARE", 1, 1, 8192],
    ["FREEZE", 1, freeze],
  ])
    assert.equal(await call(replica, ["KVORUM", "SHARD", ...step]), 1);
  const snapshot = await takeBackup(replica);
  writeFileSync(name, await readBackup(snapshot, 0, Buffer.alloc(snapshot.bytes)));
  await snapshot.release();
  assert.notEqual((await readSnapshotMeta(systemDisk, name)).sharding?.ownership.split?.founders, undefined);

  await using copy = await restored(name, join(folder.path, "data"), 1);
  assert.equal(copy.nodes.get("n1")!.replica.store.shard.isActive, false);
  await assertAll(copy, "kept");
});

test("a recovered shard stays in the cluster, and its lost members stay out", async () => {
  await using cluster = await ShardedCluster.start(2);
  await cluster.split();
  await setAll(cluster, "before");
  await untilSettled(cluster);
  const data = cluster.directoryOf("n1.1");
  const { clusterId } = identityOf(data);
  await Promise.all(cluster.idsOf(1).map((id) => cluster.kill(id)));
  await until(
    async () =>
      /shard 1 is unreachable/.test(
        String(await callAt(cluster, await cluster.leaderOf(0), "KVORUM", "STATUS")),
      ),
    50,
  );

  const recovery = await runKvorum(["recover", "--data", data, "--force-new-cluster", "--yes"]);
  assert.match(outputOf(recovery), new RegExp(`only voter of shard 1 of cluster ${clusterId}`));
  const { group } = identityOf(data);
  assert.ok(group! > 0 && group! % 65_536 === 0, `group ${group}`);
  await (await cluster.startNode("n1.1")).ready;
  await cluster.startNode("n2.1");
  await until(async () => {
    const { isReachable, members, leader } = (await cluster.map("n1"))[1]!;
    return isReachable && members.length === 1 && leader === "n1.1";
  }, 50);
  await assertAll(cluster, "before");
  await setAll(cluster, "after");
  assert.equal(cluster.nodes.get("n2.1")!.replica.status?.leaderId, undefined);
});

test("kvorum start --shards backs up all shards into one directory, and runs what is restored from it", async () => {
  using folder = new TemporaryFolder();
  const args = ["--backup-dir", folder.path, "--backup-interval", "1", "--backup-keep", "2"];
  await using cluster = await ShardedProcesses.start({ shards: 2, machines: 1, args });
  await using writer = new KvClient({ addresses: [formatAddress(cluster.addressOf())] });
  for (const key of keys) await writer.set(key, "scheduled");
  const writtenMs = Date.now();
  const backedUp = (): (string | false)[] =>
    readdirSync(folder.path).map(
      (file) => (parseBackupName(file)?.ms ?? 0) > writtenMs && parseBackupName(file)!.nodeId,
    );
  await until(() => backedUp().includes("n1") && backedUp().includes("n1.1"), 50);
  await cluster.killMachine("n1");

  await using copy = new ShardedProcesses({ shards: 2, machines: 1 });
  const output = outputOf(await runKvorum(["restore", folder.path, "--data", copy.directoryOf("n1")]));
  assert.match(output, /keys of 2 shards .*\nstart it: .* --shards 2\n$/);
  copy.startMachine("n1");
  await copy.untilServing(2);
  await using reader = new KvClient({ addresses: [formatAddress(copy.addressOf("n1.1"))] });
  for (const key of keys) assert.equal(await reader.get(key), "scheduled");
  assert.equal(await copy.split(), 2);
});

test("restore --shards 1 gives an unsplit cluster with the data of all shards", async () => {
  using folder = new TemporaryFolder();
  const [name, data] = [join(folder.path, "monday.kvorum"), join(folder.path, "data")];
  await using cluster = await ShardedCluster.start(1, { redirect: "moved" });
  await setAll(cluster, "unsplit");
  await cluster.split(await cluster.split());
  await setAll(cluster, "split");
  await callOwner(cluster, "HSET", "a", "field", "value");
  await callOwner(cluster, "PEXPIRE", "a", "600000");
  const expiresMs = Number(await callOwner(cluster, "PEXPIRETIME", "a"));
  await callAt(
    cluster,
    "n1.2",
    "FUNCTION",
    "LOAD",
    "#!lua name=shop\nredis.register_function('one', function() return 1 end)",
  );
  await untilSettled(cluster);
  outputOf(await runAt(cluster, "n1", "backup", name));
  assert.match(
    (await runKvorum(["restore", name, "--data", data, "--shards", "2"])).stderr,
    /expected 1, or/,
  );

  await using copy = await restored(name, data, 1, "--shards", "1");
  await assertAll(copy, "split");
  const send = (...words: string[]) => callAt(copy, "n1", ...words);
  assert.equal(await send("DBSIZE"), keys.length + 1);
  assert.equal(await send("HGET", "a", "field"), "value");
  assert.ok(Math.abs(Number(await send("PEXPIRETIME", "a")) - expiresMs) < 1_000);
  assert.equal(await send("FCALL", "one", "0"), 1);
  assert.equal(await send("MSET", "a", "1", "b", "2"), "OK");
  assert.equal(await send("MOVE", "a", "1"), 1);
});

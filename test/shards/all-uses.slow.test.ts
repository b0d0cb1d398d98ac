import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd3 } from "etcd3";
import { formatAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/api/client.ts";
import type { SplitReport } from "../../src/protocol/split-report.ts";
import { startKvorum } from "../support/command-line.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";

const etcdPort = 22_379;
const withEtcd = (host: string): string[] => ["--etcd-listen", `${host}:${etcdPort}`];

function clientOf(cluster: ShardedProcesses, database: number, username?: string): KvClient {
  const addresses = cluster.founders.map((id) => formatAddress(cluster.addressOf(id)));
  return new KvClient(addresses, {
    database,
    timeout: 60_000,
    ...(username && { username, password: "any" }),
  });
}

function etcdOf(cluster: ShardedProcesses): Etcd3 & Disposable {
  const client = new Etcd3({ hosts: `http://${cluster.addressOf().host}:${etcdPort}` });
  return Object.assign(client, { [Symbol.dispose]: () => client.close() });
}

async function startWithoutShards(cluster: ShardedProcesses): Promise<void> {
  await Promise.all(cluster.founders.map((id) => cluster.startMachine(id, 0).sees(/serves on/)));
  await cluster.leaderOf(0);
}

async function dryRun(cluster: ShardedProcesses): Promise<SplitReport> {
  const { code, stdout } = await cluster.run("shard", "split", "--dry-run", "--json");
  const report: SplitReport = JSON.parse(stdout);
  assert.equal(code, Number(report.problems.length > 0));
  return report;
}

function assertLines(lines: readonly string[], patterns: readonly RegExp[]): void {
  assert.equal(lines.length, patterns.length, lines.join("\n"));
  for (const [at, pattern] of patterns.entries()) assert.match(lines[at]!, pattern);
}

test("a dry run lists all obstacles of a cluster that was not started for shards", async () => {
  const args = ["--container-memory", "200mb"];
  await using cluster = new ShardedProcesses({ machines: 2, args, argsOfHost: withEtcd });
  await startWithoutShards(cluster);
  const [own, primary] = ["n3", "n1"].map((id) => formatAddress(cluster.addressOf(id)));
  const flags = [
    "--id",
    "n3",
    "--data",
    cluster.directoryOf("n3"),
    "--listen",
    own!,
    "--replica-of",
    primary!,
  ];
  cluster.machines.set("n3", startKvorum(["start", ...flags], { runMsMax: 0 }));
  await cluster.machines.get("n3")!.sees(/serves on/);
  await using client = clientOf(cluster, 0);
  using etcd = etcdOf(cluster);
  await etcd.put("registry").value("1");
  await client.call("CHANGES", "PREFIX", "a", "TIMEOUT", 1).catch(() => {});
  await client.lock("job", { ttl: 600_000 });
  await client.call("FT.CREATE", "products", "SCHEMA", "name", "TAG");
  await client.call("SINTER", "a", "b");
  const { problems, notes, forcible } = await dryRun(cluster);
  assertLines(problems, [
    /^database 0 has keys with leases or locks, such as "job.*another database$/,
    /^database 0 has search indexes.*FT\.DROPINDEX/,
    /^etcd clients have keys in database 0.*ETCD DATABASE$/,
    /^database 0 has a history.*ETCD STOPHISTORY$/,
    /^Recent commands span the split point.*SINTER/,
    /^Locks, leases, ranges/,
    /^n1 has 200 MiB of memory/,
    /^n2 has 200 MiB of memory/,
    /^The read replica n3/,
    /n1, n2 are down or were not started with --shards: restart/,
  ]);
  assert.match(notes.join("\n"), /^Warning: the etcd API serves database 0/m);
  assert.equal(forcible, 0);
  const forced = await cluster.run("shard", "split", "--force");
  assert.equal(forced.stderr.match(/^ {2}- /gm)?.length, 5, forced.stderr);
  assert.equal(await cluster.control("STATUS"), undefined);
});

test("a dry run counts the other databases only for the shard that keeps them", async () => {
  await using cluster = new ShardedProcesses({ machines: 1 });
  await startWithoutShards(cluster);
  for (const [db, mib] of [
    [0, 20],
    [1, 10],
  ] as const) {
    await using client = clientOf(cluster, db);
    await Promise.all(Array.from({ length: mib * 100 }, (_, i) => client.set(`${i}`, "x".repeat(10_400))));
  }
  const notes = (await dryRun(cluster)).notes.join("\n");
  const [, kept, moved] = /keeps about (\d+) MiB, and the new shard gets about (\d+) MiB/.exec(notes)!;
  assert.ok(Math.abs(Number(kept) - 22) <= 2 && Math.abs(Number(moved) - 11) <= 2, notes);
});

test("the cache in database 0 is split and merged, and the other databases keep working", async () => {
  const args = ["--maxmemory", "96mb", "--maxmemory-databases", "0 0 allkeys-lru", "--etcd-database", "15"];
  await using cluster = new ShardedProcesses({
    args: [...args, "--maxmemory-scope", "data"],
    argsOfHost: withEtcd,
  });
  await startWithoutShards(cluster);
  await using admin = clientOf(cluster, 0);
  await admin.call("ACL", "SETUSER", "cache", "on", "nopass", "+@read", "+@write", "~page:*", "db=0");
  await admin.call("CONFIG", "SET", "maxmemory", "16mb");
  await using first = clientOf(cluster, 0, "cache");
  await using second = clientOf(cluster, 0, "cache");
  await using sessions = clientOf(cluster, 1);
  await using queue = clientOf(cluster, 2);
  await using coordination = clientOf(cluster, 3);
  using etcd = etcdOf(cluster);

  const ids = Array.from({ length: 200 }, (_, i) => `${i}`);
  await Promise.all(ids.map((id) => sessions.set(id, id, { ttl: 3_600_000 })));
  const lock = await coordination.lock("report", { ttl: 600_000 });
  await using config = await coordination.config("shop/");
  const done: unknown[] = [];
  const working = queue.consume("mails", "senders", ({ payload }) => void done.push(payload));
  const burst = async (name: string, count: number): Promise<void> => {
    for (let round = 0; round < count; round++)
      await Promise.all(ids.map((id) => first.set(`page:${name}:${round}:${id}`, "x".repeat(10_000))));
  };
  const checkUses = async (name: string): Promise<void> => {
    const loads: string[] = [];
    const get = (cache: KvClient, id: string): Promise<string> =>
      cache.getOrSet(`page:${name}:${id}`, () => (loads.push(id) > 0 ? id : ""), { ttl: 600_000 });
    const values = await Promise.all([first, second].flatMap((cache) => ids.map((id) => get(cache, id))));
    assert.deepEqual([values, loads.length], [[...ids, ...ids], ids.length]);
    assert.deepEqual(await sessions.getMany(ids), ids);
    await lock.verify();
    await config.set("stage", name);
    await queue.jobs("mails").add(name);
    await cluster.until(() => done.at(-1) === name);
    await etcd.put("stage").value(name);
    assert.equal(await etcd.get("stage").string(), name);
  };
  await burst("before", 10);
  await checkUses("unsplit");
  const { problems, notes } = await dryRun(cluster);
  assertLines(problems, [/restart one member at a time with --shards 1/]);
  assert.match(notes[0]!, /stay in shard 0: 1, 2, 3, 15$/);

  for (const id of cluster.founders) {
    await cluster.stopMachine(id);
    await cluster.startMachine(id).sees(/serves on/);
  }
  await admin.call("CONFIG", "SET", "maxmemory", "16mb");
  await cluster.until(async () => (await dryRun(cluster)).problems.length === 0);
  await cluster.split();
  await burst("after", 20);
  assert.ok(Number(await admin.call("DBSIZE")) < 3_400, "both shards evict");
  await checkUses("split");

  // A load that is in progress survives the loss of the leader that has its claim.
  const { promise: loading, resolve: begin } = Promise.withResolvers<void>();
  const { promise: result, resolve: finish } = Promise.withResolvers<string>();
  const loaded = first.getOrSet("page:slow", () => Promise.try(begin).then(() => result), { loadTimeout: 0 });
  await loading;
  const waiting = second.getOrSet("page:slow", () => result, { loadTimeout: 0 });
  const shard = Number(Number(await admin.call("CLUSTER", "KEYSLOT", "page:slow")) >= 8_192);
  cluster.killMember(await cluster.leaderOf(shard));
  finish("v");
  assert.deepEqual([await loaded, await waiting, await admin.get("page:slow")], ["v", "v", "v"]);
  await cluster.untilServing(2);

  await admin.call("CONFIG", "SET", "maxmemory", "96mb", "maxmemory-databases", "0 20mb noeviction");
  await cluster.until(async () => (await cluster.list()).every(({ members }) => members.length === 3));
  await assert.rejects(cluster.control("MERGE"), /limit of database 0\. Raise it to \d+ MiB/);
  assert.match((await cluster.run("shard", "merge", "--force")).stderr, /raise the limit of database 0/);
  await admin.call("CONFIG", "SET", "maxmemory-databases", "0 20mb allkeys-lru");
  const merge = await cluster.run("shard", "merge", "--force");
  assert.equal(merge.code, 0, merge.stderr);
  assert.ok(Number(await admin.call("DBSIZE")) < 2_600, "the target evicts at the limit of database 0");
  await checkUses("merged");
  await queue.close();
  await working;
});

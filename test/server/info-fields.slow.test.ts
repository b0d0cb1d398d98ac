import assert from "node:assert/strict";
import { test } from "node:test";
import { sleep } from "../../src/platform/clock.ts";
import type { Replica } from "../../src/replica/contract.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { assertPositive, infoNumbers } from "../support/server/info-numbers.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { memoryReplica, VirtualNode, voter } from "../support/server/virtual-node.ts";
import { poll, until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";

/**
 * The fields of Redis 8.8 that kvorum leaves out. They are not among those that Datadog, redis_exporter, Telegraf,
 * OpenTelemetry, Metricbeat, Netdata, New Relic, Zabbix or Sidekiq read by name.
 */
const omitted = new RegExp(
  `^(${[
    "monotonic_clock|atomicvar_api|process_supervised|listener\\d|active_clients|io_thread_\\d|used_memory_peak_time",
    "mem_replica_full_sync_buffer|mem_clients_normal_(un)?shared|mem_cluster_slot_migration_.*",
    "current_(cow|fork|save)_.*|.*_consecutive_failures|loading_rdb_used_mem",
    "expired_(sub)?keys_active|(total|current)_active_defrag_time|io_threaded_total_prefetch_.*",
    "eventloop_cycles_with_clients_processing|total_client_processing_events|avg_pipeline_length.*|acl_access_denied_tls_cert",
    "replica_full_sync_buffer_.*|master_(current|total)_sync_attempts|total_disconnect_time_sec|master_link_up_since_seconds|master_client_io_thread",
  ].join("|")})$`,
);

/** The fields that Redis lacks. */
const additions =
  "kvorum_version node_id databases etcd_database mem_history read_lease_held read_lease_hits read_lease_misses tracking_total_writes key_watches protocol_errors eventloop_delay_max_ms".split(
    " ",
  );

type State = "memory" | "full" | "leader" | "follower" | "no leader" | "syncing" | "loading";

/** Returns the type of each field, by section and name. Checks the syntax of each line. */
function typesOf(info: string): Map<string, string> {
  const types = new Map<string, string>();
  for (const section of info.split("# ").slice(1)) {
    const [title, ...lines] = section.trim().split("\r\n");
    for (const line of lines) {
      const [, name, value] = /^([\w-]+):(.*)$/.exec(line) ?? assert.fail(line);
      assert.doesNotMatch(value!, /NaN|Infinity|undefined/, name);
      const isText = /^(run_id|master_replid|master_host|redis_git_sha1|redis_build_id)$/.test(name!);
      const number = /^-?\d+(\.\d+)?(%?)$/.exec(value!);
      const keys = value!.match(/[\w-]+(?==)/g)?.filter((key) => key !== "subexpiry" && key !== "io-thread");
      const type =
        number === null || isText ? `text ${keys ?? ""}` : `${number[1] ? "float" : "integer"}${number[2]}`;
      types.set(`${title} ${name}`, type);
    }
  }
  return types;
}

async function infosOfRedis(): Promise<Record<State, string>> {
  const slow = ["--rdbcompression", "no", "--loading-process-events-interval-bytes", "1024"];
  await using master = await startRedis8(
    "--enable-debug-command",
    "yes",
    "--repl-diskless-sync-delay",
    "0",
    ...slow,
  );
  await using replica = await startRedis8("--appendonly", "yes");
  using atMaster = await RawClient.connect(master.port);
  using atReplica = await RawClient.connect(replica.port);
  const infoWith = (client: RawClient, text: string): Promise<string> =>
    poll(async () => {
      const info = String(await client.call("INFO"));
      return info.includes(text) ? info : undefined;
    });
  const set = (name: string, value: string): Promise<unknown> => atMaster.call("CONFIG", "SET", name, value);

  await atMaster.call("DEBUG", "POPULATE", "1000", "key", "1024");
  const memory = await infoWith(atMaster, "role:master");
  await set("maxmemory", "1");
  await atMaster.call("SET", "k", "v");
  const full = await infoWith(atMaster, "errorstat_OOM");
  await set("maxmemory", "0");
  await atMaster.call("CONFIG", "RESETSTAT");

  await set("rdb-key-save-delay", "100000");
  await atReplica.call("REPLICAOF", "127.0.0.1", String(master.port));
  const syncing = await infoWith(atReplica, "master_sync_in_progress:1");
  await set("rdb-key-save-delay", "0");
  await atMaster.call("CLIENT", "KILL", "TYPE", "replica");
  const follower = await infoWith(atReplica, "master_link_status:up");
  await set("appendonly", "yes");
  const leader = await infoWith(atMaster, "slave0:");

  await set("key-load-delay", "100000");
  using reloading = await RawClient.connect(master.port);
  reloading.send("*2\r\n$5\r\nDEBUG\r\n$6\r\nRELOAD\r\n");
  const loading = await infoWith(atMaster, "\nloading:1");
  master.process.kill("SIGKILL");
  const noLeader = await infoWith(atReplica, "master_link_status:down");
  // A member that loads its data is a follower, and may have no keys yet.
  const withoutReplicas = loading.replace(/slave0:.*\r\n|db0:.*\r\n/g, "");
  return { memory, full, leader, follower, "no leader": noLeader, syncing, loading: withoutReplicas };
}

async function infosOfKvorum(): Promise<Record<State, string>> {
  const ids = ["n1", "n2", "n3"];
  await using cluster = new ClusterRun(ids);
  const infoAt = async (replica: Replica, text: string, before: string = "PING"): Promise<string> => {
    const node = await VirtualNode.start(cluster.time, {}, replica);
    nodes.push(node);
    const send = node.connect();
    await send(before);
    return poll(async () => (await send("INFO")).find((info) => info.includes(text)));
  };
  const nodes: VirtualNode[] = [];
  const memory = await infoAt(memoryReplica(cluster.time), "db0", "SET k v");
  const full = await infoAt(
    memoryReplica(cluster.time),
    "errorstat_OOM",
    "SET k v; CONFIG SET maxmemory 1; SET k v",
  );

  const first = { members: ids.map(voter) };
  for (const id of ids) await cluster.startNode(id, first);
  const { leader: leading, late } = await cluster.leaveBehind();
  const leader = await infoAt(leading.durable.replica, "slave0:");
  cluster.loses = (message) => message.type === "snapshotPiece" && message.offset > 0;
  const { replica, member } = (await cluster.startNode(late, first)).durable;
  const syncing = await infoAt(replica, "master_sync_in_progress:1");
  cluster.loses = () => false;
  const follower = await infoAt(replica, "master_link_status:up");
  cluster.loses = () => true;
  const noLeader = await infoAt(replica, "master_link_status:down");
  member.install();
  const loading = await infoAt(replica, "\nloading:1");
  assert.match(loading, /master_link_status:down\r.*master_sync_in_progress:1\r/s);
  assert.match(follower, /slave_read_only:0\r/);
  for (const node of nodes) await node[Symbol.asyncDispose]();
  return { memory, full, leader, follower, "no leader": noLeader, syncing, loading };
}

test(
  "INFO has the fields of Redis 8.8 in each state, in the same sections and with the same types",
  redis8,
  async () => {
    const theirs = await infosOfRedis();
    const differences: string[] = [];
    for (const [state, info] of Object.entries(await infosOfKvorum())) {
      const ours = typesOf(info);
      for (const [field, type] of typesOf(theirs[state as State])) {
        const [title, name] = field.split(" ");
        if (title === "Keysizes" || omitted.test(name!) || ours.get(field) === type) continue;
        differences.push(`${state}: ${field} is ${ours.get(field)} instead of ${type}`);
      }
      for (const name of additions) assert.ok(info.includes(`\n${name}:`), name);
    }
    assert.deepEqual(differences, []);
  },
);

test("INFO follows a snapshot transfer and the loss of the leader", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  const { leader, late } = await cluster.leaveBehind();
  await using leading = await VirtualNode.start(cluster.time, {}, leader.durable.replica);
  const atLeader = leading.connect();
  await assertPositive(
    atLeader,
    "sync_partial_ok",
    "aof_base_size",
    "repl_backlog_active",
    "repl_backlog_size",
    "mem_replication_backlog",
  );
  const [first, length, offset] = await infoNumbers(
    atLeader,
    "repl_backlog_first_byte_offset",
    "repl_backlog_histlen",
    "master_repl_offset",
  );
  assert.equal(first! + length! - 1, offset);

  cluster.loses = (message) => message.type === "snapshotPiece" && message.offset > 0;
  await using following = await VirtualNode.start(
    cluster.time,
    {},
    (await cluster.startNode(late)).durable.replica,
  );
  const send = following.connect();
  await until(async () => (await infoNumbers(send, "master_sync_in_progress"))[0] === 1);
  await assertPositive(send, "master_sync_read_bytes", "master_sync_left_bytes");
  await sleep(cluster.time, 1100);
  await assertPositive(send, "master_link_down_since_seconds");
  assert.deepEqual(
    await infoNumbers(send, "master_sync_total_bytes"),
    await infoNumbers(atLeader, "aof_base_size"),
  );
  cluster.loses = () => false;
  await until(
    async () =>
      String(await infoNumbers(send, "master_sync_in_progress", "rdb_last_load_keys_loaded")) === "0,41",
  );
  await assertPositive(atLeader, "sync_full", "sync_partial_err");
  const link = ["master_last_io_seconds_ago", "master_link_down_since_seconds"];
  assert.deepEqual(await infoNumbers(send, ...link), [0, Number.NaN]);

  cluster.loses = () => true;
  await until(async () => (await infoNumbers(send, ...link))[0] === -1);
  await sleep(cluster.time, 1000);
  assert.deepEqual(await infoNumbers(send, ...link), [-1, 1]);
});

test("a member without followers reports no replication backlog", async () => {
  await using cluster = new ClusterRun(["n1"]);
  const { replica } = (await cluster.startNode("n1", { members: [voter("n1")] })).durable;
  await using node = await VirtualNode.start(cluster.time, {}, replica);
  const send = node.connect();
  await until(() => replica.leads);
  assert.deepEqual(await infoNumbers(send, "repl_backlog_active", "repl_backlog_size"), [0, 0]);
  await assertPositive(send, "master_repl_offset");
});

test("INFO reports fragmentation, and the records that defragmentation moves", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  const keys = Array.from({ length: 8000 }, (_, i) => `k${i}`);
  await send(keys.map((key) => `SETRANGE ${key} 4000 x`).join("; "));
  const [, info] = await send(`DEL ${keys.filter((_, i) => i % 2 === 0).join(" ")}; INFO memory`);
  assert.match(info!, /allocator_frag_bytes:\d{8}\r.*active_defrag_running:1/s);
  await until(async () => (await infoNumbers(send, "active_defrag_running"))[0] === 0);
  await assertPositive(send, "active_defrag_hits");
});

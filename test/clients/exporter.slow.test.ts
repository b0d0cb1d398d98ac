import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { Running } from "../support/command-line.ts";
import { requireProgram } from "../support/programs.ts";
import { poll } from "../support/until.ts";

const exporter = requireProgram("prometheus-redis-exporter");
const ids = ["n1", "n2", "n3"];

/** The metrics that Redis dashboards and alerts rely on. */
const usual = `
  uptime_in_seconds instance_info connected_clients blocked_clients config_maxclients config_maxmemory rejected_connections_total
  memory_used_bytes memory_used_rss_bytes memory_max_bytes mem_fragmentation_ratio cpu_user_seconds_total cpu_sys_seconds_total
  commands_processed_total commands_total commands_duration_seconds_total net_input_bytes_total net_output_bytes_total
  keyspace_hits_total keyspace_misses_total expired_keys_total evicted_keys_total connected_slaves master_repl_offset
  rdb_last_save_timestamp_seconds rdb_changes_since_last_save slowlog_length pubsub_channels connected_clients_details
`
  .trim()
  .split(/\s+/);

const exact = [
  "up 1",
  'exporter_last_scrape_error{err=""} 0',
  "cluster_state 1",
  "cluster_known_nodes 3",
  'db_keys{db="db0"} 3',
  'db_keys_expiring{db="db0"} 1',
  'key_size{db="db0",key="cart"} 2',
  'stream_length{db="db0",stream="jobs"} 1',
  'stream_group_messages_pending{db="db0",group="g",stream="jobs"} 1',
];

test("Prometheus' exporter for Redis reads every member without an error", exporter, async () => {
  await using cluster = await Cluster.start(...ids);
  for (const command of [
    "SET session 1 EX 1000",
    "HSET cart a 1 b 2",
    "HEXPIRE cart 1000 FIELDS 1 a",
    "XADD jobs * f v",
    "XGROUP CREATE jobs g 0",
    "XREADGROUP GROUP g ann STREAMS jobs >",
  ])
    await cluster.call("n1", ...command.split(" "));
  for (const id of ids) {
    // A member answers this when it has applied the writes.
    assert.equal(await cluster.call(id, "GET", "session"), "1");
    const { lines, log } = await scrape(cluster, id);
    const names = new Set(lines.map((line) => line.split(/[{ ]/)[0]));
    const missing = [
      ...usual.filter((name) => !names.has(`redis_${name}`)),
      ...exact.filter((line) => !lines.includes(`redis_${line}`)),
    ];
    assert.deepEqual(missing, [], id);
    assert.doesNotMatch(log, /level=(error|warn)/);
  }
});

/** Runs an exporter beside a member for one scrape. */
async function scrape(cluster: Cluster, id: string): Promise<{ lines: string[]; log: string }> {
  const address = `${cluster.hostOf(id)}:9121`;
  const places = [`-redis.addr=redis://${cluster.clientsOf(id)}`, `-web.listen-address=${address}`];
  const extras = ["-check-keys=cart", "-check-streams=jobs", "-export-client-list"];
  const running = new Running(exporter.path, [...places, ...extras], {});
  try {
    // The exporter logs this line just before it listens.
    await running.sees(/Providing metrics/, "stderr");
    const response = await poll(() => {
      assert.equal(running.process.exitCode ?? running.process.signalCode, null, running.stderr);
      return fetch(`http://${address}/metrics`).catch(() => undefined);
    });
    const lines = (await response.text()).split("\n");
    running.process.kill("SIGKILL");
    return { lines, log: (await running.ended).stderr };
  } finally {
    running.process.kill("SIGKILL");
  }
}

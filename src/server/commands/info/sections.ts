import { version } from "../../../base/version.ts";
import { redisVersionAt } from "../../../engine/version.ts";
import { commands } from "../../../protocol/commands/table.ts";
import { ownKeyspace } from "../../../replica/own-keys.ts";
import { isLedBySelf, redisTopologyOf, replicationId, type Topology } from "../../cluster/topology.ts";
import type { ClientContext, ServerContext } from "../../context.ts";
import { keyReads } from "../../stats/totals.ts";
import { followersOf } from "../cluster/replication.ts";
import { lastSaveMs } from "../persistence.ts";
import { modulesAt } from "./modules.ts";

export type Field = readonly [name: string, value: string | number];

/** A section of INFO. Its fields have Redis' names; fields without a counterpart are left out. */
export interface Section {
  readonly title: string;
  /** Whether INFO without arguments includes this section. */
  readonly isDefault: boolean;
  readonly fields: (server: ServerContext) => readonly Field[];
}

/** All sections, in the order in which INFO shows them. */
export const sections: readonly Section[] = [
  { title: "Server", isDefault: true, fields: serverFields },
  { title: "Clients", isDefault: true, fields: clientFields },
  { title: "Memory", isDefault: true, fields: memoryFields },
  { title: "Persistence", isDefault: true, fields: persistenceFields },
  { title: "Stats", isDefault: true, fields: statsFields },
  { title: "Replication", isDefault: true, fields: replicationFields },
  { title: "CPU", isDefault: true, fields: cpuFields },
  { title: "Modules", isDefault: true, fields: moduleFields },
  { title: "Commandstats", isDefault: false, fields: commandFields },
  { title: "Errorstats", isDefault: true, fields: errorFields },
  { title: "Latencystats", isDefault: false, fields: latencyFields },
  { title: "Cluster", isDefault: true, fields: clusterFields },
  { title: "Keyspace", isDefault: true, fields: keyspaceFields },
];

const daySeconds = 86_400;

function serverFields(server: ServerContext): Field[] {
  const { parts, port, clock, stats } = server;
  const upSeconds = Math.floor((clock.monotonicMs() - stats.startedMs) / 1000);
  return [
    ["redis_version", redisVersionAt(server.replica.store.version)],
    ["kvorum_version", version],
    ...(server.replica.store.shard.isSharded
      ? [["kvorum_shards", server.shards?.directory.map.length ?? 1] as const]
      : []),
    ["redis_mode", redisTopologyOf(server)?.isCluster ? "cluster" : "standalone"],
    ["os", parts.process.system],
    ["arch_bits", 64],
    ["process_id", parts.process.id],
    ["run_id", parts.runId],
    ["node_id", parts.nodeId],
    ["tcp_port", port],
    ["databases", server.engineSettings.databases],
    ["etcd_database", server.replica.store.etcdDatabase],
    ["server_time_usec", clock.wallMs() * 1000],
    ["uptime_in_seconds", upSeconds],
    ["uptime_in_days", Math.floor(upSeconds / daySeconds)],
  ];
}

function clientFields({ clients, clientsMax, tracking }: ServerContext): Field[] {
  return [
    ["connected_clients", clients.size],
    ["cluster_connections", 0],
    ["maxclients", clientsMax],
    ["client_recent_max_input_buffer", largest(clients.values(), ({ memory }) => memory.inputCapacityBytes)],
    ["client_recent_max_output_buffer", largest(clients.values(), outputCapacityBytes)],
    ["blocked_clients", count(clients.values(), ({ isBlocked }) => isBlocked)],
    ["tracking_clients", tracking.trackers.size],
    ["pubsub_clients", count(clients.values(), ({ state }) => state.isSubscribed)],
    ["watching_clients", count(clients.values(), ({ state }) => state.watched.all.length > 0)],
  ];
}

/** Returns the maximum of `bytesOf` over all clients. */
function largest(clients: Iterable<ClientContext>, bytesOf: (client: ClientContext) => number): number {
  let bytes = 0;
  for (const client of clients) bytes = Math.max(bytes, bytesOf(client));
  return bytes;
}

function outputCapacityBytes({ out, memory }: ClientContext): number {
  return out.buffer.length + memory.sendingBufferBytes;
}

function count(clients: Iterable<ClientContext>, matches: (client: ClientContext) => boolean): number {
  let matching = 0;
  for (const client of clients) if (matches(client)) matching++;
  return matching;
}

function memoryFields(server: ServerContext): Field[] {
  const { parts, stats, settings, replica, clientMemory } = server;
  server.releaser.collectGarbage();
  const used = server.usedBytes();
  const peak = Math.max(used, stats.peakBytes);
  const resident = parts.process.residentBytes();
  const { programBytes, dataBytes: dataset, etcdBytes } = server.budget.assess();
  const { scriptBytes, libraryBytes } = replica.store.scripting;
  return [
    ...bytesFields("used_memory", used),
    ...bytesFields("used_memory_rss", resident),
    ...bytesFields("used_memory_peak", peak),
    ["used_memory_peak_perc", percent(used, peak)],
    ["used_memory_overhead", used - dataset],
    ["used_memory_startup", programBytes],
    ["used_memory_dataset", dataset],
    ["used_memory_dataset_perc", percent(dataset, used)],
    ...bytesFields("total_system_memory", parts.process.systemBytes),
    // Lua values exist only while a script runs, so only the stored code counts.
    ...bytesFields("used_memory_lua", scriptBytes),
    ["used_memory_vm_eval", scriptBytes],
    ["used_memory_vm_functions", libraryBytes],
    ...bytesFields("used_memory_vm_total", scriptBytes + libraryBytes),
    ["used_memory_scripts_eval", scriptBytes],
    ["used_memory_functions", libraryBytes],
    ...bytesFields("used_memory_scripts", scriptBytes + libraryBytes),
    ["number_of_cached_scripts", replica.store.scripting.scripts],
    ["number_of_functions", replica.store.scripting.functions],
    ["number_of_libraries", replica.store.scripting.libraries],
    ...bytesFields("maxmemory", settings.maxmemoryBytes),
    ["maxmemory_policy", settings.maxmemoryPolicy],
    ["mem_fragmentation_ratio", (resident / Math.max(1, used)).toFixed(2)],
    ["mem_fragmentation_bytes", resident - used],
    ["mem_not_counted_for_evict", clientMemory.bytes + etcdBytes],
    ["mem_history", replica.store.history.bytes],
    ["lazyfree_pending_objects", 0],
    ["mem_clients_slaves", 0],
    ["mem_clients_normal", clientMemory.bytes],
  ];
}

function bytesFields(name: string, bytes: number): Field[] {
  return [
    [name, bytes],
    [`${name}_human`, humanBytes(bytes)],
  ];
}

/** Formats bytes as Redis does: 512B, 1.25M. */
function humanBytes(bytes: number): string {
  const power = bytes < 1024 ? 0 : Math.min(5, Math.floor(Math.log2(bytes) / 10));
  return power === 0 ? `${bytes}B` : `${(bytes / 1024 ** power).toFixed(2)}${"KMGTP"[power - 1]}`;
}

function percent(part: number, whole: number): string {
  return `${((part * 100) / Math.max(1, whole)).toFixed(2)}%`;
}

/**
 * Returns the Persistence section. Redis' rdb_* fields describe snapshots, and its aof_* fields the
 * write-ahead log. A snapshot compacts the log, so it also counts as a rewrite.
 */
function persistenceFields(server: ServerContext): Field[] {
  const { replica } = server;
  const { persistence, availability } = replica;
  const isLoading = !availability.hasData;
  const { count: saves = 0, startedMs = 0, lastDurationMs = -1000 } = persistence?.saves ?? {};
  const lastSeconds = Math.floor(lastDurationMs / 1000);
  const currentSeconds = persistence?.isSaving
    ? Math.floor((server.clock.monotonicMs() - startedMs) / 1000)
    : -1;
  const status = (persistence?.lastSaveOk ?? true) ? "ok" : "err";
  const fields: Field[] = [
    ["loading", isLoading ? 1 : 0],
    ["async_loading", 0],
    ["rdb_changes_since_last_save", persistence?.entriesSinceSave ?? replica.store.revision],
    ["rdb_bgsave_in_progress", persistence?.isSaving ? 1 : 0],
    ["rdb_last_save_time", Math.floor(lastSaveMs(server) / 1000)],
    ["rdb_last_bgsave_status", status],
    ["rdb_last_bgsave_time_sec", lastSeconds],
    ["rdb_current_bgsave_time_sec", currentSeconds],
    ["rdb_saves", saves],
    ["aof_enabled", persistence === undefined ? 0 : 1],
    ["aof_rewrite_in_progress", persistence?.isSaving ? 1 : 0],
    ["aof_rewrite_scheduled", 0],
    ["aof_last_rewrite_time_sec", lastSeconds],
    ["aof_current_rewrite_time_sec", currentSeconds],
    ["aof_last_bgrewrite_status", status],
    ["aof_rewrites", saves],
    ["aof_last_write_status", (persistence?.diskState ?? "ok") === "ok" ? "ok" : "err"],
  ];
  if (persistence === undefined) return fields;
  fields.push(["aof_current_size", persistence.logBytes]);
  fields.push(["fsync", persistence.fsync], ["disk_state", persistence.diskState]);
  fields.push(["log_retained_bytes", persistence.retainedBytes]);
  fields.push(["recoverable_from_time", Math.ceil(persistence.recoverableFromMs / 1000)]);
  const { scheduledBackups: backups, logArchive } = server.parts;
  if (backups !== undefined) {
    fields.push(["backup_last_time", Math.floor(backups.lastMs / 1000)]);
    fields.push(["backup_last_status", backups.isOk ? "ok" : "err"]);
  }
  if (logArchive !== undefined) {
    fields.push(["log_archive_status", logArchive.isOk ? "ok" : "err"]);
    fields.push(["log_archive_lag_seconds", Math.floor(logArchive.lagMs / 1000)]);
    fields.push(["log_archive_gaps", logArchive.gaps]);
  }
  if (isLoading) fields.push(["loading_loaded_perc", (persistence.loaded * 100).toFixed(2)]);
  return fields;
}

function statsFields(server: ServerContext): Field[] {
  const { stats, replica, loop, messages } = server;
  const { hits, misses } = keyReads(server);
  return [
    ["total_connections_received", stats.acceptedClients],
    ["total_commands_processed", stats.commandsProcessed],
    ["instantaneous_ops_per_sec", Math.round(stats.commandRate.perSecond)],
    ["total_net_input_bytes", stats.receivedBytes],
    ["total_net_output_bytes", stats.sentBytes],
    ["instantaneous_input_kbps", (stats.receivedRate.perSecond / 1024).toFixed(2)],
    ["instantaneous_output_kbps", (stats.sentRate.perSecond / 1024).toFixed(2)],
    ["rejected_connections", stats.rejectedClients],
    // Monitoring agents expect these. kvorum does not fork, and has no Redis replicas.
    ...["sync_full", "sync_partial_ok", "sync_partial_err", "latest_fork_usec", "total_forks"].map(
      (name): Field => [name, 0],
    ),
    ["migrate_cached_sockets", server.migrationTargets.size],
    ["expired_keys", replica.store.expiredKeys - stats.expiredKeysBefore],
    ["expired_subkeys", replica.store.expiredFields - stats.expiredFieldsBefore],
    ["evicted_keys", replica.store.evictedKeys - stats.evictedKeysBefore],
    ["evicted_clients", stats.evictedClients],
    ["keyspace_hits", hits],
    ["keyspace_misses", misses],
    ["read_lease_held", Number(replica.readLease?.isValid ?? false)],
    ["read_lease_hits", replica.readLease?.hits ?? 0],
    ["read_lease_misses", replica.readLease?.misses ?? 0],
    ["pubsub_channels", messages.topics.channel.size],
    ["pubsub_patterns", messages.topics.pattern.size],
    ["pubsubshard_channels", messages.topics.shard.size],
    ["tracking_total_keys", server.tracking.keys],
    ["tracking_total_items", server.tracking.copies],
    ["tracking_total_prefixes", server.tracking.prefixes.size],
    ["tracking_total_writes", server.tracking.writes],
    ["key_watches", server.watches.size],
    ["total_error_replies", stats.errorReplies],
    ["protocol_errors", stats.protocolErrors],
    ["client_output_buffer_limit_disconnections", stats.overflowedClients],
    ["acl_access_denied_auth", stats.denials.auth],
    ["acl_access_denied_cmd", stats.denials.command],
    ["acl_access_denied_key", stats.denials.key],
    ["acl_access_denied_channel", stats.denials.channel],
    ["eventloop_delay_max_ms", loop.delayMsMax.toFixed(2)],
  ];
}

/** Returns the Replication section. Offsets are log indexes, not byte offsets as in Redis. */
function replicationFields(server: ServerContext): Field[] {
  const topology = redisTopologyOf(server);
  return [
    ...(isLedBySelf(topology) ? leaderFields(topology) : followerFields(topology, server)),
    ["master_failover_state", "no-failover"],
    ["master_replid", replicationId(server)],
    ["master_replid2", "0".repeat(40)],
    ["master_repl_offset", topology?.self.index ?? 0],
    ["second_repl_offset", -1],
    ["repl_backlog_active", 0],
    ["repl_backlog_size", 0],
    ["repl_backlog_first_byte_offset", 0],
    ["repl_backlog_histlen", 0],
  ];
}

function leaderFields(topology: Topology): Field[] {
  const followers = followersOf(topology);
  return [
    ["role", "master"],
    ["connected_slaves", followers.length],
    ...followers.map(({ client, link, index, silentMs }, i): Field => {
      const state = link === "loading" ? "send_bulk" : "online";
      const lag = Math.floor(silentMs / 1000);
      return [
        `slave${i}`,
        `ip=${client!.host},port=${client!.port},state=${state},offset=${index},lag=${lag}`,
      ];
    }),
  ];
}

function followerFields(topology: Topology | undefined, { replica, settings }: ServerContext): Field[] {
  const leader = topology?.leader;
  const offset = topology?.self.index ?? 0;
  return [
    ["role", "slave"],
    ["master_host", leader?.client?.host ?? ""],
    ["master_port", leader?.client?.port ?? 0],
    ["master_link_status", leader === undefined ? "down" : "up"],
    ["master_last_io_seconds_ago", leader === undefined ? -1 : 0],
    ["master_sync_in_progress", replica.availability.hasData ? 0 : 1],
    ["slave_read_repl_offset", offset],
    ["slave_repl_offset", offset],
    ["slave_priority", 100],
    ["slave_read_only", settings.redirect === "moved" ? 1 : 0],
    ["replica_announced", 1],
    ["connected_slaves", 0],
  ];
}

/** `cluster_enabled` is 1 if this node presents itself as a Redis Cluster. */
function clusterFields(server: ServerContext): Field[] {
  return [["cluster_enabled", redisTopologyOf(server)?.isCluster ? 1 : 0]];
}

function cpuFields({ parts }: ServerContext): Field[] {
  const { user, system } = parts.process.cpuSeconds();
  return [
    ["used_cpu_sys", system.toFixed(6)],
    ["used_cpu_user", user.toFixed(6)],
    ["used_cpu_sys_children", "0.000000"],
    ["used_cpu_user_children", "0.000000"],
  ];
}

function moduleFields({ replica }: ServerContext): Field[] {
  return modulesAt(replica.store.version).map(({ name, version }) => [
    "module",
    `name=${name},ver=${version},api=1,filters=0,usedby=[],using=[],options=[handle-io-errors]`,
  ]);
}

/** Returns the Commandstats section. For small, fast commands, `usec` is estimated by sampling. */
function commandFields({ stats }: ServerContext): Field[] {
  const { calls, rejected, failed } = stats;
  return commands
    .filter(({ id }) => calls[id]! > 0 || rejected[id]! > 0)
    .map(({ id, fullName }) => {
      const micros = stats.spentMs[id]! * 1000;
      return [
        `cmdstat_${fullName}`,
        `calls=${calls[id]},usec=${Math.round(micros)},usec_per_call=${(micros / Math.max(1, stats.timedCalls[id]!)).toFixed(2)}` +
          `,rejected_calls=${rejected[id]},failed_calls=${failed[id]}`,
      ];
    });
}

/** Returns the Latencystats section. */
function latencyFields({ stats, settings }: ServerContext): Field[] {
  if (!settings.tracksLatency) return [];
  return commands.flatMap(({ id, fullName }): Field[] => {
    const times = stats.durations[id];
    if (times === undefined) return [];
    const shown = settings.latencyPercentiles.map(
      (percent) => `p${percent}=${times.micros(percent / 100).toFixed(3)}`,
    );
    return [[`latency_percentiles_usec_${fullName}`, shown.join()]];
  });
}

function errorFields({ stats }: ServerContext): Field[] {
  return [...stats.errors].map(([code, count]) => [`errorstat_${code}`, `count=${count}`]);
}

function keyspaceFields({ replica }: ServerContext): Field[] {
  const found: Field[] = [];
  for (let db = 0; db < replica.store.settings.databases; db++) {
    const { keys, expires, expiringHashes } = ownKeyspace(replica, db);
    // `subexpiry` is omitted when it is 0, because parsers written for Redis 7.2 do not know it.
    const more = expiringHashes === 0 ? "" : `,subexpiry=${expiringHashes}`;
    if (keys > 0) found.push([`db${db}`, `keys=${keys},expires=${expires},avg_ttl=0${more}`]);
  }
  return found;
}

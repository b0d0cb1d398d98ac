import type { DatabaseUsage } from "../base/memory/database-usage.ts";
import { type Labels, MetricsText, type Sample } from "../base/metrics-text.ts";
import { version } from "../base/version.ts";
import { commands } from "../protocol/commands/table.ts";
import { diskAlmostFull, diskFull } from "../replica/errors.ts";
import { ownKeyspace } from "../replica/own-keys.ts";
import { stallTexts, unreadiness } from "../server/cluster/readiness.ts";
import { type Topology, topologyOf } from "../server/cluster/topology.ts";
import { lastSaveMs } from "../server/commands/persistence.ts";
import type { ServerContext } from "../server/context.ts";
import { indexTotalsOf } from "../server/stats/index-totals.ts";
import { databaseUsageOf, keyReads } from "../server/stats/totals.ts";
import { userLabel } from "../server/stats/user-stats.ts";
import { endedConnectionsOf } from "./refusals.ts";
import { isSplitting } from "./shard-observer.ts";

/** Renders all metrics of a node for Prometheus. docs/operations/monitoring.md lists the ones to alert on. */
export function metricsOf(server: ServerContext): string {
  const text = new MetricsText();
  aboutProcess(text, server);
  aboutClients(text, server);
  aboutCommands(text, server);
  aboutUsers(text, server);
  server.stats.etcd?.writeTo(text);
  aboutData(text, server);
  aboutDatabases(text, server);
  aboutIndexes(text, server);
  aboutCluster(text, server);
  aboutShards(text, server);
  aboutDisk(text, server);
  aboutStateCheck(text, server);
  return text.toString();
}

function aboutProcess(text: MetricsText, server: ServerContext): void {
  const { parts, stats, loop, replica } = server;
  const { stall } = replica;
  const { user, system } = parts.process.cpuSeconds();
  text
    .gauge("kvorum_info", "The running version and the node ID.", [1, { version, node: parts.nodeId }])
    .gauge("kvorum_ready", "Whether the node serves reads and writes.", [unreadiness(server) === ""])
    .gauge(
      "kvorum_stalled_seconds",
      "For how long a stalled node has been unable to complete requests, by cause.",
      ...Object.keys(stallTexts).map(
        (cause): Sample => [cause === stall?.cause ? stall.ms / 1000 : 0, { cause }],
      ),
    )
    .gauge("process_start_time_seconds", "Start time of the process, in Unix seconds.", [
      stats.startedWallMs / 1000,
    ])
    .counter("process_cpu_seconds_total", "Total user and system CPU time.", [user + system])
    .gauge("process_resident_memory_bytes", "Resident memory size of the process.", [
      parts.process.residentBytes(),
    ])
    .gauge("kvorum_event_loop_delay_seconds_max", "Longest event loop delay in about the last minute.", [
      loop.recentDelayMsMax / 1000,
    ])
    .gauge("kvorum_cpu_delay_seconds", "Mean wait of writes for CPU time that has lasted for 15 seconds.", [
      (parts.health?.readings?.cpuDelayMs ?? 0) / 1000,
    ])
    .counter(
      "kvorum_pauses_total",
      "Times that the node was blocked, or waited for a long command, for 250 ms or more.",
      [replica.pauses?.longCount ?? 0],
    )
    .counter("kvorum_pause_seconds_total", "Total duration of those pauses.", [
      (replica.pauses?.longMs ?? 0) / 1000,
    ])
    .gauge("kvorum_read_lease_held", "Whether the node holds a read lease.", [
      Number(replica.readLease?.isValid ?? false),
    ])
    .counter("kvorum_read_lease_hits_total", "Reads in lease mode that found a valid lease.", [
      replica.readLease?.hits ?? 0,
    ])
    .counter("kvorum_read_lease_misses_total", "Reads in lease mode that fell back to linearizable.", [
      replica.readLease?.misses ?? 0,
    ]);
}

function aboutClients(text: MetricsText, server: ServerContext): void {
  const { clients, stats, clientMemory, messages } = server;
  const blocked = [...clients.values()].filter(({ isBlocked }) => isBlocked).length;
  const tlsFiles = Object.entries(server.parts.tls?.expiry() ?? {});
  text
    .gauge("kvorum_clients", "Connected clients.", [clients.size])
    .gauge("kvorum_clients_max", "Maximum number of connected clients (maxclients).", [server.clientsMax])
    .gauge("kvorum_clients_blocked", "Clients waiting in a blocking command such as BLPOP.", [blocked])
    .gauge("kvorum_clients_memory_bytes", "Memory used by in-flight requests and replies.", [
      clientMemory.bytes,
    ])
    .counter("kvorum_connections_total", "Client connections accepted.", [stats.acceptedClients])
    .counter(
      "kvorum_connections_ended_total",
      "Connections rejected or closed by the node, by reason.",
      ...endedConnectionsOf(server).map(([reason, count]): Sample => [count, { reason }]),
    )
    .counter(
      "kvorum_logins_failed_total",
      "Failed logins on all ports, by reason: wrong credentials or too many pending logins.",
      [stats.wrongLogins, { reason: "wrong" }],
      [stats.busyLogins, { reason: "busy" }],
    )
    .gauge(
      "kvorum_certificate_expiry_time_seconds",
      "Expiry time of the certificates in each TLS file, in Unix seconds.",
      ...tlsFiles.map(([file, { atMs }]): Sample => [atMs / 1000, { file }]),
    )
    .gauge(
      "kvorum_certificate_warning_time_seconds",
      "Time from which a certificate in each TLS file is due for renewal, in Unix seconds.",
      ...tlsFiles.map(
        ([file, { inUse }]): Sample => [
          Math.min(...inUse.map(({ warningAtMs }) => warningAtMs)) / 1000,
          { file },
        ],
      ),
    )
    .counter("kvorum_received_bytes_total", "Bytes received from clients.", [stats.receivedBytes])
    .counter("kvorum_sent_bytes_total", "Bytes sent to clients.", [stats.sentBytes])
    .gauge("kvorum_pubsub_channels", "Channels that have subscribers.", [messages.topics.channel.size])
    .gauge("kvorum_pubsub_patterns", "Patterns that have subscribers.", [messages.topics.pattern.size]);
}

function aboutCommands(text: MetricsText, { stats, replica }: ServerContext): void {
  const byCommand = (counts: Float64Array): Sample[] =>
    commands.flatMap(({ id, fullName }) => (counts[id]! > 0 ? [[counts[id]!, { command: fullName }]] : []));
  text
    .counter("kvorum_commands_total", "Commands executed.", ...byCommand(stats.calls))
    .counter("kvorum_commands_failed_total", "Commands that returned an error.", ...byCommand(stats.failed))
    .counter(
      "kvorum_commands_refused_total",
      "Commands rejected before execution.",
      ...byCommand(stats.rejected),
    )
    .counter(
      "kvorum_errors_total",
      "Error replies, by error code.",
      ...[...stats.errors].map(([code, count]): Sample => [count, { code }]),
    )
    .histogram(
      "kvorum_command_duration_seconds",
      "Command execution time. Small, fast commands are sampled.",
      ...commands.flatMap(({ id, fullName }) => {
        const times = stats.durations[id];
        return times === undefined ? [] : [[times, { command: fullName }] as const];
      }),
    );
  if (replica.writeTimes === undefined) return;
  text.histogram(
    "kvorum_write_duration_seconds",
    "Write latency, until a quorum has the write on disk and it is acknowledged.",
    [replica.writeTimes],
  );
}

function aboutUsers(text: MetricsText, { stats }: ServerContext): void {
  const users = stats.users.all.map(([name, usage]) => ({ user: userLabel(name), usage }));
  text
    .counter(
      "kvorum_user_commands_total",
      "Commands and etcd requests executed, by user.",
      ...users.map(({ user, usage }): Sample => [usage.calls, { user }]),
    )
    .counter(
      "kvorum_user_cpu_seconds_total",
      "Their execution time on this node, by user. Small, fast commands are sampled.",
      ...users.map(({ user, usage }): Sample => [usage.spentMs / 1000, { user }]),
    );
}

function aboutData(text: MetricsText, server: ServerContext): void {
  const { replica, settings, stats } = server;
  const { store } = replica;
  const { hits, misses } = keyReads(server);
  const databases = Array.from({ length: replica.store.settings.databases }, (_, db) => ({
    db,
    ...ownKeyspace(replica, db),
  }));
  const filled = databases.filter(({ db, keys }) => db === 0 || keys > 0);
  text
    .gauge(
      "kvorum_keys",
      "Keys, by database.",
      ...filled.map(({ db, keys }): Sample => [keys, { db: `${db}` }]),
    )
    .gauge(
      "kvorum_keys_with_expiry",
      "Keys with a TTL, by database.",
      ...filled.map(({ db, expires }): Sample => [expires, { db: `${db}` }]),
    )
    .gauge("kvorum_revision", "Current revision of the data, which increases with each change.", [
      store.revision,
    ])
    .gauge("kvorum_memory_data_bytes", "Memory used by the data.", [store.residentBytes])
    .gauge(
      "kvorum_memory_used_bytes",
      "Memory used by the process baseline, the data and client buffers. Client buffers do not count toward maxmemory.",
      [server.usedBytes() + store.eviction.looseBytes + server.budget.assess().uncountedHistoryBytes],
    )
    .gauge(
      "kvorum_memory_etcd_bytes",
      "The part of the used memory that a reserved etcd database and its history take. It does not count toward maxmemory.",
      [server.budget.assess().etcdBytes],
    )
    .gauge("kvorum_memory_max_bytes", "The maxmemory setting, or 0 for no limit.", [settings.maxmemoryBytes])
    .gauge(
      "kvorum_memory_reusable_bytes",
      "The part of the used memory that deleted keys have freed for new ones.",
      [store.eviction.looseBytes],
    )
    .gauge("kvorum_memory_evictable", "Whether eviction can free memory for writes.", [
      server.evictor.canEvict,
    ])
    .counter("kvorum_keys_expired_total", "Keys removed because they expired.", [
      store.expiredKeys - stats.expiredKeysBefore,
    ])
    .counter("kvorum_keys_evicted_total", "Keys evicted to free memory.", [
      store.evictedKeys - stats.evictedKeysBefore,
    ])
    .counter(
      "kvorum_key_reads_total",
      "Key lookups, by whether the key was found.",
      [hits, { found: "yes" }],
      [misses, { found: "no" }],
    );
}

function aboutDatabases(text: MetricsText, server: ServerContext): void {
  const databases = databaseUsageOf(server);
  const each = (field: Exclude<keyof DatabaseUsage, "policy">, labels: Labels = {}): Sample[] =>
    databases.map((usage) => [usage[field], { db: `${usage.db}`, ...labels }]);
  text
    .gauge(
      "kvorum_database_memory_bytes",
      "Memory used by each database and its indexes.",
      ...each("usedBytes"),
    )
    .gauge(
      "kvorum_database_memory_max_bytes",
      "A database's own limit, or 0 for none.",
      ...each("limitBytes"),
    )
    .gauge(
      "kvorum_database_almost_full",
      "Whether keys that cannot be evicted take more than 90 % of a database's own limit.",
      ...each("isNearlyFull"),
    )
    .counter("kvorum_database_keys_evicted_total", "Keys evicted, by database.", ...each("evictedKeys"))
    .counter(
      "kvorum_database_key_reads_total",
      "Key lookups, by database and by whether the key was found.",
      ...each("hits", { found: "yes" }),
      ...each("misses", { found: "no" }),
    );
}

function aboutIndexes(text: MetricsText, { replica }: ServerContext): void {
  const { count, building, paused, bytes } = indexTotalsOf(replica.store);
  text
    .gauge(
      "kvorum_search_indexes",
      "Search indexes, by state. A build pauses at maxmemory.",
      [count - building - paused, { state: "ready" }],
      [building, { state: "building" }],
      [paused, { state: "paused" }],
    )
    .gauge("kvorum_memory_search_bytes", "The part of the data's memory that search indexes use.", [bytes]);
}

function aboutCluster(text: MetricsText, server: ServerContext): void {
  const { status, leads, appliedIndex = 0, administration } = server.replica;
  const lags = administration?.lags;
  const topology = topologyOf(server);
  const { leader, members = [], term = 0, self } = topology ?? {};
  text
    .gauge("kvorum_leads", "Whether this node is the leader.", [leads])
    .gauge("kvorum_has_leader", "Whether this node knows a leader.", [leader !== undefined])
    .gauge("kvorum_votes", "Whether this node is a voter.", [self?.isVoter === true])
    .gauge("kvorum_clock_offset_seconds", "How far this node's clock is ahead of the voters' median.", [
      (server.parts.health?.readings?.clockOffsetMs ?? 0) / 1000,
    ])
    .gauge("kvorum_term", "Current Raft term, which increases with each election.", [term])
    .gauge(
      "kvorum_members",
      "Members of the cluster.",
      [members.filter(({ isVoter }) => isVoter).length, { kind: "voter" }],
      [members.filter(({ isVoter }) => !isVoter).length, { kind: "learner" }],
    );
  if (status === undefined) return;
  text
    .gauge("kvorum_log_last_index", "Index of the last entry in this node's log.", [status.lastIndex])
    .gauge("kvorum_log_commit_index", "Index of the last committed entry.", [status.commitIndex])
    .gauge("kvorum_log_applied_index", "Index of the last entry applied on this node.", [appliedIndex])
    .gauge(
      "kvorum_member_lag_entries",
      "Log entries that each member has not applied. Reported by the leader.",
      ...(leads ? lagsOf(topology, ({ id }) => lags?.get(id)?.entries ?? status.lastIndex) : []),
    )
    .gauge(
      "kvorum_member_silent_seconds",
      "Time since the leader last heard from each member.",
      ...(leads ? lagsOf(topology, ({ silentMs }) => silentMs / 1000) : []),
    );
}

function aboutShards(text: MetricsText, server: ServerContext): void {
  const { shard, first, last } = server.replica.store.shard.ownership;
  const map = server.shards?.directory.map ?? [];
  text
    .gauge("kvorum_shard", "The number of this member's shard.", [shard])
    .gauge("kvorum_shard_first_slot", "The first hash slot of this member's shard.", [first])
    .gauge("kvorum_shard_slots", "Hash slots that this member's shard owns.", [last - first + 1])
    .gauge("kvorum_shard_splitting", "Whether this member takes part in a split.", [isSplitting(server)])
    .gauge("kvorum_shards", "Shards in the cluster.", [Math.max(1, map.length)])
    .gauge(
      "kvorum_shards_lacking_voters",
      "Shards with fewer voters than intended, at the leader of shard 0.",
      [server.shards?.controller.voterShortages().length ?? 0],
    )
    .gauge("kvorum_shards_unreachable", "Shards of which no member answers this member.", [
      map.filter(({ isReachable }) => !isReachable).length,
    ]);
}

function lagsOf(
  topology: Topology | undefined,
  lag: (member: Topology["members"][number]) => number,
): Sample[] {
  const others = (topology?.members ?? []).filter((member) => member !== topology?.self);
  return others.map((member) => [lag(member), { member: member.id }]);
}

function aboutStateCheck(text: MetricsText, server: ServerContext): void {
  const check = server.replica.persistence?.stateCheck;
  if (check === undefined) return;
  text
    .gauge(
      "kvorum_state_corrupt",
      "Whether this member's data differs from the majority's and awaits repair.",
      [check.alarm === "corrupt"],
    )
    .gauge("kvorum_state_mismatch", "Whether members have different data and there is no majority.", [
      check.alarm === "mismatch",
    ])
    .counter(
      "kvorum_state_checks_passed_total",
      "State checks in which this member agreed with the majority.",
      [check.passed],
    )
    .counter("kvorum_state_checks_failed_total", "State checks that raised an alarm at this member.", [
      check.failed,
    ])
    .counter("kvorum_state_repairs_total", "Times this member replaced corrupt data with a snapshot.", [
      check.repairs,
    ])
    .counter("kvorum_state_check_seconds_total", "Time spent on hashing the state.", [check.costMs / 1000])
    .gauge(
      "kvorum_state_check_time_seconds",
      "When this member last passed a state check, in Unix seconds.",
      [check.passedWallMs / 1000],
    );
}

function aboutDisk(text: MetricsText, server: ServerContext): void {
  const { persistence, unavailability } = server.replica;
  if (persistence === undefined) return;
  const { logWriteTimes } = persistence;
  const { scheduledBackups, logArchive, health } = server.parts;
  const { diskSpace, diskDelayMs = 0 } = health?.readings ?? {};
  if (diskSpace !== undefined && Number.isFinite(diskSpace.availableBytes))
    text
      .gauge("kvorum_disk_available_bytes", "Free space on the data volume, plus its retained logs.", [
        diskSpace.availableBytes,
      ])
      .gauge("kvorum_disk_needed_bytes", "The available space below which it counts as low.", [
        diskSpace.neededBytes,
      ]);
  text
    .gauge("kvorum_disk_delay_seconds", "Mean latency of log writes that has lasted for 15 seconds.", [
      diskDelayMs / 1000,
    ])
    .gauge("kvorum_disk_ok", "Whether the disk is healthy.", [persistence.diskState === "ok"])
    .gauge("kvorum_disk_full", "Whether writes are rejected for lack of disk space.", [
      unavailability === diskAlmostFull || unavailability === diskFull,
    ])
    .gauge("kvorum_log_bytes", "Size of the log on disk.", [persistence.logBytes])
    .gauge("kvorum_log_retained_bytes", "Size of the files kept for point-in-time recovery.", [
      persistence.retainedBytes,
    ])
    .gauge(
      "kvorum_recoverable_from_time_seconds",
      "Earliest time that can be recovered from the data directory, in Unix seconds.",
      [persistence.recoverableFromMs / 1000],
    )
    .gauge("kvorum_recovery_window_short", "Whether recovery reaches back less far than configured.", [
      persistence.isRetentionShort || [scheduledBackups, logArchive].some((one) => one?.isWindowShort),
    ])
    .gauge("kvorum_snapshot_time_seconds", "When the last snapshot was finished, in Unix seconds.", [
      lastSaveMs(server) / 1000,
    ])
    .gauge("kvorum_snapshot_ok", "Whether the last snapshot succeeded.", [persistence.lastSaveOk])
    .gauge("kvorum_snapshot_running", "Whether a snapshot is being written.", [persistence.isSaving])
    .gauge("kvorum_snapshot_entries_since", "Log entries since the last snapshot.", [
      persistence.entriesSinceSave,
    ]);
  if (scheduledBackups !== undefined)
    text
      .gauge("kvorum_backup_time_seconds", "When the last backup was made, in Unix seconds.", [
        scheduledBackups.lastMs / 1000,
      ])
      .gauge("kvorum_backup_ok", "Whether the last backup succeeded.", [scheduledBackups.isOk]);
  if (logArchive !== undefined)
    text
      .gauge("kvorum_log_archive_ok", "Whether the log is being archived.", [logArchive.isOk])
      .gauge("kvorum_log_archive_lag_seconds", "Time since the log archive was last complete.", [
        logArchive.lagMs / 1000,
      ])
      .counter("kvorum_log_archive_gaps_total", "Gaps in the log archive.", [logArchive.gaps]);
  if (logWriteTimes !== undefined)
    text.histogram("kvorum_log_write_duration_seconds", "Latency of log writes to disk.", [logWriteTimes]);
}

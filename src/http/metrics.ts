import { limits } from "../base/limits.ts";
import { MetricsText, type Sample } from "../base/metrics-text.ts";
import { version } from "../base/version.ts";
import { commands } from "../protocol/commands/table.ts";
import { diskAlmostFull, diskFull } from "../replica/trouble.ts";
import { unreadiness } from "../server/cluster/readiness.ts";
import { type Standing, standingOf } from "../server/cluster/standing.ts";
import { lastSaveMs } from "../server/commands/persistence.ts";
import type { ServerContext } from "../server/context.ts";
import { endedConnectionsOf } from "./refusals.ts";

/** All figures of a node, for Prometheus. docs/operations/monitoring.md says which of them call for action. */
export function metricsOf(server: ServerContext): string {
  const text = new MetricsText();
  aboutProcess(text, server);
  aboutClients(text, server);
  aboutCommands(text, server);
  server.stats.etcd?.writeTo(text);
  aboutData(text, server);
  aboutCluster(text, server);
  aboutDisk(text, server);
  aboutStateCheck(text, server);
  return text.toString();
}

function aboutProcess(text: MetricsText, server: ServerContext): void {
  const { parts, stats, loop } = server;
  const { user, system } = parts.process.cpuSeconds();
  text
    .gauge("kvorum_info", "The release that runs, and the id of the node.", [
      1,
      { version, node: parts.nodeId },
    ])
    .gauge("kvorum_ready", "Whether the node takes reads and writes.", [unreadiness(server) === ""])
    .gauge("process_start_time_seconds", "When the process started, in seconds since 1970.", [
      stats.startedWallMs / 1000,
    ])
    .counter("process_cpu_seconds_total", "Processor time that the process has used.", [user + system])
    .gauge("process_resident_memory_bytes", "Memory of the process.", [parts.process.residentBytes()])
    .gauge(
      "kvorum_event_loop_delay_seconds_max",
      "The longest time for which all clients had to wait, in the last minute or so.",
      [loop.recentDelayMsMax / 1000],
    );
}

function aboutClients(text: MetricsText, server: ServerContext): void {
  const { clients, settings, stats, clientMemory, messages } = server;
  const blocked = [...clients.values()].filter(({ isBlocked }) => isBlocked).length;
  text
    .gauge("kvorum_clients", "Connected clients.", [clients.size])
    .gauge("kvorum_clients_max", "How many clients may be connected: maxclients.", [settings.maxclients])
    .gauge("kvorum_clients_blocked", "Clients that wait in BLPOP or another command that blocks.", [blocked])
    .gauge("kvorum_clients_memory_bytes", "Memory of requests and replies under way.", [clientMemory.bytes])
    .counter("kvorum_connections_total", "Connections of clients.", [stats.acceptedClients])
    .counter(
      "kvorum_connections_ended_total",
      "Connections that the node has refused or cut off, by reason.",
      ...endedConnectionsOf(server).map(([reason, count]): Sample => [count, { reason }]),
    )
    .counter(
      "kvorum_logins_failed_total",
      "Logins at any port that have failed: by a wrong name or password, or since too many others waited.",
      [stats.wrongLogins, { reason: "wrong" }],
      [stats.busyLogins, { reason: "busy" }],
    )
    .gauge(
      "kvorum_certificate_expiry_time_seconds",
      "When the certificates in a file for TLS expire, in seconds since 1970.",
      ...Object.entries(server.parts.tls?.certificates.expiryMs ?? {}).map(
        ([file, ms]): Sample => [ms / 1000, { file }],
      ),
    )
    .counter("kvorum_received_bytes_total", "Bytes from clients.", [stats.receivedBytes])
    .counter("kvorum_sent_bytes_total", "Bytes to clients.", [stats.sentBytes])
    .gauge("kvorum_pubsub_channels", "Channels that have subscribers.", [messages.topics.channel.size])
    .gauge("kvorum_pubsub_patterns", "Patterns that have subscribers.", [messages.topics.pattern.size]);
}

function aboutCommands(text: MetricsText, { stats, replica }: ServerContext): void {
  const byCommand = (counts: Float64Array): Sample[] =>
    commands.flatMap(({ id, fullName }) => (counts[id]! > 0 ? [[counts[id]!, { command: fullName }]] : []));
  text
    .counter("kvorum_commands_total", "Commands that were carried out.", ...byCommand(stats.calls))
    .counter(
      "kvorum_commands_failed_total",
      "Commands that were answered with an error.",
      ...byCommand(stats.failed),
    )
    .counter(
      "kvorum_commands_refused_total",
      "Commands that were refused before they began.",
      ...byCommand(stats.rejected),
    )
    .counter(
      "kvorum_errors_total",
      "Errors that clients got, by the first word.",
      ...[...stats.errors].map(([code, count]): Sample => [count, { code }]),
    )
    .histogram(
      "kvorum_command_duration_seconds",
      "Time that the node has spent on a command. Small fast commands are estimated from a part of them.",
      ...commands.flatMap(({ id, fullName }) => {
        const times = stats.durations[id];
        return times === undefined ? [] : [[times, { command: fullName }] as const];
      }),
    );
  if (replica.writeTimes === undefined) return;
  text.histogram(
    "kvorum_write_duration_seconds",
    "Time from a write until enough members have it on their disks and it is answered.",
    [replica.writeTimes],
  );
}

function aboutData(text: MetricsText, server: ServerContext): void {
  const { replica, settings, stats } = server;
  const { store } = replica;
  const { hits, misses } = server.keyReads();
  const databases = Array.from({ length: limits.databases }, (_, db) => ({ db, ...store.keyspace(db) }));
  const filled = databases.filter(({ db, keys }) => db === 0 || keys > 0);
  text
    .gauge(
      "kvorum_keys",
      "Keys, by database.",
      ...filled.map(({ db, keys }): Sample => [keys, { db: `${db}` }]),
    )
    .gauge(
      "kvorum_keys_with_expiry",
      "Keys that have a time to live, by database.",
      ...filled.map(({ db, expires }): Sample => [expires, { db: `${db}` }]),
    )
    .gauge("kvorum_revision", "How many changes the data has had.", [store.revision])
    .gauge("kvorum_memory_data_bytes", "Memory of the data.", [store.residentBytes])
    .gauge("kvorum_memory_used_bytes", "Memory in use, as it counts for maxmemory.", [server.usedBytes()])
    .gauge("kvorum_memory_max_bytes", "The setting maxmemory; 0: no limit.", [settings.maxmemoryBytes])
    .counter("kvorum_keys_expired_total", "Keys that were removed when their time was over.", [
      store.expiredKeys - stats.expiredKeysBefore,
    ])
    .counter("kvorum_keys_evicted_total", "Keys that were removed to make room.", [
      store.evictedKeys - stats.evictedKeysBefore,
    ])
    .counter(
      "kvorum_key_reads_total",
      "Keys that clients have looked up.",
      [hits, { found: "yes" }],
      [misses, { found: "no" }],
    );
}

function aboutCluster(text: MetricsText, server: ServerContext): void {
  const { status, leads } = server.replica;
  const standing = standingOf(server);
  const { leader, members = [], term = 0, self } = standing ?? {};
  text
    .gauge("kvorum_leads", "Whether this node leads.", [leads])
    .gauge("kvorum_has_leader", "Whether this node knows a leader.", [leader !== undefined])
    .gauge("kvorum_votes", "Whether this node is a voter.", [self?.isVoter === true])
    .gauge("kvorum_term", "The number of the term: it grows with each election.", [term])
    .gauge(
      "kvorum_members",
      "Members of the cluster.",
      [members.filter(({ isVoter }) => isVoter).length, { kind: "voter" }],
      [members.filter(({ isVoter }) => !isVoter).length, { kind: "learner" }],
    );
  if (status === undefined) return;
  text
    .gauge("kvorum_log_last_index", "The last entry of this node's log.", [status.lastIndex])
    .gauge("kvorum_log_commit_index", "The last entry that a majority has.", [status.commitIndex])
    .gauge("kvorum_log_applied_index", "The last entry whose writes clients of this node can read.", [
      status.applyIndex,
    ])
    .gauge(
      "kvorum_member_lag_entries",
      "Entries that another member does not have yet, as the leader knows it.",
      ...(leads ? lagsOf(standing, ({ index }) => Math.max(0, status.lastIndex - index)) : []),
    )
    .gauge(
      "kvorum_member_silent_seconds",
      "Time since the leader has heard from another member.",
      ...(leads ? lagsOf(standing, ({ silentMs }) => silentMs / 1000) : []),
    );
}

function lagsOf(
  standing: Standing | undefined,
  lag: (member: Standing["members"][number]) => number,
): Sample[] {
  const others = (standing?.members ?? []).filter((member) => member !== standing?.self);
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
      "When this member last passed a state check, in seconds since 1970.",
      [check.passedWallMs / 1000],
    );
}

function aboutDisk(text: MetricsText, server: ServerContext): void {
  const { persistence, trouble } = server.replica;
  if (persistence === undefined) return;
  const { logWriteTimes } = persistence;
  const { scheduledBackups } = server.parts;
  text
    .gauge("kvorum_disk_ok", "Whether the disk works.", [persistence.diskState === "ok"])
    .gauge("kvorum_disk_full", "Whether writes are refused for want of room.", [
      trouble === diskAlmostFull || trouble === diskFull,
    ])
    .gauge("kvorum_log_bytes", "Size of the log on the disk.", [persistence.logBytes])
    .gauge("kvorum_snapshot_time_seconds", "When the last snapshot was finished, in seconds since 1970.", [
      lastSaveMs(server) / 1000,
    ])
    .gauge("kvorum_snapshot_ok", "Whether the last snapshot could be written.", [persistence.lastSaveOk])
    .gauge("kvorum_snapshot_running", "Whether a snapshot is being written.", [persistence.isSaving])
    .gauge("kvorum_snapshot_entries_since", "Entries of the log since the last snapshot.", [
      persistence.entriesSinceSave,
    ]);
  if (scheduledBackups !== undefined)
    text
      .gauge("kvorum_backup_time_seconds", "When the last backup was made, in seconds since 1970.", [
        scheduledBackups.lastMs / 1000,
      ])
      .gauge("kvorum_backup_ok", "Whether the last backup could be made.", [scheduledBackups.isOk]);
  if (logWriteTimes !== undefined)
    text.histogram("kvorum_log_write_duration_seconds", "Time that the disk takes for a write of the log.", [
      logWriteTimes,
    ]);
}

import { commandNamed } from "../../../../protocol/commands/table.ts";
import type { ServerContext } from "../../../context.ts";
import type { Rate } from "../../../stats/stats.ts";
import { isMemoryFull, keyReads, totalsSinceReset } from "../../../stats/totals.ts";
import { type Field, zeros } from "./field.ts";

export function statsFields(server: ServerContext): Field[] {
  const { stats, replica, loop, messages } = server;
  const { hits, misses } = keyReads(server);
  const totals = totalsSinceReset(server);
  const nowMs = server.coarseMs;
  stats.sampleFullness(nowMs, isMemoryFull(server));
  const fullMs = nowMs - (stats.fullSinceMs ?? nowMs);
  const iterationsPerSecond = stats.iterationRate.perSecond;
  const slow = server.commandLogs.slow.totals;
  return [
    ["total_connections_received", stats.acceptedClients],
    ["total_commands_processed", stats.commandsProcessed],
    ["instantaneous_ops_per_sec", Math.round(stats.commandRate.perSecond)],
    ["total_net_input_bytes", stats.receivedBytes],
    ["total_net_output_bytes", stats.sentBytes],
    ["total_net_repl_input_bytes", totals.peerReceivedBytes],
    ["total_net_repl_output_bytes", totals.peerSentBytes],
    ["instantaneous_input_kbps", kbps(stats.receivedRate)],
    ["instantaneous_output_kbps", kbps(stats.sentRate)],
    ["instantaneous_input_repl_kbps", kbps(stats.peerReceivedRate)],
    ["instantaneous_output_repl_kbps", kbps(stats.peerSentRate)],
    ["rejected_connections", stats.rejectedClients],
    ["sync_full", totals.sentSnapshots],
    ["sync_partial_ok", totals.resumptions],
    ["sync_partial_err", totals.missedLogs],
    // kvorum does not fork, has no I/O threads, and its followers have no keys or errors of their own.
    ...zeros(
      "latest_fork_usec",
      "total_forks",
      "io_threaded_reads_processed",
      "io_threaded_writes_processed",
    ),
    ...zeros("slave_expires_tracked_keys", "unexpected_error_replies"),
    ["migrate_cached_sockets", server.migrationTargets.size],
    ["expired_keys", replica.store.expiredKeys - stats.expiredKeysBefore],
    ["expired_subkeys", replica.store.expiredFields - stats.expiredFieldsBefore],
    ["expired_stale_perc", stalePercent(server).toFixed(2)],
    ["expired_time_cap_reached_count", totals.fullExpiryBatches],
    ["expire_cycle_cpu_milliseconds", Math.floor(totals.expiryMs)],
    ["evicted_keys", replica.store.evictedKeys - stats.evictedKeysBefore],
    ["evicted_clients", stats.evictedClients],
    ["evicted_scripts", totals.evictedScripts],
    ["total_eviction_exceeded_time", Math.floor(stats.fullMs + fullMs)],
    ["current_eviction_exceeded_time", Math.floor(fullMs)],
    ["keyspace_hits", hits],
    ["keyspace_misses", misses],
    ["read_lease_held", Number(replica.readLease?.isValid ?? false)],
    ["read_lease_hits", replica.readLease?.hits ?? 0],
    ["read_lease_misses", replica.readLease?.misses ?? 0],
    ["pubsub_channels", messages.topics.channel.size],
    ["pubsub_patterns", messages.topics.pattern.size],
    ["pubsubshard_channels", messages.topics.shard.size],
    // A record is a whole key.
    ["active_defrag_hits", totals.movedRecords],
    ["active_defrag_misses", totals.unmovedRecords],
    ["active_defrag_key_hits", totals.movedRecords],
    ["active_defrag_key_misses", totals.unmovedRecords],
    ["tracking_total_keys", server.tracking.keys],
    ["tracking_total_items", server.tracking.copies],
    ["tracking_total_prefixes", server.tracking.prefixes.size],
    ["tracking_total_writes", server.tracking.writes],
    ["key_watches", server.watches.size],
    ["total_error_replies", stats.errorReplies],
    ["protocol_errors", stats.protocolErrors],
    // RESTORE validates every payload.
    ["dump_payload_sanitizations", stats.calls[commandNamed("restore")!.id]!],
    ["total_reads_processed", stats.socketReads],
    ["total_writes_processed", stats.socketWrites],
    ["client_query_buffer_limit_disconnections", stats.inputOverflows],
    ["client_output_buffer_limit_disconnections", stats.overflowedClients],
    ["reply_buffer_shrinks", totals.largeReturned],
    ["reply_buffer_expands", totals.largeTaken],
    ["eventloop_cycles", totals.iterations],
    ["eventloop_duration_sum", Math.round(totals.busyMs * 1000)],
    ["eventloop_duration_cmd_sum", Math.round(stats.commandMs * 1000)],
    ["instantaneous_eventloop_cycles_per_sec", Math.round(iterationsPerSecond)],
    [
      "instantaneous_eventloop_duration_usec",
      Math.round((stats.busyRate.perSecond * 1000) / Math.max(1, iterationsPerSecond)),
    ],
    ["slowlog_commands_count", slow.count],
    ["slowlog_commands_time_ms_max", (slow.max / 1000).toFixed(2)],
    ["slowlog_commands_time_ms_sum", (slow.sum / 1000).toFixed(2)],
    ["acl_access_denied_auth", stats.denials.auth],
    ["acl_access_denied_cmd", stats.denials.command],
    ["acl_access_denied_key", stats.denials.key],
    ["acl_access_denied_channel", stats.denials.channel],
    ["acl_access_denied_db", stats.denials.database],
    ["eventloop_delay_max_ms", loop.delayMsMax.toFixed(2)],
  ];
}

function kbps({ perSecond }: Rate): string {
  return (perSecond / 1024).toFixed(2);
}

/** Estimates the percentage of the keys with a TTL that have expired and await removal. */
function stalePercent({ replica }: ServerContext): number {
  const { store, timeMs, availability } = replica;
  let all = 0;
  let stale = 0;
  for (let db = 0; db < store.settings.databases && availability.hasData; db++) {
    const ttls = store.sampleTtls(db, timeMs);
    if (ttls.length === 0) continue;
    const { expires } = store.keyspace(db);
    all += expires;
    stale += (expires * ttls.filter((ttl) => ttl <= 0).length) / ttls.length;
  }
  return (stale * 100) / Math.max(1, all);
}

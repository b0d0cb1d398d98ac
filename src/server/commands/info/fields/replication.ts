import type { TransferProgress } from "../../../../replica/stats.ts";
import { isLedBySelf, redisTopologyOf, replicationId, type Topology } from "../../../cluster/topology.ts";
import type { PortRules } from "../../../connection/client-state.ts";
import type { ServerContext } from "../../../context.ts";
import { followersOf } from "../../cluster/replication.ts";
import { type Field, safeValue, wholeSeconds } from "./field.ts";

/** Returns the Replication section. Offsets are log indexes, not byte offsets as in Redis. */
export function replicationFields(server: ServerContext, port: PortRules): Field[] {
  const topology = redisTopologyOf(server, port);
  const { status, persistence } = server.replica;
  // The backlog is the log, from which followers resume.
  const hasBacklog = topology !== undefined && topology.members.length > 1 && status !== undefined;
  return [
    ...(isLedBySelf(topology) ? leaderFields(topology) : followerFields(topology, server)),
    ["master_failover_state", "no-failover"],
    ["master_replid", replicationId(server)],
    ["master_replid2", "0".repeat(40)],
    ["master_repl_offset", topology?.self.index ?? 0],
    ["second_repl_offset", -1],
    ["repl_backlog_active", Number(hasBacklog)],
    ["repl_backlog_size", hasBacklog ? persistence!.logBytes : 0],
    ["repl_backlog_first_byte_offset", hasBacklog ? status.firstIndex : 0],
    ["repl_backlog_histlen", hasBacklog ? Math.max(0, topology.self.index + 1 - status.firstIndex) : 0],
  ];
}

function leaderFields(topology: Topology): Field[] {
  const followers = followersOf(topology);
  return [
    ["role", "master"],
    ["connected_slaves", followers.length],
    ...followers.map(({ client, link, index, silentMs }, i): Field => {
      const state = link === "loading" ? "send_bulk" : "online";
      const lag = wholeSeconds(silentMs);
      return [
        `slave${i}`,
        `ip=${safeValue(client!.host)},port=${client!.port},state=${state},offset=${index},lag=${lag}`,
      ];
    }),
  ];
}

function followerFields(topology: Topology | undefined, { replica, settings }: ServerContext): Field[] {
  const leader = topology?.leader;
  const offset = topology?.self.index ?? 0;
  const { availability, replication, persistence } = replica;
  const isSyncing = replication?.syncMs !== undefined || !availability.hasData;
  // As in Redis, the link is down until a full synchronization has ended.
  const isUp = leader !== undefined && !isSyncing;
  const silentMs = (isUp ? replication?.leaderSilentMs : undefined) ?? Number.POSITIVE_INFINITY;
  const downMs = Math.max(availability.cutOffMs, replication?.syncMs ?? 0);
  const snapshotBytes = persistence?.files.snapshotBytes ?? 0;
  // While a snapshot is being loaded, all of it has arrived.
  const loading = { totalBytes: snapshotBytes, receivedBytes: snapshotBytes, silentMs: 0 };
  return [
    ["role", "slave"],
    ["master_host", safeValue(leader?.client?.host ?? "")],
    ["master_port", leader?.client?.port ?? 0],
    ["master_link_status", isUp ? "up" : "down"],
    ["master_last_io_seconds_ago", Number.isFinite(silentMs) ? wholeSeconds(silentMs) : -1],
    ["master_sync_in_progress", Number(isSyncing)],
    ["slave_read_repl_offset", offset],
    ["slave_repl_offset", offset],
    ...(isSyncing ? transferFields(replication?.transfer ?? loading) : []),
    ...(isUp ? [] : [["master_link_down_since_seconds", wholeSeconds(downMs)] as const]),
    ["slave_priority", 100],
    ["slave_read_only", settings.redirect === "moved" ? 1 : 0],
    ["replica_announced", 1],
    ["connected_slaves", 0],
  ];
}

function transferFields({ totalBytes, receivedBytes, silentMs }: TransferProgress): Field[] {
  return [
    ["master_sync_total_bytes", totalBytes],
    ["master_sync_read_bytes", receivedBytes],
    ["master_sync_left_bytes", totalBytes - receivedBytes],
    ["master_sync_perc", ((receivedBytes * 100) / Math.max(1, totalBytes)).toFixed(2)],
    ["master_sync_last_io_seconds_ago", wholeSeconds(silentMs)],
  ];
}

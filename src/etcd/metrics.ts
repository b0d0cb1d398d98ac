import type { Histogram } from "../base/histogram.ts";
import { MetricsText, type Sample } from "../base/metrics-text.ts";
import type { PeerTraffic } from "../peers/traffic.ts";
import { topologyOf } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";
import type { EtcdStats, MethodStats } from "../server/stats/etcd-stats.ts";
import { codes } from "./calls/status.ts";
import { memberIdOf } from "./identity.ts";
import { etcdClusterVersion, etcdVersion } from "./version.ts";

/** The traffic with each other member, by member ID. */
export type TrafficByMember = ReadonlyMap<string, PeerTraffic>;

/**
 * Renders the metrics that etcd's standard alerts and Grafana dashboard query, with etcd's names, labels and
 * histogram buckets.
 */
export function etcdMetricsOf(server: ServerContext, stats: EtcdStats, traffic: TrafficByMember): string {
  const text = stats.writeTo(new MetricsText());
  aboutServer(text, server, stats);
  aboutProposals(text, server, stats);
  aboutStorage(text, server);
  aboutCalls(text, stats);
  aboutPeers(text, server, traffic);
  return text.toString();
}

function aboutServer(text: MetricsText, server: ServerContext, stats: EtcdStats): void {
  const { self, leader } = topologyOf(server) ?? {};
  const { process } = server.parts;
  const { user, system } = process.cpuSeconds();
  const id = self === undefined ? "0" : memberIdOf(self).toString(16);
  text
    .gauge("etcd_server_id", "The ID of this member.", [1, { server_id: id }])
    .gauge("etcd_server_version", "The etcd version whose API is served.", [
      1,
      { server_version: etcdVersion },
    ])
    .gauge("etcd_cluster_version", "The etcd version of the cluster.", [
      1,
      { cluster_version: etcdClusterVersion.replace(/\.\d+$/, "") },
    ])
    .gauge("etcd_server_has_leader", "Whether a leader is known.", [leader !== undefined])
    .gauge("etcd_server_is_leader", "Whether this member is the leader.", [server.replica.leads])
    .gauge("etcd_server_is_learner", "Whether this member is a learner.", [self?.isVoter === false])
    .counter("etcd_server_leader_changes_seen_total", "Leader changes seen.", [stats.leaderChanges])
    .gauge("process_resident_memory_bytes", "Resident memory size of the process.", [process.residentBytes()])
    .counter("process_cpu_seconds_total", "Total user and system CPU time.", [user + system])
    .gauge("process_start_time_seconds", "Start time of the process, in Unix seconds.", [
      server.stats.startedWallMs / 1000,
    ]);
}

function aboutProposals(text: MetricsText, { replica }: ServerContext, stats: EtcdStats): void {
  const { store, status } = replica;
  let pending = 0;
  let failed = 0;
  for (const { path, calls, handled } of stats.methods) {
    if (!proposes.test(path)) continue;
    pending += calls - handled.reduce((sum, count) => sum + count);
    failed += handled[codes.unavailable]! + handled[codes.deadlineExceeded]! + handled[codes.canceled]!;
  }
  text
    .gauge("etcd_server_proposals_committed_total", "Committed log entries.", [
      status?.commitIndex ?? store.revision,
    ])
    .gauge("etcd_server_proposals_applied_total", "Log entries applied on this member.", [
      replica.appliedIndex ?? store.revision,
    ])
    .gauge("etcd_server_proposals_pending", "Write calls that wait for their result.", [pending])
    .counter("etcd_server_proposals_failed_total", "Write calls that timed out or found no leader.", [
      failed,
    ]);
}

function aboutStorage(text: MetricsText, { replica, budget, parts }: ServerContext): void {
  const { store, persistence } = replica;
  const { bytes, usedBytes } = budget.etcdSize;
  const syncs = persistence?.logWriteTimes;
  const samples: [Histogram][] = syncs === undefined ? [] : [[syncs]];
  text
    .gauge("etcd_mvcc_db_total_size_in_bytes", "Memory allocated for the data.", [bytes])
    .gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Memory used by the data.", [usedBytes])
    .gauge("etcd_server_quota_backend_bytes", "The memory limit for the data.", [
      budget.etcdLimitBytes || parts.process.memoryBytes,
    ])
    .gauge("etcd_debugging_mvcc_current_revision", "The revision of the store.", [store.revision])
    .gauge("etcd_debugging_mvcc_keys_total", "Number of keys.", [store.keyspace(store.etcdDatabase).keys])
    .histogramWith(diskBounds, "etcd_disk_wal_fsync_duration_seconds", "Latency of log writes.", ...samples)
    .histogramWith(
      diskBounds,
      "etcd_disk_backend_commit_duration_seconds",
      "Latency of log writes, because there is no separate backend.",
      ...samples,
    );
}

function aboutCalls(text: MetricsText, stats: EtcdStats): void {
  const methods = stats.methods.map((method) => ({ ...method, labels: labelsOf(method) }));
  text
    .counter(
      "grpc_server_started_total",
      "Calls started.",
      ...methods.map(({ calls, labels }): Sample => [calls, labels]),
    )
    .counter(
      "grpc_server_handled_total",
      "Calls completed, by status code.",
      ...methods.flatMap(({ handled, labels }) =>
        codeNames.map((name, code): Sample => [handled[code]!, { grpc_code: name, ...labels }]),
      ),
    )
    .histogramWith(
      callBounds,
      "grpc_server_handling_seconds",
      "Latency of unary calls, except those that wait for a lock or an election.",
      ...methods.filter(({ times }) => times.count > 0).map(({ times, labels }) => [times, labels] as const),
    )
    .counter("etcd_network_client_grpc_received_bytes_total", "Bytes of gRPC requests.", [
      stats.receivedBytes,
    ])
    .counter("etcd_network_client_grpc_sent_bytes_total", "Bytes of gRPC responses.", [stats.sentBytes]);
}

function labelsOf({ path, type }: MethodStats): Record<string, string> {
  const [, service, method] = path.split("/");
  return { grpc_method: method!, grpc_service: service!, grpc_type: type };
}

function aboutPeers(text: MetricsText, server: ServerContext, traffic: TrafficByMember): void {
  const peers = (topologyOf(server)?.members ?? []).flatMap((member) => {
    const counters = traffic.get(member.id);
    return counters === undefined ? [] : [{ counters, id: memberIdOf(member).toString(16) }];
  });
  const samples = (field: "sentBytes" | "receivedBytes" | "sendFailures", label: string): Sample[] =>
    peers.map(({ counters, id }) => [counters[field], { [label]: id }]);
  text
    .counter("etcd_network_peer_sent_bytes_total", "Bytes sent to a member.", ...samples("sentBytes", "To"))
    .counter(
      "etcd_network_peer_received_bytes_total",
      "Bytes received from a member.",
      ...samples("receivedBytes", "From"),
    )
    .counter(
      "etcd_network_peer_sent_failures_total",
      "Messages that could not be sent to a member.",
      ...samples("sendFailures", "To"),
    )
    .histogramWith(
      roundTripBounds,
      "etcd_network_peer_round_trip_time_seconds",
      "Round-trip time to a member.",
      ...peers.map(({ counters, id }) => [counters.roundTrips, { To: id }] as const),
    );
}

/** Matches the paths of the unary methods that write to the log. */
const proposes = /\/(Put|DeleteRange|Txn|Compact|LeaseGrant|LeaseRevoke)$/;

/** The names of gRPC's status codes, indexed by code. */
const codeNames =
  `OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists PermissionDenied
  ResourceExhausted FailedPrecondition Aborted OutOfRange Unimplemented Internal Unavailable DataLoss
  Unauthenticated`.split(/\s+/);

/** The upper bounds of etcd's histogram buckets, in seconds. */
const diskBounds = Array.from({ length: 14 }, (_, i) => 2 ** i / 1_000);
const roundTripBounds = Array.from({ length: 16 }, (_, i) => 2 ** i / 10_000);
const callBounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

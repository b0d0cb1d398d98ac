import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Cluster } from "../support/cluster.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { endpoint, etcdPort, ids, startMembers } from "../support/etcd/members.ts";
import { scrape } from "../support/etcd/metrics.ts";
import { until } from "../support/until.ts";

/** The series that etcd's alerts and Grafana dashboard query, and that are positive on a healthy member in use. */
const positive = [
  "etcd_server_has_leader",
  "etcd_server_leader_changes_seen_total",
  "etcd_server_proposals_applied_total",
  "etcd_server_proposals_committed_total",
  "etcd_server_quota_backend_bytes",
  "etcd_mvcc_db_total_size_in_bytes",
  "etcd_mvcc_db_total_size_in_use_in_bytes",
  'etcd_disk_wal_fsync_duration_seconds_bucket{le="8.192"}',
  'etcd_disk_backend_commit_duration_seconds_bucket{le="8.192"}',
  "etcd_network_client_grpc_received_bytes_total",
  "etcd_network_client_grpc_sent_bytes_total",
  "process_resident_memory_bytes",
];

const metricsOf = (cluster: Cluster, id: string) => scrape(endpoint(cluster, id));

test("a member reports its disk, its peers and a leader change under etcd's names", async () => {
  await using cluster = await startMembers();
  const leader = await cluster.leader("n1");
  const id = ids.find((one) => one !== leader)!;
  await using client = await GrpcClient.connect(etcdPort, cluster.hostOf(id));
  const put = { key: Buffer.from("a") };
  await until(() => client.call("KV/Put", ["PutRequest", put], "PutResponse").then(Boolean, () => false));
  const { members } = await client.call("Cluster/MemberList", ["Nothing", {}], "MemberListResponse");
  const peer = members.find(({ name }) => name === leader)!.ID.toString(16);
  const expected = [
    ...positive,
    `etcd_network_peer_sent_bytes_total{To="${peer}"}`,
    `etcd_network_peer_received_bytes_total{From="${peer}"}`,
    `etcd_network_peer_round_trip_time_seconds_bucket{To="${peer}",le="3.2768"}`,
  ];
  const first = await metricsOf(cluster, id);
  for (const series of expected) ok(first.has(series), series);
  let before = first;
  await until(async () => {
    before = await metricsOf(cluster, id);
    return expected.every((series) => before.get(series)! > 0);
  }, 100);
  equal(before.get("etcd_server_proposals_pending"), 0);

  const other = ids.find((one) => one !== id && one !== leader)!;
  await cluster.kill(leader);
  await cluster.kill(other);
  const hasGrown = async (series: string) =>
    (await metricsOf(cluster, id)).get(series)! > before.get(series)!;
  await until(() => hasGrown(`etcd_network_peer_sent_failures_total{To="${peer}"}`), 100);
  await client.call("KV/Put", ["PutRequest", put], "PutResponse", { "grpc-timeout": "50m" }).catch(() => {});
  ok(await hasGrown("etcd_server_proposals_failed_total"));
  await until(async () => (await metricsOf(cluster, id)).get("etcd_server_has_leader") === 0, 100);
  cluster.start(other);
  await until(() => hasGrown("etcd_server_leader_changes_seen_total"), 100);
});

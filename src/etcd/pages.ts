import { MetricsText } from "../base/metrics-text.ts";
import { accessOf, loginChallenge } from "../server/access/http-login.ts";
import { noLeader, unreadiness } from "../server/cluster/readiness.ts";
import { topologyOf } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";
import type { Page, Pages } from "./gateway/gateway.ts";
import { numberOf } from "./identity.ts";
import { etcdClusterVersion, etcdVersion } from "./version.ts";

/** Returns the HTTP monitoring endpoints of the etcd port. */
export function pagesOf(server: ServerContext): Pages {
  return {
    "/version": () => json(200, { etcdserver: etcdVersion, etcdcluster: etcdClusterVersion }),
    "/health": () => {
      const reason = unreadiness(server);
      const etcdReason = reason === noLeader ? "RAFT NO LEADER" : reason;
      return json(reason === "" ? 200 : 503, { health: String(reason === ""), reason: etcdReason });
    },
    "/livez": () => ({ type: "text/plain; charset=utf-8", text: "ok\n" }),
    "/readyz": () => {
      const reason = unreadiness(server);
      const text = reason === "" ? "ok\n" : `${reason}\n`;
      return { status: reason === "" ? 200 : 503, type: "text/plain; charset=utf-8", text };
    },
    "/metrics": async (request, client) => {
      const access = await accessOf(server, request, client.stream!);
      if (access !== "allowed") return { ...metricsDenied, status: access === "unknown" ? 401 : 403 };
      client.isUnauthenticated = false;
      return { type: "text/plain; version=0.0.4; charset=utf-8", text: metrics(server) };
    },
  };
}

const metricsDenied: Page = {
  type: "text/plain; charset=utf-8",
  text: "log in as a user who may use INFO\n",
  headers: loginChallenge,
};

function json(status: number, value: object): Page {
  return { status, type: "application/json", text: JSON.stringify(value) };
}

/** Renders metrics in the Prometheus text format, under the names that etcd dashboards expect. */
function metrics(server: ServerContext): string {
  const { replica } = server;
  const { store, status } = replica;
  const topology = topologyOf(server);
  const { self, leader } = topology ?? {};
  const logBytes = replica.persistence?.logBytes ?? 0;
  const committed = status?.commitIndex ?? store.revision;
  const applied = status?.applyIndex ?? store.revision;
  const id = self === undefined ? "0" : numberOf(self.name).toString(16);
  const text = new MetricsText();
  server.stats.etcd?.writeTo(text);
  return text
    .gauge("etcd_server_id", "The ID of this member.", [1, { server_id: id }])
    .gauge("etcd_server_version", "The etcd version whose API is served.", [
      1,
      { server_version: etcdVersion },
    ])
    .gauge("etcd_server_has_leader", "Whether a leader is known.", [leader !== undefined])
    .gauge("etcd_server_is_leader", "Whether this member is the leader.", [replica.leads])
    .gauge("etcd_server_is_learner", "Whether this member is a learner.", [self?.isVoter === false])
    .gauge("etcd_server_proposals_committed_total", "Committed log entries.", [committed])
    .gauge("etcd_server_proposals_applied_total", "Log entries applied on this member.", [applied])
    .gauge("etcd_mvcc_db_total_size_in_bytes", "Size of the data and the log.", [
      store.residentBytes + logBytes,
    ])
    .gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Size of the data.", [store.residentBytes])
    .gauge("etcd_debugging_mvcc_current_revision", "The revision of the store.", [store.revision])
    .gauge("etcd_debugging_mvcc_keys_total", "Number of keys.", [store.keyspace(0).keys])
    .gauge("process_resident_memory_bytes", "Resident memory size of the process.", [
      server.parts.process.residentBytes(),
    ])
    .toString();
}

import type { ReplyWriter } from "../protocol/reply-writer.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { Instance } from "./events.ts";
import type { Leader } from "./leadership.ts";

/** The fields that Sentinel reports for an instance. All values are sent as strings. */
export type Fields = readonly (readonly [name: string, value: string | number])[];

/** Writes fields as a map, which is a flat array in RESP2. */
export function writeFields(out: ReplyWriter, fields: Fields): void {
  out.map(fields.length);
  for (const [name, value] of fields) {
    out.bulkText(name);
    out.bulkText(String(value));
  }
}

/** Returns the fields common to all instances. `downMs` is reported as `down-after-milliseconds`. */
function common({ host, port, runId, isUp }: Instance, type: string, downMs: number): Fields {
  return [
    ["ip", host],
    ["port", port],
    ["runid", runId],
    ["flags", isUp ? type : `${type},s_down,disconnected`],
    ["link-pending-commands", 0],
    ["link-refcount", 1],
    ["last-ping-sent", 0],
    ["last-ok-ping-reply", 0],
    ["last-ping-reply", 0],
    ...(isUp ? [] : ([["s-down-time", 0]] as const)),
    ["down-after-milliseconds", downMs],
  ];
}

/**
 * Returns the fields of the master. While no leader is known, it has no address and is flagged as down, so
 * that clients ask another Sentinel.
 */
export function masterFields(
  name: string,
  leader: Leader | undefined,
  view: ClusterView,
  downMs: number,
): Fields {
  const { client, name: runId = "" } = leader ?? {};
  const flags = leader === undefined ? "master,s_down,o_down,disconnected" : "master";
  const { host = "", port = 0 } = client ?? {};
  return [
    ["name", name],
    ...common({ host, port, runId, isUp: true }, flags, downMs),
    ["info-refresh", 0],
    ["role-reported", "master"],
    ["role-reported-time", 0],
    ["config-epoch", view.term],
    ["num-slaves", view.replicas.length],
    ["num-other-sentinels", view.sentinels.length],
    ["quorum", view.quorum],
    ["failover-timeout", 2 * downMs],
    ["parallel-syncs", view.replicas.length],
  ];
}

export function replicaFields(
  replica: Instance,
  leader: Leader | undefined,
  view: ClusterView,
  downMs: number,
): Fields {
  const { host = "", port = 0 } = leader?.client ?? {};
  return [
    ["name", `${replica.host}:${replica.port}`],
    ...common(replica, "slave", downMs),
    ["info-refresh", 0],
    ["role-reported", "slave"],
    ["role-reported-time", 0],
    ["master-link-down-time", 0],
    ["master-link-status", leader === undefined || !replica.isUp ? "err" : "ok"],
    ["master-host", host],
    ["master-port", port],
    ["slave-priority", 100],
    ["slave-repl-offset", view.offsetOf(replica.runId)],
    ["replica-announced", 1],
  ];
}

export function sentinelFields(
  sentinel: Instance,
  leader: Leader | undefined,
  view: ClusterView,
  downMs: number,
): Fields {
  return [
    ["name", sentinel.runId],
    ...common(sentinel, "sentinel", downMs),
    ["last-hello-message", 0],
    ["voted-leader", leader?.name ?? "?"],
    ["voted-leader-epoch", view.term],
  ];
}

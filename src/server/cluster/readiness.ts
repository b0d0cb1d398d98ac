import { summaries } from "../../base/health.ts";
import type { Stall } from "../../replica/contract.ts";
import { indexing } from "../../replica/errors.ts";
import type { ServerContext } from "../context.ts";
import { topologyOf } from "./topology.ts";

const noLeader = "no leader is known";

/** For each cause of a stall: what has happened, and what the operator can do. */
export const stallTexts: Readonly<
  Record<Stall["cause"], { readonly reason: string; readonly advice: string }>
> = {
  disk: { reason: "the disk does not complete writes", advice: "Check its volume, or replace the member." },
  leader: {
    reason: noLeader,
    advice: "Check that it and a majority can reach each other's peer ports, in both directions.",
  },
  snapshot: { reason: "writes are waiting for a snapshot", advice: "Check the speed of its disk." },
  quorum: {
    reason: "too few voters acknowledge writes",
    advice: "Check the other members, their disks, and write-quorum.",
  },
  apply: {
    reason: "committed entries are not applied yet",
    advice: "Wait until its lag is 0. If the lag does not shrink, check SLOWLOG and its CPU.",
  },
  replication: {
    reason: "the leader's entries or replies have not arrived",
    advice: "If its lag does not shrink, check the network to the leader, in both directions.",
  },
  requests: {
    reason: "requests fail or time out",
    advice: "Send it a write to see the error, and check its log.",
  },
};

/** The reason why this node cannot serve reads and writes now; "" if it can. */
export function unreadiness(server: ServerContext): string {
  if (server.shutdown.hasBegun) return summaries.shutdown;
  const { availability, stall, isCatchingUp } = server.replica;
  const reason = availability.writeError;
  if (reason !== undefined) return reason;
  if (availability.isIndexing) return indexing;
  if (stall !== undefined) return stallTexts[stall.cause].reason;
  if (topologyOf(server)?.leader === undefined) return noLeader;
  return isCatchingUp ? stallTexts.apply.reason : "";
}

/** Returns the status and the JSON text of etcd's /health endpoint. */
export function etcdHealth(server: ServerContext): { readonly status: number; readonly text: string } {
  const reason = unreadiness(server);
  const health = { health: String(reason === ""), reason: reason === noLeader ? "RAFT NO LEADER" : reason };
  return { status: reason === "" ? 200 : 503, text: JSON.stringify(health) };
}

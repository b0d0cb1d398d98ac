import type { ServerContext } from "../context.ts";
import { topologyOf } from "./topology.ts";

const noLeader = "no leader is known";

/** The reason why this node cannot serve reads and writes now; "" if it can. */
export function unreadiness(server: ServerContext): string {
  const { trouble } = server.replica;
  const reason = trouble?.everything ?? trouble?.everyWrite;
  if (reason !== undefined) return reason;
  return topologyOf(server)?.leader === undefined ? noLeader : "";
}

/** Returns the status and the JSON text of etcd's /health endpoint. */
export function etcdHealth(server: ServerContext): { readonly status: number; readonly text: string } {
  const reason = unreadiness(server);
  const health = { health: String(reason === ""), reason: reason === noLeader ? "RAFT NO LEADER" : reason };
  return { status: reason === "" ? 200 : 503, text: JSON.stringify(health) };
}

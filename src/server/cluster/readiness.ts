import type { ServerContext } from "../context.ts";
import { topologyOf } from "./topology.ts";

export const noLeader = "no leader is known";

/** The reason why this node cannot serve reads and writes now; "" if it can. */
export function unreadiness(server: ServerContext): string {
  const { trouble } = server.replica;
  const reason = trouble?.everything ?? trouble?.everyWrite;
  if (reason !== undefined) return reason;
  return topologyOf(server)?.leader === undefined ? noLeader : "";
}

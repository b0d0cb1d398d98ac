import { formatAddress } from "../../base/address.ts";
import type { PortRules } from "../connection/client-state.ts";
import type { ServerContext } from "../context.ts";
import { topologyOf } from "./topology.ts";

/** HOST:PORT where the clients of `port` reach the leader; "" if no leader is known. */
export function leaderAddress(server: ServerContext, port: PortRules): string {
  const topology = topologyOf(server, port);
  if (topology?.leader === undefined) return "";
  const { leader, self } = topology;
  if (leader.client !== undefined) return formatAddress(leader.client);
  return leader === self ? server.address : "";
}

/** Whether this node would forward a write to another one. A client of the text protocol gets NOT_LEADER instead. */
export function forwardsWrites({ replica }: ServerContext): boolean {
  return replica.status !== undefined && !replica.leads && replica.unavailability?.everyWrite === undefined;
}

/**
 * Returns the reply to STATUS in the text protocol. A node with --memory reports itself as the leader, and
 * its revision as the log index.
 */
export function statusLine(server: ServerContext): string {
  const { replica, parts } = server;
  const { status } = replica;
  const id = parts.nodeId;
  const role = roleOf(server);
  if (status === undefined) {
    const { revision } = replica.store;
    if (replica.persistence === undefined)
      return `id=${id} role=leader term=1 leader=${id} commit=${revision} applied=${revision}`;
    return `id=${id} role=${role}`;
  }
  const { term, leaderId = "none", commitIndex } = status;
  return `id=${id} role=${role} term=${term} leader=${leaderId} commit=${commitIndex} applied=${replica.appliedIndex}`;
}

/** This node's role: "leader", "follower", "candidate", "learner", or "loading". */
export function roleOf({ replica, parts }: ServerContext): string {
  const { status } = replica;
  if (status === undefined) return replica.persistence === undefined ? "leader" : "loading";
  const isVoter = status.configuration.members.some((one) => one.id === parts.nodeId && one.isVoter);
  return status.role === "follower" && !isVoter ? "learner" : roleNames[status.role];
}

/** The names that clients see for Raft's roles. A pre-candidate is shown as a candidate. */
const roleNames = {
  leader: "leader",
  follower: "follower",
  preCandidate: "candidate",
  candidate: "candidate",
} as const;

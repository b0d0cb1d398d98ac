import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { firstKeyOf } from "../../protocol/commands/keys.ts";
import { keySlot } from "../../protocol/key-slot.ts";
import { redisTopologyOf, topologyOf } from "../cluster/topology.ts";
import type { ClientContext, ServerContext } from "../context.ts";
import type { ClientState } from "./client-state.ts";

/** Whether this member is a follower that redirects a client's commands instead of forwarding them. */
export function isSentToLeader(
  { settings, replica, clusterClients }: ServerContext,
  { port, watched, ignoresRedirects }: ClientState,
): boolean {
  // A client that follows MOVED would repeat its transaction without the WATCH.
  if (replica.leads || watched.size > 0) return false;
  if (port.isForClusterClients) return true;
  const redirects = settings.redirect === "moved" || clusterClients.redirectsAll;
  return redirects && !port.neverRedirects && !ignoresRedirects;
}

/**
 * Redis Cluster clients connect to the leader themselves. Returns "MOVED slot host:port" for a
 * command with keys that needs the leader, otherwise "". Commands without keys are still forwarded. While no
 * leader is known, commands wait for the election, and are refused with CLUSTERDOWN if it takes too long.
 */
export function redirection(client: ClientContext, command: Command, args: Arguments): string {
  const { server, state, request } = client;
  if (!isSentToLeader(server, state)) return "";
  // A message published at any member reaches the subscribers of all members.
  if (command.group === "pubsub") return "";
  const slot = command.insideMulti === "commit" ? (state.transaction?.slot ?? -1) : slotOf(command, args);
  if (slot < 0) return "";
  const isLocalRead =
    !command.isLogged && state.transaction === undefined && request.readMode !== "linearizable";
  if (isLocalRead && !server.clusterClients.isLeaving) return "";
  const { leader, self } = topologyOf(server, state.port) ?? {};
  if (leader?.client === undefined || leader === self) return "";
  const { host, port } = server.clusterClients.addressOf(leader)!;
  return `MOVED ${slot} ${host}:${port}`;
}

/**
 * Records what a cluster client does after an error for WATCH. `isFromRouting` is set if shard routing has refused it,
 * whose CLUSTERDOWN makes a cluster client look for the slot in another shard.
 */
export function recordRefusedWatch({ state }: ClientContext, error: string, isFromRouting: boolean): void {
  const isElsewhere = isFromRouting && state.hasClusterSemantics && error.startsWith("CLUSTERDOWN ");
  if (error.startsWith("MOVED ") || isElsewhere) state.watched.redirect();
  else if (!/^(CLUSTERDOWN|LOADING|TRYAGAIN) /.test(error)) state.watched.reject();
}

/**
 * Treats each WATCH that has failed in an outage as redirected, once another member is the leader. A cluster client
 * repeats it there, and may not use its connection to this member until the leadership returns.
 */
export function redirectFailedWatches({ replica, clients }: ServerContext): void {
  if (replica.leads) return;
  for (const client of clients.values()) {
    const { watched, hasClusterSemantics, isClusterAware } = client.state;
    if (watched.isComplete || client.isWaiting || !(hasClusterSemantics || isClusterAware)) continue;
    if (replica.status?.leaderId) watched.redirect();
  }
}

/** Returns the error for a subcommand of CLUSTER that reads keys, if this node is not a cluster; otherwise "". */
export function refusalWithoutCluster({ server }: ClientContext, { needsCluster }: Command): string {
  const isRefused = needsCluster && !redisTopologyOf(server)?.hasClusterCommands;
  return isRefused ? "ERR This instance has cluster support disabled" : "";
}

/** The cluster slot of a command's first key, by which clients route it; -1 if it has no key. */
export function slotOf(command: Command, args: Arguments): number {
  const first = firstKeyOf(command, args);
  return first === 0 ? -1 : keySlot(args.bytes, args.start[first]!, args.end[first]!);
}

import { type MemberInfo, replicationId, type Topology } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";
import type { Identity } from "./calls/answers.ts";

/**
 * Returns the cluster ID, member ID and Raft term for etcd response headers. The numeric IDs are derived from
 * kvorum's hexadecimal ones.
 */
export function identityOf(server: ServerContext, topology: Topology | undefined): Identity {
  return {
    clusterId: numberOf(replicationId(server)),
    memberId: topology === undefined ? 0n : memberIdOf(topology.self),
    term: topology?.term ?? 0,
  };
}

/** Returns the number by which etcd clients know a member. */
export function memberIdOf({ name, etcdId = name }: MemberInfo): bigint {
  return numberOf(etcdId);
}

/**
 * Converts a hexadecimal ID, such as the node ID that Redis clients see, to a 64-bit number from its first 16
 * digits.
 */
function numberOf(name: string): bigint {
  return BigInt(`0x${name.slice(0, 16)}`);
}

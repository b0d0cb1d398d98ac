import type { Cluster } from "../cluster.ts";
import { poll, until } from "../until.ts";

/**
 * Options for the ioredis cluster client. By default it gives up after 16 attempts in 1.6 s, and an election
 * on a busy machine takes longer.
 */
export const patientCluster = { maxRedirections: 300 };

/** Transfers leadership back to member `id` if it has lost it, as on a busy machine. */
export function restoreLeader(cluster: Cluster, id: string): Promise<void> {
  return until(async () => {
    const leader = await cluster.leader(id);
    if (leader !== id) await cluster.call(leader, "KVORUM", "TRANSFER", id);
    return leader === id;
  });
}

/** Kills member `id` while it is the leader. */
export async function killAsLeader(cluster: Cluster, id: string): Promise<void> {
  await restoreLeader(cluster, id);
  await cluster.kill(id);
}

/**
 * Makes the leader, as reported by member `asked`, transfer leadership, and returns that former leader.
 * Retries if an election interferes.
 */
export function transferLead(cluster: Cluster, asked: string): Promise<string> {
  return poll(async () => {
    const leader = await cluster.leader(asked);
    return (await cluster.call(leader, "KVORUM", "TRANSFER")) === "OK" && leader;
  });
}

import type { Cluster } from "../cluster.ts";

/**
 * Options for the ioredis cluster client. By default it gives up after 16 attempts in 1.6 s, and an election
 * on a busy machine takes longer.
 */
export const patientCluster = { maxRedirections: 300 };

/**
 * Kills member `id` while it is the leader. If it has lost leadership, as on a busy machine, leadership is
 * first transferred back.
 */
export async function killAsLeader(cluster: Cluster, id: string): Promise<void> {
  for (;;) {
    const leader = await cluster.leader(id);
    if (leader === id) return cluster.kill(id);
    await cluster.call(leader, "KVORUM", "TRANSFER", id);
  }
}

/**
 * Makes the leader, as reported by member `asked`, transfer leadership, and returns that former leader.
 * Retries if an election interferes.
 */
export async function transferLead(cluster: Cluster, asked: string): Promise<string> {
  for (;;) {
    const leader = await cluster.leader(asked);
    if ((await cluster.call(leader, "KVORUM", "TRANSFER")) === "OK") return leader;
  }
}

import type { Cluster } from "../cluster.ts";

/** By default the cluster client of ioredis gives up after 16 tries in 1.6 s. An election on a busy machine takes longer. */
export const patientCluster = { maxRedirections: 300 };

/** Kills a member while it leads. Where a busy machine has moved the lead, the member first gets it back. */
export async function killAsLeader(cluster: Cluster, id: string): Promise<void> {
  for (;;) {
    const leader = await cluster.leader(id);
    if (leader === id) return cluster.kill(id);
    await cluster.call(leader, "KVORUM", "TRANSFER", id);
  }
}

/** Lets the member that leads, as `asked` knows it, hand the lead over. Returns that member. Tries again where an election comes between. */
export async function transferLead(cluster: Cluster, asked: string): Promise<string> {
  for (;;) {
    const leader = await cluster.leader(asked);
    if ((await cluster.call(leader, "KVORUM", "TRANSFER")) === "OK") return leader;
  }
}

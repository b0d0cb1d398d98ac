import { Cluster } from "../cluster.ts";

/** The port on which each member serves the etcd API, at its own address. */
export const etcdPort = 26_379;
export const ids = ["n1", "n2", "n3"] as const;

/** Starts a cluster of three members that serve the etcd API. `options` are further flags. */
export async function startMembers(...options: readonly string[]): Promise<Cluster> {
  const cluster = new Cluster(ids);
  for (const id of ids)
    cluster.start(id, "--cluster", cluster.list, "--etcd-listen", endpoint(cluster, id), ...options);
  for (const id of ids) await cluster.serving(id);
  return cluster;
}

export function endpoint(cluster: Cluster, id: string): string {
  return `${cluster.hostOf(id)}:${etcdPort}`;
}

/** Returns the etcd endpoints of all members, starting with member `first`. */
export function endpoints(cluster: Cluster, first: string): string[] {
  return [first, ...ids.filter((id) => id !== first)].map((id) => endpoint(cluster, id));
}

import type { Address } from "../../../src/base/address.ts";
import { Cluster } from "../cluster.ts";

export const ids: readonly string[] = ["n1", "n2", "n3"];

/** Returns the address at which a cluster member serves the Sentinel protocol. */
export function sentinelOf(cluster: Cluster, id: string): Address {
  return { host: cluster.hostOf(id), port: 26379 };
}

/** Starts a member whose Sentinel port is open. */
export function startMember(cluster: Cluster, id: string, ...options: readonly string[]): void {
  const { host, port } = sentinelOf(cluster, id);
  cluster.start(id, "--cluster", cluster.list, "--sentinel-listen", `${host}:${port}`, ...options);
}

/** Starts a cluster whose members all have a Sentinel port. */
export async function startSentinels(...options: readonly string[]): Promise<Cluster> {
  const cluster = new Cluster(ids);
  for (const id of ids) startMember(cluster, id, ...options);
  for (const id of ids) await cluster.serving(id);
  return cluster;
}

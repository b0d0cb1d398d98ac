import type { Address } from "../../../src/base/address.ts";
import { Cluster } from "../cluster.ts";

export const ids: readonly string[] = ["n1", "n2", "n3"];

/** Where a member of a cluster speaks Sentinel. */
export function sentinelOf(cluster: Cluster, id: string): Address {
  return { host: cluster.hostOf(id), port: 26379 };
}

/** Starts a member whose Sentinel port is open. */
export function startMember(cluster: Cluster, id: string, ...options: readonly string[]): void {
  const { host, port } = sentinelOf(cluster, id);
  cluster.start(id, "--cluster", cluster.list, "--sentinel-listen", `${host}:${port}`, ...options);
}

/** A cluster whose members all have a Sentinel port. */
export async function startSentinels(...options: readonly string[]): Promise<Cluster> {
  const cluster = new Cluster(ids);
  for (const id of ids) startMember(cluster, id, ...options);
  for (const id of ids) await cluster.serving(id);
  return cluster;
}

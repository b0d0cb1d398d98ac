import type { DestinationKeys } from "./destination-keys.ts";
import { infoField } from "./redis/info.ts";

/**
 * Returns a warning if the data of a single server goes to kvorum members that appear as a Redis Cluster. Some applications, such
 * as JuiceFS, then use other key names or only database 0. `sourceInfo` is the source's reply to INFO, or undefined for a file.
 */
export async function clusterModeWarnings(cluster: DestinationKeys, sourceInfo?: string): Promise<string[]> {
  if (!cluster.isKvorum || isInClusterMode(sourceInfo ?? "")) return [];
  if (!isInClusterMode(String(await cluster.call(0, ["INFO", "cluster"])))) return [];
  const subject =
    sourceInfo === undefined
      ? "if the file is from a single server, its"
      : "the source is a single server, and its";
  return [
    `the members appear as a Redis Cluster; ${subject} application may detect that and look for its data under other key names or only in database 0: ` +
      "unless it uses a cluster client, start the members with --redis-mode standalone",
  ];
}

function isInClusterMode(info: string): boolean {
  return infoField(info, "cluster_enabled") === "1";
}

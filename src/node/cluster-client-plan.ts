import { clusterClientPortFor } from "../peers/member-metadata.ts";
import { type ClusterClientPlan, isPublishedPort } from "../server/cluster/cluster-clients.ts";
import type { NodeConfig } from "./node-config.ts";

/** Returns where a node serves Redis Cluster clients; undefined if they use its client port. */
export function clusterClientPlanOf(config: NodeConfig): ClusterClientPlan | undefined {
  const { host, port, announce, sharding, server } = config;
  const { clusterClientListen: given, clusterClientAnnounce: announced } = server;
  const needsNoPort = server.redirect === "moved" || server.redisMode === "standalone";
  if (needsNoPort && !isPublishedPort(server)) return undefined;
  // If the client port is mapped to another number, as in a container, nothing tells where a further one is mapped.
  const isMapped = announce !== undefined && announce.port !== port;
  if (!given && !announced && (sharding === undefined || isMapped)) return undefined;
  return {
    listen: given || { host, port: port === 0 ? 0 : clusterClientPortFor(port) },
    announce: announced || (announce === undefined ? {} : { host: announce.host }),
  };
}

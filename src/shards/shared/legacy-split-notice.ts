import type { ShardParts, ShardTask } from "../parts.ts";

/** Logs the remaining upgrade step of a cluster that release 0.2.0 has split, once the member has caught up. */
export function legacySplitNotice({ server }: ShardParts): ShardTask {
  let isLogged = false;
  return {
    tick() {
      if (isLogged || !server.replica.availability.isCaughtUp || !server.clusterClients.isPortRecommended)
        return;
      isLogged = true;
      server.parts.logger.info(
        "release 0.2.0 has split this cluster: after the upgrade, set cluster-client-listen on all machines. Until then, Redis Cluster clients use the client ports, and keyspace events stay per shard",
      );
    },
  };
}

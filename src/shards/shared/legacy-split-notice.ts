import { hasLegacySplit } from "../../engine/state/shard/shard-state.ts";
import type { ShardParts, ShardTask } from "../parts.ts";

/** Logs the remaining upgrade step of a cluster that release 0.2.0 has split, once the member has caught up. */
export function legacySplitNotice({ own, server }: ShardParts): ShardTask {
  let isLogged = false;
  return {
    tick() {
      if (isLogged || !server.replicatedSettings.isCaughtUp || !hasLegacySplit(own.state)) return;
      if (server.settings.clusterClientListen !== "" || server.clusterClients.address === undefined) return;
      isLogged = true;
      server.parts.logger.info(
        "release 0.2.0 has split this cluster: after the upgrade, set cluster-client-listen on all machines. Until then, Redis Cluster clients use the client ports, and keyspace events stay per shard",
      );
    },
  };
}

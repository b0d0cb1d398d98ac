import { type Address, formatAddress, isWildcardHost, parseAddress } from "../../base/address.ts";
import type { ServerContext } from "../context.ts";
import type { TargetConnection } from "./target-connection.ts";

/** Whether an open connection to `target` leads to a member of this cluster. One behind a proxy is not recognized. */
export function isOwnCluster(
  server: ServerContext,
  target: Address,
  { addresses }: TargetConnection,
): boolean {
  const host = isWildcardHost(server.host) ? parseAddress(addresses.localAddress)?.host : undefined;
  const members = server.shards?.directory.map.flatMap((shard) => shard.members) ?? [];
  const known = [
    formatAddress({ host: host ?? server.host, port: server.port }),
    ...members.flatMap(({ client, clusterClient }) => [client, clusterClient]),
  ];
  return known.includes(formatAddress(target)) || known.includes(addresses.remoteAddress);
}

import { reservePort } from "../support/ports.ts";
import { type RedisServer, startRedisFrom } from "../support/redis-server.ts";
import { until } from "../support/until.ts";
import { connect } from "./source-keys.ts";

/** Two nodes of a Redis cluster with half of the slots each. */
export async function startCluster(
  program: string,
  ...options: readonly string[]
): Promise<readonly [RedisServer, RedisServer]> {
  const buses = [await reservePort(), await reservePort()] as const;
  const start = (bus: number): Promise<RedisServer> =>
    startRedisFrom(
      program,
      ...options,
      "--cluster-enabled",
      "yes",
      "--cluster-port",
      String(bus),
      "--cluster-announce-ip",
      "127.0.0.1",
    );
  const nodes = [await start(buses[0]), await start(buses[1])] as const;
  await using first = connect(nodes[0].port);
  await using second = connect(nodes[1].port);
  await first.call("CLUSTER", "ADDSLOTSRANGE", 0, 8_191);
  await second.call("CLUSTER", "ADDSLOTSRANGE", 8_192, 16_383);
  await second.call("CLUSTER", "SET-CONFIG-EPOCH", 2);
  await first.call("CLUSTER", "MEET", "127.0.0.1", nodes[1].port, buses[1]);
  for (const client of [first, second])
    await until(async () => String(await client.call("CLUSTER", "INFO")).includes("cluster_state:ok"), 10);
  return nodes;
}

import { type RedisServer, startRedis } from "../support/redis-server.ts";
import { until } from "../support/until.ts";
import { Store } from "./following.ts";

/** A Redis primary with one replica. The names refer to their initial roles. */
export interface RedisPair extends AsyncDisposable {
  readonly primary: Store;
  readonly replica: Store;
  readonly servers: readonly [primary: RedisServer, replica: RedisServer];
}

export async function startPair(): Promise<RedisPair> {
  const options = ["--repl-diskless-sync", "no"];
  const first = await startRedis(...options);
  const servers = [
    first,
    await startRedis(...options, "--replicaof", "127.0.0.1", String(first.port)),
  ] as const;
  const [primary, replica] = [new Store(first), new Store(servers[1])];
  await untilReplicating(replica);
  return {
    primary,
    replica,
    servers,
    async [Symbol.asyncDispose]() {
      for (const server of servers) await server[Symbol.asyncDispose]();
    },
  };
}

/** Swaps the roles without losing a write. */
export async function failOver(primary: Store): Promise<void> {
  await primary.call("FAILOVER");
  await untilReplicating(primary);
}

function untilReplicating(store: Store): Promise<void> {
  return until(
    async () => String(await store.call("INFO replication")).includes("master_link_status:up"),
    20,
  );
}

import type { Address } from "../../src/base/address.ts";
import { Cluster } from "../support/cluster.ts";
import { oldRelease, requirePreviousRelease } from "../support/old-release.ts";
import type { RedisServer } from "../support/redis-server.ts";
import type { Servers } from "./comparison.ts";

/** Returns test options that skip a test unless a Redis and the previous release are available. */
export function requireServers(redis: { readonly skip: string | false }): { skip: string | false } {
  return { skip: redis.skip || requirePreviousRelease("test/differential compares with Redis").skip };
}

interface Deployment {
  readonly ids: readonly string[];
  readonly flags?: readonly string[];
  readonly nodeOptions?: readonly string[];
}

/** Starts a Redis, and a durable cluster of the previous release and of the working tree. Dispose of the result to stop them. */
export async function startServers(
  startRedis: () => Promise<RedisServer>,
  { ids, flags = [], nodeOptions = [] }: Deployment,
): Promise<Servers & AsyncDisposable> {
  const programs = [undefined, oldRelease()];
  const redis = await startRedis();
  const clusters = programs.map((program) => Object.assign(new Cluster(ids), { program, nodeOptions }));
  const stop = async (): Promise<void> => {
    await Promise.all([redis, ...clusters].map((server) => server[Symbol.asyncDispose]()));
  };
  try {
    const [current, previous] = await Promise.all(
      clusters.map((cluster) => startMembers(cluster, ids, flags)),
    );
    return {
      redis: [{ host: "127.0.0.1", port: redis.port }],
      current: current!,
      previous: previous!,
      [Symbol.asyncDispose]: stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Returns the addresses of the members, the leader first. */
async function startMembers(
  cluster: Cluster,
  ids: readonly string[],
  flags: readonly string[],
): Promise<Address[]> {
  for (const id of ids) cluster.start(id, "--cluster", cluster.list, ...flags);
  for (const id of ids) await cluster.call(id, "EVAL", "return redis.call('flushall')", "0");
  const leader = await cluster.leader(ids[0]!);
  return [leader, ...ids.filter((id) => id !== leader)].map((id) => cluster.addressOf(id));
}

import { ask, textOf } from "./ask.ts";
import type { ClusterKind, MemberSpec } from "./cluster.ts";
import { programOf } from "./releases.ts";

/** Redis with replicas, each with an AOF that is synced every second. */
export const redisReplicas: ClusterKind = {
  name: "redis",
  command: (spec, specs) => redisServer(spec, specs, "everysec"),
  serves: async (port) => {
    const info = String(await ask(port, "INFO", "replication"));
    if (textOf(info, "master_link_status") === "down") throw new Error("it has not caught up yet");
  },
  leads: async (port) => ((await ask(port, "ROLE")) as unknown[])[0] === "master",
};

/** Redis, alone or with replicas, on the same cores that a cluster gets. Each node syncs every write. */
export const durableRedis: ClusterKind = {
  ...redisReplicas,
  command: (spec, specs) => redisServer(spec, specs, "always"),
};

/** Redis without persistence, on the same cores that a cluster gets. */
export const inMemoryRedis: ClusterKind = {
  ...redisReplicas,
  command: (spec, specs) => redisServer(spec, specs, undefined),
};

function redisServer(
  { port, folder }: MemberSpec,
  [first]: readonly MemberSpec[],
  appendfsync: "always" | "everysec" | undefined,
): string[] {
  return [
    ...[programOf("Redis"), "--bind", "127.0.0.1", "--port", String(port), "--save", "", "--dir", folder],
    ...(appendfsync === undefined ? [] : ["--appendonly", "yes", "--appendfsync", appendfsync]),
    ...(port === first!.port ? [] : ["--replicaof", "127.0.0.1", String(first!.port)]),
  ];
}

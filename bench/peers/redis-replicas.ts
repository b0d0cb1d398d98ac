import { ask, textOf } from "./ask.ts";
import type { ClusterKind, MemberSpec } from "./cluster.ts";

/** Debian's Redis with replicas, each with an AOF that is synced every second. */
export const redisReplicas: ClusterKind = {
  name: "redis",
  command: (spec, specs) => [
    ...redisServer(spec, "everysec"),
    ...(spec === specs[0] ? [] : ["--replicaof", "127.0.0.1", String(specs[0]!.port)]),
  ],
  serves: async (port) => {
    const info = String(await ask(port, "INFO", "replication"));
    if (textOf(info, "master_link_status") === "down") throw new Error("it has not caught up yet");
  },
  leads: async (port) => ((await ask(port, "ROLE")) as unknown[])[0] === "master",
};

/** A single Redis that syncs every write before replying, on the same cores that a cluster gets. */
export const redisAlone: ClusterKind = { ...redisReplicas, command: (spec) => redisServer(spec, "always") };

function redisServer({ port, folder }: MemberSpec, appendfsync: "always" | "everysec"): string[] {
  return [
    ...["redis-server", "--bind", "127.0.0.1", "--port", String(port), "--save", "", "--dir", folder],
    ...["--appendonly", "yes", "--appendfsync", appendfsync],
  ];
}

import { usageFields } from "../../../base/memory/database-usage.ts";
import { version } from "../../../base/version.ts";
import { redisVersion } from "../../../engine/version.ts";
import { commands } from "../../../protocol/commands/table.ts";
import { ownKeyspace } from "../../../replica/own-keys.ts";
import { nodeName, redisTopologyOf } from "../../cluster/topology.ts";
import type { PortRules } from "../../connection/client-state.ts";
import type { ServerContext } from "../../context.ts";
import { indexTotalsOf } from "../../stats/index-totals.ts";
import { databaseUsageOf } from "../../stats/totals.ts";
import { userLabel } from "../../stats/user-stats.ts";
import { clientFields } from "./fields/clients.ts";
import { type Field, safeName, safeValue } from "./fields/field.ts";
import { memoryFields } from "./fields/memory.ts";
import { persistenceFields } from "./fields/persistence.ts";
import { replicationFields } from "./fields/replication.ts";
import { statsFields } from "./fields/stats.ts";
import { modules } from "./modules.ts";

/** A section of INFO. Its fields have Redis' names. One without a counterpart is left out, unless monitoring agents read it. */
export interface Section {
  readonly title: string;
  /** A further name, in lower case, by which INFO selects the section. */
  readonly alias?: string;
  /** Whether INFO without arguments includes this section. */
  readonly isDefault: boolean;
  /** Set if the section is empty until the node knows whether its client has access to the data. */
  readonly describesData?: true;
  readonly fields: (server: ServerContext, port: PortRules) => readonly Field[];
}

/** All sections, in the order in which INFO shows them. */
export const sections: readonly Section[] = [
  { title: "Server", isDefault: true, fields: serverFields },
  { title: "Clients", isDefault: true, fields: clientFields },
  { title: "Memory", isDefault: true, fields: memoryFields },
  { title: "Persistence", isDefault: true, fields: persistenceFields },
  { title: "Stats", isDefault: true, fields: statsFields },
  { title: "Replication", isDefault: true, fields: replicationFields },
  { title: "CPU", isDefault: true, fields: cpuFields },
  { title: "Hotkeys", isDefault: true, fields: hotKeyFields },
  { title: "Modules", alias: "search", isDefault: true, fields: moduleFields },
  { title: "Commandstats", isDefault: false, fields: commandFields },
  { title: "Errorstats", isDefault: true, fields: errorFields },
  { title: "Latencystats", isDefault: false, fields: latencyFields },
  { title: "Userstats", isDefault: false, fields: userFields },
  { title: "Cluster", isDefault: true, fields: clusterFields },
  { title: "Databases", isDefault: true, fields: databaseFields, describesData: true },
  { title: "Keyspace", isDefault: true, fields: keyspaceFields, describesData: true },
];

const daySeconds = 86_400;

function serverFields(server: ServerContext): Field[] {
  const { parts, port, clock, stats } = server;
  // A node that has not loaded its users yet answers clients that may turn out to have no access.
  const pathOf = (path = ""): string => (server.access.early.lacksUsers ? "" : safeValue(path));
  const upSeconds = Math.floor((clock.monotonicMs() - stats.startedMs) / 1000);
  return [
    ["redis_version", redisVersion],
    ["redis_git_sha1", "00000000"],
    ["redis_git_dirty", 0],
    ["redis_build_id", nodeName("build", version).slice(0, 16)],
    ["kvorum_version", version],
    ...(server.replica.store.shard.isSharded
      ? [["kvorum_shards", server.shards?.directory.map.length ?? 1] as const]
      : []),
    ["redis_mode", redisTopologyOf(server)?.isCluster ? "cluster" : "standalone"],
    ["os", safeValue(parts.process.system)],
    ["arch_bits", 64],
    ["multiplexing_api", "libuv"],
    ["gcc_version", "0.0.0"],
    ["process_id", parts.process.id],
    ["run_id", parts.runId],
    ["node_id", safeValue(parts.nodeId)],
    ["tcp_port", port],
    ["databases", server.engineSettings.databases],
    ["etcd_database", server.replica.store.etcdDatabase],
    ["server_time_usec", clock.wallMs() * 1000],
    ["uptime_in_seconds", upSeconds],
    ["uptime_in_days", Math.floor(upSeconds / daySeconds)],
    // The server's periodic work runs every 100 ms, whatever the setting `hz`.
    ["hz", 10],
    ["configured_hz", 10],
    ["lru_clock", Math.floor(clock.wallMs() / 1000) % 2 ** 24],
    ["executable", pathOf(parts.process.executable)],
    ["config_file", pathOf(server.settings.initial.configFile)],
    ["io_threads_active", 0],
  ];
}

/** `cluster_enabled` is 1 if this node presents itself as a Redis Cluster. */
function clusterFields(server: ServerContext): Field[] {
  return [["cluster_enabled", redisTopologyOf(server)?.isCluster ? 1 : 0]];
}

function cpuFields({ parts }: ServerContext): Field[] {
  const { user, system } = parts.process.cpuSeconds();
  const thread = parts.process.threadCpuSeconds?.();
  const fields: Field[] = [
    ["used_cpu_sys", system.toFixed(6)],
    ["used_cpu_user", user.toFixed(6)],
    ["used_cpu_sys_children", "0.000000"],
    ["used_cpu_user_children", "0.000000"],
  ];
  if (thread === undefined) return fields;
  fields.push(["used_cpu_sys_main_thread", thread.system.toFixed(6)]);
  fields.push(["used_cpu_user_main_thread", thread.user.toFixed(6)]);
  return fields;
}

function hotKeyFields({ stats: { hotKeys } }: ServerContext): Field[] {
  if (hotKeys === undefined) return [];
  return [
    ["hotkeys-tracking-active", Number(hotKeys.isActive)],
    ["hotkeys-cmd-cpu-time", Math.floor(hotKeys.overheadMs)],
  ];
}

function moduleFields({ replica: { store } }: ServerContext): Field[] {
  const fields = modules.map(
    ({ name, version }): Field => [
      "module",
      `name=${name},ver=${version},api=1,filters=0,usedby=[],using=[],options=[handle-io-errors]`,
    ],
  );
  if (!modules.some(({ group }) => group === "search")) return fields;
  const totals = indexTotalsOf(store);
  return [
    ...fields,
    ["search_number_of_indexes", totals.count],
    ["search_number_of_active_indexes_indexing", totals.building],
    ["search_used_memory_indexes", totals.bytes],
    ["search_used_memory_vector_index", totals.vectorBytes],
    ["search_errors_indexing_failures", totals.failures],
  ];
}

/** Returns the Commandstats section. For small, fast commands, `usec` is estimated by sampling. */
function commandFields({ stats }: ServerContext): Field[] {
  const { calls, rejected, failed } = stats;
  return commands
    .filter(({ id }) => calls[id]! > 0 || rejected[id]! > 0)
    .map(({ id, fullName }) => {
      const micros = stats.spentMs[id]! * 1000;
      return [
        `cmdstat_${fullName}`,
        `calls=${calls[id]},usec=${Math.round(micros)},usec_per_call=${(micros / Math.max(1, stats.timedCalls[id]!)).toFixed(2)}` +
          `,rejected_calls=${rejected[id]},failed_calls=${failed[id]}`,
      ];
    });
}

/** Returns the Latencystats section. */
function latencyFields({ stats, settings }: ServerContext): Field[] {
  if (!settings.tracksLatency) return [];
  return commands.flatMap(({ id, fullName }): Field[] => {
    const times = stats.durations[id];
    if (times === undefined) return [];
    const shown = settings.latencyPercentiles.map(
      (percent) => `p${percent}=${times.micros(percent / 100).toFixed(3)}`,
    );
    return [[`latency_percentiles_usec_${fullName}`, shown.join()]];
  });
}

/** Returns the Errorstats section. Scripts choose their own error codes. */
function errorFields({ stats }: ServerContext): Field[] {
  const counts = new Map<string, number>();
  for (const [code, count] of stats.errors) {
    const name = safeName(code);
    counts.set(name, (counts.get(name) ?? 0) + count);
  }
  return [...counts].map(([code, count]) => [`errorstat_${code}`, `count=${count}`]);
}

/** Returns the Userstats section. A name is a value, because those of different users may look the same in INFO. */
function userFields({ stats }: ServerContext): Field[] {
  return stats.users.all.map(([name, { calls, spentMs }], index) => [
    `user${index}`,
    `name=${safeValue(userLabel(name))},calls=${calls},usec=${Math.round(spentMs * 1000)}`,
  ]);
}

/** Returns the Databases section. Its names do not begin with "db", because exporters take such lines for those of Keyspace. */
function databaseFields(server: ServerContext): Field[] {
  return databaseUsageOf(server).map((usage) => [
    `database${usage.db}`,
    usageFields(usage)
      .map((field) => field.join("="))
      .join(),
  ]);
}

function keyspaceFields({ replica }: ServerContext): Field[] {
  const found: Field[] = [];
  for (let db = 0; db < replica.store.settings.databases; db++) {
    const { keys, expires, expiringHashes } = ownKeyspace(replica, db);
    // `subexpiry` is omitted when it is 0, because parsers written for Redis 7.2 do not know it.
    const more = expiringHashes === 0 ? "" : `,subexpiry=${expiringHashes}`;
    if (keys === 0) continue;
    found.push([`db${db}`, `keys=${keys},expires=${expires},avg_ttl=${averageTtlMs(replica, db)}${more}`]);
  }
  return found;
}

/** Estimates the mean TTL of the keys that have one. Returns 0 while the data is being loaded. */
function averageTtlMs({ store, timeMs, availability }: ServerContext["replica"], db: number): number {
  const ttls = availability.hasData ? store.sampleTtls(db, timeMs).filter((ttl) => ttl > 0) : [];
  return Math.round(ttls.reduce((sum, ttl) => sum + ttl, 0) / Math.max(1, ttls.length));
}

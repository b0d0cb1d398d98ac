import { comparisonsOf } from "../comparison.ts";
import type { RowResult } from "../results.ts";

export type Selection = readonly [row: string, metric: string, label: string, peerName: string];

const cacheLines = [2_000, 8_000].flatMap((rate) =>
  ["default", "leased"].flatMap((mode): Selection[] => {
    const [metric, label] = [
      `${mode} ${rate} op/s, all members CPU use`,
      `${rate.toLocaleString("en-US")} op/s, ${mode} reads`,
    ];
    return [
      ["durable-cache", `${metric} of the busiest member`, `${label}, busiest member`, "durable Redis"],
      ["durable-cache", metric, `${label}, all three`, "durable Redis"],
    ];
  }),
);

/** The metric of the row `commands` that requires all its workloads. */
export const meanName = "geometric mean";
const worstCount = 10;

/** Returns the results of the row `commands`, if all its workloads were measured. */
export function commandsOf(rows: readonly RowResult[]): RowResult | undefined {
  return rows.find(
    ({ name, figures }) => name === "commands" && figures.some((each) => each.name === meanName),
  );
}

/** Returns the lines of one of the manual's tables, or undefined if the table must stay as it is. */
export function selectionsOf(title: string, rows: readonly RowResult[]): readonly Selection[] | undefined {
  if (title !== "Everyday commands") return selections[title];
  const row = commandsOf(rows);
  if (row === undefined) return undefined;
  const worst = comparisonsOf([row])
    .filter(({ figure }) => figure.name !== meanName)
    .sort((a, b) => b.ratio!.median - a.ratio!.median)
    .slice(0, worstCount);
  return [
    ...selections[title]!,
    ...worst.map(({ figure: { name } }): Selection => [row.name, name, name, "Redis"]),
  ];
}

/** The metrics that the manual shows, by table. */
export const selections: Readonly<Record<string, readonly Selection[]>> = {
  "One node": [
    ["memory-p1", "SET throughput", "SET", "Redis"],
    ["memory-p1", "GET throughput", "GET", "Redis"],
    ["memory-p16", "SET throughput", "SET, pipelined", "Redis"],
    ["memory-p16", "GET throughput", "GET, pipelined", "Redis"],
    ["memory-p16-valkey", "SET throughput", "SET, pipelined", "Valkey"],
    ["memory-p16-valkey", "GET throughput", "GET, pipelined", "Valkey"],
    ["collections-p16", "HSET throughput", "HSET, pipelined", "Redis"],
    ["collections-p16-valkey", "ZADD throughput", "ZADD, pipelined", "Valkey"],
    ["queues", "LPUSH, BRPOP throughput", "LPUSH to 50 blocked clients", "Redis"],
    ["publish", "to 1 throughput", "PUBLISH to one subscriber", "Redis"],
    ["rate-limiter", "P1 throughput", "Rate limiter script", "Redis"],
    ["json", "JSON.GET, script throughput", "JSON.GET of one field, pipelined", "Redis with cjson"],
    ["json", "JSON.SET, script throughput", "JSON.SET of one field, pipelined", "Redis with cjson"],
    ["json", "JSON.GET, HGET throughput", "JSON.GET of one field, pipelined", "kvorum's HGET"],
    ["json", "JSON.SET, HSET throughput", "JSON.SET of one field, pipelined", "kvorum's HSET"],
    ["rest", "GET throughput", "GET through the REST API", "bare node:http"],
    ["durable", "c50 P1 throughput", "Durable SET", "durable Redis"],
    ["encrypted", "SET, pipelines of 1 throughput", "SET with TLS and ACLs", "Redis"],
    ["history", "same database throughput", "SET with a history, pipelined", "plain kvorum"],
  ],
  "Three durable nodes": [
    ["durable-mix", "default 10 % SET, all members throughput", "GET with 10 % SET", "durable Redis"],
    ["durable-mix", "floor throughput", "GET with 10 % SET", "bare Node.js"],
    ["cold-start", "first seconds throughput", "GET with 10 % SET, first 12 s", "durable Redis"],
    [
      "durable-mix-5ms",
      "default 10 % SET, all members throughput",
      "GET with 10 % SET, 5 ms disk",
      "durable Redis",
    ],
    ["durable-mix-5ms", "default only SET, all members throughput", "SET, 5 ms disk", "durable Redis"],
    ["quorum-5ms", "c50 throughput", "SET, 5 ms disk", "etcd"],
    [
      "durable-mix-1ms",
      "default 10 % SET, all members throughput",
      "GET with 10 % SET, 1 ms disk",
      "durable Redis",
    ],
    ["durable-mix-1ms", "default only SET, all members throughput", "SET, 1 ms disk", "durable Redis"],
    ["quorum-1ms", "c50 throughput", "SET, 1 ms disk", "etcd"],
    [
      "read-connection-5ms",
      "default ioredis, one connection, leader throughput",
      "GET with 10 % SET, 5 ms disk, one connection",
      "durable Redis",
    ],
    [
      "read-connection-5ms",
      "default ioredis, second connection for reads, leader throughput",
      "The same with a second connection for reads",
      "durable Redis",
    ],
    ["reads", "default GET, leader, c50 throughput", "GET at the leader", "Redis"],
    ["reads", "default GET, follower, c50 throughput", "GET at a follower", "Redis"],
    ["reads", "default GET, follower, c1 throughput", "GET at a follower, one client", "Redis"],
    ["reads", "leased GET, leader, c50 throughput", "Leased GET at the leader", "Redis"],
    ["reads", "leased GET, follower, c50 throughput", "Leased GET at a follower", "Redis"],
    ["reads", "leased GET, follower, c1 throughput", "Leased GET at a follower, one client", "Redis"],
    ["mixed", "default mix, all members, c50 throughput", "GET with 10 % SET", "Redis"],
    ["mixed", "leased mix, all members, c50 throughput", "Leased GET with 10 % SET", "Redis"],
    ["reads-1ms", "default GET, follower, c50 throughput", "GET at a follower, 1 ms network", "Redis"],
    ["reads-1ms", "leased GET, follower, c50 throughput", "Leased GET at a follower, 1 ms network", "Redis"],
    ["mixed-1ms", "default mix, all members, c50 throughput", "GET with 10 % SET, 1 ms network", "Redis"],
    [
      "mixed-1ms",
      "leased mix, all members, c50 throughput",
      "Leased GET with 10 % SET, 1 ms network",
      "Redis",
    ],
    ["same-guarantee", "warm c50 throughput", "SET", "replicated Redis"],
    ["same-guarantee", "cold c50 throughput", "SET, just after startup", "replicated Redis"],
    ["quorum-p16", "c50 P16 throughput", "SET, pipelined", "durable Redis"],
    ["quorum-100kb", "c10 P4 throughput", "SET of 100 KB", "durable Redis"],
    ["jobs", "jobs throughput", "BullMQ jobs", "durable Redis"],
    ["jobs", "consume, BullMQ throughput", "Jobs of KvClient", "BullMQ on kvorum"],
    ["quorum", "c50 throughput", "SET", "etcd"],
    ["read-linearizable", "c51 throughput", "Linearizable GET", "etcd"],
    ["etcd-api", "put throughput", "etcd put", "etcd"],
    ["etcd-api", "transaction throughput", "etcd transaction", "etcd"],
    ["kubernetes", "create throughput", "Creating Kubernetes ConfigMaps", "etcd"],
  ],
  "Latency and failover": [
    [
      "durable-cache-5ms",
      "default cache, all members GET p50",
      "Cache GET, 5 ms disk, median",
      "durable Redis",
    ],
    ["durable-cache-5ms", "default cache, all members GET p90", "Cache GET, 5 ms disk, p90", "durable Redis"],
    [
      "durable-cache-5ms",
      "leased cache, all members GET p90",
      "Leased cache GET, 5 ms disk, p90",
      "durable Redis",
    ],
    ["durable-cache-5ms", "default no TTL, all members SET p50", "SET, 5 ms disk, median", "durable Redis"],
    ["durable-cache-5ms", "default no TTL, all members SET p99", "SET, 5 ms disk, p99", "durable Redis"],
    ["durable-cache-5ms", "default cache, all members SET p99", "Cache SET, 5 ms disk, p99", "durable Redis"],
    ["durable-cache-1ms", "default no TTL, all members SET p99", "SET, 1 ms disk, p99", "durable Redis"],
    ["same-guarantee", "warm c1 p50", "Replicated SET, one client, median", "replicated Redis"],
    ["same-guarantee", "cold c1 p50", "The same, just after startup", "replicated Redis"],
    ["reads-1ms", "round trip", "Measured round trip of the 1 ms network, median", ""],
    ["reads-1ms", "default GET, follower, c1 p50", "GET at a follower, 1 ms network, median", "Redis"],
    ["reads-1ms", "leased GET, follower, c1 p50", "Leased GET at a follower, 1 ms network, median", "Redis"],
    ["reads-1ms", "default SET, follower, c1 p50", "SET at a follower, 1 ms network, median", "Redis"],
    ["pause", "p99.9 saving", "Request during a snapshot, p99.9", "Redis"],
    ["reconnect", "plaintext, beside SET: all served", "5,000 clients connect to a busy node", "Redis"],
    ["reconnect", "TLS, beside SET: all served", "The same with TLS", "Redis"],
    ["etcd-watch", "to 100 p50", "Delivery to 100 watches, median", "etcd"],
    ["failover-kill", "p50", "Pause after the leader is killed, median", "etcd"],
    ["failover-cut", "p50", "Pause after the leader is partitioned, median", ""],
  ],
  "CPU time": [
    ["durable-mix", "default 10 % SET, all members CPU", "GET with 10 % SET, all members", "durable Redis"],
    [
      "durable-mix",
      "default 10 % SET, all members CPU of the busiest member",
      "The busiest member",
      "durable Redis",
    ],
    ["durable-mix", "floor CPU of the busiest member", "The busiest member", "bare Node.js"],
    [
      "cold-start",
      "first seconds CPU of the busiest member",
      "The busiest member, first 12 s",
      "durable Redis",
    ],
  ],
  "Everyday commands": [["commands", meanName, "Geometric mean of all operations", "Redis"]],
  "Bloom filters": [
    ["bloom", "BF.ADD CPU", "BF.ADD, pipelined", "kvorum's SET"],
    ["bloom", "BF.EXISTS CPU", "BF.EXISTS, pipelined", "kvorum's GET"],
    ["bloom", "BF.ADD in MULTI CPU", "BF.ADD in MULTI, 100 MB", "1 MB"],
  ],
  Search: [
    ["search", "nearest CPU", "Nearest 10 of 20,000 vectors of 768", "Redis' exact VSIM"],
    ["search", "selective query CPU", "Selective query, 1 million documents", "10,000"],
    ["search", "long query 50 words", "Query for any of 50 frequent words", ""],
    ["search", "long query 50 words: longest GET", "Longest GET during that query", ""],
    ["search", "HSET indexed CPU", "HSET of a document", "no index"],
    ["search", "HSET outside CPU", "HSET outside the prefix", "no index"],
    ["search", "build for a waiting query", "Build of 1 million documents for a waiting query", ""],
    ["search", "build in the background", "The same in the background", ""],
    ["search", "build longest wait", "Longest reply time during a build", ""],
    ["search", "build memory", "Memory of that index", "its hashes"],
  ],
  Tools: [
    ["import", "file time", "Import of an RDB file", "Redis loads it"],
    ["import", "mixed file time", "The same with mixed types", "Redis loads it"],
    ["import", "running Redis time", "Import from a running Redis", "Redis loads the file"],
    ["import", "three members time", "Import of the file into three members", "Redis loads it"],
    ["import", "file p99 of another client", "Another client's request during an import, p99", ""],
    ["export", "until the file is written", "Export", "SAVE"],
    ["export", "p99 meanwhile", "Another client's request during an export, p99", "BGSAVE"],
    ["command-line", "kvorum get CPU", "CPU time of `kvorum get`", "empty Node.js"],
  ],
  "CPU for a cache": cacheLines,
  Resources: [
    ["memory-per-key", "10 M keys", "Memory, 10 million keys", "Redis"],
    ["memory-per-key-valkey", "10 M keys", "Memory, 10 million keys", "Valkey"],
    ["json", "memory", "Memory of a JSON document of 1 KB", "compact text"],
    ["json", "write all, per MB", "JSON.SET of a 10 MB document, per MB", "100 KB"],
    ["json", "read all, per MB", "JSON.GET of a 10 MB document, per MB", "100 KB"],
    ["json", "append to a field, per MB", "Changing a field of a 10 MB document, per MB", "100 KB"],
    ["json", "append in MULTI", "Append to a 4 MB document in MULTI", "40 KB"],
    ["json", "append in a script", "The same in a script", "40 KB"],
    ["json", "append beside a watch", "The same with a history", "40 KB"],
    ["json", "history per append", "History per append", "40 KB"],
    ["idle", "memory", "Memory of an idle member", "etcd"],
    ["idle", "CPU", "CPU use of an idle member", "etcd"],
  ],
};

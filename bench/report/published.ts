import { type Comparison, comparisonsOf } from "../comparison.ts";
import type { Results } from "../results.ts";

type Selection = readonly [row: string, metric: string, label: string, peerName: string];

/** One table of the manual's benchmark page. */
export interface Section {
  readonly title: string;
  readonly lines: readonly PublishedLine[];
}

export interface PublishedLine {
  readonly label: string;
  readonly peerName: string;
  readonly comparison: Comparison;
  /** The CPU time and the p99 latency that belong to a throughput. */
  readonly cpu: Comparison | undefined;
  readonly p99: Comparison | undefined;
}

/** The metrics that the manual shows, by table. */
const selections: Readonly<Record<string, readonly Selection[]>> = {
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
    ["durable", "c50 P1 throughput", "Durable SET", "durable Redis"],
    ["encrypted", "SET, pipelines of 1 throughput", "SET with TLS and ACLs", "plain kvorum"],
    ["history", "same database throughput", "SET with a history, pipelined", "plain kvorum"],
  ],
  "Three durable nodes": [
    ["same-guarantee", "c50 throughput", "SET", "replicated Redis"],
    ["quorum-p16", "c50 P16 throughput", "SET, pipelined", "durable Redis"],
    ["jobs", "jobs throughput", "BullMQ jobs", "durable Redis"],
    ["quorum", "c50 throughput", "SET", "etcd"],
    ["read-linearizable", "c51 throughput", "Linearizable GET", "etcd"],
    ["etcd-api", "put throughput", "etcd put", "etcd"],
    ["etcd-api", "transaction throughput", "etcd transaction", "etcd"],
    ["kubernetes", "create throughput", "Creating Kubernetes ConfigMaps", "etcd"],
  ],
  "Latency and failover": [
    ["same-guarantee", "c1 p50", "Replicated SET, one client, median", "replicated Redis"],
    ["pause", "p99.9 saving", "Request during a snapshot, p99.9", "Redis"],
    ["etcd-watch", "to 100 p50", "Delivery to 100 watches, median", "etcd"],
    ["failover-kill", "p50", "Pause after the leader is killed, median", "etcd"],
    ["failover-cut", "p50", "Pause after the leader is partitioned, median", ""],
  ],
  Resources: [
    ["memory-per-key", "10 M keys", "Memory, 10 million keys", "Redis"],
    ["memory-per-key-valkey", "10 M keys", "Memory, 10 million keys", "Valkey"],
    ["idle", "memory", "Memory of an idle member", "etcd"],
    ["idle", "CPU", "CPU use of an idle member", "etcd"],
  ],
};

/** Returns the selected metrics that `results` contains. */
export function sectionsOf({ rows }: Results): Section[] {
  const all = comparisonsOf(rows);
  return Object.entries(selections)
    .map(([title, selected]) => ({ title, lines: selected.flatMap((each) => lineOf(each, all) ?? []) }))
    .filter(({ lines }) => lines.length > 0);
}

function lineOf(
  [row, metric, label, peerName]: Selection,
  all: readonly Comparison[],
): PublishedLine | undefined {
  const find = (name: string): Comparison | undefined =>
    all.find((each) => each.row === row && each.figure.name === name);
  const related = (name: string): Comparison | undefined =>
    metric.endsWith("throughput") ? find(metric.replace("throughput", name)) : undefined;
  const comparison = find(metric);
  return comparison && { label, peerName, comparison, cpu: related("CPU"), p99: related("p99") };
}

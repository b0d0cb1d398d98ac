import type { Results } from "../results.ts";
import { type Verdict, verdictsOf } from "../verdict.ts";

/** The metrics of one row that the manual shows. */
interface Selection {
  readonly row: string;
  /** Describes the workload and the peer. */
  readonly title: string;
  readonly metrics: RegExp;
  /** The title in the chart, if the throughput of this row is shown there. */
  readonly inChart: string | undefined;
}

/** A selection with its results. */
export interface Section extends Selection {
  readonly lines: readonly PublishedLine[];
}

export interface PublishedLine {
  readonly label: string;
  readonly verdict: Verdict;
  /** The CPU time and the p99 latency that belong to a throughput. */
  readonly cpu: Verdict | undefined;
  readonly p99: Verdict | undefined;
}

export const throughput: RegExp = /:? throughput$/;
const all = /./;

function select(row: string, title: string, metrics: RegExp = throughput, inChart?: string): Selection {
  return { row, title, metrics, inChart };
}

/** Selects a row and its second run, in which Valkey replaces Redis. */
function withValkey(row: string, title: string, metrics: RegExp = throughput, inChart?: string): Selection[] {
  return [
    select(row, `${title}; Redis`, metrics, inChart && `${inChart}; Redis`),
    select(`${row}-valkey`, `${title}; Valkey`, metrics, inChart && `${inChart}; Valkey`),
  ];
}

const selections: readonly Selection[] = [
  ...withValkey("memory-p1", "In memory, no pipelining", throughput, "In memory"),
  ...withValkey("memory-p16", "In memory, pipelines of 16", throughput, "In memory, pipelines of 16"),
  ...withValkey("memory-p64", "In memory, pipelines of 64", throughput, "In memory, pipelines of 64"),
  ...withValkey("collections-p16", "Collections, pipelines of 16"),
  select("collections-p1", "Collections, no pipelining; Redis"),
  ...withValkey("queues", "Queues with 50 blocked clients", throughput, "Queues"),
  select("publish", "`PUBLISH` to a number of subscribers; Redis"),
  select("rate-limiter", "A rate limiter script; Redis"),
  select("encrypted", "TLS and an ACL user; the same node without them"),
  select("history", "Pipelined `SET` on a node with a history; a node without one", /throughput|memory/),
  select(
    "durable",
    "One durable node; Redis with `appendfsync always`",
    throughput,
    "One durable node; Redis",
  ),
  select("cost-curve", "CPU time by the number of keys; Redis", / at (10 k|10 M) keys$/),
  select("bulk", "One operation on 200,000 keys or elements; Redis", all),
  select("cache", "A full cache; Redis", all),
  ...withValkey("memory-per-key", "Process memory per key", all),
  select("memory-per-element", "`used_memory` per element; Redis", all),
  select("recovery", "Restart with 5 million keys; Redis", /second|peak/),
  select("pause", "Latency during growth and snapshots; Redis", all),
  select("pause-collections", "Latency with large collections; Redis", /event-loop/),
  select("neighbours", "Latency beside a noisy client, relative to that without it", /^p99/),
  select(
    "same-guarantee",
    "Three durable nodes; Redis with two replicas and `WAITAOF 1 1`",
    /throughput|c1 p50/,
    "Three nodes; Redis with WAITAOF",
  ),
  select("quorum", "Three durable nodes; etcd", throughput, "Three nodes, writes; etcd"),
  select(
    "quorum-p16",
    "Three durable nodes; one Redis with `appendfsync always`",
    throughput,
    "Three nodes; one durable Redis",
  ),
  select("jobs", "BullMQ on three nodes; the same Redis", /throughput|one node/),
  select("bulk-quorum", "One operation on 200,000 keys or elements, three nodes; the same Redis", all),
  select("async", "One voter and two learners; Redis with two replicas"),
  select("read-linearizable", "Linearizable reads; etcd", throughput, "Three nodes, reads; etcd"),
  select("read-stale", "Stale reads; etcd's serializable reads"),
  select("etcd-api", "The etcd API by gRPC, and `KvClient`; etcd, and the package `etcd3`"),
  select("etcd-watch", "Time from a put until a number of watches have it; etcd", /p50|p99/),
  select("kubernetes", "ConfigMaps created through kube-apiserver; etcd", /throughput|CPU/),
  select("idle", "One idle node of three; etcd", all),
  select("failover-kill", "`kill -9` of the leader; etcd", all),
  select("failover-cut", "The leader's links go silent", all),
  select("transfer", "Leadership transfer", all),
  select("starved", "Elections under CPU starvation; etcd", all),
  select("shards", "Shards that share two cores; Valkey Cluster", all),
  select(
    "client",
    "`KvClient` with 1 to 100 callers; ioredis on the same node",
    /^\w+ \d+, ioredis: throughput/,
  ),
];

/** Returns the sections of the rows that `results` contains. */
export function sectionsOf({ rows }: Results): Section[] {
  const verdicts = verdictsOf(rows);
  return selections
    .map((selection) => {
      const ofRow = verdicts.filter(({ row }) => row === selection.row);
      const selected = ofRow.filter(({ figure }) => selection.metrics.test(figure.name));
      return { ...selection, lines: selected.map((verdict) => lineOf(verdict, ofRow)) };
    })
    .filter(({ lines }) => lines.length > 0);
}

function lineOf(verdict: Verdict, ofRow: readonly Verdict[]): PublishedLine {
  const { name } = verdict.figure;
  const related = (metric: string): Verdict | undefined =>
    throughput.test(name)
      ? ofRow.find(({ figure }) => figure.name === name.replace("throughput", metric))
      : undefined;
  return { label: name.replace(throughput, ""), verdict, cpu: related("CPU"), p99: related("p99") };
}

import type { ClientContext, LocalHandler, ServerContext } from "../../context.ts";

/** MEMORY, except for MEMORY USAGE, which concerns a key and is implemented by the engine. */
export const memoryHandlers: Readonly<Record<string, LocalHandler>> = {
  "memory|doctor": ({ out, server }) => out.verbatim("txt", diagnosis(memoryMetricsOf(server))),
  // This reply matches a Redis built without jemalloc.
  "memory|malloc-stats": ({ out }) => out.bulkText("Stats not supported for the current allocator"),
  "memory|purge": ({ out, server }) => {
    server.releaser.purge();
    out.ok();
  },
  "memory|stats": stats,
};

interface MemoryMetrics {
  readonly used: number;
  readonly peak: number;
  readonly empty: number;
  readonly resident: number;
  readonly dataset: number;
  readonly clients: number;
  readonly keys: number;
  /** The value of maxmemory; 0 means no limit. */
  readonly most: number;
  /** The part of `used` that belongs to a database reserved for etcd clients. maxmemory excludes it. */
  readonly etcd?: number;
}

function memoryMetricsOf(server: ServerContext): MemoryMetrics {
  const { replica, stats, parts, clientMemory, settings } = server;
  server.releaser.collectGarbage();
  const { programBytes, dataBytes, etcdBytes } = server.budget.assess();
  const used = server.usedBytes();
  let keys = 0;
  for (let db = 0; db < replica.store.settings.databases; db++) keys += replica.store.keyspace(db).keys;
  return {
    used,
    keys,
    peak: Math.max(used, stats.peakBytes),
    empty: programBytes,
    resident: parts.process.residentBytes(),
    dataset: dataBytes,
    clients: clientMemory.bytes,
    most: settings.maxmemoryBytes,
    etcd: etcdBytes,
  };
}

/** MEMORY STATS: the fields of Redis that have a counterpart here. */
function stats({ out, server }: ClientContext): void {
  const { used, peak, empty, resident, dataset, clients, keys } = memoryMetricsOf(server);
  const fields: readonly (readonly [string, number, "ratio"?])[] = [
    ["peak.allocated", peak],
    ["total.allocated", used],
    ["startup.allocated", empty],
    ["replication.backlog", 0],
    ["clients.slaves", 0],
    ["clients.normal", clients],
    ["overhead.total", used - dataset],
    ["keys.count", keys],
    ["keys.bytes-per-key", keys === 0 ? 0 : Math.floor(dataset / keys)],
    ["dataset.bytes", dataset],
    ["dataset.percentage", (dataset * 100) / Math.max(1, used), "ratio"],
    ["peak.percentage", (used * 100) / Math.max(1, peak), "ratio"],
    ["fragmentation", resident / Math.max(1, used), "ratio"],
    ["fragmentation.bytes", resident - used],
  ];
  out.map(fields.length);
  for (const [name, value, kind] of fields) {
    out.bulkText(name);
    if (kind === "ratio") out.doubleText(String(value));
    else out.integer(value);
  }
}

/** The reply to MEMORY DOCTOR: a human-readable list of what uses more memory than it should. */
export function diagnosis({ used, peak, empty, resident, clients, most, etcd = 0 }: MemoryMetrics): string {
  const lines: string[] = [];
  const percent = most === 0 ? 0 : Math.floor(((used - clients - etcd) * 100) / most);
  if (percent >= 90)
    lines.push(`${percent} percent of maxmemory are in use: raise it, or let keys expire or be evicted.`);
  if (clients > used / 4)
    lines.push(
      `Clients take ${inMiB(clients)}: CLIENT LIST shows by tot-mem which ones, maxmemory-clients limits them.`,
    );
  // With less than 5 MiB in use, the fixed overhead of the process dominates these ratios.
  if (used - empty > 5 * MiB) {
    if (peak > used * 1.5)
      lines.push(
        `At its peak the node took ${inMiB(peak)}, now ${inMiB(used)}: the system may not have the rest back yet.`,
      );
    if (resident > used * 1.4)
      lines.push(
        `The process takes ${inMiB(resident)}, of which ${inMiB(used)} are in use: a restart gives the rest back.`,
      );
  }
  return lines.length === 0 ? "Nothing is wrong with the memory.\n" : `${lines.join("\n")}\n`;
}

const MiB = 1_048_576;

function inMiB(bytes: number): string {
  return `${Math.round(bytes / MiB)} MiB`;
}

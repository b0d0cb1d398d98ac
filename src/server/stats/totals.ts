import type { DatabaseUsage } from "../../base/memory/database-usage.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import type { ServerContext } from "../context.ts";
import { noTotals } from "./command-log.ts";
import type { KeyReads } from "./stats.ts";

/** Returns the key lookups in all databases. */
export function keyReads(server: ServerContext): KeyReads {
  server.collectKeyReads();
  const total = { hits: 0, misses: 0 };
  for (const { hits, misses } of server.stats.keyReads.values()) {
    total.hits += hits;
    total.misses += misses;
  }
  return total;
}

/** Describes database 0, and each other one of this shard that has data, a limit or a counter above 0. */
export function databaseUsageOf(server: ServerContext): DatabaseUsage[] {
  const { budget, stats, replica } = server;
  const isHome = replica.store.shard.ownership.shard === homeShard;
  server.collectKeyReads();
  return budget
    .databases((db) => db === 0 || stats.keyReads.has(db))
    .filter(({ db }) => db === 0 || isHome)
    .map((memory) => ({
      ...memory,
      evictedKeys: Math.max(0, memory.evictedKeys - (stats.evictedKeysByDatabaseBefore.get(memory.db) ?? 0)),
      ...(stats.keyReads.get(memory.db) ?? { hits: 0, misses: 0 }),
    }));
}

/** Resets the counters of the server, the replica and each client. */
export function resetCounters(server: ServerContext): void {
  const { stats, replica, commandLogs, budget } = server;
  server.collectKeyReads();
  stats.totalsBefore = runningTotals(server);
  stats.evictedKeysByDatabaseBefore = new Map(
    budget.databases().map(({ db, evictedKeys }) => [db, evictedKeys]),
  );
  commandLogs.slow.totals = noTotals;
  stats.reset(replica.store);
  replica.readLease?.resetCounters();
}

/** Returns the counters of other modules, which CONFIG RESETSTAT cannot reset. */
function runningTotals({ replica, parts, outputPool }: ServerContext): Totals {
  const { replication, peerStats } = replica;
  const { background } = replica.store;
  const loop = parts.process.loopUsage?.();
  return {
    sentSnapshots: replication?.sentSnapshots ?? 0,
    missedLogs: replication?.missedLogs ?? 0,
    resumptions: replication?.resumptions ?? 0,
    peerReceivedBytes: peerStats?.receivedBytes ?? 0,
    peerSentBytes: peerStats?.sentBytes ?? 0,
    movedRecords: background.movedRecords,
    unmovedRecords: background.unmovedRecords,
    droppedTrees: background.droppedTrees,
    evictedScripts: background.evictedScripts,
    fullExpiryBatches: background.fullExpiryBatches,
    expiryMs: background.expiryMs,
    largeTaken: outputPool.largeTaken,
    largeReturned: outputPool.largeReturned,
    iterations: loop?.iterations ?? 0,
    busyMs: loop?.busyMs ?? 0,
  };
}

type Totals = Record<
  | "sentSnapshots"
  | "missedLogs"
  | "resumptions"
  | "peerReceivedBytes"
  | "peerSentBytes"
  | "movedRecords"
  | "unmovedRecords"
  | "droppedTrees"
  | "evictedScripts"
  | "fullExpiryBatches"
  | "expiryMs"
  | "largeTaken"
  | "largeReturned"
  | "iterations"
  | "busyMs",
  number
>;

/** Returns the increase of `runningTotals` since CONFIG RESETSTAT. Those of replication restart when a member founds a shard. */
export function totalsSinceReset(server: ServerContext): Readonly<Totals> {
  const totals = runningTotals(server);
  for (const name of Object.keys(totals) as (keyof Totals)[])
    totals[name] = Math.max(0, totals[name] - (server.stats.totalsBefore[name] ?? 0));
  return totals;
}

/** Takes a sample for the peak memory, the rates and the time for which memory is full. */
export function sampleStats(server: ServerContext): void {
  const { stats, replica, parts, coarseMs } = server;
  stats.sample(coarseMs, server.usedBytes());
  stats.sampleFullness(coarseMs, isMemoryFull(server));
  const { peerStats } = replica;
  if (peerStats !== undefined) {
    stats.peerReceivedRate.sample(coarseMs, peerStats.receivedBytes);
    stats.peerSentRate.sample(coarseMs, peerStats.sentBytes);
  }
  const loop = parts.process.loopUsage?.();
  if (loop === undefined) return;
  stats.iterationRate.sample(coarseMs, loop.iterations);
  stats.busyRate.sample(coarseMs, loop.busyMs);
}

/** Whether writes are refused for lack of memory, or eviction has not kept the data within maxmemory. */
export function isMemoryFull({ settings, budget, evictor }: ServerContext): boolean {
  if (settings.maxmemoryBytes === 0) return false;
  const { availableBytes, countedBytes } = budget.assess();
  return evictor.isOn ? countedBytes > settings.maxmemoryBytes : availableBytes < 0;
}

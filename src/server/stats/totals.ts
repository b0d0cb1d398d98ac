import type { ServerContext } from "../context.ts";

/** Returns the number of key lookups by clients that found a key (hits) and that did not (misses). */
export function keyReads({ stats, clients }: ServerContext): {
  readonly hits: number;
  readonly misses: number;
} {
  let { hitsBefore: hits, missesBefore: misses } = stats;
  for (const { out } of clients.values()) {
    hits += out.hits;
    misses += out.misses;
  }
  return { hits, misses };
}

/** Resets the counters of the server, the replica and each client. */
export function resetCounters({ stats, clients, replica }: ServerContext): void {
  stats.reset(replica.store);
  replica.readLease?.resetCounters();
  for (const { out } of clients.values()) {
    out.hits = 0;
    out.misses = 0;
  }
}

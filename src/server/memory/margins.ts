import { limits } from "../../base/limits.ts";

/** The fraction by which the consumers of a queue or stream may exceed the default maxmemory, to drain it. */
const drainShare = 0.125;
/** The fraction that they may add to a store that was further above the limit from the start. */
const inheritedShare = 1 / 32;
/** No margin exceeds this fraction, which leaves a quarter of the container to the process. Without it, each restart would add to the margin. */
const drainShareMax = 0.5;
/** Lets the scripts in flight store a few large values even in a small cache. */
const cacheScriptBytesMin = 32 * 2 ** 20;
/**
 * The fraction by which a reserved etcd database may exceed the default maxmemory, so that etcd clients can
 * still write when Redis clients have reached it.
 */
export const etcdMarginShare = 0.05;
/** The fraction by which search indexes may exceed maxmemory, so that a member can build them again in a store that writes had filled. */
export const indexMarginShare: number = 1 / 32;

/** Returns the bytes by which consumers and scripts may exceed a container's default maxmemory. See `InheritedExcess`. */
export function drainMarginBytes(maxmemoryBytes: number, inheritedBytes: number): number {
  const bytes = Math.max(maxmemoryBytes * drainShare, inheritedBytes + maxmemoryBytes * inheritedShare);
  return Math.min(bytes, maxmemoryBytes * drainShareMax);
}

/** Returns the bytes by which scripts, transactions and copies may exceed the limit of a database. See `InheritedExcess`. */
export function databaseMarginBytes(limitBytes: number, inheritedBytes: number): number {
  const bytes = Math.max(limitBytes * drainShare, limits.marginBytesMin);
  return Math.max(bytes, inheritedBytes + (bytes * inheritedShare) / drainShare);
}

/** Returns the bytes that the transactions which finish jobs may add to a full store. The rest of the drain margin remains for deliveries and retries. */
export function jobMarginBytes(maxmemoryBytes: number): number {
  return Math.max((maxmemoryBytes * drainShare) / 4, limits.marginBytesMin);
}

/** Returns the bytes by which scripts may exceed maxmemory with eviction. */
export function cacheScriptMarginBytes(maxmemoryBytes: number): number {
  return Math.max(maxmemoryBytes * drainShare, cacheScriptBytesMin);
}

/** Returns the bytes that the pending writes of all members may reserve. */
export function pendingBytesMax(maxmemoryBytes: number, availableBytes: number, evicts: boolean): number {
  // Half of the available memory is left as a margin for low estimates and for replication lag.
  const share = evicts ? limits.cacheWritesShare : limits.pendingWritesShare;
  return Math.max(availableBytes / 2, maxmemoryBytes * share);
}

/** Returns the bytes by which the memory of deleted data may exceed maxmemory in a container or machine of `memoryBytes`. */
export function unreleasedBytesMax(memoryBytes: number): number {
  return Math.max(memoryBytes, limits.containerBytesSafe) / 32;
}

import type { Engine } from "../engine/engine.ts";
import type { MemoryCounters } from "../engine/storage/memory/counters.ts";

/** The state of replication at a member, for INFO. */
export interface ReplicationStats {
  /** The snapshot transfers that this member has begun as leader. */
  readonly sentSnapshots: number;
  /** The part of `sentSnapshots` for followers that needed entries which the log no longer has. */
  readonly missedLogs: number;
  /** How often this member, as leader, has resumed a follower's replication from its log. */
  readonly resumptions: number;
  /** The time since the last message from the leader; Infinity if none is known or this member leads. */
  readonly leaderSilentMs: number;
  /** For how long the leader's snapshot has been received and loaded; undefined if none is. */
  readonly syncMs: number | undefined;
  /** The snapshot that is being received from the leader, if any. */
  readonly transfer: TransferProgress | undefined;
}

export interface TransferProgress {
  readonly totalBytes: number;
  readonly receivedBytes: number;
  /** The time since the last chunk arrived. */
  readonly silentMs: number;
}

/** The state of the log and of the newest snapshot, for INFO. */
export interface FileStats {
  readonly snapshotBytes: number;
  readonly unwrittenBytes: number;
  readonly cachedBytes: number;
  /** Whether some entries are not synced yet. */
  readonly awaitsSync: boolean;
}

/** The current or last load of the data, at startup or from the leader's snapshot. */
export interface LoadStats {
  /** When it began, in monotonic ms. */
  readonly startedMs: number;
  /** The size of the snapshot and of the log, as far as they have been opened. */
  readonly totalBytes: number;
  /** The number of keys in the snapshot. */
  readonly keys: number;
}

/** The engine's background work. The counters are local to this process, and are never reset. */
export interface BackgroundStats extends Readonly<MemoryCounters> {
  readonly isDefragmenting: boolean;
  /** The trees and subtrees of deleted collections that wait to be freed. */
  readonly garbageTrees: number;
  /** The memory of the hash tables that a resize is replacing. */
  readonly oldTableBytes: number;
  readonly evictedScripts: number;
  /** The periodic batches of expired keys that reached their limit. */
  readonly fullExpiryBatches: number;
  /** The time spent on periodic batches of expired keys. */
  readonly expiryMs: number;
}

export function backgroundStatsOf({ keyspaces, context, scripts, expiry }: Engine): BackgroundStats {
  return {
    ...context.counters,
    isDefragmenting: keyspaces.some(({ store }) => store.defragmenter.isRunning),
    garbageTrees: keyspaces.reduce((sum, { nodes }) => sum + nodes.garbageTrees, 0),
    oldTableBytes: keyspaces.reduce((sum, { store }) => sum + store.index.oldTableBytes, 0),
    evictedScripts: scripts.evicted,
    fullExpiryBatches: expiry.fullBatches,
    expiryMs: expiry.batchMs,
  };
}

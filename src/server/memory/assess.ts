import type { EvictionSettings } from "../../settings/database-limits.ts";
import type { Settings } from "../../settings/settings.ts";
import { countedBaseline, smallestCacheBytes } from "./baseline.ts";
import { drainMarginBytes, etcdMarginShare, unreleasedBytesMax } from "./margins.ts";

/** The measurements from which `assess` decides, in bytes. README.md shows how they relate. */
export interface Usage {
  /** The empty process. */
  readonly baselineBytes: number;
  /** The whole store, including deleted data, histories, the etcd database, sessions, scripts, leases and the surplus. */
  readonly storeBytes: number;
  /** Deleted data that has not been released yet. */
  readonly looseBytes: number;
  /** The change history, except that of a reserved etcd database. */
  readonly historyBytes: number;
  /** A database that is reserved for etcd clients, if there is one. `keyBytes` includes `gapBytes`. */
  readonly etcd: Readonly<Record<"keyBytes" | "gapBytes" | "historyBytes", number>> | undefined;
  readonly sessionAndScriptBytes: number;
  readonly leaseBytes: number;
  /** The other shard's keys after a split, and the gaps that their deletion leaves. */
  readonly surplusBytes: number;
  /** The lowest excess over a default limit since the data was loaded, or the limit changed. */
  readonly inheritedBytes: number;
  /** The container or machine of the smallest member. */
  readonly smallestMemoryBytes: number;
  /** Whether `reclaim` has used all its steps. Memory that is still unreleased then does not refuse a write. */
  readonly hasDefragmented: boolean;
}

export type MemorySettings = Pick<
  Settings,
  | "maxmemoryBytes"
  | "maxmemoryScope"
  | "hasDefaultLimit"
  | "memoryBytes"
  | "historyBytesMax"
  | "etcdQuotaBytes"
> &
  EvictionSettings;

/**
 * How full memory is.
 *
 * - ok: there is no maxmemory, or at most 90 % of it is used
 * - tight: more is used, but writes are still accepted
 * - full: commands that may allocate memory need an eviction, or fail with OOM
 * - exhausted: the data is so far above a container's default maxmemory that no command or script may add to it
 */
export type Level = "ok" | "tight" | "full" | "exhausted";

/** How close memory is to one limit: maxmemory, or that of a database. */
export interface Fill {
  readonly level: Level;
  /** The memory that counts toward the limit. That of deleted data does not, even before it is released. */
  readonly countedBytes: number;
  /** The bytes that writes may add. It is negative if memory is full, and Infinity without a limit. */
  readonly availableBytes: number;
  /** Whether `countedBytes` exceeds 90 % of the limit. Unreleased memory can make a store full below that. */
  readonly isNearlyFull: boolean;
}

/** The `Fill` of the whole store, and its details. */
export interface Assessment extends Fill {
  /** Whether the data exceeds the default maxmemory by more than the margin for a reserved etcd database. */
  readonly isContainerFull: boolean;
  /** `countedBytes`, and the memory of deleted data that only waits to be released. */
  readonly residentBytes: number;
  /** The bytes that can be added before the memory of deleted data has to be released, to protect the container or machine. */
  readonly headroomBytes: number;
  /** The part of the baseline that counts toward maxmemory. */
  readonly programBytes: number;
  /** The memory of the current data, whether or not it counts toward maxmemory. Without maxmemory, it includes the history. */
  readonly dataBytes: number;
  /** The memory of a reserved etcd database and of its history that does not count toward maxmemory. */
  readonly etcdBytes: number;
  /**
   * The memory of the histories that are trimmed to make room for current data at maxmemory, so that deleting a key frees memory although
   * its value is kept. That of a reserved etcd database does not, as in etcd.
   */
  readonly uncountedHistoryBytes: number;
  /** The limit for the histories that maxmemory restricts. */
  readonly historyBytesMax: number;
  /** The memory that current data leaves for `uncountedHistoryBytes`. */
  readonly historyRoomBytes: number;
  /** The bytes by which `uncountedHistoryBytes` exceeds either bound. They are about to be trimmed. */
  readonly overdueBytes: number;
}

/** Decides what counts toward maxmemory, and how full memory is. */
export function assess(usage: Usage, settings: MemorySettings): Assessment {
  const { maxmemoryBytes, hasDefaultLimit, memoryBytes } = settings;
  const isLimited = maxmemoryBytes > 0;
  const programBytes = programBytesOf(settings, usage.baselineBytes);
  const etcdBytes = uncountedEtcdBytes(usage, settings);
  const uncountedHistoryBytes = isLimited ? usage.historyBytes : 0;
  const uncountedBytes =
    etcdBytes + uncountedHistoryBytes + unevictableExcess(usage, settings) + usage.surplusBytes;
  const residentBytes = programBytes + usage.storeBytes - uncountedBytes;
  // The surplus includes the gaps.
  const countedBytes = residentBytes - Math.max(0, usage.looseBytes - usage.surplusBytes);
  const freeBytes = maxmemoryBytes - countedBytes;

  const historyBytesMax = isLimited
    ? Math.min(settings.historyBytesMax, Math.max(0, maxmemoryBytes - programBytes) * historyShare)
    : settings.historyBytesMax;
  // A full store leaves half of the margin for deleted data to the history, so that its watches continue. The smallest
  // member decides, because all keep the same history.
  const historyRoomBytes =
    Math.max(0, freeBytes) + unreleasedBytesMax(Math.min(memoryBytes, usage.smallestMemoryBytes)) / 2;
  const overdueBytes = Math.max(0, uncountedHistoryBytes - Math.min(historyBytesMax, historyRoomBytes));

  const headroomBytes =
    maxmemoryBytes + unreleasedBytesMax(memoryBytes) - residentBytes - uncountedHistoryBytes;
  // A write does not wait for the log entry that trims a history of ordinary size.
  const roomBytes = usage.hasDefragmented ? 0 : headroomBytes + Math.min(overdueBytes, historyBytesMax);
  const availableBytes = isLimited ? Math.min(freeBytes, roomBytes) : Number.POSITIVE_INFINITY;

  const isNearlyFull = isLimited && countedBytes > nearlyFullShare * maxmemoryBytes;
  const isExhausted =
    hasDefaultLimit && availableBytes < -drainMarginBytes(maxmemoryBytes, usage.inheritedBytes);
  return {
    level: isExhausted ? "exhausted" : levelOf(availableBytes, isNearlyFull),
    countedBytes,
    availableBytes,
    isNearlyFull,
    isContainerFull: hasDefaultLimit && availableBytes < -maxmemoryBytes * etcdMarginShare,
    residentBytes,
    headroomBytes,
    programBytes,
    dataBytes: usage.storeBytes - usage.looseBytes - uncountedHistoryBytes,
    etcdBytes,
    uncountedHistoryBytes,
    historyBytesMax,
    historyRoomBytes,
    overdueBytes,
  };
}

/** Decides how full a database is that has a limit of its own, or none if `limitBytes` is 0. */
export function assessDatabase(countedBytes: number, limitBytes: number): Fill {
  const availableBytes = limitBytes > 0 ? limitBytes - countedBytes : Number.POSITIVE_INFINITY;
  const isNearlyFull = limitBytes > 0 && countedBytes > nearlyFullShare * limitBytes;
  return { level: levelOf(availableBytes, isNearlyFull), countedBytes, availableBytes, isNearlyFull };
}

function levelOf(availableBytes: number, isNearlyFull: boolean): Level {
  if (availableBytes < 0) return "full";
  return isNearlyFull ? "tight" : "ok";
}

/** Whether a level is `full` or `exhausted`. */
export function isFull(level: Level): boolean {
  return level === "full" || level === "exhausted";
}

/** Returns the share of maxmemory for leases, and again for sessions and cached scripts together. Eviction cannot free any of them. */
export function unevictableBytesMax(settings: MemorySettings, baselineBytes: number): number {
  const dataBytesMax = settings.maxmemoryBytes - programBytesOf(settings, baselineBytes);
  return Math.max(smallestCacheBytes, Math.floor(dataBytesMax * unevictableShare));
}

/** The default limit of a container always includes the baseline. */
function programBytesOf(settings: MemorySettings, baselineBytes: number): number {
  return settings.hasDefaultLimit ? baselineBytes : countedBaseline(settings, baselineBytes);
}

/**
 * Returns the memory of sessions and cached scripts above their share of a configured maxmemory. They have limits of
 * their own and grow even in a full store, so counting it would only displace the keys of other clients. The same
 * goes for leases, whose share a single script or transaction can exceed.
 */
function unevictableExcess(usage: Usage, settings: MemorySettings): number {
  if (settings.hasDefaultLimit || settings.maxmemoryBytes === 0) return 0;
  const bytesMax = unevictableBytesMax(settings, usage.baselineBytes);
  return Math.max(0, usage.sessionAndScriptBytes - bytesMax) + Math.max(0, usage.leaseBytes - bytesMax);
}

/**
 * Keys in excess of `etcd-quota` count toward maxmemory, because Redis commands can write them without a quota check.
 * The default maxmemory of a container covers the whole database, because it has to protect the process.
 */
function uncountedEtcdBytes({ etcd }: Usage, { hasDefaultLimit, etcdQuotaBytes }: MemorySettings): number {
  if (etcd === undefined || hasDefaultLimit) return 0;
  const keyBytesMax = (etcdQuotaBytes || Number.POSITIVE_INFINITY) + etcd.gapBytes;
  return Math.min(etcd.keyBytes, keyBytesMax) + etcd.historyBytes;
}

/** The fraction of a memory limit above which it is nearly reached. */
export const nearlyFullShare = 0.9;
/** Maximum size of the history, as a fraction of the memory available for data. */
const historyShare = 0.1;
const unevictableShare = 0.25;

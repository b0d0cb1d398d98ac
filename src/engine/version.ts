import { KvorumError } from "../base/errors.ts";
import { readU32, writeU32 } from "../base/numbers.ts";

/**
 * Maps each feature to the engine version that introduces it. The engine version is a cluster-wide number
 * that selects the state machine's behaviour. A change needs a new one if members of two releases would
 * otherwise reach different states or replies from the same log, or could not read each other's snapshots.
 *
 * A cluster keeps its version until all members support a higher one; then the leader raises it permanently
 * with a log entry. Code therefore checks `state.version >= introducedIn.something`, and keeps the old behaviour
 * for rolling upgrades.
 */
export const introducedIn = {
  /**
   * Absolute expiry times (EXAT, EXPIREAT) follow the wall clock when it is adjusted, while relative TTLs are
   * unaffected (deadline.ts). Snapshot format 3.
   */
  calendarDeadlines: 2,
  /** A transaction that exceeds the work limit is rolled back with an error. See `Executor.transaction`. */
  boundedTransactions: 3,
  /** Hashes, lists, sets and sorted sets, with their commands. */
  collections: 4,
  /** Key history (earlier revisions) and the features that depend on it. Snapshot format 5. */
  history: 5,
  /** Values of up to limits.valueBytesMax, replicated in several parts. Snapshot format 6. */
  longArguments: 6,
  /** Streams, scripts and blocking commands. Snapshot format 7. */
  applications: 7,
  /**
   * Limits on the stack and memory of scripts and on the work of etcd transactions, and checks that all
   * members have the same state. Release 0.2.0.
   */
  containment: 8,
  /**
   * Higher limits, so that commands that take Redis a few seconds are accepted (replicated-limits.ts), and
   * Redis 8 commands. Release 0.2.0.
   */
  productionSizes: 8,
  /**
   * etcd requests may delete any number of keys, and revoking a lease deletes all its keys in one revision.
   * Release 0.2.0.
   */
  largeEtcdRequests: 8,
  /** A new leader extends leases by the time without a leader. Release 0.2.0. */
  leasesSurviveOutages: 8,
  /**
   * Snapshots store the history as a journal, overwriting a large value no longer compacts the history, and a
   * history can be stopped. Release 0.2.0.
   */
  historyJournal: 8,
  /** A member needs no reply to a forwarded batch that it receives back in an append. Release 0.2.0. */
  implicitForwardReplies: 8,
  /** Database 0 can be split into shards. Release 0.2.0. */
  shards: 8,
  /**
   * Lua tables hash all bytes of a string. String comparisons and searches, BITPOS, FLUSHDB and floating point increments
   * are charged for the work that they really do. Release 0.3.0.
   */
  accurateScriptCosts: 9,
  /** A log entry can limit the pages that its scripts allocate, so that they run in a large store. Release 0.3.0. */
  scriptPageLimits: 9,
  /** A log entry can limit the data that its scripts add, to enforce maxmemory. Release 0.3.0. */
  scriptGrowthLimits: 9,
  /** A follower reports a backlog of expensive entries, and the leader sends it a snapshot. Release 0.3.0. */
  backlogReports: 9,
  /** Members tell the leader how far they have applied the log. Release 0.3.0. */
  appliedReports: 9,
  /** An element is popped for a blocked client only after its member has confirmed the client. Release 0.3.0. */
  confirmedDelivery: 9,
  /**
   * A client that exhausts sessions, leases or the script cache does not affect members or the plain commands
   * of other clients. Release 0.3.0.
   */
  isolatedLimits: 9,
  /** Limits on memory follow the smallest member (replicated-limits.ts). Release 0.3.0. */
  memoryBudgets: 9,
} as const;

/** The highest engine version that this release supports. */
export const engineVersionMax: number = Math.max(...Object.values(introducedIn));

const payloadBytes = 4;

/** Encodes the payload of a log entry that raises the engine version, as a little-endian u32. */
export function encodeEngineVersion(version: number): Buffer {
  const payload = Buffer.alloc(payloadBytes);
  writeU32(payload, 0, version);
  return payload;
}

/** Reads the payload of an entry that raises the version. Throws KvorumError if its length is wrong. */
export function decodeEngineVersion(payload: Buffer): number {
  if (payload.length === payloadBytes) return readU32(payload, 0);
  throw new KvorumError("ERR", `an entry with an engine version of ${payload.length} bytes`);
}

/**
 * The Redis version that release 0.1.0 reports. Scripts in log entries from that release must see the same
 * value on replay.
 */
export const legacyRedisVersion = "7.0.15";

/**
 * The latest Redis release whose data commands are all served. Clients use it to decide which commands to
 * send. Scripts can store it, so changing it needs a new engine version.
 */
export const redisVersion = "8.4.0";

/**
 * Returns the Redis version to report: `legacyRedisVersion` at engine version 7, and `redisVersion` at all
 * others. A cluster stays at version 7, without the Redis 8 commands, until its rolling upgrade from 0.1.0 is
 * complete. Lower versions report `redisVersion` because a new cluster passes through them while its first
 * clients may already be connecting. They run no scripts, so the value cannot reach the replicated state.
 */
export function redisVersionAt(engineVersion: number): string {
  return engineVersion === introducedIn.applications ? legacyRedisVersion : redisVersion;
}

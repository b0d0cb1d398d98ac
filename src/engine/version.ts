import { KvorumError } from "../base/errors.ts";
import { readU32, writeU32 } from "../base/numbers.ts";

/**
 * Maps each rule to the engine version that introduces it. The engine version is a cluster-wide number
 * that selects the state machine's behaviour. A change needs a new one if members of two releases would
 * otherwise reach different states or replies from the same log, or could not read each other's snapshots.
 *
 * A cluster keeps its version until all members support a higher one and none holds it with `engine-version-max`;
 * then the leader raises it permanently with a log entry. Code therefore checks `state.rules.something`, and keeps
 * the old behaviour permanently, because old log entries must replay with their old results. A new format of
 * any file needs a rule too, so that a held cluster can return to its previous release.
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
  /** Key history and the features that depend on it. Snapshot format 5. */
  history: 5,
  /** Values of up to limits.valueBytesMax, replicated in several parts. Snapshot format 6. */
  longArguments: 6,
  /** Streams, scripts and blocking commands. Snapshot format 7. */
  applications: 7,

  // Release 0.2.0
  /** Higher limits on CPU cost and reply size replace those of individual commands (replicated-limits.ts). */
  generalLimits: 8,
  /** Large writes build, merge or trim their trees in bulk, which takes fewer steps. */
  bulkWrites: 8,
  /** Existing commands accept the options and DUMP payloads of Redis 8, such as BITOP DIFF and XREADGROUP CLAIM. */
  redis8Arguments: 8,
  /** RESTORE does not round large integers. */
  exactRestoredIntegers: 8,
  /** A constant BY pattern disables sorting even if another BY follows. */
  constantSortPattern: 8,
  /** Commands that multiply their input, such as SORT with GET, are limited. */
  boundedAmplification: 8,
  /** Commands such as SWAPDB, XPENDING and FUNCTION LIST are charged for the data that they visit (`addWork`). */
  completeCommandCosts: 8,
  /** Function metadata and restored libraries count toward the size limit, and replaced libraries do not. */
  boundedLibraries: 8,
  /** The stack and memory of scripts are limited (lua/rules.ts). */
  boundedScripts: 8,
  /** `busy-reply-threshold` limits both scripts and transactions. */
  sharedTimeLimit: 8,
  /** Scripts may call INFO. */
  infoInScripts: 8,
  /** Every log entry continues to serve the blocked clients that are ready. */
  waitersServedOnTick: 8,
  /** The leader extends leases and sessions after a long command (KVORUM EXTEND). */
  pauseCompensation: 8,
  /** The work of an etcd transaction is limited. */
  boundedEtcdRequests: 8,
  /** Keys that etcd clients write have a flag that protects them from eviction. */
  markedEtcdKeys: 8,
  /** The history measures a flushed database by its keys instead of its memory. */
  exactFlushedBytes: 8,
  /** Cluster-wide settings are part of the state. */
  storedSettings: 8,
  /** Only ASCII whitespace separates ACL rules. */
  asciiAclWhitespace: 8,
  /** The key permissions that a command needs depend on its options, as with SET GET. */
  keyUseByOptions: 8,
  /** Snapshots have format 8. */
  snapshotFormat8: 8,
  /** etcd requests may delete any number of keys, and revoking a lease deletes all its keys in one revision. */
  largeEtcdRequests: 8,
  /** A new leader extends leases by the time without a leader. */
  leasesSurviveOutages: 8,
  /**
   * Snapshots store the history as a journal, overwriting a large value no longer compacts the history, and a
   * history can be stopped.
   */
  historyJournal: 8,

  // Release 0.3.0
  /**
   * Lua tables hash all bytes of a string. String comparisons and searches, BITPOS, FLUSHDB and floating point increments
   * are charged for the work that they really do.
   */
  accurateScriptCosts: 9,
  /** A log entry can limit the pages that its scripts allocate, so that they run in a large store. */
  scriptPageLimits: 9,
  /** The growth limit of a log entry also covers commands that copy stored data. */
  copyGrowthLimits: 9,
  /** The hard growth limit of a log entry also covers XREADGROUP without COUNT. */
  deliveryGrowthLimits: 9,
  /** The replies and pending entries that one write creates for blocked commands are limited. */
  boundedServing: 9,
  /** Steps do not depend on whether a member changes a value in place, or on how full its tree nodes are. */
  layoutIndependentSteps: 9,
  /** A large string that is edited is stored in chunks, and can grow to `limits.stringBytesMax`. */
  chunkedStrings: 9,
  /** JSON documents, with their commands and DUMP payloads. */
  jsonDocuments: 9,
  /** A numbered batch is interrupted when its commands have taken too long, and continues in a later entry. */
  interruptedBatches: 9,
  /** Replies, errors and the order of argument checks are those of Redis 8 where it differs from Redis 7.0. */
  redis8Replies: 9,
  /** Existing commands accept the options of Valkey 9, such as HSETEX NX and GEOSEARCH BYPOLYGON. */
  valkey9Arguments: 9,
  /** An expiry time after `limits.deadlineMsMax` that Redis accepts is reduced to that limit. */
  clampedDeadlines: 9,
  /** Stored settings can lower the sizes of stream nodes and sparse HyperLogLogs. */
  storedEncodingSizes: 9,
  /** SORT is charged for the field names of its patterns. */
  countedSortFields: 9,
  /** A test can advance the time of an embedded cluster. */
  advancedTime: 9,
  /** An element is popped for a blocked client only after its member has confirmed the client. */
  confirmedDelivery: 9,
  /**
   * A client that exhausts sessions, leases or the script cache does not affect members or the plain commands
   * of other clients.
   */
  isolatedLimits: 9,
  /**
   * etcd transactions may exceed etcd's default limits, and the history keeps large values of etcd keys. The member
   * that receives a request enforces the configured limits.
   */
  raisedEtcdLimits: 9,
  /** A shard can be merged into its lower neighbor. */
  shardMerges: 9,
  /** Scripts get subscriber counts from PUBLISH, SPUBLISH and PUBSUB. */
  subscribersInScripts: 9,
  /** A forced split may begin while database 0 has a history, and discards it once the slots have moved. */
  splitDiscardsHistory: 9,
  /** Shards record when libraries change, and copy the changes that one has missed. */
  sharedLibraries: 9,
  /** Limits on memory follow the smallest member (replicated-limits.ts). */
  memoryBudgets: 9,
  /** The first split enables the ports for Redis Cluster clients, whose scripts may cover a single shard. */
  clusterClientPorts: 9,
  /** A script gets an error for a command such as KEYS or FLUSHALL if its shard has only some of the keys. */
  scriptsRejectPartialCommands: 9,
  /** RESTORE counts the work of decompressing a payload and of skipping deleted entries, even if it then fails. */
  countedDecoding: 9,

  // Release 0.4.0
  /** Values that are too large for the history do not count toward the size at which FLUSHDB discards it. */
  flushIgnoresOmittedValues: 10,
  /** If release 0.2.0 has split the cluster, a script may again use KEYS or FLUSHALL on its shard (`redirectRecord`). */
  legacySplitScripts: 10,
  /** Writes to JSON documents accept IFREV and a TTL, and JSON.GETREV returns the revision. */
  documentOptions: 10,
  /** A write serves blocked commands immediately, and their replies are held until their clients are confirmed. */
  heldReplies: 10,
  /** KVORUM USER can require that the user exists, or that it does not. */
  conditionalUserChanges: 10,
  /** Budgets grow with the free memory, and transactions are charged only for the memory that they hold. */
  freeMemoryBudgets: 10,
  /** Lua's `s = s .. x` is charged for the appended bytes, and the flag `allow-key-locking` is accepted. */
  linearAppends: 10,
  /** RESTORE no longer counts decompression in addition to the elements that result from it. */
  prepaidDecoding: 10,
  /**
   * The history keeps the edits of JSON documents as deltas, and whole documents of any size. Transactions and JSON.MSET
   * are no longer charged for copies that they do not make.
   */
  documentDeltas: 10,

  // Release 0.5.0
  /** XREAD with the ID `+` returns the last entry that exists when it replies, also if a later one was deleted. */
  lastExistingEntry: 11,
  /** The keys of an expired lease, and a hash whose fields have all expired, are missing even before their removal. */
  immediateExpiry: 11,
  /**
   * Elements that are put back for a disconnected client keep their order and TTL whichever member returns them, and
   * follow their key if it is renamed or moved. They are dropped if they were removed by name, or if their key was overwritten.
   */
  guardedReturns: 11,
  /** Snapshots include the LRU or LFU statistics of the member that writes them. */
  savedAccesses: 11,
  /** Deleting a stream entry frees its fields, unless it is in the last block. */
  emptiedEntries: 11,
  /** XADD accepts IDMP and IDMPAUTO, and RESTORE keeps their idempotent IDs. */
  idempotentEntries: 11,

  // Release 0.6.0
  /**
   * If a key is renamed or moved and then removed, popped elements are put back under its first name, unless that was removed
   * too. They expire only by their own TTL, not with another collection of that name.
   */
  fallbackReturns: 12,
  /** Search indexes, with their commands. */
  searchIndexes: 12,
  /** An ACL rule that denies a first argument, such as `-json.get|key`, has no effect instead of allowing it. */
  ignoredArgumentDenials: 12,
  /** Bloom filters, with their commands and DUMP payloads. */
  bloomFilters: 12,

  // Release 0.7.0
  /** Popped elements are put back under their first name even while the renamed or moved key exists. */
  firstNameReturns: 13,
  /** The ACL rules `db=`, `alldbs` and `resetdbs` confine a user to databases. */
  databasePermissions: 13,
  /** A log entry can limit what its scripts and copies add to each database. */
  databaseLimits: 13,
  /** FT.AGGREGATE and FT.CURSOR. */
  aggregations: 13,
  /** FT.ALTER, the aliases of search indexes, FT.TAGVALS and FT.CONFIG. */
  indexChanges: 13,
  /** FT.CREATE accepts vectors of the type FLOAT64. */
  doubleVectors: 13,
  /** FT.DROPINDEX DD deletes documents of any size, and those with infinite vectors or empty coordinates. */
  lenientDocuments: 13,
} as const;

/** The highest engine version that this release supports. */
export const engineVersionMax: number = Math.max(...Object.values(introducedIn));

/**
 * The previous release, which is the only one that can run in a cluster with this one. Its engine version is the lowest
 * that a peer must support, that `engine-version-max` can hold, and under which a leader appends a client's entry.
 */
export const previousRelease = { name: "0.6.0", engineVersion: 12 } as const;

/** Whether each rule of `introducedIn` applies. */
export type EngineRules = { readonly [Name in keyof typeof introducedIn]: boolean };

const rulesByVersion: readonly EngineRules[] = Array.from(
  { length: engineVersionMax + 1 },
  (_, version) =>
    Object.fromEntries(
      Object.entries(introducedIn).map(([name, since]) => [name, version >= since]),
    ) as EngineRules,
);

/** Returns the rules of an engine version. That of a file may be missing, or newer than this release. */
export function rulesAt(version: number = 1): EngineRules {
  return rulesByVersion[Math.max(0, Math.min(version, engineVersionMax))]!;
}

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

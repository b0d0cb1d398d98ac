/** Limits on the write path: client sessions, blocked commands, batches and applying log entries. */
export const writeLimits = {
  /**
   * Maximum number of open sessions, which deduplicate retried writes. It allows a few per client connection.
   * All session limits are enforced while applying log entries, so a change needs a new engine version. They
   * date from version 1.
   */
  sessionsMax: 32_768,
  /**
   * Maximum session TTL (one day). A session's stored replies use memory for this long after its client is
   * gone.
   */
  sessionTtlMsMax: 86_400_000,
  /**
   * Maximum number of replies stored per session for retries. A client must not have more writes in flight
   * than this.
   */
  sessionRepliesMax: 1_024,
  /**
   * Maximum size of a reply that a session stores. If the reply was larger, a client that retries the write
   * learns only that it was applied.
   */
  sessionReplyBytesMax: 1_048_576, // 1 MiB
  /**
   * Maximum total size of the stored replies, per session and across all sessions. Every member holds them in
   * memory and in snapshots.
   */
  sessionBytesMax: 4_194_304, // 4 MiB
  sessionsBytesMax: 67_108_864, // 64 MiB

  /**
   * Maximum number of blocked commands (such as BLPOP) in the cluster. Each needs a connection, so this is
   * enough for 26 nodes at the default maxclients. This and `waiterBytesMax` are enforced while applying log
   * entries, so a change needs a new engine version.
   */
  waitersMax: 262_144,
  /**
   * Maximum size of one blocked command, enough for tens of thousands of keys. Every member stores it, and
   * parses it whenever one of its keys changes. maxmemory-clients bounds the total size.
   */
  waiterBytesMax: 1_048_576, // 1 MiB
  /**
   * Elements of its destination that are searched to undo the BLMOVE of a disconnected client. A deeper element stays
   * there. This exceeds the jobs that other workers start, and do not finish, before a disconnect is logged. A change needs
   * a new engine version.
   */
  movedElementDepthMax: 100_000,
  /**
   * For one to two times this duration, the engine remembers a list element that was put back, so that other members can
   * insert theirs in order. It exceeds the write timeout and an election. A change needs a new engine version.
   */
  returnRecordMs: 30_000,
  /** The most elements that it remembers. Each takes 60 to 1,000 bytes. A change needs a new engine version. */
  returnedElementsMax: 20_000,
  /**
   * How many elements of LREM and ZREM, and how many of their bytes, the engine records for one key while elements that were
   * popped from it may be put back. Further ones do not apply to those elements. A change needs a new engine version.
   */
  poppedRemovalsMax: 256,
  poppedRemovalBytesMax: 65_536, // 64 KiB
  /**
   * The newest blocked commands are kept as JavaScript objects, and only later written as rows to the
   * internal tables. These limit their total number of keys and the size of each command. Writing all their
   * rows at once takes a few milliseconds. The limits do not affect any reply.
   */
  recentWaiterKeysMax: 1_024,
  recentWaiterBytesMax: 512,

  /**
   * Maximum number of expired keys removed before the commands of each log entry are executed (under 1 ms of
   * work).
   */
  expiredPerEntry: 256,
  /**
   * A new log entry is started once the current batch has this many bytes of commands and reads, since larger
   * entries bring no benefit. The last command may exceed it.
   */
  batchBytesMax: 1_048_576, // 1 MiB
  /**
   * Maximum total size of the commands that were accepted but not yet applied. Above this, new commands are
   * delayed and their sockets are paused.
   */
  proposalBytesMax: 67_108_864, // 64 MiB
  /** Maximum time spent applying log entries per event loop iteration before yielding. */
  applyMsPerTurn: 5,
  /** Number of bytes read from the log at a time during replay at startup. */
  replayBytes: 4_194_304, // 4 MiB
} as const;

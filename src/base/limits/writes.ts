/** Limits on the write path: client sessions, blocked commands, batches and applying log entries. */
export const writeLimits = {
  /**
   * Open sessions: a few per client connection. All session limits date from engine version 1 and are
   * enforced while applying log entries, so a change needs a new engine version.
   */
  sessionsMax: 32_768,
  /** The longest time to live of a session: a day. Its replies take memory for that time after its client is gone. */
  sessionTtlMsMax: 86_400_000,
  /** Replies stored per session for retries. A client must not have more writes in flight than this. */
  sessionRepliesMax: 1_024,
  /** A longer reply is not kept: a client that repeats the write learns only that it was applied. */
  sessionReplyBytesMax: 1_048_576, // 1 MiB
  /** Bytes of the kept replies of one session, and of all sessions: every member has them in memory and in snapshots. */
  sessionBytesMax: 4_194_304, // 4 MiB
  sessionsBytesMax: 67_108_864, // 64 MiB

  /**
   * Commands blocked on a key, across the cluster: six nodes at the default maxclients. This and
   * `waiterBytesMax` are enforced while applying log entries, so a change needs a new engine version.
   */
  waitersMax: 65_536,
  /** Size of one blocked command: hundreds of keys. `waitersMax` such commands take 1 GiB on each member. */
  waiterBytesMax: 16_384, // 16 KiB

  /** Expired keys removed before the commands of each log entry are executed: under 1 ms. */
  expiredPerEntry: 256,
  /**
   * Bytes of commands and reads in one log entry after which a new entry is started, since larger ones bring
   * no benefit. The last command may exceed it.
   */
  batchBytesMax: 1_048_576, // 1 MiB
  /** Bytes of commands that were accepted and not applied yet, in all. Above this, new commands are held back and their
   * sockets are paused. */
  proposalBytesMax: 67_108_864, // 64 MiB
  /** Time spent applying log entries per event loop iteration before yielding. */
  applyMsPerTurn: 5,
  /** Bytes of the log read at a time during replay at startup. */
  replayBytes: 4_194_304, // 4 MiB
} as const;

/** Locks and elections. */
export const lockLimits = {
  /**
   * Leased keys under one lock's name (its holder and waiters). Every LOCK subcommand scans all of them,
   * which takes about 20 ms at this limit. Enforced while applying log entries, so a change needs a new
   * engine version.
   */
  lockQueueLengthMax: 10_000,
  /**
   * Length of a lock name. It is part of every key in the lock's queue, and every LOCK subcommand copies them
   * all. A change needs a new engine version.
   */
  lockNameBytesMax: 1_024,
  /** The holder of a lock reads its key at least this often, to notice a deletion: a thousand locks cost a thousand reads a second. */
  lockCheckMsMax: 1_000,
} as const;

/** Limits for distributed locks and client leader elections. */
export const lockLimits = {
  /**
   * Maximum number of keys in one lock's queue: one leased key for the holder and one per waiter. Every LOCK
   * subcommand scans all of them, which takes about 20 ms at this limit. Enforced while applying log entries, so
   * a change needs a new engine version.
   */
  lockQueueLengthMax: 10_000,
  /**
   * Maximum length of a lock name. The name is part of every key in the lock's queue, and every LOCK
   * subcommand copies all those keys. A change needs a new engine version.
   */
  lockNameBytesMax: 1_024,
  /**
   * Maximum interval at which a lock holder polls its key to detect that it was deleted. At this interval,
   * 1,000 held locks cost 1,000 reads per second.
   */
  lockCheckMsMax: 1_000,
  /**
   * The page sizes of LEASE LIST (leases, and keys shown for each) and LOCK LIST (leased keys examined). A page
   * takes a few milliseconds. Scripts can call both commands, so a change needs a new engine version.
   */
  listedLeasesMax: 100,
  listedLeaseKeysMax: 3,
  listedLockKeysMax: 2_000,
  /**
   * The number of recently used leases for which a node is certain to remember the client. It keeps up to twice
   * as many, in about 3 MB.
   */
  leaseHoldersKept: 10_000,
} as const;

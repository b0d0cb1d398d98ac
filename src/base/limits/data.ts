/**
 * Limits on keys and collections in memory, and on how much of them one command, log entry or time slice
 * processes.
 */
export const dataLimits = {
  /** Databases, as in Redis' default configuration: SELECT 0 to 15. */
  databases: 16,
  /** The latest expiry time in ms since 1970: the largest integer that a double holds exactly. */
  deadlineMsMax: 9_007_199_254_740_991,
  /** The latest expiry time of a hash field, as in Redis: in the year 4199. */
  fieldDeadlineMsMax: 70_368_744_177_663, // 2^46 − 1
  /**
   * A wall clock that jumps by more than this was set manually or by a time service. Smaller differences are
   * drift, which cluster time follows gradually.
   */
  wallClockOffMsMax: 1_000,
  /**
   * The fraction by which cluster time may run fast or slow to converge on wall-clock time. A lease holder
   * must therefore rely on slightly less than the full TTL.
   */
  clusterTimeSlew: 0.1,
  /**
   * How long the leader's wall clock must be stable after a jump before absolute expiry times follow it. A
   * time service that started with a wrong time has corrected it by then, and keys expire at most a few
   * seconds late.
   */
  wallClockSteadyMs: 3_000,
  /**
   * If the wall clock moves by more than this relative to the monotonic clock, it was set or the machine was
   * suspended. No time service slews that much within seconds.
   */
  wallClockUnsteadyMs: 100,
  /**
   * The shortest machine suspend that is detected, because some systems report uptime only in whole seconds.
   */
  sleepMsMin: 1_500,
  /**
   * Expired keys removed before the commands of each event loop iteration: a few microseconds. The periodic
   * tick removes the rest.
   */
  expiredPerTurn: 16,
  /** Expired keys removed by one tick: under 5 ms. */
  expiredPerTick: 2_000,
  /** Hash table entries rehashed with each write while the table grows or shrinks. */
  migratedPerWrite: 32,
  /** Cells of an LCS matrix: about 10 ms. */
  lcsCellsMax: 4_194_304, // 4 MiB
  /** Keys scanned in one time slice of KEYS, or in total by KEYS inside a transaction: about 2 ms. */
  keysPerSlice: 10_000,
  /** Bytes of a pattern of KEYS, SCAN and COMMAND LIST. Comparing all names of commands with the worst pattern of this length
   * takes under 10 ms. */
  patternBytesMax: 1_024,
  /**
   * Glob matching steps allowed for one key (beyond which the pattern is rejected) and for one time slice:
   * about 2 ms. A 16-byte pattern never needs more, even on the longest key.
   */
  globStepsMax: 1_048_576,
  /** The COUNT of SCAN is capped at this: about 5 ms. */
  scanCountMax: 20_000,

  /**
   * Tree nodes of deleted collections freed per write. This is more than a write can add, so that all are
   * eventually freed.
   */
  nodesFreedPerWrite: 16,
  /** Tree nodes of deleted collections freed per periodic tick: about 0.5 ms. */
  nodesFreedPerTick: 4_096,
  /** Maximum lease TTL, the same as in etcd. */
  leaseMsMax: 9_000_000_000_000,
  /**
   * A member that has had no leader for this long (several elections) cancels its watches, so that clients
   * resume them on another member.
   */
  watchAloneMsMax: 3_000,
  /** Watches of one connection (WATCHKEYS): a proxy may have one for each of its clients. */
  clientWatchesMax: 10_000,
  /**
   * Interval at which an idle watch reports the revision to resume from. It is well below the history-age
   * setting.
   */
  watchNoteMs: 60_000,
  /**
   * The largest overwritten value that a database's key history retains. A larger one resets the history,
   * because copying it would cost more than the write itself.
   */
  historyValueBytesMax: 2_097_152, // 2 MiB
  /**
   * Size up to which a collection is stored inline in its key's record; a larger one becomes a tree. Redis
   * searches the same amount linearly.
   */
  smallCollectionBytesMax: 4_096,
  /**
   * Size of a reply that lists a whole collection, such as HGETALL or HKEYS: half of a connection's output
   * buffer limit.
   */
  listingBytesMax: 134_217_728, // 128 MiB
  /** Elements that SINTER, ZUNION and similar commands process without yielding: 2 to 5 ms. */
  elementsAtOnce: 5_000,
  /**
   * Bytes of elements that SINTER, ZUNION and similar commands copy without yielding, regardless of their
   * number: 2 to 5 ms.
   */
  elementBytesAtOnce: 1_048_576, // 1 MiB
  /**
   * Elements per time slice for commands that exceed `elementsAtOnce`: about 0.5 ms. Fewer if the elements
   * are long.
   */
  elementsPerSlice: 1_000,
  /** Time that one long-running read may use per event loop iteration before it yields. */
  readMsPerTurn: 2,
  /**
   * Set members that SINTERSTORE, ZUNIONSTORE and similar commands may read, summed over all inputs. This,
   * and `listingBytesMax` for LPOP and SPOP, are enforced while applying log entries, so a change needs a new
   * engine version.
   */
  setMembersMax: 1_000_000,
  /**
   * Work budget in steps (see engine/costs.ts) for a SORT_RO that reads other keys, which it must do without
   * yielding: about 30,000 elements, and far less than an election timeout.
   */
  sortAtOnceWorkMax: 50_000_000,
  /**
   * Elements × BY and GET patterns in one SORT (about 10 s, time-sliced), and the bytes that it may fetch
   * through those patterns. These and `repeatedBytesMax` are enforced while applying log entries, so a change
   * needs a new engine version.
   */
  sortLookupsMax: 10_000_000,
  sortBytesMax: 536_870_912, // 512 MiB
  /** Bytes that SUNION, ZINTER and similar commands may read again because they name the same keys many times: about 50 ms. */
  repeatedBytesMax: 268_435_456, // 256 MiB
  /**
   * Elements popped by one BLMPOP or BZMPOP, since blocking commands are not time-sliced: about 20 ms.
   * Clients call again for the rest. Enforced while applying log entries, so a change needs a new engine
   * version.
   */
  waitingPopMax: 10_000,
  /** Random elements that one command returns when repeats are allowed (a negative count): under 20 ms. */
  drawsMax: 65_536,
  /**
   * Number and size of the stream entries that one XREADGROUP or XAUTOCLAIM delivers: about 20 ms. Clients
   * call again until none are left. These and `claimedMax` are enforced while applying log entries, so a
   * change needs a new engine version.
   */
  deliveredMax: 10_000,
  deliveredBytesMax: 33_554_432, // 32 MiB
  /** Pending entries that one XAUTOCLAIM scans: about 20 ms. Its reply has the cursor to continue from. */
  claimedMax: 20_000,

  /** Maximum for maxmemory-samples. More samples would make eviction slow. */
  evictionSamplesMax: 64,
  /** Keys that one command may evict when memory is full: under 1 ms. */
  evictedPerCommand: 128,
  /** Keys that one command samples for eviction, regardless of maxmemory-samples: under 1 ms. */
  evictionCandidatesMax: 2_048,
  /**
   * The fraction of maxmemory that in-flight writes from all members may use when eviction is enabled. It is
   * half of the 2% by which a cache may exceed its limit; the other half is for fragmentation.
   */
  cacheWritesShare: 0.01,
} as const;

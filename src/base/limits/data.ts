/** Keys and collections in memory: how much of them one command, one entry or one slice goes through. */
export const dataLimits = {
  /** Databases, as in Redis' default configuration: SELECT 0 to 15. */
  databases: 16,
  /** Deadlines are exact integers in a double, in ms since 1970. */
  deadlineMsMax: 9_007_199_254_740_991,
  /** The latest deadline of a field in a hash, as in Redis: in the year 4199. */
  fieldDeadlineMsMax: 70_368_744_177_663, // 2^46 − 1
  /** A wall clock that jumps by more than this was set by hand or by a time service. Smaller differences are drift, which
   * cluster time follows slowly. */
  wallClockOffMsMax: 1_000,
  /** By how much cluster time may run faster or slower than a clock that is right, to meet wall time. So an owner of a lease counts on
   * a little less than its whole life. */
  clusterTimeSlew: 0.1,
  /** Time for which the leader's wall clock must run steadily after it was set, before deadlines of the calendar follow it: a
   * time service that begins with a wrong time has corrected it by then, and keys are late by a few seconds at most. */
  wallClockSteadyMs: 3_000,
  /** A wall clock that moves by more against the monotonic one was set, or the machine slept: no time service slews so much within
   * some seconds. */
  wallClockUnsteadyMs: 100,
  /** A shorter sleep of the machine is not noticed: some systems tell their running time only in whole seconds. */
  sleepMsMin: 1_500,
  /** Expired keys removed before the commands of a turn: some microseconds. The tick does the rest. */
  expiredPerTurn: 16,
  /** Expired keys removed by one tick: under 5 ms. */
  expiredPerTick: 2_000,
  /** Table entries moved to the next table with each write while the table grows or shrinks. */
  migratedPerWrite: 32,
  /** Cells of an LCS matrix: about 10 ms. */
  lcsCellsMax: 4_194_304, // 4 MiB
  /** Keys looked at in one slice of KEYS, and by a KEYS inside a transaction in all: about 2 ms. */
  keysPerSlice: 10_000,
  /** Bytes of a pattern of KEYS, SCAN and COMMAND LIST. Comparing all names of commands with the worst pattern of this length
   * takes under 10 ms. */
  patternBytesMax: 1_024,
  /** Steps of a pattern on one key, beyond which it is refused, and on the keys of one slice: about 2 ms.
   * A pattern of 16 bytes never needs more, even on the longest key. */
  globStepsMax: 1_048_576,
  /** SCAN's COUNT is cut to this: about 5 ms. */
  scanCountMax: 20_000,

  /** Nodes of a deleted collection that one write frees: more than a write can add, so that they are gone in the end. */
  nodesFreedPerWrite: 16,
  /** Nodes of deleted collections that one tick frees: half a millisecond. */
  nodesFreedPerTick: 4_096,
  /** The longest life of a lease: etcd's own bound. */
  leaseMsMax: 9_000_000_000_000,
  /** A member without a leader for longer ends its watches, so that their clients go on elsewhere: several elections. */
  watchAloneMsMax: 3_000,
  /** Watches of one connection (WATCHKEYS): a proxy may have one for each of its clients. */
  clientWatchesMax: 10_000,
  /** A watch without changes tells this often from which revision its client could go on: well within history-age. */
  watchNoteMs: 60_000,
  /** The longest value that the history of a database keeps when it is replaced. Beyond it the history begins anew, since copies
   * would take more time than the writes. */
  historyValueBytesMax: 2_097_152, // 2 MiB
  /** Bytes of a collection that is kept in the record of its key. A larger one is a tree. Redis searches as many at once. */
  smallCollectionBytesMax: 4_096,
  /** Bytes in one reply with all elements of a collection: HGETALL, HKEYS … Half of what a connection may hold unsent. */
  listingBytesMax: 134_217_728, // 128 MiB
  /** Elements of collections that SINTER, ZUNION and their like look at without a pause: 2 to 5 ms. */
  elementsAtOnce: 5_000,
  /** Bytes of elements that such a command copies without a pause, however few they are: about as long. */
  elementBytesAtOnce: 1_048_576, // 1 MiB
  /** Elements in one slice of a command that looks at more: half a millisecond. Long elements are fewer. */
  elementsPerSlice: 1_000,
  /** Time that one long read takes in one turn before others get theirs. */
  readMsPerTurn: 2,
  /** Members that SINTERSTORE, ZUNIONSTORE and their like may look at, those of several sets added up. Members of a cluster check
   * this, and listingBytesMax for LPOP and SPOP, while they apply writes: change them only with a later engine version. */
  setMembersMax: 1_000_000,
  /** Steps (engine/costs.ts) of a SORT_RO that reads other keys, which it must do at one moment: some 30,000 elements, and far less than
   * an election timeout. */
  sortAtOnceWorkMax: 50_000_000,
  /** Elements times BY and GET patterns of one SORT, about 10 s in slices, and the bytes that it may gather through those patterns.
   * Members check these and repeatedBytesMax while they apply writes: change them only with a later engine version. */
  sortLookupsMax: 10_000_000,
  sortBytesMax: 536_870_912, // 512 MiB
  /** Bytes that SUNION, ZINTER and similar commands may read again because they name the same keys many times: about 50 ms. */
  repeatedBytesMax: 268_435_456, // 256 MiB
  /** Elements that one BLMPOP or BZMPOP takes, since a command that may wait has no slices: some 20 ms. Clients ask again for the rest.
   * Members check this while they apply writes: change it only with a later engine version. */
  waitingPopMax: 10_000,
  /** Elements that one command draws at random where the same one may come again: under 20 ms. */
  drawsMax: 65_536,
  /** Entries of streams, and bytes of them, that one XREADGROUP or XAUTOCLAIM hands out: clients ask again until none is left. Some
   * 20 ms. Members check these and claimedMax while they apply writes: change them only with a later engine version. */
  deliveredMax: 10_000,
  deliveredBytesMax: 33_554_432, // 32 MiB
  /** Pending entries that one XAUTOCLAIM looks at: some 20 ms. Its reply says where to go on. */
  claimedMax: 20_000,

  /** The most that maxmemory-samples may be: more samples would make an eviction long. */
  evictionSamplesMax: 64,
  /** Keys that one command removes because memory is full: under 1 ms. */
  evictedPerCommand: 128,
  /** Keys among which those are chosen, whatever maxmemory-samples is: under 1 ms. */
  evictionCandidatesMax: 2_048,
  /** The part of maxmemory that the writes on their way may take in a cache, at all members together: half of the 2 % by which
   * a cache may pass its limit. The other half is for gaps between records. */
  cacheWritesShare: 0.01,
} as const;

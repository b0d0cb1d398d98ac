/**
 * Limits on keys and collections in memory, and on how much of them one command, log entry or time slice
 * processes. A time slice is the part of a long operation that runs before it yields to the event loop.
 */
export const dataLimits = {
  /** Default number of databases (SELECT 0 to 15), as in Redis. At least this many keyspaces always exist. */
  databases: 16,
  /** Maximum number of databases. Log entries and system tables store a database number in one byte. */
  databasesMax: 256,
  /** Maximum expiry time, as a Unix time in ms. It is the largest safe integer of a double. */
  deadlineMsMax: 9_007_199_254_740_991,
  /** Maximum expiry time of a hash field, as in Redis. It is a Unix time in ms, in the year 4199. */
  fieldDeadlineMsMax: 70_368_744_177_663, // 2^46 − 1
  /**
   * A wall clock change larger than this is treated as a jump (set manually or by NTP). A smaller one is
   * treated as drift, which the cluster's shared clock (cluster time) follows gradually.
   */
  wallClockOffMsMax: 1_000,
  /**
   * The fraction by which cluster time may run fast or slow to converge on wall-clock time. A lease can
   * therefore expire slightly early, so its holder must not rely on the full TTL.
   */
  clusterTimeSlew: 0.1,
  /** How long OBJECT IDLETIME waits for another member. It is below the 2 s after which `KvClient` reconnects. */
  idleTimeWaitMsMax: 1_000,
  /** The total by which `advanceTime` can move the clock: 200 years, so that Unix time in microseconds stays below 2^53. */
  advancedMsMax: 6_311_520_000_000,
  /**
   * The interval at which an idle cluster logs the time while TTLs are running. If all members crash and
   * their clocks then disagree, the time since the last entry is added to every TTL. Each entry costs one fsync on every member.
   */
  idleTimeEntryMs: 1_000,
  /**
   * How long the leader's wall clock must be stable after a jump before absolute expiry times follow it. This
   * lets NTP correct a wrong initial time, and keys expire at most a few seconds late.
   */
  wallClockSteadyMs: 3_000,
  /**
   * If the wall clock moves by more than this relative to the monotonic clock, it was set or the machine was
   * suspended. NTP never slews that much within seconds.
   */
  wallClockUnsteadyMs: 100,
  /**
   * Minimum duration of a system suspend that is detected. Some systems report uptime only in whole seconds.
   */
  sleepMsMin: 1_500,
  /**
   * Maximum number of expired keys removed before the commands of each event loop iteration (a few
   * microseconds of work). The periodic tick removes the rest.
   */
  expiredPerTurn: 16,
  /** Maximum number of expired keys removed per periodic tick (under 5 ms of work). */
  expiredPerTick: 2_000,
  /** Number of hash table entries rehashed on each write while the table is being resized. */
  migratedPerWrite: 32,
  /**
   * Maximum number of cells in the table that LCS computes. Redis has the same limit: 512 MiB at 4 bytes per
   * cell.
   */
  lcsCellsMax: 134_217_728, // 2^27
  /** Maximum number of keys that KEYS and SCAN visit per time slice (about 2 ms of work). */
  keysPerSlice: 10_000,
  /** The number of keys added to the ordered key index per time slice, which takes about 5 ms. */
  keysOrderedPerSlice: 3_000,
  /**
   * Maximum length of a glob pattern in PSUBSCRIBE, PUBSUB and COMMAND LIST. Matching all command names
   * against a worst-case pattern of this length takes under 10 ms.
   */
  patternBytesMax: 1_024,
  /**
   * Maximum glob matching steps per key or channel, and per time slice (about 2 ms of work). A 16-byte pattern
   * never needs more, even on the longest key.
   */
  globStepsMax: 1_048_576,
  /** Maximum length of a pattern in KEYS and the SCAN commands: the longest key with every byte escaped. */
  keyPatternBytesMax: 131_072, // 128 KiB
  /**
   * Glob matching steps that one KEYS or SCAN command may spend, in total, on keys that need more than
   * `globStepsMax` (about a second of work).
   */
  spareGlobSteps: 268_435_456, // 2^28

  /**
   * Number of tree nodes of deleted collections that are lazily freed on each write. This is more than a
   * write can add, so all are eventually freed.
   */
  nodesFreedPerWrite: 16,
  /**
   * Number of tree nodes of deleted collections that are lazily freed per periodic tick (about 0.5 ms of
   * work).
   */
  nodesFreedPerTick: 4_096,
  /**
   * Maximum number of leases, which take about 250 MB and cannot be evicted. It is far more than a cluster can
   * renew. It is enforced while applying log entries, so a change needs a new engine version.
   */
  leasesMax: 4_194_304,
  /** Maximum lease TTL, the same as in etcd. */
  leaseMsMax: 9_000_000_000_000,
  /**
   * A member that has had no leader for this long (several elections) cancels its watches, so that clients
   * resume them on another member.
   */
  watchAloneMsMax: 3_000,
  /**
   * Maximum number of WATCHKEYS watches per connection. It is high because a proxy may open one for each of
   * its clients.
   */
  clientWatchesMax: 10_000,
  /** Maximum heap memory of the WATCHKEYS and etcd watches of a node, enough for 500,000 of them. */
  watchesBytesMax: 1_073_741_824, // 1 GiB
  /**
   * Interval at which an idle watch reports the revision to resume from. It is well below the history-age
   * setting.
   */
  watchNoteMs: 60_000,
  /**
   * Maximum size of an overwritten value that is retained in a database's change history. A larger value is
   * omitted, because copying it would cost far more than a write such as SETBIT. JSON documents and the values of
   * etcd clients are exempt.
   */
  historyValueBytesMax: 2_097_152, // 2 MiB
  /**
   * Maximum bytes of overwritten values that one log entry copies to the change history. Beyond it, only
   * small values and those of etcd keys are copied. The history is compacted only by a later entry, so a
   * pipeline of SETBIT could otherwise copy gigabytes first. All members must use the same value, because it
   * affects the result of applying log entries.
   */
  historyEntryBytesMax: 67_108_864, // 64 MiB
  /**
   * Maximum size of a collection that is stored inline in its key's record. A larger one is converted to a
   * tree. Redis also uses linear search up to this size.
   */
  smallCollectionBytesMax: 4_096,
  /**
   * Minimum number of elements that one command must add to a set, hash or sorted set, or remove from a sorted
   * set, before it may rebuild the tree instead of changing it in place. For fewer, a search per element is as
   * fast. It affects the deterministic estimate of CPU cost, so a change needs a new engine version.
   */
  rebuildChangesMin: 1_000,
  /**
   * Maximum size of a reply that lists a whole collection, such as HGETALL or HKEYS. It is half of a
   * connection's output buffer limit.
   */
  listingBytesMax: 536_870_912, // 512 MiB
  /**
   * Maximum size of the response to one etcd request. As in etcd, it is the largest gRPC message, less room
   * for the headers.
   */
  etcdResponseBytesMax: 2_147_418_112, // 2 GiB - 64 KiB
  /** The size of the parts in which a large etcd response is built and sent. */
  etcdPartOfResponseBytes: 1_048_576, // 1 MiB
  /**
   * Work budget for one time slice of an etcd request, expressed as a number of short collection elements. It
   * covers 5,000 keys or 4 MB, so that a page of a Kubernetes list needs only one slice. The work that a
   * transaction is charged depends on it, so a different value needs a new engine version.
   */
  etcdElementsPerSlice: 10_000,
  /**
   * Maximum bytes that an etcd request overwrites or deletes without yielding. Copying them to the change
   * history takes about 20 ms.
   */
  etcdChangedBytesAtOnce: 16_777_216, // 16 MiB
  /**
   * Maximum number of elements that SINTER, ZUNION and similar commands process without yielding (2 to 5 ms
   * of work).
   */
  elementsAtOnce: 5_000,
  /**
   * Maximum total size of the elements that SINTER, ZUNION and similar commands copy without yielding (2 to 5
   * ms of work).
   */
  elementBytesAtOnce: 1_048_576, // 1 MiB
  /**
   * Maximum number of elements per time slice (about 0.5 ms of work) for commands that exceed
   * `elementsAtOnce`. A slice processes fewer if the elements are long.
   */
  elementsPerSlice: 1_000,
  /** Maximum time that one long-running read may use per event loop iteration before it yields. */
  readMsPerTurn: 2,
  /**
   * Work limit, in steps (deterministic CPU cost units of about 1 ns), for a command that runs outside a
   * transaction and never yields, such as BITOP or XREADGROUP. It blocks all clients of a member, so it gets
   * as much time as a script. This, `slicedWorkMax` and `multipliedBytesMax` are enforced while applying log
   * entries, so a change needs a new engine version.
   */
  atOnceWorkMax: 5_000_000_000,
  /**
   * Work limit, in steps, for a set operation or SORT that runs in time slices. Reads continue meanwhile, but
   * writes wait. It covers more than ten million elements, and stops requests whose keys or patterns multiply
   * the work.
   */
  slicedWorkMax: 30_000_000_000,
  /**
   * Maximum bytes that one command creates by multiplying its arguments with stored data: the values that SORT
   * collects through BY and GET, or the copies of a consumer name that XREADGROUP stores in its streams. A
   * short request could otherwise exhaust the memory of every member.
   */
  multipliedBytesMax: 1_073_741_824, // 1 GiB

  /**
   * Maximum size of a JSON document, in both text and stored form. The stored form is usually smaller. With its
   * headers it fits into `valueBytesMax`, because it is one record that a write may have to copy.
   */
  documentBytesMax: 67_108_858, // 64 MiB - 6 bytes
  /** Maximum nesting of arrays and objects in a JSON document, as in Redis. It bounds the recursion. */
  jsonDepthMax: 127,
  /**
   * Maximum number of values that a JSON path selects at a time. A path such as `$..*..*` multiplies them, and each
   * needs up to about 100 bytes while a write is planned.
   */
  jsonMatchesMax: 16_777_216, // 2^24
  /** Maximum length of a JSON path, enough for a union of 100,000 indexes. Parsing needs about 100 bytes for each byte. */
  jsonPathBytesMax: 1_048_576, // 1 MiB
  /** Maximum nesting of filters and parentheses in a JSON path. It bounds the recursion. */
  jsonFilterDepthMax: 32,

  /** Maximum for maxmemory-samples. More samples would make eviction slow. */
  evictionSamplesMax: 64,
  /** Maximum number of keys that one command may evict when memory is full (under 1 ms of work). */
  evictedPerCommand: 128,
  /**
   * Maximum number of keys that one command samples for eviction, regardless of maxmemory-samples (under 1 ms
   * of work).
   */
  evictionCandidatesMax: 2_048,
  /**
   * The fraction of maxmemory that in-flight writes from all members may use when eviction is enabled. Memory
   * usage may then exceed maxmemory by 2%: 1% for these writes, and 1% for fragmentation.
   */
  cacheWritesShare: 0.01,
  /**
   * The fraction of maxmemory that pending writes may reserve however little memory is free, so that small
   * writes still share log entries just below the limit.
   */
  pendingWritesShare: 0.001,
  /** The smallest margin above a memory limit, which lets the jobs and scripts of a small store allocate a few pages. */
  marginBytesMin: 524_288,
} as const;

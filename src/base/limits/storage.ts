/** Limits for disk I/O: snapshots, the write-ahead log, backups and Redis RDB files. */
export const storageLimits = {
  /**
   * Maximum string length in an RDB file or DUMP payload, as in Redis. The parser never allocates more for
   * one string.
   */
  rdbTextBytesMax: 536_870_912, // 512 MiB
  /**
   * Maximum length of a string that is compressed in an RDB file or DUMP payload. Compressing this much takes
   * about 5 ms.
   */
  rdbPackedBytesMax: 1_048_576, // 1 MiB

  /**
   * Maximum element count and uncompressed size of a value in one DUMP or RESTORE. Such a value takes a few
   * seconds. All `dump…` limits are enforced while applying log entries, so a change needs a new engine version.
   */
  dumpElementsMax: 20_000_000,
  dumpBytesMax: 268_435_456, // 256 MiB
  /**
   * Maximum length of a payload that DUMP returns and RESTORE accepts: `dumpBytesMax`, and the lengths, scores
   * and TTLs of the elements. It fits into one bulk string of a request or reply.
   */
  dumpPayloadBytesMax: 524_288_000, // 500 MiB
  /**
   * Maximum entries of a stream, or fields of a hash with field TTLs, in one DUMP or RESTORE. Such values are
   * restored without yielding, so one of this size blocks all clients for 10 to 20 seconds.
   */
  dumpUnslicedElementsMax: 5_000_000,
  /**
   * Maximum number of groups, consumers and pending entries of a stream in one DUMP or RESTORE. Each takes about
   * 300 bytes of JavaScript heap until the stream is stored.
   */
  dumpGroupRowsMax: 2_000_000,

  /**
   * The default `maxmemory`, as a fraction of the container's memory limit. The rest is for buffers, and for
   * the old data that a running snapshot retains, which can be all of it.
   */
  containerDataShare: 0.5,
  /**
   * The most that the process itself counts toward `maxmemory`: about the resident size of an empty node. At
   * startup, garbage adds a varying amount to that, which would give each member a different capacity.
   */
  programBytesMax: 83_886_080, // 80 MiB
  /** A node rounds its startup size up to a multiple of this, so that members below `programBytesMax` agree too. */
  programStepBytes: 8_388_608, // 8 MiB
  /** The lowest default `maxmemory`, which leaves the smallest containers some memory for data. */
  defaultMaxmemoryBytesMin: 92_274_688, // 88 MiB
  /**
   * The fraction of a container's memory limit for each of these: cached log entries, a block of received ones, writes in flight, records
   * that wait to be written to a snapshot, and garbage near the limit.
   */
  containerBufferShare: 0.015625, // 1/64
  /** The fraction for the Pub/Sub messages that wait for a slow member or shard, and again for a disconnected one. */
  containerRelayShare: 0.0625, // 1/16
  /** The lowest value of `container-memory`. No node starts with less, so a lower value is a mistake. */
  containerBytesMin: 67_108_864, // 64 MiB
  /** The smallest container that a member stays within under heavy load. A smaller one causes a warning. */
  containerBytesSafe: 268_435_456, // 256 MiB
  /** Garbage is collected early while the process uses more than this fraction of its container's memory limit. */
  containerCollectShare: 0.8,
  /** Above this fraction, which is not reached by garbage alone, large etcd reads fail while many responses are unread. */
  containerResponseShare: 0.85,
  /** Above this fraction, even a response that is being read counts toward `maxmemory-clients`. */
  containerEvictShare: 0.89,
  /** Above this fraction, a port accepts no more connections than it has had before. */
  containerRefuseShare: 0.95,

  /** Target size of one snapshot chunk. A larger record gets a chunk of its own. */
  chunkBytes: 131_072, // 128 KiB
  /**
   * Maximum bytes of a large record copied at a time while a snapshot is loaded. Copying this much into newly
   * allocated memory takes under 1 ms.
   */
  copyBytesPerStep: 1_048_576, // 1 MiB
  /**
   * Maximum number of records serialized for a snapshot per event loop iteration. Each KiB of a record counts
   * as one more record.
   */
  imageRecordsPerTurn: 2_000,
  /**
   * Snapshot serialization checks the clock every `imageRecordsPerStep` records and yields after
   * `imageMsPerTurn`. The time limit is needed because a process's first snapshot runs before JIT
   * compilation, and is ten times slower.
   */
  imageRecordsPerStep: 100,
  imageMsPerTurn: 1,
  /**
   * Rate limit for writing a snapshot, so that the log has priority on the disk. Lifted when a client or a
   * shutdown is waiting for the snapshot.
   */
  snapshotBytesPerSecond: 67_108_864, // 64 MiB
  /**
   * Delay before a failed snapshot is retried, unless a client requests one. A full disk usually stays full
   * for a while.
   */
  snapshotRetryMs: 10_000,
  /**
   * The longest replay of log entries after a restart or an absence, unless a snapshot takes longer to load. It
   * equals the default write timeout. Ordinary writes reach `snapshot-log-size` with much less work.
   */
  replayMsMax: 5_000,
  /**
   * The estimated execution time of a member's unapplied writes at which further scripts wait. It adds to a
   * replay, and is far longer than a commit, so that waiting never leaves the CPU idle.
   */
  pendingWorkMsMax: 1_000,
  /**
   * The counted time of a log entry's costly commands after which its batch is interrupted. It is far longer than the
   * commit that the continuation needs. A change requires a new engine version.
   */
  entryWorkMsMax: 500,
  /**
   * A snapshot file is fsynced each time this many bytes have been written. A larger fsync would delay log
   * writes.
   */
  snapshotSyncBytes: 4_194_304, // 4 MiB
  /** An old snapshot or log segment is freed in steps of this size, each of which delays log writes only briefly. */
  trashStepBytes: 2_097_152, // 2 MiB
  /** The interval of those steps. The resulting 250 MiB/s exceed the rate at which the log and a snapshot grow. */
  trashStepMs: 8,
  /** A smaller file is freed at once, because that costs less than moving it to the trash. */
  trashFileBytesMin: 8_388_608, // 8 MiB
  /** With less free disk space, files are freed at once. This leaves room for several log segments. */
  trashFreeBytesMin: 268_435_456, // 256 MiB
  /** Maximum bytes per read or write of a snapshot file. Checksumming this much takes under 1 ms. */
  snapshotReadBytes: 1_048_576, // 1 MiB
  /**
   * Maximum size of one frame in a snapshot file. It is enough for the largest element: a stream entry whose
   * fields fill a whole command.
   */
  snapshotFrameBytesMax: 1_140_850_688, // 1088 MiB
  /**
   * Maximum bytes of old record versions retained for a snapshot in progress. Above this, writes are delayed.
   * If they are retained to hash the state for comparison between members, the hashing is aborted.
   */
  imagePendingBytesMax: 268_435_456, // 256 MiB

  /**
   * Maximum size of one log entry. It is enough for a batch plus the largest write that is not split: the one
   * that returns a popped element to its key after a blocked client has disconnected.
   */
  logPayloadBytesMax: 69_206_016, // 66 MiB
  /**
   * Maximum bytes of log entries waiting to be written to disk, enough for two of the largest entries. Above
   * this the log applies backpressure.
   */
  logUnstableBytesMax: 134_217_728, // 128 MiB
  /** Maximum bytes of recent log entries cached in memory for members that lag slightly. */
  logCacheBytesMax: 33_554_432, // 32 MiB
  /**
   * Size of the first and of the largest WAL segment; each is twice the size of the previous one. A new node
   * thus uses little disk space, and a large log preallocates about 1% of its size.
   */
  logSegmentBytesMin: 4_194_304, // 4 MiB
  logSegmentBytesMax: 67_108_864, // 64 MiB
  /**
   * Maximum bytes per write to the log, unless a single record is larger. A fast disk writes this in about 5
   * ms.
   */
  logGroupBytesMax: 8_388_608, // 8 MiB
  /** Maximum number of buffers in one vectored write. Operating systems accept up to 1024. */
  logGroupPartsMax: 1_000,
  /** Size of the buffer into which the headers and short payloads of one log write are copied. */
  logStagingBytes: 1_048_576, // 1 MiB
  /**
   * Payloads up to this size are copied into the staging buffer, which is cheaper than a separate buffer in
   * the vectored write.
   */
  logCopyBytesMax: 4_096,
  /** The log is read in chunks of this size. A larger record is read whole. */
  logReadBytes: 1_048_576, // 1 MiB
  /** New segments are zero-filled and synced in chunks of this size, so that log writes can interleave. */
  logZeroBytes: 1_048_576, // 1 MiB
  /**
   * The usual size of the writes that zero-fill a new segment. Linux caches a write in a folio of the same size, and
   * every later sync of a record visits all blocks of its folio.
   */
  logZeroWriteBytes: 65_536, // 64 KiB
  /**
   * Spacing of the entries in a WAL segment's sparse index, and so the maximum bytes that a read has to skip.
   * Each index entry takes 16 bytes.
   */
  logMarkBytes: 65_536, // 64 KiB
  /**
   * Size of the ballast: disk space that the log reserves for use when the volume is full. Four fifths hold
   * one minimum-size segment, and one fifth is for a snapshot that replaces the log. The segment holds about
   * a thousand delete commands if each uses its own disk block, and a million otherwise.
   */
  logBallastBytes: 5_242_880, // 5 MiB
  /**
   * Minimum amount of the reserved space (`logBallastBytes`) that is released at a time. It is enough for a
   * few records and file system metadata.
   */
  logBallastStepBytes: 65_536, // 64 KiB
  /**
   * Minimum interval between leadership transfers caused by a full disk. If all disks are full, more
   * transfers would only delay writes.
   */
  fullLeaderRetryMs: 60_000,
  /** Disk space is low below this, plus twice the size of the data: two segments, a snapshot and the log until then. */
  lowSpaceBytesMin: 134_217_728, // 128 MiB
  /** Disk space is low below this fraction of the volume, which other programs may fill. */
  lowSpaceShare: 0.05,
  /** The most that `lowSpaceShare` may require, so that a large volume causes no needless warning. */
  lowSpaceShareBytes: 10_737_418_240, // 10 GiB
  /**
   * When less log space than this remains, even writes that shrink the data are rejected, because startup
   * also needs log space.
   */
  logMinFreeBytes: 2_097_152, // 2 MiB
  /**
   * The fsync interval with `fsync: interval`, like everysec in Redis. A machine crash can lose the writes of
   * this period.
   */
  logSyncMs: 1_000,
  /**
   * Timeout for the external `flock` program, which locks the data directory. Locking takes milliseconds, but
   * a busy machine may be slow to start the program.
   */
  flockMsMax: 30_000,
  /**
   * Timeout for deciding which node gets the lock when several start simultaneously on one data directory.
   * This normally takes milliseconds, but longer on a busy machine.
   */
  lockSocketMsMax: 2_000,
  /**
   * How long a disk call is retried after failing for lack of file descriptors or memory. It matches how long
   * a client waits for a write. Log writes are retried indefinitely.
   */
  diskRetryMsMax: 5_000,
  /** Maximum size of a metadata file (identity, term and vote, snapshot manifest). They need far less. */
  smallFileBytesMax: 65_536, // 64 KiB

  /**
   * The default budget for the retained logs of all shards on a volume, as a fraction of the space that would be free
   * without them. The rest is a margin for other programs on a large disk.
   */
  retentionDiskShare: 0.9,
  /** The default limit if the file system does not report its free space. */
  retentionFallbackBytes: 1_073_741_824, // 1 GiB
  /** The default limit is at least this many times the largest retained snapshot, so that it fits with its log. */
  retentionSnapshotFactor: 4,
  /** Retention leaves this much disk space free, plus twice the size of the data. It is enough for four segments. */
  retentionFreeBytesMin: 268_435_456, // 256 MiB
  /** Retention checks the free space often enough for a writer of this speed, such as another member's snapshot. */
  retentionFillBytesPerSecond: 2_147_483_648, // 2 GiB
  /** How long a member waits for other shards to release retained files. A running one checks every second. */
  retentionReleaseMs: 5_000,
  /** The retained history expires in about this many steps, each of which needs a snapshot. */
  retentionSteps: 4,
  /** The log that compaction keeps for an unavailable archive, or twice the size of the data if that is more. */
  archiveBacklogBytes: 1_073_741_824, // 1 GiB
  /** The minimum interval at which the log archive is listed to detect missing files. */
  archiveScanMsMin: 10_000,
  /** How many names of a backup directory are held in memory. It exceeds one day of files at one in 5 seconds. */
  archivePageNames: 20_000,
  /** The pause after each pair of requests that an idle member sends to a bucket, which is billed per request. */
  archiveIdlePauseMs: 75_000,
  /** How long a shutdown waits for the archive. It is half of the time that Docker allows by default. */
  archiveCloseMsMax: 5_000,
  /** A file of the log archive ends with the entry that reaches this size. It is built and read in memory. */
  archiveFileBytes: 4_194_304, // 4 MiB
  /** Maximum number of entries in one such file, each of which is an object on the JavaScript heap. */
  archiveFileEntriesMax: 65_536,
  /** The number of archive files that a command reads or deletes at once, to hide the latency of S3. */
  archiveRequestsMax: 16,
  /** A cluster with a more recent file may still be running. This is twice the default backup interval. */
  formerClusterMsMin: 172_800_000, // 2 days

  /** Maximum number of concurrent RDB transfers from a member. A write may have to copy an old value for each. */
  rdbExportsMax: 16,
  /** SYNC and MIGRATE encode and send this much at a time. Two such chunks in base64 fit into a reply between members. */
  rdbChunkBytes: 65_536, // 64 KiB
  /** The keys that MIGRATE sends before it reads their replies and deletes them. */
  migrateBatchKeys: 512,
  /** How often MIGRATE sends a key that changes during each transfer. Without a limit, it might never end. */
  migrateAttemptsMax: 10,
  /** As in Redis, MIGRATE keeps this many unused connections, for this long. */
  migrateIdleConnectionsMax: 64,
  migrateIdleMs: 10_000,

  /** Maximum number of concurrent backup downloads from a node. Each pins a snapshot on disk. */
  backupsMax: 4,
  /** A backup download is aborted if its client reads nothing for this long. */
  backupIdleMsMax: 60_000,
  /** Maximum size of one backup chunk. Reading it from disk and sending it each take about 1 ms. */
  backupReadBytesMax: 1_048_576, // 1 MiB
  /**
   * Number of bytes that `kvorum backup` requests at a time. The reply fits into a pooled output buffer, so
   * the node needs no allocation.
   */
  backupDownloadBytes: 122_880, // 120 KiB
  /**
   * Minimum amount by which restoring a backup raises the store's revision. It exceeds 15 minutes of writes
   * at full load, in case a slow clock understates the backup's age.
   */
  restoreRevisionsMin: 1_000_000_000,
  /**
   * A restore also raises the revision by this much per millisecond of the backup's age. No node can execute
   * writes at this rate.
   */
  restoreRevisionsPerMs: 1_000,
  /**
   * After a restore, a watch whose start revision is more than this far ahead of the store is assumed to come
   * from another cluster, since no member lags that much.
   */
  watchAheadRevisionsMax: 10_000_000,
  /**
   * Minimum delay before a failed scheduled backup is retried. It covers about one election and one read
   * timeout.
   */
  backupRetryMsMin: 5_000,
  /**
   * After a scheduled backup fails to write, the retry delay grows by 1 ms per this many stored bytes. This
   * limits retries to an average of 20 MB/s.
   */
  backupRetryBytesPerMs: 20_000,
  /**
   * Maximum delay before a failed scheduled backup is retried, so that even a large store is backed up within
   * minutes after the problem is fixed.
   */
  backupRetryMsMax: 600_000,
  /**
   * Maximum bytes of an S3 upload held in memory at a time. Computing both checksums of this much takes about
   * 1 ms.
   */
  s3PieceBytes: 262_144, // 256 KiB
  /** A backup is uploaded to S3 in parts of this size, each with its own retries. S3's minimum is 5 MiB. */
  s3PartBytes: 8_388_608, // 8 MiB
  /**
   * Maximum number of parts in one S3 multipart upload, a limit of S3. A backup that would need more uses
   * larger parts.
   */
  s3PartsMax: 10_000,
  /**
   * An S3 request fails if no byte is sent or received for this long. Some servers send nothing while they
   * complete a multipart upload.
   */
  s3IdleMsMax: 120_000,
  /** A request to STS fails if no byte is sent or received for this long. It normally takes under a second. */
  stsIdleMsMax: 15_000,
  /** Maximum size of a web identity token and of a response of STS. Both normally have a few kilobytes. */
  stsMessageBytesMax: 1_048_576, // 1 MiB
  /** Temporary keys are refreshed this long before they expire, to allow for clock skew and STS outages. */
  stsRefreshMarginMs: 300_000,
  /** Delay after a failed refresh while the keys are still valid, so that not every request waits for STS. */
  stsRetryMs: 30_000,
} as const;

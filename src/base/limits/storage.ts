/** Limits for disk I/O: snapshots, the write-ahead log, backups and Redis RDB files. */
export const storageLimits = {
  /**
   * The longest string in an RDB file or DUMP payload, the same as in Redis. No larger allocation is made.
   */
  rdbTextBytesMax: 536_870_912, // 512 MiB
  /**
   * Longer strings are written to an RDB file or DUMP payload uncompressed. Compressing this much takes about
   * 5 ms.
   */
  rdbPackedBytesMax: 1_048_576, // 1 MiB

  /**
   * Elements and uncompressed bytes of a value in one DUMP or RESTORE: about 250 ms, half of the shortest
   * default election timeout. Enforced while applying a RESTORE, so a change needs a new engine version.
   */
  dumpElementsMax: 100_000,
  dumpBytesMax: 33_554_432, // 32 MiB

  /** Bytes of one chunk of a snapshot. A larger record makes a chunk of its own. */
  chunkBytes: 131_072, // 128 KiB
  /** Bytes of a long record that are copied in one step while a snapshot is loaded: less than 1 ms into new memory. */
  copyBytesPerStep: 1_048_576, // 1 MiB
  /** Records serialized for a snapshot per event loop iteration. Each KiB of a record counts as one more. */
  imageRecordsPerTurn: 2_000,
  /**
   * Snapshot serialization checks the clock every `imageRecordsPerStep` records and yields after
   * `imageMsPerTurn`. A process's first snapshot runs before JIT compilation, and is ten times slower.
   */
  imageRecordsPerStep: 100,
  imageMsPerTurn: 1,
  /**
   * Rate limit for writing a snapshot, so that the log has priority on the disk. Lifted when a client or a
   * shutdown is waiting for the snapshot.
   */
  snapshotBytesPerSecond: 67_108_864, // 64 MiB
  /** Wait after a failed snapshot before the next one, unless a client asks for it: a full disk stays full for a while. */
  snapshotRetryMs: 10_000,
  /** A snapshot is synced after each part of this size, since a longer sync would make the log wait. */
  snapshotSyncBytes: 4_194_304, // 4 MiB
  /** Bytes read from a snapshot, or written to it, at a time: their checksum takes less than 1 ms. */
  snapshotReadBytes: 1_048_576, // 1 MiB
  /** Size of one snapshot frame: enough for the largest record with its header. */
  snapshotFrameBytesMax: 69_206_016, // 66 MiB
  /** Old versions of records that wait to be written to a snapshot, beyond which writes are held back. */
  imagePendingBytesMax: 268_435_456, // 256 MiB

  /**
   * Size of one log entry: enough for the largest command plus others batched in the same event loop
   * iteration.
   */
  logPayloadBytesMax: 67_108_864, // 64 MiB
  /**
   * Bytes of entries waiting to be written: two of the largest entries. Above this the log applies
   * backpressure.
   */
  logUnstableBytesMax: 134_217_728, // 128 MiB
  /** The newest entries, kept in memory for members that are a little behind. */
  logCacheBytesMax: 33_554_432, // 32 MiB
  /**
   * Size of the first and of the largest WAL segment; each is twice the size of the previous one. A new node
   * thus uses little disk space, and a large log preallocates about 1% of its size.
   */
  logSegmentBytesMin: 4_194_304, // 4 MiB
  logSegmentBytesMax: 67_108_864, // 64 MiB
  /** Bytes of one write to the log, unless a single record is larger: about 5 ms of a fast disk. */
  logGroupBytesMax: 8_388_608, // 8 MiB
  /** Buffers in one vectored write. Operating systems accept 1024. */
  logGroupPartsMax: 1_000,
  /** Size of the buffer into which the headers and short payloads of one log write are copied. */
  logStagingBytes: 1_048_576, // 1 MiB
  /**
   * Payloads up to this size are copied into the staging buffer, which is cheaper than a separate buffer in
   * the vectored write.
   */
  logCopyBytesMax: 4_096,
  /** The log is read in pieces of this size, and of one record where that is larger. */
  logReadBytes: 1_048_576, // 1 MiB
  /** New segments are zero-filled and synced in chunks of this size, so that log writes can interleave. */
  logZeroBytes: 1_048_576, // 1 MiB
  /**
   * Interval of the sparse record index in a WAL segment, and so the most that a read has to skip. Each index
   * entry takes 16 bytes.
   */
  logMarkBytes: 65_536, // 64 KiB
  /**
   * Disk space that the log reserves for when the volume is full. It covers one minimum-size segment, which
   * holds about a thousand deletions if each takes a block and a million otherwise, plus a fifth for a
   * snapshot that replaces the log.
   */
  logBallastBytes: 5_242_880, // 5 MiB
  /**
   * Minimum step by which the reserved space (`logBallastBytes`) is released: enough for a few records and
   * file system metadata.
   */
  logBallastStepBytes: 65_536, // 64 KiB
  /**
   * Minimum interval between leadership transfers caused by a full disk. If all disks are full, more
   * transfers would only delay writes.
   */
  fullLeaderRetryMs: 60_000,
  /**
   * Remaining log capacity below which even writes that shrink the data are rejected, because startup also
   * needs some.
   */
  logMinFreeBytes: 2_097_152, // 2 MiB
  /**
   * The sync interval with `fsync: interval`, and so the most that a machine crash can lose. Like everysec in
   * Redis.
   */
  logSyncMs: 1_000,
  /**
   * Timeout for the flock program. Locking takes milliseconds, but a busy machine may be slow to start the
   * program.
   */
  flockMsMax: 30_000,
  /**
   * Timeout for nodes that start simultaneously on one directory to settle which gets the lock. It normally
   * takes milliseconds, but longer on a busy machine.
   */
  lockSocketMsMax: 2_000,
  /**
   * How long a disk call is retried after failing for lack of file descriptors or memory: as long as a client
   * waits for a write. Log writes are retried indefinitely.
   */
  diskRetryMsMax: 5_000,
  /** Size of a metadata file (identity, term and vote, snapshot manifest): far more than they need. */
  smallFileBytesMax: 65_536, // 64 KiB

  /** Backups that are read from a node at once: each keeps a snapshot on the disk. */
  backupsMax: 4,
  /** A backup ends if its client does not read from it for this time. */
  backupIdleMsMax: 60_000,
  /** Bytes of one piece of a backup: a millisecond of a disk, and of the network. */
  backupReadBytesMax: 1_048_576, // 1 MiB
  /** Bytes that `kvorum backup` requests at a time. The reply fits a pooled output buffer, so the node allocates none. */
  backupDownloadBytes: 122_880, // 120 KiB
  /** A restore raises the revision by at least this much, which covers a clock that is slow by 15 minutes at full load. */
  restoreRevisionsMin: 1_000_000_000,
  /** A restore also raises the revision by this much per millisecond of the backup's age: more writes than a node can execute. */
  restoreRevisionsPerMs: 1_000,
  /**
   * After a restore, a watch that starts this many revisions in the future must come from another cluster,
   * since no member lags that much.
   */
  watchAheadRevisionsMax: 10_000_000,
  /** A failed scheduled backup is retried after this time at the earliest: about one election and one read timeout. */
  backupRetryMsMin: 5_000,
  /**
   * After a scheduled backup fails to write, the retry is delayed by 1 ms for every this many stored bytes,
   * so retries write at most 20 MB/s.
   */
  backupRetryBytesPerMs: 20_000,
  /** The longest wait before a retry, so that a large store has a backup within minutes of the repair. */
  backupRetryMsMax: 600_000,
  /** Bytes of an S3 upload that are in memory at a time: their two checksums take about 1 ms. */
  s3PieceBytes: 262_144, // 256 KiB
  /** A backup is uploaded to S3 in parts of this size, each with its own retries. S3's minimum is 5 MiB. */
  s3PartBytes: 8_388_608, // 8 MiB
  /** Parts of one object, as S3 allows. The parts of a longer backup are larger. */
  s3PartsMax: 10_000,
  /** A request to S3 fails if no byte is sent or received for this time. Some servers are silent while they join the parts. */
  s3IdleMsMax: 120_000,
} as const;

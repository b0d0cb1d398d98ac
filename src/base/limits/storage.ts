/** What a member writes to its disk and reads from there: snapshots, the log, backups, and files of Redis. */
export const storageLimits = {
  /** The longest text in an RDB file or a DUMP payload: Redis' longest string. No memory is taken for more than that. */
  rdbTextBytesMax: 536_870_912, // 512 MiB
  /** A longer text is written to an RDB file or a DUMP payload as it is: compressing this much takes about 5 ms. */
  rdbPackedBytesMax: 1_048_576, // 1 MiB

  /** Elements, and bytes without compression, of a value that one DUMP writes or one RESTORE reads: some 250 ms, half of the
   * shortest usual election timeout. Members check this while they apply a RESTORE: change it only with a later engine version. */
  dumpElementsMax: 100_000,
  dumpBytesMax: 33_554_432, // 32 MiB

  /** Bytes of one chunk of a snapshot. A larger record makes a chunk of its own. */
  chunkBytes: 131_072, // 128 KiB
  /** Bytes of a long record that are copied in one step while a snapshot is loaded: less than 1 ms into new memory. */
  copyBytesPerStep: 1_048_576, // 1 MiB
  /** Records added to an image in one turn; each KiB of a record counts as one more. */
  imageRecordsPerTurn: 2_000,
  /** The image looks at the clock after so many, and ends its turn after this time: the first snapshot of a process runs in code that
   * is not compiled yet, and takes ten times as long. */
  imageRecordsPerStep: 100,
  imageMsPerTurn: 1,
  /** A snapshot is written no faster, unless a client or a shutdown waits for it: the log needs the disk more. */
  snapshotBytesPerSecond: 67_108_864, // 64 MiB
  /** Wait after a failed snapshot before the next one, unless a client asks for it: a full disk stays full for a while. */
  snapshotRetryMs: 10_000,
  /** A snapshot is synced after each part of this size, since a longer sync would make the log wait. */
  snapshotSyncBytes: 4_194_304, // 4 MiB
  /** Bytes read from a snapshot, or written to it, at a time: their checksum takes less than 1 ms. */
  snapshotReadBytes: 1_048_576, // 1 MiB
  /** Bytes of one frame of a snapshot: room for the largest record with its header. */
  snapshotFrameBytesMax: 69_206_016, // 66 MiB
  /** Old versions of records that wait to be written to a snapshot, beyond which writes are held back. */
  imagePendingBytesMax: 268_435_456, // 256 MiB

  /** Bytes of one log entry: room for the largest command and for others of the same turn. */
  logPayloadBytesMax: 67_108_864, // 64 MiB
  /** Bytes of entries that wait for the disk: as many as two of the largest entries have. Beyond that the log takes no more. */
  logUnstableBytesMax: 134_217_728, // 128 MiB
  /** The newest entries, kept in memory for members that are a little behind. */
  logCacheBytesMax: 33_554_432, // 32 MiB
  /** The first segment of a log, and the largest; each is twice as long as the one before. A young node takes
   * little room, and of a large log 1 % is zeroed ahead. */
  logSegmentBytesMin: 4_194_304, // 4 MiB
  logSegmentBytesMax: 67_108_864, // 64 MiB
  /** Bytes of one write to the log, unless a single record is larger: about 5 ms of a fast disk. */
  logGroupBytesMax: 8_388_608, // 8 MiB
  /** Parts of one write: operating systems take 1024. */
  logGroupPartsMax: 1_000,
  /** Room for headers and short payloads of one write. */
  logStagingBytes: 1_048_576, // 1 MiB
  /** Payloads up to this length are copied, which costs less than a part of their own. */
  logCopyBytesMax: 4_096,
  /** The log is read in pieces of this size, and of one record where that is larger. */
  logReadBytes: 1_048_576, // 1 MiB
  /** Segments are zeroed in pieces of this size, each synced: the log's own writes get their turn. */
  logZeroBytes: 1_048_576, // 1 MiB
  /** Distance between known record positions in a segment: a read skips no more than this. Each position takes 16 bytes. */
  logMarkBytes: 65_536, // 64 KiB
  /** Room that the log holds for the time when the volume is full: a least segment, for about a thousand deletions where each
   * takes a block, and for a million where it does not; and a fifth for a snapshot that takes the place of the log. */
  logBallastBytes: 5_242_880, // 5 MiB
  /** The least that the ballast (logBallastBytes) shrinks at a time: room for some records and the file system's notes. */
  logBallastStepBytes: 65_536, // 64 KiB
  /** How soon a leader with a full disk hands over again: with all disks full, more would only make writes wait. */
  fullLeaderRetryMs: 60_000,
  /** Room in the log below which even writes that shrink the data are refused: a start needs some of it, too. */
  logLastRoomBytes: 2_097_152, // 2 MiB
  /** With fsync interval, what a crash of the machine can lose; Redis' everysec. */
  logSyncMs: 1_000,
  /** Taking a free lock is a matter of milliseconds; a busy machine may need long to start the program that does it. */
  flockMsMax: 30_000,
  /** Nodes that start at the same time on one directory sort out within ms who stays; a busy machine takes longer. */
  lockSocketMsMax: 2_000,
  /** A call of the disk that fails for want of descriptors or memory is tried again for so long: as long as a client waits for
   * its write. The log has nothing better to do, and goes on trying. */
  diskPatienceMsMax: 5_000,
  /** Identity, term and vote, manifest: far more than they need. */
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
  /** In a restored store, a watch that starts this far in the future comes from another cluster: no member lags by so many writes. */
  watchAheadRevisionsMax: 10_000_000,
  /** A failed scheduled backup is retried after this time at the earliest: about one election and one read timeout. */
  backupRetryMsMin: 5_000,
  /** After a failed write, the retry waits one more millisecond per so many stored bytes: retries write at most 20 MB/s. */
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

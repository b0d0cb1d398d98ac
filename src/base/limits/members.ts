/** Size limits and timeouts for traffic between members, and for the HTTP monitoring port. */
export const memberLimits = {
  /**
   * Size of one chunk of a snapshot transfer. Sending a chunk delays other messages by a few milliseconds at
   * most.
   */
  snapshotPieceBytes: 262_144, // 256 KiB
  /**
   * Combined rate limit for all outgoing snapshot transfers, which leaves much of a 1 Gbit/s network for log
   * entries.
   */
  snapshotSendBytesPerSecond: 67_108_864, // 64 MiB
  /**
   * Maximum unacknowledged bytes across all snapshot transfers. The sender holds them in memory. This
   * sustains `snapshotSendBytesPerSecond` at a round-trip time of 250 ms.
   */
  snapshotWindowBytes: 16_777_216, // 16 MiB
  /**
   * A snapshot transfer is aborted if the receiver does not reply for this long. It allows a few reconnection
   * attempts.
   */
  snapshotSilenceMsMax: 10_000,

  /**
   * Minimum ratio of the interval between state checks to the CPU time of one check. This limits the checks to
   * about 0.5% of a core.
   */
  stateCheckIntervalPerCost: 200,
  /**
   * Pause after each 1 ms of state hashing under light write load. It keeps a running check below 2% of a
   * core.
   */
  stateHashQuietPauseMs: 80,
  /**
   * Pause after each 1 ms of state hashing under heavy write load. It is shorter because overwritten data
   * stays in memory until hashing ends.
   */
  stateHashBusyPauseMs: 10,
  /**
   * Maximum bytes of overwritten data retained only for a state hash in progress. Above this, hashing runs
   * without pauses to free that memory sooner.
   */
  stateHashHeldBytes: 8_388_608, // 8 MiB

  /**
   * How long a voter delays its vote, and a leader its commits, for a read lease. An election takes about as
   * long anyway. Members of different releases rely on each other's value, so it must never be lowered.
   */
  readLeasePromiseMs: 30,
  /** How long a read lease is valid. It ends before the promises even if each clock is 10% fast or slow. */
  readLeaseMs: 24,
  /** Interval between renewals of a read lease. The rest of the lease is left for the round trip. */
  readLeaseRenewalMs: 10,
  /** How long renewals continue after the last leased read. Rarer reads cost less with ReadIndex. */
  readLeaseIdleMs: 250,
  /** How much later than a majority a lease holder may acknowledge entries. It covers jitter of disks and GC. */
  readLeaseLagMsMax: 5,

  /**
   * Maximum bytes of entries in one Raft append message, unless a single entry is larger. Sending this much
   * takes far less than a heartbeat interval on any network.
   */
  appendBytesMax: 1_048_576, // 1 MiB
  /**
   * Maximum number and total size of the unacknowledged append messages from the leader to one member. They
   * keep a fast network and a slow disk busy, and cap the leader's memory use for a stalled member.
   */
  inflightMessagesMax: 256,
  inflightBytesMax: 16_777_216, // 16 MiB
  /**
   * Maximum total size of uncommitted proposals, so that a stalled majority cannot exhaust the leader's
   * memory.
   */
  uncommittedBytesMax: 134_217_728, // 128 MiB

  /**
   * Maximum size of an encoded cluster configuration, enough for a few hundred members with their metadata.
   */
  configurationBytesMax: 65_536, // 64 KiB
  /** Maximum body size of a peer frame, enough for the largest log entry plus its framing. */
  peerBodyBytesMax: 69_271_552, // 66 MiB + 64 KiB
  /**
   * Maximum size of a snapshot chunk in one frame. It is small enough not to delay heartbeats, and large
   * enough for one disk read.
   */
  snapshotPieceBytesMax: 1_048_576, // 1 MiB
  /** Maximum line length in the peer handshake. Names and addresses need far less. */
  peerLineBytesMax: 4_096,
  /** Maximum size of a certificate file. Even a system's whole CA bundle is far smaller. */
  certificateBytesMax: 4_194_304,
  /** Maximum validity of the certificates created by `kvorum cert`: ten years. */
  certificateDaysMax: 3_650,
  /** Timeout for a TLS handshake, and for receiving its first byte. */
  tlsHandshakeMsMax: 10_000,
  /**
   * Maximum number of HTTP connections. Each monitoring tool needs only one or two, and the remaining file
   * descriptors are left for clients.
   */
  httpConnectionsMax: 100,
  /** Maximum number of search indexes in an overview, which a dashboard requests from every member each second. */
  overviewIndexesMax: 100,
  /** The number of failed documents that an overview names for each index. */
  indexFailuresListed: 5,
  /** Maximum length of the error that is stored for such a document. The list also ends once its keys exceed this. */
  indexFailureBytesMax: 512,
  /** Timeout for receiving an HTTP monitoring request, which has one line and a few headers. */
  httpRequestMsMax: 10_000,
  /**
   * Maximum body size and command count of one dashboard request. They are enough to save an edited value, or
   * to query all keys that the dashboard shows at once.
   */
  httpBodyBytesMax: 4_194_304, // 4 MiB
  httpCommandsMax: 1_000,
  /**
   * Maximum total size of the replies to one dashboard request. It is more than the dashboard can display.
   */
  httpReplyBytesMax: 16_777_216, // 16 MiB
  /**
   * Timeout for the commands of one dashboard request. An operator will not wait longer, and blocking
   * commands must end.
   */
  httpCommandMsMax: 10_000,
  /**
   * Maximum bytes of streamed messages that a dashboard has not read yet. Above this it is disconnected, and
   * resumes from its last position.
   */
  httpUnreadBytesMax: 4_194_304, // 4 MiB
  /**
   * Maximum number of trace spans buffered for export to the tracing collector. It is twice the number
   * produced between two exports.
   */
  traceSpansMax: 200,
  /**
   * Maximum number of metrics samples (one per second for 15 minutes) and of events (a few days' worth) that
   * a node keeps for the dashboard.
   */
  httpSamplesMax: 900,
  httpEventsMax: 200,
  /** Timeout for a step of the peer handshake, which may include a write to a slow disk. */
  peerGreetingMsMax: 3_000,
  /**
   * How long a leader that is shutting down waits for its leadership transfer. It takes a few ms, unless the
   * other members are also stopping.
   */
  handOverMsMax: 300,
  /** How long a shutdown waits for the other members to confirm its alarm. It takes three round trips. */
  shutdownNoticeMsMax: 500,
  /** Maximum number of connections to the peer port that have not finished their handshake. */
  peerGreetingsMax: 64,
  /**
   * Maximum length of one request or reply line between nodes, such as a join request. A line may contain the
   * metadata of all members.
   */
  peerAnswerBytesMax: 262_144, // 256 KiB
  /**
   * Maximum send buffer size per peer for urgent messages (votes, heartbeats, replies), which are a few dozen
   * bytes each.
   */
  peerUrgentBytesMax: 1_048_576, // 1 MiB
  /**
   * Maximum send buffer size per peer for log entries. It holds `inflightBytesMax` plus one maximum-size
   * entry.
   */
  peerBulkBytesMax: 100_663_296, // 96 MiB
  /**
   * Maximum size of one batch of Pub/Sub messages relayed to a peer. It holds the largest channel name and
   * message, plus others queued before them.
   */
  relayedBytesMax: 138_412_032, // 132 MiB
  /**
   * Maximum send buffer size per peer for Pub/Sub messages. Above this the connection is reset, and the
   * peer's subscribers miss the queued messages.
   */
  peerRelayBytesMax: 268_435_456, // 256 MiB
  /**
   * How long Pub/Sub messages are buffered for a disconnected member. It is longer than a connection retry
   * plus two handshakes.
   */
  heldMessageMsMax: 10_000,
  /**
   * Maximum bytes of Pub/Sub messages buffered for disconnected members. It exceeds the largest message, and
   * fits into the send buffer of a new connection.
   */
  heldMessageBytesMax: 75_497_472, // 72 MiB
  /**
   * How long a member keeps keyspace events and changed keys for the other shards. It is several times what they
   * need to detect a dead member and to connect to the next.
   */
  feedBacklogMs: 30_000,
  /** Maximum size of each of those two backlogs. It holds about a million changes of short keys. */
  feedBacklogBytesMax: 33_554_432, // 32 MiB
  /**
   * Keepalive interval between members. A connection is closed if nothing is received for more than
   * `peerSilentTicksMax` intervals.
   */
  peerAliveMs: 500,
  peerSilentTicksMax: 6,
  /**
   * A command counts as hung after `hungCommandFactor` times `busy-reply-threshold`, or after
   * `hungCommandMsMin` if that is longer. The other members then stop waiting for the member that executes
   * it. The threshold applies to a deterministic estimate of CPU time, which may be off by a factor of two;
   * the rest of the factor allows for an overloaded machine.
   */
  hungCommandFactor: 12,
  hungCommandMsMin: 60_000,
  /**
   * If the event loop is blocked for at least this long, the pause is counted in the metrics and leases are
   * extended by its duration. The shortest practical lease, 500 ms renewed at a third of its TTL, survives a
   * shorter pause without that.
   */
  longPauseMs: 250,
  /** A message is logged if the event loop is blocked for at least this long, which clients notice. */
  loggedPauseMs: 1_000,
  /**
   * After a pause of at least `longPauseMs`, leases and sessions are extended unless they have more than this
   * much time left, which is ample for a pending renewal to reach the log. All members must use the same
   * value, because it affects the result of applying log entries.
   */
  renewalGraceMs: 1_000,
  /**
   * The longest time that lease holders get to reconnect after an outage. It is the maximum reconnection
   * backoff of gRPC clients.
   */
  outageGraceMsMax: 120_000,
  /**
   * Maximum number of leases that are extended after one pause or outage, in order of expiry. Extending this
   * many takes a few seconds, and a cluster could not renew as many in that time. All members must use the
   * same value, because it affects the result of applying log entries.
   */
  extendedLeasesMax: 250_000,
  /**
   * Time allowed for the target of a leadership transfer to catch up. It is long enough to replicate recent
   * writes, and short enough that a dead target does not delay a restart.
   */
  transferCatchUpMs: 1_000,
  /** Time without a completed write after which a member checks that it could complete one. Each check costs an fsync. */
  progressCheckMs: 3_000,
  /**
   * Time after which a member whose check has not passed is no longer ready. It exceeds an election and the
   * default time limit of a script, and lets a member report a fault within 10 s.
   */
  stallMs: 6_000,
  /** Interval at which a member measures its disk, CPU and clock. */
  vitalsPeriodMs: 5_000,
  /**
   * A member is slow if it delays writes by `slowWriteMs` in this many consecutive periods. That outlasts most
   * snapshots, and lets a slow leader transfer leadership within 30 s.
   */
  slowPeriods: 3,
  /** The delay of a write from which a member counts as slow. It is well above the sync time of a hard disk. */
  slowWriteMs: 50,
  /** A slow leader transfers leadership only to a member that is this many times faster, so equal members never do. */
  slowLeaderFactor: 4,
  /** How long a member that was too slow as the leader is avoided. It bounds the rate of useless transfers. */
  slowLeaderMemoryMs: 600_000,
  /**
   * How long before its expiry a certificate causes a warning, unless a third of its lifetime is less. It leaves time to
   * order a new one.
   */
  certificateWarningMs: 1_209_600_000, // 14 days
  /** Number of (log index, time) samples kept to compute replication lag. They are enough to cover days. */
  lagMarks: 512,
  /** Maximum length of the error message with which a member rejects a forwarded batch of writes. */
  refusalBytesMax: 65_536, // 64 KiB
} as const;

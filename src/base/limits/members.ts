/** Size limits and timeouts for traffic between members, and for the HTTP monitoring port. */
export const memberLimits = {
  /** Size of one chunk of a snapshot transfer. It delays other messages by a few milliseconds at most. */
  snapshotPieceBytes: 262_144, // 256 KiB
  /**
   * Combined rate limit for all outgoing snapshot transfers, which leaves much of a 1 Gbit/s network for log
   * entries.
   */
  snapshotSendBytesPerSecond: 67_108_864, // 64 MiB
  /** Unconfirmed bytes of all snapshot transfers together, which the sender holds in memory: the full rate at a 250 ms round trip. */
  snapshotWindowBytes: 16_777_216, // 16 MiB
  /** A transfer is abandoned when its receiver has not answered for this long: enough for a few attempts to reconnect. */
  snapshotSilenceMsMax: 10_000,

  /** The time between two state checks is at least this multiple of the CPU time of one, so they use about 1 % of a core. */
  stateCheckIntervalPerCost: 100,
  /** Pause after each millisecond of hashing while there are few writes: even the check itself stays below 2 % of a core. */
  stateHashQuietPauseMs: 80,
  /** Pause after each millisecond of hashing under many writes, which keep old data in memory until the hash is done. */
  stateHashBusyPauseMs: 10,
  /**
   * Bytes of overwritten data kept alive only for the state hash. Above this, hashing runs without pauses to
   * free that memory.
   */
  stateHashHeldBytes: 8_388_608, // 8 MiB

  /**
   * Bytes of entries in one append message, unless a single entry is larger. Sending it takes far less than a
   * heartbeat interval on any network.
   */
  appendBytesMax: 1_048_576, // 1 MiB
  /**
   * Number and size of the unacknowledged messages that a leader may send to one member: enough to keep a
   * fast network and a slow disk busy. A stalled member uses no more of the leader's memory than this.
   */
  inflightMessagesMax: 256,
  inflightBytesMax: 16_777_216, // 16 MiB
  /** Total size of uncommitted proposals, so that a stalled majority cannot exhaust the leader's memory. */
  uncommittedBytesMax: 134_217_728, // 128 MiB

  /** Size of an encoded cluster configuration: a few hundred members with their metadata. */
  configurationBytesMax: 65_536, // 64 KiB
  /** Body size of a peer frame: the largest log entry plus its framing. */
  peerBodyBytesMax: 67_174_400, // 64 MiB + 64 KiB
  /**
   * The largest snapshot chunk in one frame: small enough not to delay heartbeats, and large enough for one
   * disk read.
   */
  snapshotPieceBytesMax: 1_048_576, // 1 MiB
  /** Bytes of one line of the handshake between members: far more than names and addresses take. */
  peerLineBytesMax: 4_096,
  /** Size of a certificate file: far more than a system's whole CA bundle. */
  certificateBytesMax: 4_194_304,
  /** Maximum validity of the certificates created by `kvorum cert`: ten years. */
  certificateDaysMax: 3_650,
  /** Time for a TLS handshake, and for its first byte. */
  tlsHandshakeMsMax: 10_000,
  /**
   * HTTP connections. Each monitoring tool needs one or two, and the remaining file descriptors are left for
   * clients.
   */
  httpConnectionsMax: 100,
  /** Timeout for receiving an HTTP monitoring request, which has one line and a few headers. */
  httpRequestMsMax: 10_000,
  /**
   * Body size and command count of one dashboard request: enough for an edited value, or the queries for the
   * keys in one view.
   */
  httpBodyBytesMax: 4_194_304, // 4 MiB
  httpCommandsMax: 1_000,
  /** Total size of the replies to one dashboard request: more than the dashboard can display. */
  httpReplyBytesMax: 16_777_216, // 16 MiB
  /**
   * Timeout for the commands of one dashboard request. An operator will not wait longer, and blocking
   * commands must end.
   */
  httpCommandMsMax: 10_000,
  /**
   * Bytes of streamed messages that a dashboard has not read. Above this it is disconnected, and resumes from
   * its last position.
   */
  httpUnreadBytesMax: 4_194_304, // 4 MiB
  /** Trace spans buffered for the collector: twice as many as are produced between two exports. */
  traceSpansMax: 200,
  /**
   * History that a node keeps for the dashboard: one metrics sample per second for 15 minutes, and a few days
   * of events.
   */
  httpSamplesMax: 900,
  httpEventsMax: 200,
  /** Timeout for the whole peer handshake, which may include a write to a slow disk. */
  peerGreetingMsMax: 3_000,
  /**
   * How long a leader that is shutting down waits for its leadership transfer. It takes a few ms, unless the
   * other members are also stopping.
   */
  handOverMsMax: 300,
  /** Connections to the members' port that have not finished their handshake. */
  peerGreetingsMax: 64,
  /**
   * Size of one request or reply line between nodes, such as a join request. It may contain the metadata of
   * all members.
   */
  peerAnswerBytesMax: 262_144, // 256 KiB
  /**
   * Send buffer per peer for urgent messages (votes, heartbeats, replies), which are a few dozen bytes each.
   */
  peerUrgentBytesMax: 1_048_576, // 1 MiB
  /** Bytes of entries that wait to be sent to a member: inflightBytesMax and one of the largest entries. */
  peerBulkBytesMax: 100_663_296, // 96 MiB
  /**
   * Size of one batch of Pub/Sub messages relayed to a peer: the largest client message plus others queued
   * before it.
   */
  relayedBytesMax: 16_777_216, // 16 MiB
  /**
   * Send buffer per peer for Pub/Sub messages. Beyond it the connection is reset, and the peer's subscribers
   * miss the queued messages.
   */
  peerRelayBytesMax: 67_108_864, // 64 MiB
  /** How long published messages are held for a member that is not connected: longer than a retry and two handshakes take. */
  heldMessageMsMax: 10_000,
  /** Bytes of published messages held for members that are not connected: the largest fits, and all fit into a new connection. */
  heldMessageBytesMax: 33_554_432, // 32 MiB
  /**
   * Keepalive interval between members. A connection is closed after `peerSilentTicksMax` intervals of
   * silence.
   */
  peerAliveMs: 500,
  peerSilentTicksMax: 6,
  /**
   * Time allowed for the target of a leadership transfer to catch up: enough for recent writes, and short
   * enough that a restart is not held up by a dead node.
   */
  transferCatchUpMs: 1_000,
  /** Number of (log index, time) samples kept to compute replication lag: enough for days. */
  lagMarks: 512,
  /** Bytes of the error with which a member refuses a forwarded batch. */
  refusalBytesMax: 65_536, // 64 KiB
} as const;

/** What members send to each other and to monitoring, and how long they wait for it. */
export const memberLimits = {
  /** Bytes of one piece of a snapshot that is sent to a member: other messages wait for it for some milliseconds at most. */
  snapshotPieceBytes: 262_144, // 256 KiB
  /** All snapshots together are sent to members no faster, so that entries have the larger part of a 1 Gbit/s network. */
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
  /** Old data that only the hash still needs. Above this it runs without pauses, to free that memory. */
  stateHashHeldBytes: 8_388_608, // 8 MiB

  /** Entries in one message to a member, one larger entry excepted: far less than a heartbeat takes on any network. */
  appendBytesMax: 1_048_576, // 1 MiB
  /** Messages, and their bytes, that a leader sends to a member before it acknowledges them: enough to keep a fast network and
   * a slow disk busy. A member that hangs takes no more of the leader's memory than that. */
  inflightMessagesMax: 256,
  inflightBytesMax: 16_777_216, // 16 MiB
  /** Proposals that are not committed: a majority that hangs must not fill the leader's memory. */
  uncommittedBytesMax: 134_217_728, // 128 MiB

  /** A configuration of the cluster in bytes: some hundred members with all that is said of them. */
  configurationBytesMax: 65_536, // 64 KiB
  /** The body of a frame between members: a largest entry and what stands around it. */
  peerBodyBytesMax: 67_174_400, // 64 MiB + 64 KiB
  /** A part of a snapshot in one frame: a heartbeat does not notice it, and a piece read from the disk fits. */
  snapshotPieceBytesMax: 1_048_576, // 1 MiB
  /** Bytes of one line of the handshake between members: far more than names and addresses take. */
  peerLineBytesMax: 4_096,
  /** A file with certificates: far more than all that a system trusts. */
  certificateBytesMax: 4_194_304,
  /** How long `kvorum cert` lets certificates be good: ten years. */
  certificateDaysMax: 3_650,
  /** Time for a TLS handshake, and for its first byte. */
  tlsHandshakeMsMax: 10_000,
  /** Connections for monitoring: each program has one or two, and the rest is left to clients. */
  httpConnectionsMax: 100,
  /** Time for a request of monitoring to arrive: it has one line and a few headers. */
  httpRequestMsMax: 10_000,
  /** What the page of the cluster sends in one request: a value that people edit, or the questions about the keys of one view. */
  httpBodyBytesMax: 4_194_304, // 4 MiB
  httpCommandsMax: 1_000,
  /** Bytes of all replies to one request: more than a page can show. */
  httpReplyBytesMax: 16_777_216, // 16 MiB
  /** Time for the commands of one request: an operator waits no longer, and a command that waits for a key must end. */
  httpCommandMsMax: 10_000,
  /** Messages that a page has not read. Above this it is cut off, and follows again from where it was. */
  httpUnreadBytesMax: 4_194_304, // 4 MiB
  /** Spans of traces that wait for their collector: twice as many as come between two sendings. */
  traceSpansMax: 200,
  /** What a node remembers of its last minutes for the page: one sample a second for a quarter of an hour, and events of some days. */
  httpSamplesMax: 900,
  httpEventsMax: 200,
  /** Time for the whole handshake between members, during which one may have to ask a slow disk. */
  peerGreetingMsMax: 3_000,
  /** Time for which a stopping leader waits for its transfer of leadership. It takes some ms, unless the others stop, too. */
  handOverMsMax: 300,
  /** Connections to the members' port that have not finished their handshake. */
  peerGreetingsMax: 64,
  /** A line of a question or an answer between nodes: it may hold all that is known of all members. */
  peerAnswerBytesMax: 262_144, // 256 KiB
  /** Bytes of urgent messages that wait to be sent to a member. Each has a few dozen bytes. */
  peerUrgentBytesMax: 1_048_576, // 1 MiB
  /** Bytes of entries that wait to be sent to a member: inflightBytesMax and one of the largest entries. */
  peerBulkBytesMax: 100_663_296, // 96 MiB
  /** What clients have published, in one message to another member: the largest message of a client, and others before it. */
  relayedBytesMax: 16_777_216, // 16 MiB
  /** Bytes of published messages that wait to be sent to a member. Beyond that the connection is broken off and begun anew: its
   * subscribers miss what waited. */
  peerRelayBytesMax: 67_108_864, // 64 MiB
  /** How long published messages are held for a member that is not connected: longer than a retry and two handshakes take. */
  heldMessageMsMax: 10_000,
  /** Bytes of published messages held for members that are not connected: the largest fits, and all fit into a new connection. */
  heldMessageBytesMax: 33_554_432, // 32 MiB
  /** Members send a sign of life at this interval. After peerSilentTicksMax intervals without one, a connection is closed. */
  peerAliveMs: 500,
  peerSilentTicksMax: 6,
  /** Time for the next leader to catch up before leadership is transferred: enough for what was written meanwhile, and a
   * restart does not wait longer for a node that is gone. */
  transferCatchUpMs: 1_000,
  /** Remembered positions of the log's end with their times, which tell for how long members lag: enough for days. */
  lagMarks: 512,
  /** Bytes of the error with which a member refuses a forwarded batch. */
  refusalBytesMax: 65_536, // 64 KiB
} as const;

/** Limits on serving clients: connections, replies, Pub/Sub, users, settings and statistics. */
export const clientLimits = {
  /** Client connections, Redis' default maxclients. */
  clientsMax: 10_000,
  /**
   * File descriptors that accepted connections may not use (at most half of the process limit). They are
   * reserved for Node.js itself (about 25), the log, snapshots, backups and outbound peer connections.
   */
  filesKept: 64,
  /**
   * Connections accepted in addition to maxclients: peers, clients being told that the limit is reached, and
   * clients whose last replies are still being sent.
   */
  connectionsKept: 32,
  /** Size of one socket read. All connections share the same receive buffer. */
  receiveBytes: 65_536, // 64 KiB
  /**
   * Request bytes executed for one connection per event loop iteration before other connections are served:
   * about 2 ms of the smallest commands.
   */
  turnBytesMax: 65_536, // 64 KiB
  /**
   * Execution time for one connection per event loop iteration before other connections are served. The last
   * command may exceed it. Commands too fast to be worth timing are not counted; `turnBytesMax` limits those.
   */
  turnMsMax: 5,
  /** Subscribers written to per event loop iteration, at one system call each: about 0.3 ms. */
  subscribersToldPerTurn: 32,
  /**
   * Replies are flushed to the socket at the end of an event loop iteration, or earlier once this many bytes
   * are buffered. Other connections are then served first.
   */
  outputFlushBytes: 131_072, // 128 KiB
  /**
   * Total size of the pool of reusable reply buffers: enough for 1,024 connections in one event loop
   * iteration.
   */
  outputSpareBytes: 16_777_216, // 16 MiB
  /**
   * Bytes of replies that one connection may buffer while earlier commands in its pipeline wait for the
   * replica: about 5,000 replies. Beyond this, later commands wait before being executed.
   */
  heldReplyBytesMax: 1_048_576, // 1 MiB
  /** Unsent reply bytes above which the server stops reading from a connection. */
  outputHighWaterBytes: 1_048_576, // 1 MiB
  /** Unsent reply bytes above which a client is disconnected, like client-output-buffer-limit in Redis. */
  outputBytesMax: 268_435_456, // 256 MiB
  /**
   * Default output buffer limits for Pub/Sub clients, as in Redis. A client is disconnected immediately above
   * the hard limit, or after staying above the soft limit for `messageOutputMsMax`.
   */
  messageOutputBytesMax: 33_554_432, // 32 MiB
  messageOutputBytesSoft: 8_388_608, // 8 MiB
  messageOutputMsMax: 60_000,
  /**
   * Number of hosts remembered as having asked Sentinel for the master. Clients on further hosts are not
   * disconnected when this node loses leadership.
   */
  sentinelAskersMax: 10_000,
  /** Subscriptions of all clients of a node: some 512 MiB. */
  subscriptionsMax: 1_000_000,
  /**
   * Glob matching steps that each Pub/Sub pattern may take on each channel name: more than ordinary patterns
   * need for names of several hundred bytes.
   */
  channelGlobSteps: 1_024,
  /**
   * Additional glob matching steps shared by all patterns in one event loop iteration or one PUBSUB CHANNELS:
   * about 100 ms.
   */
  channelGlobExtraStepsMax: 33_554_432,
  /**
   * Memory of the CLIENT TRACKING table of keys cached by clients: over a million keys. Beyond this, some
   * keys are invalidated early.
   */
  trackedBytesMax: 134_217_728, // 128 MiB
  /**
   * Size of the client-side cache of a KvClient with the `cache` option. The oldest entries are evicted
   * first.
   */
  clientCacheBytesMax: 67_108_864, // 64 MiB
  /** Reads that a KvClient serves from its cache per event loop iteration: about 1 ms. */
  clientCopiesPerTurn: 1_000,
  /** Prefixes of one client with CLIENT TRACKING BCAST: each is compared with all others. */
  trackedPrefixesMax: 1_000,
  /**
   * Memory limit for all clients together, as a percentage of the machine's memory. Beyond it, the clients
   * that use the most are disconnected. Normal use needs far less, and the rest is left for data.
   */
  clientsPercent: 10,
  /**
   * Minimum for the limit on total client memory, as in Redis. With less, no client could send the command to
   * raise it again.
   */
  clientsBytesMin: 131_072, // 128 KiB
  /** Memory that an idle client takes, as measured: its socket and its connection. */
  clientBytes: 8_192, // 8 KiB
  /**
   * How long a closing connection keeps reading and discarding input. Closing immediately could lose replies
   * that are still in transit.
   */
  lingerMsMax: 1_000,
  /** How long a shutdown waits for clients to read their replies. */
  shutdownMsMax: 5_000,

  /** Names in one COMMAND INFO or COMMAND DOCS: more than there are commands, and under 10 ms. */
  commandNamesMax: 512,
  /** Length of a client name or library name. CLIENT LIST returns all of them. */
  clientNameBytesMax: 1_024,
  /** Ids in one CLIENT LIST: as many as there are clients, about 20 ms. */
  clientIdsMax: 10_000,
  /**
   * Number of ACL users in a cluster, and size of one user's rules. Both are generous but finite, because
   * every node reloads them whenever a user changes.
   */
  usersMax: 10_000,
  userBytesMax: 65_536,
  /** Authentication requests queued on one etcd connection: a few seconds of work. */
  loginsWaitingMax: 100,
  /**
   * Distinct passwords queued for the slow password hash, per client host (about a second of work) and in
   * total. Hosts are served round-robin.
   */
  hashesOfHostMax: 32,
  hashesWaitingMax: 1_000,
  /** Size of the cache of verified passwords, which skip the slow hash. */
  passwordsKnownMax: 10_000,
  /** Number of (host, user) pairs for which failed logins are counted. */
  addressesRemembered: 10_000,
  /**
   * Password length: the 512 characters that the configuration allows, in UTF-8. Longer passwords are
   * rejected without being checked.
   */
  passwordBytesMax: 2_048,
  /** Parameters in one CONFIG GET, and the bytes of a pattern in it: more than there are parameters, about 10 ms. */
  configPatternsMax: 64,
  configPatternBytesMax: 128,
  /** The longest DEBUG SLEEP: an hour is enough for any test. */
  sleepMsMax: 3_600_000,
  /**
   * A fast command within these argument and byte counts takes microseconds and is not timed. Larger ones are
   * timed for the slow log and LATENCY.
   */
  quickArgumentsMax: 64,
  quickBytesMax: 65_536, // 64 KiB
  /** Entries of the slow log, Redis' slowlog-max-len, and what one entry keeps of its command. */
  slowlogEntries: 128,
  slowlogArguments: 32,
  slowlogArgumentBytes: 128,
  /** Bytes of one command's arguments that MONITOR shows. */
  monitorLineBytes: 65_536, // 64 KiB
  /** Error codes that INFO errorstats counts separately, as in Redis, and their length: scripts can return any code. */
  errorCodesMax: 128,
  errorCodeBytesMax: 32,
  /** Samples LATENCY HISTORY keeps for an event, as in Redis. */
  latencySamples: 160,
} as const;

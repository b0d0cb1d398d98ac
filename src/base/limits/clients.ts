/** Limits on serving clients: connections, replies, Pub/Sub, users, settings and statistics. */
export const clientLimits = {
  /** Maximum number of client connections, the same as the default maxclients in Redis. */
  clientsMax: 10_000,
  /**
   * Number of file descriptors reserved for Node.js itself (about 25), the log, snapshots, backups and
   * outbound peer connections. Accepted connections cannot use them. Capped at half of the process limit.
   */
  filesKept: 64,
  /**
   * Number of connections accepted beyond maxclients. They are for peers, for clients that receive the "limit
   * reached" error, and for clients whose last replies are still being sent.
   */
  connectionsKept: 32,
  /** A port accepts this many connections even above `containerRefuseShare`, so that ordinary clients and operators get in. */
  connectionsGuaranteed: 1_000,
  /**
   * The length of a port's queue of connections to accept. A client that finds it full tries again only after a second. The
   * system may lower it: on Linux to `net.core.somaxconn`.
   */
  listenBacklog: 16_384,
  /**
   * While connections are waiting, a node accepts at least this many before it replies to established clients again, like
   * max-new-connections-per-cycle in Redis.
   */
  acceptsMin: 10,
  /**
   * A busy node continues to accept for this multiple of the time that it spent on established clients, up to
   * `acceptMsMax`. That is enough for over 100 connections.
   */
  acceptTimeFactor: 4,
  acceptMsMax: 20,
  /** Replies are not delayed for longer than this, even if fewer were accepted. Clients commonly time out after 3 to 5 s. */
  acceptDelayMsMax: 500,
  /** Maximum number of TLS handshakes started per event loop iteration. Each takes 1 to 2 ms, and one connection arrives per iteration. */
  tlsHandshakesPerTurn: 2,
  /** While connections arrive, handshakes start in one of this many iterations. They then get about half of the CPU time. */
  acceptsPerHandshakeTurn: 12,
  /** While a TLS handshake has waited longer than this, the newest ones start first. It is well below a usual connect timeout. */
  tlsQueueMsMax: 1_000,
  /** Maximum bytes per socket read. All connections share one receive buffer of this size. */
  receiveBytes: 65_536, // 64 KiB
  /**
   * Maximum request bytes executed for one connection per event loop iteration, before other connections are
   * served. With the smallest commands this takes about 2 ms.
   */
  turnBytesMax: 65_536, // 64 KiB
  /**
   * Maximum execution time for one connection per event loop iteration, before other connections are served.
   * The last command may exceed it. Very fast commands are not timed; `turnBytesMax` limits those.
   */
  turnMsMax: 5,
  /**
   * Maximum number of subscriber sockets written to per event loop iteration. At one system call each, this
   * takes about 0.3 ms.
   */
  subscribersFlushedPerTurn: 32,
  /**
   * Replies are flushed to the socket at the end of an event loop iteration, or earlier once this many bytes
   * are buffered. Other connections are then served first.
   */
  outputFlushBytes: 131_072, // 128 KiB
  /**
   * Maximum total size of the pool of reusable reply buffers. It is enough to serve 1,024 connections in one
   * event loop iteration.
   */
  outputSpareBytes: 16_777_216, // 16 MiB
  /**
   * Maximum total size of the pool of reusable buffers for requests that are split across reads. It is enough for
   * 32 requests of 100 KB that end in the same event loop iteration.
   */
  inputSpareBytes: 4_194_304, // 4 MiB
  /**
   * Maximum bytes of replies (about 5,000 replies) that a connection buffers while earlier commands in its
   * pipeline wait to be replicated. Above this, its later commands are delayed.
   */
  heldReplyBytesMax: 1_048_576, // 1 MiB
  /** The server stops reading from a connection that has more than this many unsent reply bytes. */
  outputHighWaterBytes: 1_048_576, // 1 MiB
  /**
   * A client with more unsent reply bytes than this is disconnected, like client-output-buffer-limit in
   * Redis.
   */
  outputBytesMax: 1_073_741_824, // 1 GiB
  /**
   * While an etcd connection has more unsent response bytes than this, its further reads wait. It is closed
   * if the client then reads nothing for `etcdStalledMsMax`.
   */
  etcdOutputBytesMax: 268_435_456, // 256 MiB
  /**
   * How long an etcd client above `etcdOutputBytesMax` may read nothing before it is disconnected. It is long
   * enough to decode a response of the maximum size.
   */
  etcdStalledMsMax: 30_000,
  /**
   * How long an etcd client may read nothing before even its largest response counts toward
   * `maxmemory-clients`. It is longer than a garbage collection pause or a TCP retransmission.
   */
  etcdUnreadMsMax: 5_000,
  /**
   * Default output buffer limits for Pub/Sub clients, as in Redis. A client is disconnected immediately above
   * the hard limit, or after staying above the soft limit for `messageOutputMsMax`.
   */
  messageOutputBytesMax: 33_554_432, // 32 MiB
  messageOutputBytesSoft: 8_388_608, // 8 MiB
  messageOutputMsMax: 60_000,
  /**
   * Maximum number of client hosts remembered as having asked Sentinel for the master's address. Only clients
   * on remembered hosts are disconnected when this node loses leadership.
   */
  sentinelAskersMax: 10_000,
  /**
   * The memory of subscriptions at which an unauthenticated Sentinel client cannot add more. It is enough for about 120,
   * which exceeds the number of Sentinel's event channels.
   */
  unauthenticatedSubscriptionBytesMax: 65_536, // 64 KiB
  /** Maximum number of Pub/Sub subscriptions on a node, across all clients. They use about 512 MiB. */
  subscriptionsMax: 1_000_000,
  /**
   * Maximum total length of the channel names and patterns subscribed to on a node. Every member keeps the
   * subscribed names of all members on its JavaScript heap.
   */
  subscribedBytesMax: 134_217_728, // 128 MiB
  /**
   * Number of glob matching steps (pattern elements compared) allowed for one Pub/Sub pattern and channel
   * name. This is enough to match ordinary patterns against names of several hundred bytes.
   */
  channelGlobSteps: 1_024,
  /**
   * Maximum glob matching steps beyond `channelGlobSteps`, shared by all patterns in one event loop iteration
   * or one PUBSUB CHANNELS. They take about 100 ms.
   */
  channelGlobExtraStepsMax: 33_554_432,
  /** Maximum length of a channel whose subscribers a logged script counts. Its name must fit in a log entry. */
  countedChannelBytesMax: 65_535,
  /** The size of one update of the replicated subscriber counts: about 1,000 channels, or a few ms of work. */
  countUpdateBytes: 49_152, // 48 KiB
  /**
   * How long a member holds a Pub/Sub message for an earlier one, and how much memory all of them may use. The time
   * covers an election. After it, delivery continues without the log.
   */
  orderedMessageMsMax: 2_000,
  orderedMessageBytesMax: 33_554_432, // 32 MiB
  /** How long a publisher waits for delivery, over REST or before it changes shards. It is below common client timeouts. */
  deliveryReceiptMsMax: 1_000,
  /** The largest forwarded transaction whose PUBLISH commands run as scripts. It is far below the limits of scripts. */
  orderedTransactionBytesMax: 262_144, // 256 KiB
  /**
   * Maximum size of the CLIENT TRACKING table, which records the keys that clients have cached. It holds over
   * a million keys. Above this, some keys are invalidated early.
   */
  trackedBytesMax: 134_217_728, // 128 MiB
  /**
   * Maximum size of a KvClient's client-side cache (the `cache` option). The oldest entries are evicted
   * first.
   */
  clientCacheBytesMax: 67_108_864, // 64 MiB
  /**
   * Maximum number of reads that a KvClient serves from its cache per event loop iteration (about 1 ms of
   * work).
   */
  clientCopiesPerTurn: 1_000,
  /** Time without a renewal after which another KvClient takes over a load of `getOrSet`. It outlasts an election. */
  loadClaimMs: 3_000,
  /** How long such a claim is kept after that, so that a loader that has blocked its event loop can still store its value. */
  loadClaimOverdueMs: 60_000,
  /**
   * Maximum number of CLIENT TRACKING BCAST prefixes per client. Each must be compared with all the others.
   */
  trackedPrefixesMax: 1_000,
  /**
   * Memory limit for all clients together, as a percentage of the machine's memory. Beyond it, the clients
   * that use the most are disconnected. Normal use needs far less, and the rest is left for data.
   */
  clientsPercent: 10,
  /**
   * Lowest allowed value of the limit on total client memory, as in Redis. With less, no client could send
   * the command to raise it again.
   */
  clientsBytesMin: 131_072, // 128 KiB
  /** Maximum body size of a request to the REST port. It holds the largest value, even in base64. */
  restBodyBytesMax: 104_857_600, // 100 MiB
  /**
   * Maximum number of commands in a request to the REST port, and of steps to read them, enough for 4 million arguments.
   * Other clients wait while a body is read, for about a second at most.
   */
  restCommandsMax: 250_000,
  restParseWorkMax: 1_000_000_000,
  /** Timeout for receiving a request at the REST port. The largest body needs 3 Mbit/s. */
  restRequestMsMax: 300_000,
  /** Maximum number of unanswered requests on one connection to the REST port. Load generators pipeline up to about 100. */
  restPipelinedMax: 256,
  /** How long a REST request waits for a member that has loaded its data to catch up. Proxies give up after 60 s. */
  restCatchUpMsMax: 50_000,
  /** Interval of the comments in an idle subscription at the REST port. Proxies close a silent response after 60 s. */
  restKeepAliveMs: 15_000,
  /** Measured memory usage of an idle client, including its socket and connection object. */
  clientBytes: 8_192, // 8 KiB
  /**
   * How long a closing connection keeps reading and discarding input. Closing immediately could lose replies
   * that are still in transit.
   */
  lingerMsMax: 1_000,
  /** How long a shutdown waits for clients to read their replies. */
  shutdownMsMax: 5_000,
  /** How long a shutdown keeps an idle HTTP connection open. A busy client sends its next request sooner, even from far away. */
  drainIdleMs: 200,
  /** How long a shutdown waits for a connection's TLS handshake or first request. It allows for one retransmission. */
  drainOpeningMs: 1_200,
  /** How long a shutdown waits for the rest of an HTTP request. It leaves time to answer within `shutdownMsMax`. */
  drainRequestMsMax: 3_000,
  /** How long a shutdown waits for a REST client to read. The rest of its pipeline is then executed without a response. */
  drainReadMsMax: 7_000,
  /** How long a shutdown executes the HTTP requests that have begun. The largest pipeline takes a few seconds. */
  drainMsMax: 10_000,
  /** A port that is draining waits until no connection has arrived for this long, but at most ten times as long. It closes after the next short event loop iteration. */
  drainQuietMs: 25,
  /** After this time, a shutdown abandons its pending commands and its snapshot. The log has all acknowledged writes. */
  stopWorkMsMax: 20_000,
  /** The time from SIGTERM to the exit. It is shorter than the grace period of 30 s that Kubernetes has by default. */
  stopMsMax: 25_000,

  /**
   * Maximum number of command names in one COMMAND INFO or COMMAND DOCS. It is several times the number of
   * commands and subcommands, and bounds the reply if a name is repeated.
   */
  commandNamesMax: 2_048,
  /**
   * Maximum length of a client name or library name. It is limited because CLIENT LIST returns all of them.
   */
  clientNameBytesMax: 1_024,
  /** Maximum number of client IDs in one CLIENT LIST. It equals `clientsMax`, and takes about 20 ms. */
  clientIdsMax: 10_000,
  /** How long CLIENT LIST, KILL and UNBLOCK wait for another member. Clients commonly time out after 3 to 5 s. */
  clientRequestMsMax: 2_000,
  /**
   * Maximum number of ACL users in a cluster, and maximum size of one user's rules. They are limited because
   * every node reloads all users whenever one changes.
   */
  usersMax: 10_000,
  userBytesMax: 65_536,
  /** Maximum number of authentication requests queued on one etcd connection (a few seconds of work). */
  loginsWaitingMax: 100,
  /**
   * Maximum number of distinct passwords queued for the slow password hash, per client host (about a second
   * of work) and in total. Hosts are served round-robin.
   */
  hashesOfHostMax: 32,
  hashesWaitingMax: 1_000,
  /**
   * Maximum number of entries in the cache of verified passwords. A cache hit skips the slow password hash.
   */
  passwordsKnownMax: 10_000,
  /** Maximum number of (host, user) pairs whose failed logins are counted, and of remembered wrong attempts. */
  addressesRemembered: 10_000,
  /**
   * Maximum password length in bytes, enough for the 512 characters that the configuration allows in UTF-8.
   * Longer passwords are rejected without being checked.
   */
  passwordBytesMax: 2_048,
  /**
   * Maximum number of patterns in one CONFIG GET (more than there are parameters), and maximum length of
   * each. Matching them takes about 10 ms.
   */
  configPatternsMax: 64,
  configPatternBytesMax: 128,
  /** Maximum duration of DEBUG SLEEP. An hour is enough for any test. */
  sleepMsMax: 3_600_000,
  /**
   * A fast command with at most this many arguments and bytes takes microseconds, so it is not timed. Larger
   * commands are timed for the slow log and LATENCY.
   */
  quickArgumentsMax: 64,
  quickBytesMax: 65_536, // 64 KiB
  /**
   * Default number of slow log entries (slowlog-max-len in Redis), and the maximum number of arguments and
   * bytes per argument that an entry records.
   */
  slowlogEntries: 128,
  slowlogArguments: 32,
  slowlogArgumentBytes: 128,
  /** The slow log omits a read of the dashboard unless it takes this long. */
  slowPollMicros: 200_000,
  /** Maximum bytes of one command's arguments that MONITOR shows. */
  monitorLineBytes: 65_536, // 64 KiB
  /**
   * Maximum number of distinct error codes that INFO errorstats counts, as in Redis, and maximum length of a
   * code. They are limited because scripts can return any code.
   */
  errorCodesMax: 128,
  errorCodeBytesMax: 32,
  /** Number of samples that LATENCY HISTORY keeps per event, as in Redis. */
  latencySamples: 160,
  /** Maximum COUNT of HOTKEYS START, as in Redis. */
  hotKeysShownMax: 64,
  /**
   * Number of keys that HOTKEYS counts for each metric, and the length at which it truncates their names. It finds every
   * key with a thousandth of the total, in about 5 MiB at most.
   */
  hotKeyCounters: 2_048,
  hotKeyBytesMax: 1_024,
  /** Maximum number of users with their own statistics, each of which has two Prometheus series. The others share one entry. */
  userStatsMax: 256,
  /**
   * If a client's scripts or transactions repeatedly exceed `busy-reply-threshold`, its next long one is
   * delayed by this multiple of the threshold. The factor doubles with each delay up to the maximum, at which
   * the client gets 6% of the cluster's time.
   */
  throttleFactorMin: 4,
  throttleFactorMax: 16,
} as const;

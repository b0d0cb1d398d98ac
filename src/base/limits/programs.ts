/** Limits for `KvClient`, HTTP/2, the etcd API, configuration, log output and the command line. */
export const programLimits = {
  /**
   * Maximum number of pending calls on one client connection, and maximum bytes of them not yet sent. Further
   * calls are rejected, because the caller is sending faster than the server replies.
   */
  callsWaitingMax: 65_536,
  callBytesUnsentMax: 268_435_456, // 256 MiB

  /**
   * After sending a large request, the client extends its reply timeout by 1 ms per this many bytes, because
   * the cluster must write the value to a majority of its disks before it replies.
   */
  longBytesPerMs: 8_192, // 8 KiB
  /**
   * Maximum number and total size of the pending operations of one KvClient. Further ones are rejected, so
   * that the process does not run out of memory.
   */
  clientOperationsMax: 65_536,
  clientBytesMax: 268_435_456, // 256 MiB
  /**
   * Maximum number of connections for search queries that a KvClient opens to one node, for each consistency. Further
   * concurrent queries are pipelined.
   */
  queryConnectionsMax: 8,

  /**
   * The time that a command such as `kvorum get` waits for a connection. It includes the 5 s after which the
   * system's resolver gives up on a silent name server and asks the next one.
   */
  commandConnectMs: 8_000,

  /**
   * Maximum number of concurrent HTTP/2 streams on one etcd connection. Each is a pending call or a watch.
   */
  http2StreamsMax: 10_000,
  /**
   * HTTP/2 flow control window, per stream and per connection. It is large enough that the largest request
   * never stalls halfway.
   */
  http2WindowBytes: 4_194_304, // 4 MiB
  /** Maximum size of one HTTP/2 header block. Addresses and tokens need far less. */
  http2HeaderBytesMax: 65_536, // 64 KiB
  /**
   * An HTTP/2 client with more unsent bytes than this is disconnected. Response bodies pause at
   * `outputHighWaterBytes`, so the excess can only be PING and SETTINGS acknowledgments that the client is
   * not reading.
   */
  http2UnsentBytesMax: 8_388_608, // 8 MiB

  /** The default of `etcd-max-request-bytes`, as in etcd, and the size of the fragments of a watch response. */
  etcdRequestBytesMax: 1_572_864, // 1.5 MiB
  /** The highest `etcd-max-request-bytes`. A request is one argument of a command, so it equals `valueBytesMax`. */
  etcdRaisedRequestBytesMax: 67_108_864, // 64 MiB
  /**
   * A request may use the member's memory divided by this, because the gateway, the log, the store and the history
   * each copy it. 512 MiB allow the 10 MiB that etcd recommends at most.
   */
  etcdRequestMemoryDivisor: 48,
  /** A gRPC message may exceed `etcd-max-request-bytes` by this much, as in etcd. */
  etcdMessageOverheadBytes: 524_288, // 512 KiB
  /** The default of `etcd-max-txn-ops`, as in etcd, and the maximum nesting depth of transactions. */
  etcdOperationsMax: 128,
  /** The highest `etcd-max-txn-ops`. A transaction is decoded and validated without yielding. */
  etcdRaisedOperationsMax: 65_536,
  /**
   * Maximum number of operations and comparisons at all levels of one transaction, which bounds the memory of
   * the decoded request. No valid request of the default size has more.
   */
  etcdTotalOperationsMax: 393_216,
  /** The shortest `etcd-progress-interval`, as in etcd. */
  etcdProgressMsMin: 100,
  /**
   * Minimum work budget for one etcd transaction or delete, in steps (deterministic CPU cost units of about
   * 1 ns), however low `busy-reply-threshold` is set for scripts. It covers reading about two million keys.
   */
  etcdWorkMin: 1_000_000_000,
  /**
   * Maximum number of brackets and numbers in a request to the etcd JSON gateway, which bounds the memory of the
   * parsed request. No request of the default size has more.
   */
  etcdJsonTokensMax: 4_194_304,
  /**
   * Maximum total size of the partially received requests on one etcd connection. It allows the 200
   * concurrent writes of a Kubernetes API server to have the maximum size.
   */
  etcdPartBytesMax: 536_870_912, // 512 MiB
  /**
   * Maximum total size of the partially received gRPC or HTTP requests on an unauthenticated connection. It
   * is enough for a user name and password.
   */
  unauthenticatedRequestBytesMax: 16_384, // 16 KiB
  /**
   * Maximum number of open calls on an unauthenticated etcd connection. Logging in needs only one, and each
   * holds up to `http2HeaderBytesMax` of headers.
   */
  unauthenticatedCallsMax: 16,
  /**
   * If one revision has more than about this many changes, watches read it in parts, over several event loop
   * iterations.
   */
  changesPerPart: 1_000,
  /**
   * Maximum size of the events of one revision for one watch, which must fit in a gRPC message. Beyond it, the
   * watch ends as if the revision were compacted.
   */
  watchRevisionBytesMax: 2_000_000_000,
  /**
   * How long a revision is kept in the change history even though it exceeds the history's size limit. This
   * lets watches read a delete of millions of keys, which may be larger than the whole limit.
   */
  largeRevisionKeptMs: 60_000,
  /** Maximum number of concurrent etcd requests to hash the store. Each is CPU-intensive. */
  etcdHashesMax: 4,
  /**
   * Maximum number of watches on one etcd watch stream. It is high because a proxy opens one for each of its
   * clients.
   */
  etcdWatchesMax: 100_000,
  /**
   * Maximum bytes of requests queued on one etcd connection while the store applies backpressure. Further
   * requests are rejected. It allows the 200 concurrent writes of a Kubernetes API server to have the maximum
   * size.
   */
  etcdHeldBytesMax: 536_870_912, // 512 MiB
  /**
   * How long a member that has loaded its data delays etcd and REST clients while it knows no leader. It is several
   * elections, and shorter than the 5 s after which etcdctl gives up.
   */
  startLeaderWaitMs: 3_000,
  /**
   * How long a member that has loaded its data waits for a leader before it serves the users that it had when it
   * stopped. A running leader connects much sooner.
   */
  startUsersWaitMs: 1_000,
  /**
   * A starting member stops reading from a gRPC connection after this many bytes. HTTP/2 lets a client send
   * 64 KiB of request bodies before the server's first frame.
   */
  etcdEarlyBytesMax: 131_072, // 128 KiB
  /** Maximum size of an etcd response buffer that is kept for reuse. */
  etcdSpareBytesMax: 4_194_304, // 4 MiB

  /**
   * Maximum bytes of buffered log and other output. This holds hours of normal logging, or seconds of debug
   * logging.
   */
  unprintedBytesMax: 1_048_576, // 1 MiB
  /**
   * Maximum number of distinct log messages whose repetitions are counted. Even a failing node writes far
   * fewer.
   */
  logKindsMax: 200,
  /** Maximum size of a configuration file. Redis' stock file has 110 KB. */
  configBytesMax: 1_048_576, // 1 MiB
  /** Maximum size of an ACL file, which allows 1.6 KB of rules for each of `usersMax` users. */
  aclFileBytesMax: 16_777_216, // 16 MiB
  /** Maximum number of files that a redis.conf includes. It ends a cycle of includes through symbolic links. */
  configIncludesMax: 1_000,
  /** Maximum value of slowlog-max-len. That many maximum-size entries use about 400 MiB. */
  slowlogEntriesMax: 100_000,
  /** Maximum value of maxclients. One process cannot have many more open files. */
  clientsConfiguredMax: 1_000_000,
  /**
   * Maximum idle time before the first TCP keepalive probe. Linux rejects more than 32,767 s (tcp(7),
   * TCP_KEEPIDLE).
   */
  keepAliveMsMax: 32_767_000,
  /** Maximum value of a configurable timeout. Node.js timers store their delay in ms in 31 bits. */
  timeoutSecondsMax: 2_147_483,
  /**
   * Maximum number of pipelined commands in flight when the CLI reads commands from a pipe. It is enough to
   * hide the round-trip time.
   */
  scriptCallsMax: 1_000,
  /**
   * Maximum number of concurrent clients in `kvorum bench`. With more, the benchmark process itself becomes
   * the bottleneck.
   */
  benchCallersMax: 10_000,
  /** Maximum duration of `kvorum bench` (one day). */
  benchSecondsMax: 86_400,
  /** Maximum number of keys in `kvorum bench`. Creating and deleting this many takes less than a minute. */
  benchKeysMax: 1_000_000,
  /**
   * Maximum memory for one set of key names in `kvorum import --follow`, such as the changed keys or the streams.
   * A million names of 20 bytes fit within the limit.
   */
  followedNamesBytesMax: 100_663_296, // 96 MiB
  /**
   * Maximum memory for the elements of large collections that `kvorum import --follow` compares. A million
   * short elements fit within the limit.
   */
  followedElementsBytesMax: 134_217_728, // 128 MiB
  /**
   * The size of the parts in which an import writes a large value, and of the largest edit that `--follow` applies in place.
   * One part does not delay the destination's other clients noticeably.
   */
  importPartBytes: 262_144, // 256 KiB
  /**
   * The TTL of the key in which an import builds a large value. Each write renews it. It exceeds the timeouts of a read from
   * the source and of a write together.
   */
  stagingKeyTtlMs: 300_000,
  /** How long `kvorum import --follow` tries to reconnect. It allows for a failover or a restart. */
  followRetryMsMax: 60_000,
  /** Maximum number of lines in the interactive shell's history. */
  historyLines: 1_000,
  /** Lines longer than this are not saved in the shell history. */
  historyLineCharactersMax: 4_096,
  /**
   * A shell history file larger than this is assumed to be corrupt or written by another program, and a new
   * history is started.
   */
  historyBytesMax: 16_777_216, // 16 MiB
} as const;

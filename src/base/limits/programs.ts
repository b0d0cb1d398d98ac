/** Limits for `KvClient`, HTTP/2, the etcd API, configuration, log output and the command line. */
export const programLimits = {
  /**
   * Pending calls on one client connection, and their unsent bytes. Further calls are rejected, because the
   * caller is sending faster than the server replies.
   */
  callsWaitingMax: 65_536,
  callBytesUnsentMax: 268_435_456, // 256 MiB

  /**
   * The client extends its reply timeout by 1 ms for every this many bytes sent, because a cluster writes a
   * large value to a majority of its disks before it replies.
   */
  longBytesPerMs: 8_192, // 8 KiB
  /**
   * Number and total size of the pending operations of one KvClient. Further ones are rejected, so that the
   * process does not run out of memory.
   */
  clientOperationsMax: 65_536,
  clientBytesMax: 268_435_456, // 256 MiB

  /** Concurrent HTTP/2 streams on one etcd connection. Each is a pending call or a watch. */
  http2StreamsMax: 10_000,
  /**
   * HTTP/2 flow control window, per stream and per connection: large enough that the largest request never
   * stalls halfway.
   */
  http2WindowBytes: 4_194_304, // 4 MiB
  /** Size of one HTTP/2 header block: far more than addresses and tokens need. */
  http2HeaderBytesMax: 65_536, // 64 KiB
  /**
   * Unsent bytes above which an HTTP/2 client is disconnected. Response bodies pause at
   * `outputHighWaterBytes`, so the excess can only be PING and SETTINGS acknowledgments that the client is
   * not reading.
   */
  http2UnsentBytesMax: 8_388_608, // 8 MiB

  /**
   * Size of an etcd write request (like --max-request-bytes in etcd), and of any gRPC message (also as in
   * etcd).
   */
  etcdRequestBytesMax: 1_572_864, // 1.5 MiB
  etcdMessageBytesMax: 2_097_152, // 2 MiB
  /** Operations in each list of an etcd transaction, as etcd's --max-txn-ops. Nested transactions share them with their parents. */
  etcdOperationsMax: 128,
  /**
   * Work budget in steps for one etcd transaction or delete: about two million keys read, or one second.
   * Enforced while applying log entries, so a change needs a new engine version.
   */
  etcdWorkMax: 1_000_000_000,
  /**
   * Size of a request to the etcd JSON gateway: the largest message in base64, which is a third longer, plus
   * field names and whitespace.
   */
  etcdJsonBytesMax: 4_194_304, // 4 MiB
  /**
   * Total size of the partially received requests on one etcd connection: dozens of the largest requests sent
   * concurrently.
   */
  etcdPartBytesMax: 67_108_864, // 64 MiB
  /**
   * Total size of the partially received gRPC or HTTP requests on an unauthenticated connection: enough for a
   * user name and password.
   */
  unauthenticatedRequestBytesMax: 16_384, // 16 KiB
  /**
   * Open calls on an unauthenticated etcd connection. Logging in needs one, and each holds up to
   * `http2HeaderBytesMax` of headers.
   */
  unauthenticatedCallsMax: 16,
  /** Concurrent etcd requests to hash the store. Each uses a large share of the CPU. */
  etcdHashesMax: 4,
  /** Watches in one call: a proxy has one for each of its clients. */
  etcdWatchesMax: 100_000,
  /** Bytes of requests of one connection that wait while the store is full. Later ones are refused. */
  etcdHeldBytesMax: 16_777_216, // 16 MiB
  /** A buffer for responses that has grown beyond this is not kept for the next one. */
  etcdSpareBytesMax: 4_194_304, // 4 MiB

  /** Bytes of buffered log and other output: hours of normal logging, or seconds of debug logging. */
  unprintedBytesMax: 1_048_576, // 1 MiB
  /** Distinct log messages whose repetitions are counted: far more than even a failing node writes. */
  logKindsMax: 200,
  /** A configuration file: far more than all settings take. */
  configBytesMax: 1_048_576, // 1 MiB
  /** The largest slowlog-max-len: about 400 MiB of the largest entries. */
  slowlogEntriesMax: 100_000,
  /** The largest maxclients: one process cannot have many more open files. */
  clientsConfiguredMax: 1_000_000,
  /** Silence before the first TCP keep-alive probe: Linux refuses more than 32,767 s (tcp(7), TCP_KEEPIDLE). */
  keepAliveMsMax: 32_767_000,
  /** Timeouts that may be configured: Node.js' timers count ms in 31 bits. */
  timeoutSecondsMax: 2_147_483,
  /**
   * Pipelined commands in flight when the CLI reads commands from a pipe: enough to hide the round-trip time.
   */
  scriptCallsMax: 1_000,
  /** Concurrent clients in `kvorum bench`. With more, the benchmark process itself becomes the bottleneck. */
  benchCallersMax: 10_000,
  /** The longest run of `kvorum bench`: a day. */
  benchSecondsMax: 86_400,
  /** Keys of `kvorum bench`: filled and deleted in less than a minute. */
  benchKeysMax: 1_000_000,
  /** Lines of the interactive shell's history. */
  historyLines: 1_000,
  /** Longer lines are not kept in the history. */
  historyLineCharactersMax: 4_096,
  /** A larger shell history file is assumed to be foreign or corrupt, and is started afresh. */
  historyBytesMax: 16_777_216, // 16 MiB
} as const;

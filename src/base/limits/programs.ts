/** Everything around a server: `KvClient`, the protocols HTTP/2 and etcd, configuration, output and the command line. */
export const programLimits = {
  /** Calls of one client connection that wait for their replies, and their bytes that are not sent yet.
   * Beyond that a call is refused: the caller sends faster than the server answers. */
  callsWaitingMax: 65_536,
  callBytesUnsentMax: 268_435_456, // 256 MiB

  /** A server may be silent for a millisecond longer for each so many bytes that it was sent: a cluster brings a long value to
   * a majority of its disks before it answers. */
  longBytesPerMs: 8_192, // 8 KiB
  /** Operations of one KvClient that are not over, and their bytes: beyond that they are refused, before the process has
   * no memory left. */
  clientOperationsMax: 65_536,
  clientBytesMax: 268_435_456, // 256 MiB

  /** Streams that a client of etcd's API may have open on one connection: each is a call that is not answered yet, or a watch. */
  http2StreamsMax: 10_000,
  /** Bytes that such a client may send ahead, on one stream and on all together: a largest request need not wait half-way. */
  http2WindowBytes: 4_194_304, // 4 MiB
  /** Bytes of one header with all its fields: far more than addresses and tokens take. */
  http2HeaderBytesMax: 65_536, // 64 KiB
  /** Unsent bytes beyond which an HTTP/2 client is cut off. Bodies stop at outputHighWaterBytes, so the rest is what answers
   * pings and settings, and the client reads none of it. */
  http2UnsentBytesMax: 8_388_608, // 8 MiB

  /** A request of etcd's API that writes, as etcd's own --max-request-bytes; and any message, as etcd's gRPC. */
  etcdRequestBytesMax: 1_572_864, // 1.5 MiB
  etcdMessageBytesMax: 2_097_152, // 2 MiB
  /** Operations in each list of an etcd transaction, as etcd's --max-txn-ops. Nested transactions share them with their parents. */
  etcdOperationsMax: 128,
  /** Steps of one etcd transaction or delete: about two million keys read, in about a second. Members check this while they apply
   * entries: change it only with a later engine version. */
  etcdWorkMax: 1_000_000_000,
  /** Bytes of a message to etcd's gateway: the largest one as JSON, whose base64 is a third longer, with room for names and spaces. */
  etcdJsonBytesMax: 4_194_304, // 4 MiB
  /** Bytes of requests whose rest has not come, on one connection: dozens of the largest ones that are sent side by side. */
  etcdPartBytesMax: 67_108_864, // 64 MiB
  /** Bytes of unfinished requests by gRPC or HTTP on a connection that has not logged in: enough for a name and a password. */
  strangerRequestBytesMax: 16_384, // 16 KiB
  /** Open calls of such a connection. A client needs one to log in, and each holds a header of up to http2HeaderBytesMax. */
  strangerCallsMax: 16,
  /** Clients for whom a node hashes its store at the same time: each takes a good part of the processor. */
  etcdHashesMax: 4,
  /** Watches in one call: a proxy has one for each of its clients. */
  etcdWatchesMax: 100_000,
  /** Bytes of requests of one connection that wait while the store is full. Later ones are refused. */
  etcdHeldBytesMax: 16_777_216, // 16 MiB
  /** A buffer for requests or answers that has grown beyond this is not kept for the next one. */
  etcdSpareBytesMax: 4_194_304, // 4 MiB

  /** Bytes of log lines and other output that wait to be written: hours of an ordinary log, seconds of a debug log. */
  unprintedBytesMax: 1_048_576, // 1 MiB
  /** Different log messages whose repetitions are counted: far more than a node in trouble writes. */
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
  /** Commands of a piped script that wait for their replies: enough to hide the way there and back. */
  scriptCallsMax: 1_000,
  /** Callers of `kvorum bench`: beyond that they wait for its process, which is not what is measured. */
  benchCallersMax: 10_000,
  /** The longest run of `kvorum bench`: a day. */
  benchSecondsMax: 86_400,
  /** Keys of `kvorum bench`: filled and deleted in less than a minute. */
  benchKeysMax: 1_000_000,
  /** Lines of the interactive shell's history. */
  historyLines: 1_000,
  /** Longer lines are not kept in the history. */
  historyLineCharactersMax: 4_096,
  /** A larger history file is not ours, or broken, and is begun anew. */
  historyBytesMax: 16_777_216, // 16 MiB
} as const;

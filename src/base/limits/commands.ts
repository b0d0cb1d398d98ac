/**
 * Size limits for commands (keys, values, arguments, scripts and transactions) and for the protocol parsers.
 */
export const commandLimits = {
  /** Maximum key length. The length is stored in 16 bits of the record header. */
  keyBytesMax: 65_535,
  /**
   * Maximum size of an argument, and of a string that is stored contiguously. Every member copies it in one step.
   */
  valueBytesMax: 67_108_864, // 64 MiB
  /** Maximum size to which a string can grow in chunks. These are the 2^32 bits that Redis allows. */
  stringBytesMax: 536_870_912, // 512 MiB
  /** Maximum size of the bitmaps of a Bloom filter, which is that of a string. It holds 389 million items at an error rate of 1 %. */
  filterBytesMax: 536_870_912, // 512 MiB
  /**
   * SETBIT, BITFIELD and SETRANGE convert a longer string to chunks. Copying this much for a rollback or a snapshot
   * takes a few microseconds. A change needs a new engine version.
   */
  editedBytesMax: 65_536, // 64 KiB
  /** Maximum size of a collection element or Pub/Sub message. It equals `valueBytesMax`. */
  elementBytesMax: 67_108_864, // 64 MiB
  /** Maximum total size of the values in one MGET reply. It equals `listingBytesMax`. */
  mgetBytesMax: 536_870_912, // 512 MiB
  /**
   * A sparse HyperLogLog larger than this switches to the dense encoding. It equals the default
   * hll-sparse-max-bytes of Redis.
   */
  sparseSketchBytesMax: 3_000,
  /**
   * The largest bulk string length that a request may declare, like proto-max-bulk-len in Redis. Above it the
   * connection is closed. Between `valueBytesMax` and this, the bytes are skipped and the reply is TOO_LARGE.
   */
  bulkBytesMax: 536_870_912, // 512 MiB
  /** Maximum size of one command with all its arguments, like client-query-buffer-limit in Redis. */
  commandBytesMax: 1_073_741_824, // 1 GiB
  /**
   * Maximum size of a command or transaction in one log entry. A larger one is split across several entries,
   * because one large entry would delay other clients' writes.
   */
  itemBytesMax: 4_194_304, // 4 MiB
  /**
   * If a write's longest argument exceeds this, that argument is replicated in parts, separately from the
   * rest of the command, so that a string value can be stored without another copy.
   */
  wholeArgumentBytesMax: 1_048_576, // 1 MiB
  /**
   * Size of one part of a split write (a large write that is replicated in several log entries). Parts from
   * several clients share a log entry of about `batchBytesMax`.
   */
  partBytes: 262_144, // 256 KiB
  /**
   * Maximum size of the blocks of memory that hold a large write while it is queued, logged and replicated.
   * Large blocks mean fewer full garbage collections: V8 starts one after an allocation that brings the new
   * buffers to about 8 MiB. Outside a container, glibc reuses the memory of blocks of this size. It returns much
   * larger ones to the system, so that each of their pages causes a page fault.
   */
  bulkBlockBytes: 8_388_608, // 8 MiB
  /**
   * Maximum number of in-flight parts of one split write. Pipelining them means that the next part is ready
   * when the disk has written the previous one.
   */
  partsInFlight: 4,
  /**
   * Maximum number of split writes that a node replicates concurrently. Others wait in order of arrival.
   */
  longWritesMax: 2,
  /**
   * Maximum memory on each member for partially received split writes. It is enough for one of the largest
   * transactions from each of three nodes. This and `longArgumentMsMax` are enforced while applying log entries,
   * so a change needs a new engine version.
   */
  longArgumentsBytesMax: 4_294_967_296, // 4 GiB
  /**
   * A partially received split argument is dropped if no part arrives for this long. Its client or node is
   * then assumed to be gone.
   */
  longArgumentMsMax: 30_000,
  /**
   * Work budget for one command that a script calls, in steps: deterministic units of CPU cost of about 1 ns
   * (see src/engine/costs.ts). The work is estimated from the request alone. Every command within
   * `argumentsMax` and `commandBytesMax` fits; only older engine versions have a lower budget.
   */
  commandWorkMax: 4_000_000_000,
  /**
   * Maximum number of lines that one script run may write with redis.log. Every member writes them within one
   * event loop iteration.
   */
  scriptLogLinesMax: 100,
  /**
   * Maximum source size of one script or function library. Compiling this much takes about a second, on every
   * member and again after each restart.
   */
  scriptBytesMax: 4_194_304, // 4 MiB
  /**
   * Maximum number and total size of the scripts that EVAL caches for EVALSHA, as in Redis 7.4. The oldest
   * are evicted first.
   */
  scriptsEvaluatedMax: 500,
  scriptsEvaluatedBytesMax: 16_777_216, // 16 MiB
  /**
   * Maximum total size of the scripts added with SCRIPT LOAD, which are never evicted. Applications need far
   * less. Further ones are cached like those of EVAL.
   */
  scriptsBytesMax: 67_108_864, // 64 MiB
  /**
   * Maximum size of a shard's records of deleted libraries, about 3,000. A library whose record was dropped returns
   * only if another shard has been down since its deletion.
   */
  deletedLibrariesBytesMax: 262_144, // 256 KiB
  /**
   * Maximum number of arguments in one command, enough for a million GEOADD triples or two million HSET
   * pairs. Such a command blocks other clients for seconds, and some commands need heap memory for each
   * argument.
   */
  argumentsMax: 4_194_304, // 4 Mi
  /**
   * Maximum argument count and size of a command about the connection or the server, such as ECHO, CONFIG or
   * ACL. These commands convert their arguments to strings on the JavaScript heap.
   */
  serverCommandArgumentsMax: 65_536,
  serverCommandBytesMax: 75_497_472, // 72 MiB
  /**
   * Maximum number of input keys of SUNION, ZINTERSTORE and similar commands. Each needs a cursor of about
   * 2 KiB on the JavaScript heap. Earlier engine versions accepted fewer arguments than this.
   */
  combinedKeysMax: 131_072,
  /** Maximum capacity of the argument array that a connection retains between commands. */
  argumentsKept: 16_384,
  /**
   * The largest argument count that a request may declare (2^31 in Redis). Above it the connection is closed.
   * Between `argumentsMax` and this, the arguments are skipped and the reply is TOO_LARGE.
   */
  argumentsAnnouncedMax: 999_999_999,
  /**
   * Maximum argument count and argument size for an unauthenticated client, as in Redis. They allow AUTH and
   * HELLO, but are too small to exhaust memory.
   */
  unauthenticatedArgumentsMax: 10,
  unauthenticatedBulkBytesMax: 16_384, // 16 KiB
  /** Maximum line length for inline commands and the text protocol, like PROTO_INLINE_MAX_SIZE in Redis. */
  textLineBytesMax: 65_536, // 64 KiB
  /**
   * Maximum bytes buffered from a new connection before its protocol is detected, and maximum bytes of an
   * overlong text protocol line that are skipped. Interactive input is far shorter.
   */
  openingBytesMax: 8_388_608, // 8 MiB
  /** Maximum nesting depth of a reply that the client decodes. No command's reply comes close to it. */
  replyDepthMax: 32,
  /** Maximum length of one RESP reply line (a simple string, error, number or header). */
  replyLineBytesMax: 65_536, // 64 KiB
  /** Maximum size of a whole reply that the client decodes. It exceeds `outputBytesMax`. */
  replyBytesMax: 1_140_850_688, // 1088 MiB
  /**
   * Maximum size of a bulk string in a reply that the client decodes. JavaScript strings are limited to just
   * under 512 MiB.
   */
  replyBulkBytesMax: 535_822_336, // 511 MiB

  /**
   * Maximum total reply size of server commands such as INFO, COMMAND and CLIENT LIST in one transaction, not
   * counting the last one. Building this much takes about 10 ms.
   */
  transactionOwnReplyBytesMax: 1_048_576, // 1 MiB
  /**
   * Maximum number and total size of the commands queued by one MULTI. More commands would not finish within
   * the work budget of a transaction. The size is that of client-query-buffer-limit in Redis.
   */
  transactionCommandsMax: 4_194_304, // 4 Mi
  transactionBytesMax: 1_073_741_824, // 1 GiB
  /**
   * Maximum number and total size of the keys that one connection may WATCH. They use about 450 MiB of heap
   * memory, and EXEC includes and checks all of them.
   */
  watchedKeysMax: 1_048_576, // 1 Mi
  watchedBytesMax: 67_108_864, // 64 MiB
} as const;

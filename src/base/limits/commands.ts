/**
 * Size limits for commands (keys, values, arguments, scripts and transactions) and for the protocol parsers.
 */
export const commandLimits = {
  /** Key length, which is stored in 16 bits of the record header. */
  keyBytesMax: 65_535,
  /**
   * Size of a string value: enough for an image or a report. Reading a larger one would delay other clients,
   * because the reply is a copy.
   */
  valueBytesMax: 67_108_864, // 64 MiB
  /**
   * Size of a collection element, and of a value in a transaction. Copying it into newly allocated memory
   * takes up to 12 ms on a slow virtual machine (1.4 ms per MiB).
   */
  elementBytesMax: 8_388_608, // 8 MiB
  /** Total size of the values in one MGET reply: the same as the largest value. */
  mgetBytesMax: 67_108_864, // 64 MiB
  /**
   * Size above which a HyperLogLog switches to the dense encoding: the default hll-sparse-max-bytes of Redis.
   */
  sparseSketchBytesMax: 3_000,
  /**
   * Total size of the values that one BITOP reads: about 20 ms of work. Enforced while applying log entries,
   * so a change needs a new engine version.
   */
  bitopBytesMax: 33_554_432, // 32 MiB
  /**
   * The largest bulk string length that a request may declare, like proto-max-bulk-len in Redis. Above it the
   * connection is closed. Between `valueBytesMax` and this, the bytes are skipped and the reply is TOO_LARGE.
   */
  bulkBytesMax: 536_870_912, // 512 MiB
  /** Size of one command with all its arguments: enough for the largest value. */
  commandBytesMax: 75_497_472, // 72 MiB
  /**
   * Size of one command in a log entry, or excluding its longest argument: as much as can be copied in the
   * time allowed for one command.
   */
  itemBytesMax: 25_165_824, // 24 MiB
  /**
   * A write argument longer than this is split across several log entries, because one large entry would
   * delay other clients' writes.
   */
  wholeArgumentBytesMax: 1_048_576, // 1 MiB
  /**
   * Size of one part of a split argument. Parts from several clients share a log entry of about
   * `batchBytesMax`.
   */
  partBytes: 262_144, // 256 KiB
  /**
   * Parts of one split argument that may be in flight, so that the next is ready when the disk has written
   * the previous one.
   */
  partsInFlight: 4,
  /** Split arguments that a node sends concurrently. Others wait in their connections' buffers. */
  longWritesMax: 2,
  /**
   * Memory on each member for partially received split arguments: two of the largest values from each of
   * eight nodes. This and `longArgumentMsMax` are enforced while applying log entries, so a change needs a
   * new engine version.
   */
  longArgumentsBytesMax: 1_107_296_256, // 1056 MiB
  /**
   * A partially received argument is dropped if no new part arrives for this long, because its client or node
   * is gone.
   */
  longArgumentMsMax: 30_000,
  /**
   * Work budget for one command, estimated from the request alone, in steps of about 1 ns (see
   * engine/costs.ts). No other client is served during that time.
   */
  commandWorkMax: 20_000_000,
  /**
   * Work budget for a transaction in steps of about 1 ns, including all values that it reads and copies.
   * Beyond it the transaction is rolled back, though its last command may exceed it. Executing and rolling
   * back take far less than an election timeout.
   */
  transactionWorkMax: 20_000_000,
  /**
   * Default work budget for the scripts of one transaction, expressed in ms; CONFIG SET busy-reply-threshold
   * changes it. It is large because job queue scripts process thousands of jobs at once and cannot be split.
   * This and the next four limits are enforced while applying log entries.
   */
  scriptMs: 100,
  /**
   * Maximum for busy-reply-threshold. A leader sends no heartbeats while a script runs, some operations take
   * three times their estimated cost, and the default election timeout is 500 ms.
   */
  scriptMsMax: 150,
  /**
   * The reduced budget of a script that was stopped for exceeding its budget, and how long the reduction
   * lasts. A client that keeps retrying an endless script then uses less than 1% of the time, while normal
   * runs of the same script still fit.
   */
  stoppedScriptMs: 2,
  stoppedScriptForMs: 10_000,
  /**
   * Maximum for `stoppedScriptForMs`, which doubles each time the script is stopped again. Its long runs then
   * use about 0.1% of the time.
   */
  stoppedScriptForMsMax: 80_000,
  /**
   * Number of stopped scripts remembered: as many as can exhaust the default budget within
   * `stoppedScriptForMs`.
   */
  stoppedScriptsMax: 100,
  /**
   * Lines that one script run may write with redis.log. Every member writes them within one event loop
   * iteration.
   */
  scriptLogLinesMax: 100,
  /**
   * Pending entries that one XREADGROUP redelivers, and items of all kinds in one XINFO STREAM FULL reply:
   * about the time budget of a script. This and the next limit are enforced while applying log entries.
   */
  streamListingMax: 50_000,
  /** Entries × consumer groups that one trim with DELREF or ACKED checks individually: about 20 ms. */
  trimmedReferencesMax: 10_000,
  /** Bytes of one script, or of one library of functions: compiling it takes some 20 ms. */
  scriptBytesMax: 262_144, // 256 KiB
  /**
   * Number and total size of the scripts that EVAL caches for EVALSHA, as in Redis 7.4. The oldest are
   * evicted first.
   */
  scriptsEvaluatedMax: 500,
  scriptsEvaluatedBytesMax: 16_777_216, // 16 MiB
  /**
   * Total size of the scripts added with SCRIPT LOAD, which are never evicted: far more than applications
   * need.
   */
  scriptsBytesMax: 67_108_864, // 64 MiB
  /** Arguments of one command: even the quickest command could not handle more in its time. */
  argumentsMax: 65_536, // 64 Ki
  /** Argument array capacity that a connection retains between commands. */
  argumentsKept: 16_384,
  /** Arguments of a whole transaction as encoded in a log entry, counting its commands and watched keys. */
  itemArgumentsMax: 32_768,
  /**
   * The largest argument count that a request may declare (2^31 in Redis). Above it the connection is closed.
   * Between `argumentsMax` and this, the arguments are skipped and the reply is TOO_LARGE.
   */
  argumentsAnnouncedMax: 1_048_576,
  /**
   * Argument count and size for an unauthenticated client, as in Redis: enough for AUTH and HELLO, but too
   * little to exhaust memory.
   */
  unauthenticatedArgumentsMax: 10,
  unauthenticatedBulkBytesMax: 16_384, // 16 KiB
  /** One line of the inline and of the text protocol, as Redis' PROTO_INLINE_MAX_SIZE. */
  textLineBytesMax: 65_536, // 64 KiB
  /** Bytes buffered from a new connection until its protocol is detected: far more than anyone types. */
  openingBytesMax: 8_388_608, // 8 MiB
  /** Nesting depth of a reply that the client decodes: far more than any command returns. */
  replyDepthMax: 32,
  /** One line of a reply: simple strings, errors, numbers and headers. */
  replyLineBytesMax: 65_536, // 64 KiB
  /** One whole reply, and any bulk in it: JavaScript's longest string is just short of 512 MiB. */
  replyBytesMax: 535_822_336, // 511 MiB

  /**
   * Total reply size of server commands such as INFO, COMMAND and CLIENT LIST in one transaction, not
   * counting the last one: about 10 ms.
   */
  transactionOwnReplyBytesMax: 1_048_576, // 1 MiB
  /** Commands queued by one MULTI, and their bytes. Programs often send 10,000 at a time, which just fit into itemArgumentsMax. */
  transactionCommandsMax: 10_000,
  transactionBytesMax: 12_582_912, // 12 MiB
  /** Keys watched by one connection, and their bytes: EXEC carries and compares all of them. */
  watchedKeysMax: 4_096,
  watchedBytesMax: 4_194_304, // 4 MiB
} as const;

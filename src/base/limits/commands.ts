/** What one command may hold: keys, values, arguments, scripts and transactions; and what a parser takes of its bytes. */
export const commandLimits = {
  /** A key's length is 16 bits of its record's header. */
  keyBytesMax: 65_535,
  /** The largest value of a string: a picture, a report. A longer one would delay other clients when it is read, since its
   * reply is a copy. */
  valueBytesMax: 67_108_864, // 64 MiB
  /** The largest element of a collection, and the largest value in a transaction: a copy into memory that was never used takes
   * up to 12 ms, where a slow virtual machine takes 1.4 ms for each MiB. */
  elementBytesMax: 8_388_608, // 8 MiB
  /** Bytes of all values in the reply of one MGET: as many as the largest value has. */
  mgetBytesMax: 67_108_864, // 64 MiB
  /** A HyperLogLog that would get longer than this takes its dense form, as with Redis' hll-sparse-max-bytes by default. */
  sparseSketchBytesMax: 3_000,
  /** Bytes of all values that one BITOP reads: as many as it joins in some 20 ms. Members check this while they apply a BITOP:
   * change it only with a later engine version. */
  bitopBytesMax: 33_554_432, // 32 MiB
  /** The largest bulk a request may announce; Redis' proto-max-bulk-len. Beyond it the connection
   * is closed; between valueBytesMax and this, the bytes are skipped and TOO_LARGE is answered. */
  bulkBytesMax: 536_870_912, // 512 MiB
  /** Bytes of one command with all its arguments: room for the largest value. */
  commandBytesMax: 75_497_472, // 72 MiB
  /** Bytes of one command without its longest argument, or in one log entry: as many as can be copied in the time of one
   * command. */
  itemBytesMax: 25_165_824, // 24 MiB
  /** A longer argument of a write comes to the log in parts: its entries would delay those of other clients. */
  wholeArgumentBytesMax: 1_048_576, // 1 MiB
  /** Bytes of one part. Those of several clients share a log entry of about batchBytesMax. */
  partBytes: 262_144, // 256 KiB
  /** Parts of one argument that wait to be applied: the next one is there when the disk has taken the one before. */
  partsUnderWay: 4,
  /** Long arguments of which a node sends parts at a time. Others wait in the memory of their connections. */
  longWritesMax: 2,
  /** Memory on each member for long arguments of which parts have come: the largest values of eight nodes, two of each. Members
   * check this and longArgumentMsMax while they apply parts: change them only with a later engine version. */
  longArgumentsBytesMax: 1_107_296_256, // 1056 MiB
  /** Parts are dropped if no other one comes for this time: their client or its node is gone. */
  longArgumentMsMax: 30_000,
  /** Steps of about a nanosecond (engine/costs.ts) that one command may take by its request alone: no other client is served
   * meanwhile. */
  commandWorkMax: 20_000_000,
  /** Steps that a transaction may take, with all values that it reads and copies; beyond that it is undone. Its last command
   * may go over. Carrying it out and undoing it stays far below an election timeout. */
  transactionWorkMax: 20_000_000,
  /** Steps of the scripts of one transaction, in ms, until CONFIG SET busy-reply-threshold says otherwise. Nobody can split the scripts
   * of a job queue, and they pass thousands of jobs at once. Members check this and the next four while they apply scripts. */
  scriptMs: 100,
  /** The most that the setting may be: a leader sends no heartbeat while a script runs, some work takes three times as long as it counts, and
   * the usual election timeout is 500 ms. */
  scriptMsMax: 150,
  /** What a script may take after it was stopped, and for how long: a client that repeats an endless script then takes less than one
   * per cent of the time. Ordinary runs of the same script still fit. */
  stoppedScriptMs: 2,
  stoppedScriptForMs: 10_000,
  /** That time doubles while the script is stopped again and again, until its long runs take about a thousandth of the time. */
  stoppedScriptForMsMax: 80_000,
  /** Stopped scripts that are remembered: as many as can use up the usual time within stoppedScriptForMs. */
  stoppedScriptsMax: 100,
  /** Lines that one run of a script writes with redis.log: every member writes them, in the same turn. */
  scriptLogLinesMax: 100,
  /** Pending entries that one XREADGROUP gives a consumer again, and entries of all kinds in the reply of XINFO STREAM FULL: about as
   * long as a script may take. Members check this and the next one while they apply writes. */
  streamListingMax: 50_000,
  /** Entries times groups that one trimming with DELREF or ACKED looks at one by one: some 20 ms. */
  trimmedReferencesMax: 10_000,
  /** Bytes of one script, or of one library of functions: compiling it takes some 20 ms. */
  scriptBytesMax: 262_144, // 256 KiB
  /** Scripts that EVAL has brought and that are kept for EVALSHA, and their bytes, as in Redis 7.4. The oldest give way. */
  scriptsEvaluatedMax: 500,
  scriptsEvaluatedBytesMax: 16_777_216, // 16 MiB
  /** Bytes of the scripts that SCRIPT LOAD has brought, which stay: far more than applications have. */
  scriptsBytesMax: 67_108_864, // 64 MiB
  /** Arguments of one command: even the quickest command could not handle more in its time. */
  argumentsMax: 65_536, // 64 Ki
  /** Room for arguments that a connection keeps for its next command. */
  argumentsKept: 16_384,
  /** Arguments of a transaction as one item: its commands and watched keys. */
  itemArgumentsMax: 32_768,
  /** Arguments a request may announce (Redis: 2^31). Beyond it the connection is closed; between
   * argumentsMax and this, they are skipped and TOO_LARGE is answered. */
  argumentsAnnouncedMax: 1_048_576,
  /** Arguments, and the bytes of each, from a client that must still give its password, as in Redis: enough for AUTH and
   * HELLO, and too little to fill the memory. */
  strangerArgumentsMax: 10,
  strangerBulkBytesMax: 16_384, // 16 KiB
  /** One line of the inline and of the text protocol, as Redis' PROTO_INLINE_MAX_SIZE. */
  textLineBytesMax: 65_536, // 64 KiB
  /** Bytes of a connection's first lines that wait until its protocol is known: far more than people type. */
  openingBytesMax: 8_388_608, // 8 MiB
  /** Nesting of a reply that the client decodes: far more than any command answers. */
  replyDepthMax: 32,
  /** One line of a reply: simple strings, errors, numbers and headers. */
  replyLineBytesMax: 65_536, // 64 KiB
  /** One whole reply, and any bulk in it: JavaScript's longest string is just short of 512 MiB. */
  replyBytesMax: 535_822_336, // 511 MiB

  /** Bytes that INFO, COMMAND, CLIENT LIST and their like may answer in one transaction, before the last of them: about 10 ms. */
  transactionOwnReplyBytesMax: 1_048_576, // 1 MiB
  /** Commands queued by one MULTI, and their bytes. Programs often send 10,000 at a time, which just fit into itemArgumentsMax. */
  transactionCommandsMax: 10_000,
  transactionBytesMax: 12_582_912, // 12 MiB
  /** Keys watched by one connection, and their bytes: EXEC carries and compares all of them. */
  watchedKeysMax: 4_096,
  watchedBytesMax: 4_194_304, // 4 MiB
} as const;

/**
 * Time, memory and stack limits of scripts and transactions. They are enforced while applying log entries, so a
 * change needs a new engine version.
 */
export const scriptLimits = {
  /**
   * Default work budget of a script or transaction, in steps: deterministic CPU cost units of about 1 ns (see
   * src/engine/costs.ts). One that exceeds it is rolled back. The `busy-reply-threshold` setting changes the
   * budget, and has the same default (5 s) as in Redis. It covers what Redis executes in two seconds.
   */
  transactionWorkMax: 5_000_000_000,
  /** Minimum work budget of a transaction, however low `busy-reply-threshold` is set for scripts. */
  transactionWorkMin: 20_000_000,
  /**
   * Maximum work, in steps, of the writes and published messages of a script or transaction, whatever its
   * time limit. It bounds the memory for new data, the undo log and pending notifications (see `heldWork` in
   * src/engine/executor/work.ts).
   */
  transactionWriteWorkMax: 5_000_000_000,
  /** Maximum value of `busy-reply-threshold`. All other clients wait while a script runs. */
  scriptMsMax: 60_000,
  /**
   * When scripts exceed their time limit in quick succession, the limit for later calls is reduced, but not
   * below this. A typical script needs a tenth of it.
   */
  reducedScriptMsMin: 2,
  /** Work budget for the top-level code of a function library while it is loaded: 500 ms, as in Redis. */
  libraryLoadWorkMax: 500_000_000,
  /**
   * Maximum bytes of Lua values that a script may hold at a time (see src/lua/memory.ts). It allows three
   * million small tables, and keeps a script within Node.js' default heap.
   */
  scriptMemoryBytesMax: 805_306_368, // 768 MiB
  /**
   * The smallest JavaScript heap that lowers no limits (budgets.ts). It is twice `scriptMemoryBytesMax`,
   * because the memory usage of a script is only estimated.
   */
  heapBytesMin: 1_610_612_736, // 1.5 GiB
  /** Maximum length of the source and generated code in a cache of compiled scripts. Applications need far less. */
  compiledBytesMax: 67_108_864, // 64 MiB
  /** Maximum length of a string that a script can create. It equals the maximum size of a value. */
  scriptStringLengthMax: 67_108_864, // 64 MiB
  /**
   * Maximum total size of a script's active call frames, in machine words. It allows 16,384 nested calls, as
   * Redis does, even with Lua's largest frames.
   */
  scriptFrameWordsMax: 12_000_000,
  /**
   * Maximum native stack space, in machine words, that a script may use for nested library calls (`pcall`,
   * metamethods) and for argument lists. Redis allows 200 such calls and 8,000 arguments.
   */
  scriptStackWordsMax: 67_000,
  /**
   * Minimum native stack size that a node needs. It covers `scriptStackWordsMax`, plus space for V8 to
   * compile a function at the deepest point. Node.js provides 984 KiB, or 864 KiB on Arm.
   */
  stackBytesMin: 819_200, // 800 KiB
  /**
   * Maximum JSON nesting depth, regardless of `cjson.encode_max_depth` and `decode_max_depth`. Redis runs out
   * of Lua stack at a depth of 8,000.
   */
  scriptJsonDepthMax: 10_000,
  /**
   * Maximum total size of the function names and descriptions in one library. They are stored with its code.
   */
  functionMetadataBytesMax: 4_194_304, // 4 MiB
} as const;
